//! Waits for the point at which an injection begins.
//!
//! Selectors are resolved when the point is armed. If they depend on the leader and that changes,
//! they are resolved again, and `nth` counts from then.

use std::time::Duration;

use danso_record::fault_kind;
use danso_record::notes::{PointHit, PointMiss, RunNote};
use danso_sandbox::points::{Arm, Armed, Hit, RequestFilter, can_fail};
use danso_vocab::point::{PEER, Point};
use danso_vocab::{Event, Fault, Injection, NodeId, Nodes, Value};
use tokio::time::{Instant, sleep};

use super::resolve::{peers, resolve_nodes};
use super::{InjectionContext, until};
use crate::nemesis::{self, AtPoint, Nemesis, Relative, When};

/// How long the point of a follow-up is armed by default.
const FOLLOW_UP_ARMED_FOR: Duration = Duration::from_secs(10);
/// How long a selector may wait for a leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(10);
/// How often an armed point whose nodes depend on the leader looks for a change of it.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A point that was reached.
pub(super) struct Reached {
    pub(super) hit: Hit,
    /// The nodes to affect, unless they depend on the one that reached it. They are selected in
    /// advance, because a node may not answer probes while its thread is held.
    pub(super) nodes: Option<Vec<NodeId>>,
}

impl InjectionContext {
    /// Arms the point of the injection with this index and waits for it. `None` if it is missed,
    /// which is then recorded.
    ///
    /// # Errors
    /// If it cannot be armed.
    pub(super) async fn reach(
        &self,
        index: usize,
        injection: &Injection,
        at: &AtPoint,
    ) -> Result<Option<Reached>, String> {
        let step = self.sequences.step(index);
        let is_follow_up = step.trigger.after.as_ref().is_some_and(|(_, it)| *it != When::Finished);
        let expired = async {
            match at.armed_for.or(is_follow_up.then_some(FOLLOW_UP_ARMED_FOR)) {
                Some(long) => {
                    self.sequences.start_of_arming(index).await;
                    sleep(long).await;
                }
                None => std::future::pending().await,
            }
        };
        let mut expired = std::pin::pin!(until(self.over.clone(), expired));
        let (point, preceded_by) = (at.point.parse::<Point>()?, at.preceded_by.as_deref());
        let preceded_by = preceded_by.map(str::parse::<Point>).transpose()?;
        let members = self.cluster.nodes();
        let (mut count, mut watched) = (0, Vec::new());
        loop {
            let selecting = self.select(index, &injection.fault, at);
            let Some(selected) = until(self.over.clone(), selecting).await else { break };
            let Selected { nodes, watched: now, by_leaders } = selected?;
            watched = now;
            if watched.is_empty() {
                return Ok(None);
            }
            let leader = self.cluster.last_leader(&members);
            let new_leader = async {
                while !by_leaders || self.cluster.last_leader(&members) == leader {
                    sleep(LEADER_POLL_INTERVAL).await;
                }
            };
            let arm = Arm {
                point: point.clone(),
                nodes: watched.clone(),
                nth: at.nth,
                preceded_by: preceded_by.clone(),
                first_start: None,
            };
            let mut armed = match at.is_request {
                true => self.cluster.points.arm_request(arm, request_filter(&injection.fault, at)),
                false => self.cluster.points.arm(arm),
            }?;
            step.reach(When::Armed);
            let has_expired = tokio::select! {
                biased;
                _ = &mut expired => true,
                hit = next_hit(&mut armed, &injection.fault) => return Ok(Some(Reached { hit, nodes })),
                () = new_leader => false,
            };
            count = count.max(armed.count());
            if has_expired {
                break;
            }
        }
        self.record_miss(injection, at, count, watched);
        Ok(None)
    }

    /// Records that a point occurred only `count` times on one of the watched nodes.
    pub(super) fn record_miss(
        &self,
        injection: &Injection,
        at: &AtPoint,
        count: u64,
        watched: Vec<NodeId>,
    ) {
        let miss = PointMiss { point: &at.point, nth: at.nth, count };
        let note = RunNote::PointMissed(miss).note().nodes(watched).fault(injection.id);
        tracing::info!("{} did not reach `{}`", injection.id, at.point);
        self.recorder.record(&Event::Note(note));
    }

