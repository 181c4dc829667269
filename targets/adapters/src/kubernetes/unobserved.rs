//! Faults of Chaos Mesh whose effect danso cannot observe: those of networks, clocks, disks and load.
//!
//! Chaos Mesh applies a fault once, and reports it as injected even after its pod was replaced or its
//! container restarted. So danso itself determines which nodes have escaped it.

use std::collections::BTreeSet;
use std::sync::Arc;

use danso_engine::target::platform::{ActiveFault, PlatformFault};
use danso_record::fault_kind;
use danso_sandbox::network::{Link, Party};
use danso_vocab::NodeId;
use danso_vocab::results::FaultStatus;
use serde_json::Value as Json;

use super::chaos::{self, IO, NETWORK, PodContext, Resource};
use super::mesh::{self, Names};
use super::pods::{Node, items};
use super::watch::Observed;

/// Applies a fault to those of its nodes that are running.
pub(super) async fn inject(
    observed: Arc<Observed>,
    resource: &'static Resource,
    (place, names): (&PodContext, &Names),
    fault: &PlatformFault,
) -> Result<ActiveFault, String> {
    let is_network = *resource == NETWORK;
    let involved: BTreeSet<NodeId> = match is_network {
        true => fault.links.iter().flat_map(ends).collect(),
        false => fault.nodes.iter().copied().collect(),
    };
    let state = |id: &NodeId| observed.with(*id, |node| (*id, node.clone()));
    let before: Vec<_> = involved.iter().filter_map(state).collect();
    let running = before.iter().filter(|(_, node)| node.running().is_some());
    let running: Vec<NodeId> = running.map(|(id, _)| *id).collect();
    let mut fault = fault.clone();
    fault.nodes.retain(|node| running.contains(node));
    fault.links.retain(|link| ends(link).all(|node| running.contains(&node)));
    let specs = if running.is_empty() { Vec::new() } else { chaos::specs(&fault, place)? };
    let applied = mesh::apply(&observed.access, resource, &specs, names, fault.lasts).await?;
    let detail = mesh::detail(&applied.created);
    let disks = if *resource == IO { running.clone() } else { Vec::new() };
    let changes = count_disk_change(&observed, &disks);
    let heal = async move {
        let mut limits = Vec::from_iter(limit(&fault.kind, &specs));
        if count_disk_change(&observed, &disks) > changes + disks.len() as u64 {
            limits.push("it was interrupted when another disk fault began or ended");
        }
        let still = mesh::in_force(&observed.access, &applied.created).await;
        let escaped = before.iter().filter(|(id, before)| {
            observed.with(*id, |now| has_escaped(before, now, is_network)) == Some(true)
        });
        let escaped: Vec<_> = escaped.map(|(id, _)| id.to_string()).collect();
        mesh::remove(&observed.access, &applied.created).await?;
        let kind = resource.kind;
        // A link to a node that is down for the whole time needs no fault.
        let why_not = if specs.is_empty() || (!is_network && running.len() < before.len()) {
            format!("{} of {} nodes were running", running.len(), before.len())
        } else if !applied.skipped.is_empty() {
            format!("Chaos Mesh did not apply {kind} to {}", applied.skipped.join(", "))
        } else if !escaped.is_empty() {
            format!("{kind} no longer applied to {} after a restart", escaped.join(", "))
        } else if !still? {
            format!("at the end Chaos Mesh no longer reported {kind} as injected")
        } else {
            let reported = format!("Chaos Mesh reported {kind} after {:.1?}", applied.took);
            let evidence = FaultStatus::Applied.effect(&reported);
            return Ok((true, limits.into_iter().fold(evidence, |all, one| all + "; " + one)));
        };
        Ok((false, why_not))
    };
    Ok(ActiveFault { detail, heal: Box::pin(heal) })
}

/// What a fault that Chaos Mesh reports as injected may not have done.
fn limit(kind: &str, specs: &[Json]) -> Option<&'static str> {
    let has_syncs = |spec: &Json| items(spec, "/methods").contains(&"fsync".into());
    match kind {
        fault_kind::DELAY | "loss" | "duplicate" | "reorder" | "corrupt" | "bandwidth" => {
            Some("packets sent to the address of a Service are not affected")
        }
        fault_kind::CLOCK => {
            Some("no clock was read, and errors in child processes are not reported")
        }
        _ => specs.iter().any(has_syncs).then_some("syncs of directories are not affected"),
    }
}

/// Counts the beginning or the end of a disk fault of these nodes, and returns the sum of their
/// counts. IOChaos restarts its file system at each such change.
fn count_disk_change(observed: &Observed, nodes: &[NodeId]) -> u64 {
    let count = |node: &mut Node| {
        node.disk_changes += 1;
        node.disk_changes
    };
    nodes.iter().filter_map(|node| observed.with(*node, count)).sum()
}

/// The nodes that a link connects.
fn ends(link: &Link) -> impl Iterator<Item = NodeId> + use<> {
    [link.from, link.to].into_iter().filter_map(|end| match end {
        Party::Node(node) => Some(node),
        _ => None,
    })
}

/// Whether a node has run without the fault. Rules of the network belong to the pod, all other faults
/// to the container.
fn has_escaped(before: &Node, now: &Node, is_network: bool) -> bool {
    let has_rules = is_network && before.running().is_some_and(|pod| pod.uid == now.pod.uid);
    now.starts > before.starts && !has_rules
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kubernetes::pods::Pod;

    #[test]
    fn a_new_pod_escapes_all_faults_and_a_new_container_all_but_those_of_the_network() {
        let node = |uid: &str, up, starts| Node {
            pod: Pod { uid: uid.into(), ..Pod::default() },
            up,
            starts,
            ..Node::default()
        };
        let escapes = |before: &Node, now| [true, false].map(|net| has_escaped(before, &now, net));
        let before = node("a", true, 0);
        assert_eq!(escapes(&before, node("b", true, 1)), [true, true]);
        assert_eq!(escapes(&before, node("a", true, 1)), [false, true]);
        assert_eq!(escapes(&before, node("b", false, 0)), [false, false]);
        assert_eq!(escapes(&node("a", false, 0), node("a", true, 1)), [true, true]);
    }
}
