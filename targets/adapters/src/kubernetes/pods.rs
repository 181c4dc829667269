//! [`Pod`]: a pod as the API describes it; [`Nodes`]: which node each pod is, and its changes.

use std::collections::BTreeMap;

use danso_vocab::{NodeId, Value};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value as Json;

use super::access::{ApiError, Kubectl, Verb, wait};

/// The pods that are the nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Selection {
    /// Those of this StatefulSet.
    StatefulSet(String),
    /// Those with these labels.
    Labels(String),
}

/// What a run knows of a pod at one time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Pod {
    pub(super) name: String,
    pub(super) uid: String,
    /// The machine it runs on.
    pub(super) machine: String,
    /// The name of the node's container.
    pub(super) container: String,
    /// The image that it is to have.
    pub(super) image: String,
    /// Whether it has a probe whose failure makes the kubelet restart it.
    pub(super) has_probe: bool,
    /// The most seconds that the kubelet gives it to end.
    pub(super) grace: i64,
    /// Why Kubernetes is ending the pod, as for an eviction.
    pub(super) disruption: Option<String>,
    /// Whether the node's container runs.
    pub(super) runs: bool,
    /// How many times Kubernetes has restarted that container.
    pub(super) restarts: u64,
    /// How the container ended the last time.
    pub(super) ended: Option<Ended>,
    /// Why Kubernetes has ended the pod for good, if it has.
    pub(super) failed: Option<String>,
    /// Whether it is being deleted.
    pub(super) leaves: bool,
}

/// The end of a container.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Ended {
    /// Its exit code.
    pub(super) code: i64,
    /// The runtime's word for it, as in `OOMKilled`.
    pub(super) reason: String,
    /// When it was started, as the API writes it.
    pub(super) started: String,
    /// When it ended.
    pub(super) finished: String,
}

/// The default of `terminationGracePeriodSeconds`.
const DEFAULT_GRACE: i64 = 30;

/// A text in a JSON document.
pub(super) fn text<'a>(of: &'a Json, at: &str) -> &'a str {
    of.pointer(at).and_then(Json::as_str).unwrap_or_default()
}

/// The items of a list in a JSON document.
pub(super) fn items<'a>(of: &'a Json, at: &str) -> &'a [Json] {
    of.pointer(at).and_then(Json::as_array).map_or(&[], Vec::as_slice)
}

/// The node's container: the one with this name, or the first.
pub(super) fn container<'a>(pod: &'a Json, name: Option<&str>) -> Option<&'a Json> {
    let all = items(pod, "/spec/containers");
    match name {
        Some(name) => all.iter().find(|c| text(c, "/name") == name),
        None => all.first(),
    }
}

impl Pod {
    /// Reads a pod whose node is the container of this name, or the first.
    pub(super) fn read(pod: &Json, name: Option<&str>) -> Pod {
        let spec = container(pod, name).unwrap_or(&Json::Null);
        let name = text(spec, "/name");
        let probes = ["livenessProbe", "startupProbe"].map(|probe| spec.get(probe));
        let graces = probes.into_iter().chain([pod.get("spec")]).flatten();
        let graces = graces.filter_map(|of| of.get("terminationGracePeriodSeconds")?.as_i64());
        let mut conditions = items(pod, "/status/conditions").iter();
        let disruption = conditions
            .find(|c| text(c, "/type") == "DisruptionTarget" && text(c, "/status") == "True")
            .map(|c| format!("{}: {}", text(c, "/reason"), text(c, "/message")));
        let all = items(pod, "/status/containerStatuses");
        let status = all.iter().find(|s| text(s, "/name") == name).unwrap_or(&Json::Null);
        let ended = ["/state/terminated", "/lastState/terminated"];
        let ended = ended.iter().find_map(|at| status.pointer(at)).map(|end| Ended {
            code: end.get("exitCode").and_then(Json::as_i64).unwrap_or(-1),
            reason: text(end, "/reason").to_owned(),
            started: text(end, "/startedAt").to_owned(),
            finished: text(end, "/finishedAt").to_owned(),
        });
        let failed = (text(pod, "/status/phase") == "Failed").then(|| {
            let why = [text(pod, "/status/reason"), text(pod, "/status/message")];
            why.into_iter().filter(|w| !w.is_empty()).collect::<Vec<_>>().join(": ")
        });
        Pod {
            name: text(pod, "/metadata/name").to_owned(),
            uid: text(pod, "/metadata/uid").to_owned(),
            machine: text(pod, "/spec/nodeName").to_owned(),
            container: name.to_owned(),
            image: text(spec, "/image").to_owned(),
            has_probe: probes.iter().any(Option::is_some),
            grace: graces.max().unwrap_or(DEFAULT_GRACE),
            disruption,
            runs: status.pointer("/state/running").is_some() && failed.is_none(),
            restarts: status.get("restartCount").and_then(Json::as_u64).unwrap_or_default(),
            ended,
            failed,
            leaves: pod.pointer("/metadata/deletionTimestamp").is_some(),
        }
    }

