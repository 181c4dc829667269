//! [`Claim`]: a pod that one fault ends and Kubernetes then replaces. No other fault uses it
//! meanwhile, and its node is up again only when the new pod runs.

use std::fmt;
use std::time::Duration;

use danso_vocab::NodeId;
use serde_json::json;
use tokio::time::timeout;

use super::access::Verb;
use super::pods::Pod;
use super::watch::Observed;

/// How long a container may take to end, and the replacement of its pod to run.
const REPLACEMENT_TIMEOUT: Duration = Duration::from_secs(90);

/// See the [module](self).
#[derive(Clone, Debug)]
pub(super) struct Claim {
    pub(super) node: NodeId,
    pub(super) pod: Pod,
    /// How many times the node had started.
    starts: u64,
}

impl fmt::Display for Claim {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} (pod {})", self.node, self.pod.name)
    }
}

impl Claim {
    /// Claims the pod of a node; `None` if the node does not run, or another fault is ending it.
    pub(super) fn new(observed: &Observed, node: NodeId) -> Option<Claim> {
        let claim = observed.with(node, |now| {
            let pod = now.running()?;
            now.claimed = true;
            Some(Claim { node, pod, starts: now.starts })
        });
        claim.flatten()
    }

    /// Deletes the pod. With a grace period the API server keeps it until its containers have ended,
    /// so the next pod of a StatefulSet never uses the volume at the same time.
    pub(super) async fn delete(&self, observed: &Observed) -> Result<(), String> {
        let (access, pod) = (&observed.access, &self.pod);
        let path = format!("/api/v1/namespaces/{}/pods/{}", access.namespace().await, pod.name);
        let options = json!({
            "apiVersion": "v1",
            "kind": "DeleteOptions",
            "gracePeriodSeconds": 1,
            "preconditions": {"uid": pod.uid},
        });
        match access.request(Verb::Delete, &path, Some(&options)).await {
            Ok(_) => Ok(()),
            // An earlier try succeeded without a response, or it was gone already.
            Err(refusal) if refusal.is_missing() || refusal.reason == "Conflict" => Ok(()),
            Err(refusal) => Err(format!("{} cannot be deleted: {refusal}", pod.name)),
        }
    }

    /// Waits until the node's container has ended.
    pub(super) async fn until_down(&self, observed: &Observed) -> Result<(), String> {
        let down = observed.until(self.node, |now| !now.up || now.starts > self.starts);
        let down = timeout(REPLACEMENT_TIMEOUT, down).await;
        down.map(drop).map_err(|_| format!("{self} still runs after {REPLACEMENT_TIMEOUT:?}"))
    }

    /// Ends the claim of a fault that failed. A pod that is not as it was is replaced.
    pub(super) async fn give_up(&self, observed: &Observed) -> Result<(), String> {
        let is_unchanged = observed.with(self.node, |now| {
            let is_unchanged = now.still_runs(&self.pod) && !now.has_changed_image;
            now.claimed &= !is_unchanged;
            is_unchanged
        });
        if is_unchanged == Some(true) { Ok(()) } else { self.delete(observed).await }
    }
}

/// Waits until a new pod has run for each claim.
pub(super) async fn until_replaced(observed: &Observed, claims: &[Claim]) -> Result<(), String> {
    for claim in claims {
        let up = observed.until(claim.node, |now| now.starts > claim.starts);
        let late = |_| format!("{} has no running pod after {REPLACEMENT_TIMEOUT:?}", claim.node);
        timeout(REPLACEMENT_TIMEOUT, up).await.map_err(late)?;
    }
    Ok(())
}

/// The effect of a fault that was to end `count` nodes, where `ended` describes those that ran.
pub(super) fn effect(ended: &[String], count: usize) -> (bool, String) {
    match ended.len() == count {
        true => (true, ended.join(", ")),
        false => (false, format!("{} of {count} nodes were running", ended.len())),
    }
}