    pub(super) async fn select(
        &self,
        index: usize,
        fault: &Fault,
        at: &AtPoint,
    ) -> Result<Selected, String> {
        let cluster = &*self.cluster;
        let earlier = self.sequences.predecessor(self.sequences.step(index));
        let (source, earlier) = match earlier.and_then(|earlier| earlier.injected.get()) {
            Some((source, nodes)) => (source.as_deref(), Some(nodes.clone())),
            None => (None, None),
        };
        let end = Instant::now() + LEADER_TIMEOUT;
        let by_leaders = |fault: &Fault| !matches!(fault.nodes, Nodes::These(_) | Nodes::Speaker);
        let nodes = match fault.nodes {
            Nodes::Speaker => None,
            _ => Some(resolve_nodes(fault, None, cluster, end).await?),
        };
        let mut selected = Selected { nodes, watched: Vec::new(), by_leaders: by_leaders(fault) };
        let point = at.point.parse::<Point>()?;
        if let Some(selector) = &at.reached_by {
            let watching = nemesis::selecting(selector, &cluster.nodes(), &cluster.roles)?;
            selected.by_leaders |= by_leaders(&watching);
            selected.watched = resolve_nodes(&watching, source, cluster, end).await?;
        } else {
            // Only the role in the name of a call can make it.
            let caller = point.as_request().map(|it| it.0).filter(|role| !role.contains('*'));
            let role = |node| cluster.roles.of(node).unwrap_or(PEER).replace(' ', "_");
            let some = |nodes: &Vec<NodeId>| {
                nodes.iter().any(|node| caller.is_none_or(|caller| caller == role(*node)))
            };
            let own = selected.nodes.clone().filter(some);
            selected.watched = own.or(earlier.filter(some)).unwrap_or_else(|| cluster.nodes());
        }
        // A fault of a client's message leaves the node at the other end alone.
        let is_of_client = nemesis::find(&fault.kind).is_some_and(Nemesis::needs_point)
            && cluster.points.requests().is_some_and(|requests| requests.is_of_clients(&point));
        let affects_source = selected.nodes.is_none() && fault.trigger.relative == Relative::Source;
        if affects_source && !is_of_client {
            let spared = nemesis::spared(fault);
            selected.watched.retain(|node| !spared.contains(node));
        }
        Ok(selected)
    }

    /// What the note of a fault says about the point at which it began.
    pub(super) fn describe(&self, hit: &Hit) -> Vec<(&'static str, Value)> {
        let leader = self.cluster.last_leader(&peers(hit.node, &self.cluster));
        let after = hit.preceding.last().map(ToString::to_string);
        let held = hit.request();
        let noted = PointHit {
            point: &hit.point.to_string(),
            nth: hit.nth,
            after: after.as_deref(),
            source: Some(hit.node),
            call: held.map(|held| held.number),
            message: held.map(|held| held.message),
            callee: held.map(|held| held.callee),
        };
        let mut entries = noted.args();
        entries.push(("led", (leader == Some(hit.node)).into()));
        entries
    }
}

/// The messages that count for a fault at a call between services. A program may exit if a connection
/// breaks while it starts, so faults that break one wait until it serves.
fn request_filter(fault: &Fault, at: &AtPoint) -> RequestFilter {
    let own = nemesis::find(&fault.kind).and_then(|nemesis| nemesis.message());
    let (message, once_per_op) = (own.unwrap_or(at.message), at.once_per_op);
    RequestFilter { message, once_per_op, skips_starts: own.is_some() }
}

/// The next call that is due, and that `fault` can affect.
async fn next_hit(armed: &mut Armed, fault: &Fault) -> Hit {
    loop {
        let hit = armed.hit().await;
        if fault.kind != fault_kind::FAIL_CALL || can_fail(&hit.point) {
            return hit;
        }
    }
}

/// The nodes of an injection that waits for a point.
pub(super) struct Selected {
    /// As in [`Reached`].
    pub(super) nodes: Option<Vec<NodeId>>,
    /// The nodes whose calls count.
    pub(super) watched: Vec<NodeId>,
    /// Whether either depends on which node leads.
    by_leaders: bool,
}