    /// How the node's container ended the last time, in words.
    pub(super) fn exit(&self) -> String {
        match &self.ended {
            Some(Ended { code, reason, .. }) => format!("exit code {code} ({reason})"),
            None => "its container ended".to_owned(),
        }
    }

    /// Whether it can be a node, now or soon.
    fn stays(&self) -> bool {
        self.failed.is_none() && !self.leaves
    }
}

impl Selection {
    /// Converts it for the undo log.
    pub(super) fn store(&self) -> (&'static str, Value) {
        match self {
            Selection::StatefulSet(name) => ("statefulset", name.as_str().into()),
            Selection::Labels(labels) => ("selector", labels.as_str().into()),
        }
    }

    /// Reads it from the undo log.
    pub(super) fn stored(value: &Value) -> Option<Selection> {
        let text = |name| value.get(name).and_then(Value::str).map(str::to_owned);
        let set = text("statefulset").map(Selection::StatefulSet);
        set.or_else(|| text("selector").map(Selection::Labels))
    }

    /// The parameters of a request for the pods.
    ///
    /// # Errors
    /// If there is no such StatefulSet.
    pub(super) async fn query(&self, access: &Kubectl) -> Result<String, ApiError> {
        let labels = match self {
            Selection::Labels(labels) => labels.clone(),
            Selection::StatefulSet(name) => {
                let namespace = access.namespace().await;
                let path = format!("/apis/apps/v1/namespaces/{namespace}/statefulsets/{name}");
                let set = access.request(Verb::Get, &path, None).await?;
                let labels = set.pointer("/spec/selector/matchLabels").and_then(Json::as_object);
                let pairs = labels.into_iter().flatten();
                let pairs = pairs.map(|(k, v)| format!("{k}={}", v.as_str().unwrap_or_default()));
                pairs.collect::<Vec<_>>().join(",")
            }
        };
        Ok(format!("labelSelector={}", utf8_percent_encode(&labels, NON_ALPHANUMERIC)))
    }

    /// Whether a pod with the labels belongs to it.
    pub(super) fn has(&self, pod: &Json) -> bool {
        match self {
            Selection::Labels(_) => true,
            Selection::StatefulSet(name) => items(pod, "/metadata/ownerReferences")
                .iter()
                .any(|o| text(o, "/kind") == "StatefulSet" && text(o, "/name") == name),
        }
    }

    /// The pods, in the order of the nodes, and the version from which a watch continues.
    pub(super) async fn list(&self, access: &Kubectl) -> Result<(Vec<Json>, String), ApiError> {
        let query = self.query(access).await?;
        let path = format!("/api/v1/namespaces/{}/pods?{query}", access.namespace().await);
        let list = access.request(Verb::Get, &path, None).await?;
        let mut pods: Vec<Json> = items(&list, "/items").to_vec();
        pods.retain(|pod| self.has(pod));
        pods.sort_by_key(|pod| order(text(pod, "/metadata/name")));
        Ok((pods, text(&list, "/metadata/resourceVersion").to_owned()))
    }
}

