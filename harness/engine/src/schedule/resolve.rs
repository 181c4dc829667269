//! Resolves the nodes that a fault affects, at the time it begins.
//!
//! A fault with `without-leader` waits for a leader for at most a quarter of its window. Then
//! `primaries` stands for the last known leader, or for the named node if none has ever led.

use std::sync::OnceLock;
use std::time::Duration;

use danso_sandbox::points::Hit;
use danso_vocab::{Fault, NodeId, Nodes};
use tokio::time::{Instant, timeout_at};

use crate::cluster::Cluster;
use crate::nemesis::{self, Relative};
use crate::poll::Poll;

/// How often the leader is queried while none is found.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The node that reached a point or printed a line, for an injection and its follow-ups.
pub(super) struct Source {
    pub(super) node: NodeId,
    /// The node that it called, if the point is a request.
    callee: Option<NodeId>,
    /// The other nodes of its role, the last leader last. Fixed when first needed, so that the
    /// selectors of different injections complement each other.
    others: OnceLock<Vec<NodeId>>,
}

impl Source {
    pub(super) fn new(node: NodeId) -> Source {
        Source { node, callee: None, others: OnceLock::new() }
    }

    pub(super) fn from_hit(hit: &Hit) -> Source {
        Source { callee: hit.request().map(|held| held.callee), ..Source::new(hit.node) }
    }

    fn select(&self, relative: Relative, cluster: &Cluster) -> Vec<NodeId> {
        match relative {
            Relative::Source => return vec![self.node],
            Relative::Callee => return Vec::from_iter(self.callee),
            _ => {}
        }
        let others = self.others.get_or_init(|| {
            let mut others = peers(self.node, cluster);
            others.retain(|node| *node != self.node);
            let leader = cluster.last_leader(&others);
            others.sort_by_key(|node| (Some(*node) == leader, *node < self.node));
            others
        });
        let (quorum, outside) = others.split_at(others.len().div_ceil(2));
        let mut nodes = match relative {
            Relative::QuorumPeers => quorum.to_vec(),
            Relative::OutsideQuorum => outside.to_vec(),
            Relative::Source | Relative::Callee | Relative::Others => others.clone(),
        };
        nodes.sort();
        nodes
    }
}

/// The nodes that have the role of `node`, including itself.
pub(super) fn peers(node: NodeId, cluster: &Cluster) -> Vec<NodeId> {
    let mut nodes = cluster.nodes();
    nodes.retain(|other| cluster.roles.of(*other) == cluster.roles.of(node));
    nodes
}

/// The nodes of a fault whose window lasts until `end`.
pub(super) async fn resolve_nodes(
    fault: &Fault,
    source: Option<&Source>,
    cluster: &Cluster,
    end: Instant,
) -> Result<Vec<NodeId>, String> {
    match &fault.nodes {
        // A stored plan may name nodes that are not members.
        Nodes::These(nodes) => {
            nodes.iter().try_for_each(|n| cluster.member(*n).map(drop))?;
            Ok(nodes.clone())
        }
        Nodes::Speaker => {
            let source = source.ok_or(
                "nodes = \"log-source\" needs a fault that begins on a log line: add on = \"…\"",
            )?;
            let mut nodes = source.select(fault.trigger.relative, cluster);
            let spared = nemesis::spared(fault);
            nodes.retain(|node| !spared.contains(node));
            Ok(nodes)
        }
        Nodes::Primaries | Nodes::Follower | Nodes::Followers | Nodes::Winner => {
            by_leaders(fault, cluster, end).await
        }
    }
}

/// The nodes of a selector that depends on which nodes lead.
async fn by_leaders(fault: &Fault, cluster: &Cluster, end: Instant) -> Result<Vec<NodeId>, String> {
    let (nodes, spared) = (&fault.nodes, nemesis::spared(fault));
    let mut pool = cluster.nodes();
    pool.retain(|node| !spared.contains(node));
    let first_of_pool = *pool.first().ok_or("all nodes are spared")?;
    // The nodes that may count as leaders. Followers may follow a spared node of their role.
    let mut leading = pool.clone();
    if matches!(nodes, Nodes::Follower | Nodes::Followers) {
        let role = |node: &NodeId| cluster.roles.of(*node);
        leading.extend(spared.iter().filter(|node| pool.iter().any(|n| role(n) == role(node))));
    }
    let instead = nemesis::without_leader(fault);
    let instead = instead.map(|node| if spared.contains(&node) { first_of_pool } else { node });
    // Most of the window is left for the fault itself.
    let leader_deadline = Instant::now() + end.saturating_duration_since(Instant::now()) / 4;
    let poll = Poll::every(LEADER_POLL_INTERVAL);
    loop {
        let mut primaries = match instead {
            // A node that is paused or cut off may take long to answer.
            Some(_) => timeout_at(leader_deadline, cluster.primaries()).await.unwrap_or_default(),
            None => cluster.primaries().await,
        };
        primaries.retain(|node| leading.contains(node));
        let last_leader = cluster.last_leader(&leading);
        if let (Nodes::Winner, Some(last_leader)) = (nodes, last_leader) {
            return Ok(vec![last_leader]);
        }
        if let Some(first) = primaries.first() {
            return Ok(match nodes {
                Nodes::Follower => {
                    vec![pool.into_iter().find(|node| node > first).unwrap_or(first_of_pool)]
                }
                Nodes::Followers => pool.into_iter().filter(|n| !primaries.contains(n)).collect(),
                _ => nemesis::chosen_primaries(fault, primaries),
            });
        }
        if let Some(node) = instead
            && (last_leader.is_none() || Instant::now() >= leader_deadline)
        {
            let last = last_leader.filter(|_| *nodes == Nodes::Primaries);
            return cluster.member(last.unwrap_or(node)).map(|member| vec![member.id]);
        }
        if Instant::now() >= end {
            return Err("no leader was found during the fault window".to_owned());
        }
        poll.pause().await;
    }
}
