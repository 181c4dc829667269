//! Kills nodes: deletes their pods, which Kubernetes replaces.

use std::sync::Arc;
use std::time::Duration;

use danso_engine::capabilities::Unavailable;
use danso_engine::platform::ActiveFault;
use danso_vocab::{NodeId, Value};
use futures_util::future::join_all;
use serde_json::{Value as Json, json};
use tokio::time::timeout;

use super::access::{Kubectl, Verb};
use super::watch::Observed;

/// How long a deleted pod may take to disappear, and its replacement to run.
pub(super) const REPLACEMENT_TIMEOUT: Duration = Duration::from_secs(90);

/// Whether danso may delete pods.
pub(super) async fn may_delete(access: &Kubectl, namespace: &str) -> Result<(), Unavailable> {
    let asked = json!({"namespace": namespace, "verb": "delete", "resource": "pods"});
    let review = json!({
        "apiVersion": "authorization.k8s.io/v1",
        "kind": "SelfSubjectAccessReview",
        "spec": {"resourceAttributes": asked},
    });
    let path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
    let fix = "ask for the rights that `danso help kubernetes` lists";
    let answer = access.request(Verb::Create, path, Some(&review)).await;
    let answer = answer.map_err(|refusal| Unavailable::new(refusal.to_string(), fix))?;
    match answer.pointer("/status/allowed").and_then(Json::as_bool) {
        Some(true) => Ok(()),
        _ => Err(Unavailable::new(format!("you may not delete pods in {namespace}"), fix)),
    }
}

/// Ends a fault that was to end these nodes.
fn release(observed: &Observed, nodes: &[NodeId]) {
    for node in nodes {
        observed.with(*node, |node| node.ended_by = node.ended_by.saturating_sub(1));
    }
}

/// Deletes the pods of nodes, without time to end.
pub(super) async fn delete(
    access: Arc<Kubectl>,
    observed: Arc<Observed>,
    nodes: Vec<NodeId>,
) -> Result<ActiveFault, String> {
    let one = |node: NodeId| {
        let (access, observed) = (&access, &observed);
        async move {
            let pod = observed.with(node, |node| {
                node.ended_by += 1;
                node.up.then(|| node.pod.clone())
            });
            let Some(pod) = pod.flatten() else { return Ok(None) };
            let path = format!("/api/v1/namespaces/{}/pods/{}", access.namespace().await, pod.name);
            let options = json!({
                "apiVersion": "v1",
                "kind": "DeleteOptions",
                "gracePeriodSeconds": 0,
                "preconditions": {"uid": pod.uid},
            });
            match access.request(Verb::Delete, &path, Some(&options)).await {
                Ok(_) => {}
                // An earlier try succeeded without a response, or it was gone already.
                Err(refusal) if refusal.is_missing() || refusal.reason == "Conflict" => {}
                Err(refusal) => return Err(format!("{} cannot be deleted: {refusal}", pod.name)),
            }
            let gone = observed.until(node, |now| !now.up || now.pod.uid != pod.uid);
            let gone = timeout(REPLACEMENT_TIMEOUT, gone).await;
            gone.map_err(|_| format!("{} is still there after {REPLACEMENT_TIMEOUT:?}", pod.name))?;
            Ok(Some(format!("{node} (pod {}) deleted", pod.name)))
        }
    };
    let done = join_all(nodes.iter().map(|node| one(*node))).await;
    let ended: Vec<String> = match done.into_iter().collect::<Result<Vec<_>, _>>() {
        Ok(ended) => ended.into_iter().flatten().collect(),
        Err(why) => {
            release(&observed, &nodes);
            return Err(why);
        }
    };
    let detail = Value::from_entries([("ended", ended.clone().into())]);
    let heal = async move {
        let back =
            nodes.iter().map(|node| timeout(REPLACEMENT_TIMEOUT, observed.until(*node, |n| n.up)));
        let back = join_all(back).await;
        release(&observed, &nodes);
        if let Some((node, _)) = nodes.iter().zip(&back).find(|(_, back)| back.is_err()) {
            return Err(format!("{node} has no running pod after {REPLACEMENT_TIMEOUT:?}"));
        }
        match ended.len() == nodes.len() {
            true => Ok((true, ended.join(", "))),
            false => Ok((false, format!("{} of {} nodes were running", ended.len(), nodes.len()))),
        }
    };
    Ok(ActiveFault { detail, heal: Box::pin(heal) })
}