/// Sorts names by their number, if they end with one: `db-2` precedes `db-10`.
fn order(name: &str) -> (String, u64, String) {
    let (stem, number) = name.rsplit_once('-').unwrap_or((name, ""));
    match number.parse() {
        Ok(number) => (stem.to_owned(), number, String::new()),
        Err(_) => (name.to_owned(), 0, String::new()),
    }
}

/// How many pods there are, for a test that does not say how many nodes it has.
pub(super) fn count(access: &Kubectl, selection: &Selection) -> Result<u16, String> {
    let pods = wait(async { selection.list(access).await.map_err(String::from) })?.0;
    let pods = pods.iter().map(|pod| Pod::read(pod, None)).filter(Pod::stays).count();
    match u16::try_from(pods) {
        Ok(count @ 1..=100) => Ok(count),
        _ => Err(format!("there are {pods} such pods: from 1 to 100 can be nodes")),
    }
}

/// A change of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Transition {
    /// Its container runs.
    Up,
    /// It was ended: how.
    Down(String),
    /// Its container ended for an unknown reason.
    Ended(Box<Pod>),
}

/// A node, and the pod that it is.
#[derive(Clone, Debug, Default)]
pub(super) struct Node {
    /// Its pod, or its last one.
    pub(super) pod: Pod,
    pub(super) up: bool,
    /// How many times it has started during the run.
    pub(super) starts: u64,
    /// Whether a fault is ending this pod. Whatever runs in it afterwards is not the node.
    pub(super) claimed: bool,
    /// Whether a fault has paused its container.
    pub(super) is_paused: bool,
    /// How many times a disk fault has begun or ended in this pod.
    pub(super) disk_changes: u64,
    /// Whether the image of this pod was changed during the run.
    pub(super) has_changed_image: bool,
    /// The last error of forwarding the port of this pod.
    pub(super) forward_error: Option<String>,
}

/// All nodes. A pod that replaces another one takes over its node.
#[derive(Clone, Debug, Default)]
pub(super) struct Nodes {
    known: BTreeMap<String, Pod>,
    pub(super) all: Vec<Node>,
}

impl Nodes {
    /// The nodes that these pods are, in this order.
    pub(super) fn new(pods: Vec<Pod>) -> Nodes {
        let known: BTreeMap<_, _> =
            pods.iter().map(|pod| (pod.name.clone(), pod.clone())).collect();
        let node = |pod: Pod| Node { up: pod.runs, pod, ..Node::default() };
        Nodes { known, all: pods.into_iter().map(node).collect() }
    }

    /// Replaces all that is known of the pods.
    pub(super) fn list(&mut self, pods: Vec<Pod>) -> Vec<(NodeId, Transition)> {
        self.known = pods.into_iter().map(|pod| (pod.name.clone(), pod)).collect();
        self.update()
    }

    /// Takes over one change.
    pub(super) fn change(&mut self, pod: Pod, deleted: bool) -> Vec<(NodeId, Transition)> {
        match deleted {
            // A pod of this name may exist again.
            true if self.known.get(&pod.name).is_some_and(|p| p.uid == pod.uid) => {
                self.known.remove(&pod.name);
            }
            true => {}
            false => drop(self.known.insert(pod.name.clone(), pod)),
        }
        self.update()
    }

    fn update(&mut self) -> Vec<(NodeId, Transition)> {
        let mut transitions = Vec::new();
        for (index, id) in (0..self.all.len()).zip(1..) {
            let mut now = self.known.get(&self.all[index].pod.name);
            if !now.is_some_and(Pod::stays) {
                let named = |pod: &&Pod| self.all.iter().any(|node| node.pod.name == pod.name);
                let free = self.known.values().find(|pod| pod.stays() && !named(pod));
                now = free.or(now);
            }
            let now = now.cloned();
            self.all[index]
                .transition(now, |transition| transitions.push((NodeId(id), transition)));
        }
        transitions
    }
}

impl Node {
    /// Its pod, if it runs and nothing is ending it.
    pub(super) fn running(&self) -> Option<Pod> {
        (self.up && !self.claimed && !self.pod.leaves).then(|| self.pod.clone())
    }

    /// Whether the container that ran in this pod still runs.
    pub(super) fn still_runs(&self, pod: &Pod) -> bool {
        self.up && (&self.pod.uid, self.pod.restarts) == (&pod.uid, pod.restarts)
    }

    /// Takes over the state of its pod; `None` if it has none.
    fn transition(&mut self, now: Option<Pod>, mut report: impl FnMut(Transition)) {
        let same = now.as_ref().filter(|pod| pod.uid == self.pod.uid);
        let down = |how: String| Some(Transition::Down(how));
        let disruption = same.unwrap_or(&self.pod).disruption.as_ref();
        let end = match (same, disruption) {
            (Some(pod), _) if pod.runs && pod.restarts == self.pod.restarts => None,
            (Some(pod), _) if self.claimed => down(pod.exit()),
            (None, _) if self.claimed => down("its pod was deleted".to_owned()),
            (_, Some(why)) => down(format!("Kubernetes ended its pod: {why}")),
            (None, _) => down("its pod was deleted, not by danso".to_owned()),
            (Some(pod), _) if pod.leaves => {
                down(format!("{}: its pod was deleted, not by danso", pod.exit()))
            }
            (Some(Pod { failed: Some(why), .. }), _) => {
                down(format!("Kubernetes ended its pod: {why}"))
            }
            (Some(pod), _) => Some(Transition::Ended(Box::new(pod.clone()))),
        };
        if let Some(end) = end.filter(|_| self.up) {
            (self.up, self.is_paused) = (false, false);
            report(end);
        }
        let Some(pod) = now else { return };
        if pod.uid == self.pod.uid {
            self.has_changed_image |= pod.image != self.pod.image;
        } else {
            *self = Node { starts: self.starts, ..Node::default() };
        }
        if !self.up && pod.runs && !pod.leaves && !self.claimed {
            self.up = true;
            self.starts += 1;
            report(Transition::Up);
        }
        self.pod = pod;
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn pod(name: &str, uid: &str, restarts: u64) -> Pod {
        Pod { name: name.into(), uid: uid.into(), runs: true, restarts, ..Pod::default() }
    }

    fn three() -> Nodes {
        Nodes::new(vec![pod("db-0", "a", 0), pod("db-1", "b", 0), pod("db-2", "c", 0)])
    }

    #[test]
    fn a_pod_of_a_stateful_set_returns_as_the_same_node() {
        let mut nodes = three();
        nodes.all[1].claimed = true;
        let gone = [pod("db-2", "c", 0), pod("db-1", "b", 0)].map(|pod| nodes.change(pod, true));
        let deleted = |why: &str| Transition::Down(why.to_owned());
        assert_eq!(gone[0], [(NodeId(3), deleted("its pod was deleted, not by danso"))]);
        assert_eq!(gone[1], [(NodeId(2), deleted("its pod was deleted"))]);
        assert_eq!(nodes.change(pod("db-1", "d", 0), false), [(NodeId(2), Transition::Up)]);
        assert_eq!(nodes.change(pod("db-2", "e", 0), false), [(NodeId(3), Transition::Up)]);
        // The late news of an earlier pod's end.
        assert_eq!(nodes.change(pod("db-2", "c", 0), true), []);
    }

    #[test]
    fn a_pod_with_a_new_name_takes_over_the_free_node() {
        let mut nodes = Nodes::new(vec![pod("x-1f", "a", 0), pod("x-2c", "b", 0)]);
        let leaving = Pod { leaves: true, ..pod("x-2c", "b", 0) };
        assert_eq!(nodes.change(leaving, false), []);
        let transitions = nodes.change(pod("x-9a", "c", 0), false);
        assert_eq!(transitions.len(), 2, "{transitions:?}");
        assert_eq!(
            (transitions[1].clone(), &*nodes.all[1].pod.name),
            ((NodeId(2), Transition::Up), "x-9a")
        );
        assert_eq!(nodes.change(pod("x-2c", "b", 0), true), []);
        assert_eq!(nodes.change(pod("x-77", "d", 0), false), [], "there is no node for it");
    }

    #[test]
    fn a_container_that_ends_on_its_own_is_noticed_once() {
        let mut nodes = three();
        let ended = Pod { runs: false, ..pod("db-0", "a", 0) };
        assert_eq!(
            nodes.change(ended.clone(), false),
            [(NodeId(1), Transition::Ended(ended.into()))]
        );
        assert_eq!(nodes.change(pod("db-0", "a", 1), false), [(NodeId(1), Transition::Up)]);
        // Both changes at once, as after a watch that missed some.
        let transitions =
            nodes.list(vec![pod("db-0", "a", 2), pod("db-1", "b", 0), pod("db-2", "c", 0)]);
        assert_eq!(
            transitions,
            [
                (NodeId(1), Transition::Ended(pod("db-0", "a", 2).into())),
                (NodeId(1), Transition::Up)
            ]
        );
        let evicted = Pod { runs: false, failed: Some("Evicted".into()), ..pod("db-1", "b", 0) };
        let why = Transition::Down("Kubernetes ended its pod: Evicted".to_owned());
        assert_eq!(nodes.change(evicted, false), [(NodeId(2), why)]);
    }

    #[test]
    fn after_a_fault_only_a_new_pod_is_the_node() {
        let mut nodes = three();
        nodes.all[0].claimed = true;
        assert_eq!(nodes.all[0].running(), None);
        assert!(matches!(nodes.change(pod("db-0", "a", 1), false)[..], [(_, Transition::Down(_))]));
        assert_eq!(nodes.change(pod("db-0", "a", 2), false), []);
        assert_eq!(nodes.change(pod("db-0", "d", 0), false), [(NodeId(1), Transition::Up)]);
        // The fault does not explain a crash of the new pod.
        let crashed = Pod { runs: false, ..pod("db-0", "d", 0) };
        assert!(matches!(nodes.change(crashed, false)[..], [(_, Transition::Ended(_))]));
    }

    #[test]
    fn an_eviction_is_recorded_with_its_cause() {
        let disruption = Some("EvictionByEvictionAPI".to_owned());
        let evicted = Pod { runs: false, leaves: true, disruption, ..pod("db-0", "a", 0) };
        let why = Transition::Down("Kubernetes ended its pod: EvictionByEvictionAPI".to_owned());
        assert_eq!(three().change(evicted, false), [(NodeId(1), why)]);
    }

    #[test]
    fn pods_are_read_as_the_api_writes_them() {
        let ended =
            json!({"exitCode": 137, "reason": "OOMKilled", "startedAt": "2026-01-01T00:00:00Z"});
        let status = json!({
            "name": "db", "restartCount": 2, "state": {"running": {}}, "lastState": {"terminated": ended}
        });
        let read = Pod::read(
            &json!({
                "metadata": {"name": "db-0", "uid": "u"},
                "spec": {"nodeName": "m", "containers": [{"name": "proxy"}, {"name": "db"}]},
                "status": {"phase": "Running", "containerStatuses": [{"name": "proxy"}, status]}
            }),
            Some("db"),
        );
        assert!(read.runs && read.stays() && read.restarts == 2, "{read:?}");
        assert_eq!(read.exit(), "exit code 137 (OOMKilled)");
        let mut names = ["db-10", "db-2", "web"];
        names.sort_by_key(|name| order(name));
        assert_eq!(names, ["db-2", "db-10", "web"]);
    }
}
