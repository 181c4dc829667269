//! The injections that disturb a node while it recovers from a kill: a slow disk, or a fault of a
//! service that it calls. No restart follows, since that would recover again.

use std::fmt;
use std::time::Duration;

use danso_vocab::point::Point;
use danso_vocab::{Injection, NodeId, Rng, Value};

use super::request::FaultRequest;
use super::{CLUSTER_OPS, FIRST, LAG, NO_OUTAGE, OTHERS, POINT, SHORT_OUTAGE, Sequencer, names};
use crate::experiment::site::PointAction;

/// How long the kill of a caller waits for its call.
const CALL_WAIT: Duration = Duration::from_secs(5);
/// How long a dependency is down, and how much longer than the failover it does not answer.
const DOWN: Duration = Duration::from_secs(1);
const SILENT: Duration = Duration::from_secs(5);

/// When a dependency fails during the recovery of its caller.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RecoveryMoment {
    /// At a call that only a recovery makes.
    Call(Point),
    /// When the caller serves again. Many recover in the background.
    Ready,
    /// When its process starts.
    Start,
}

impl fmt::Display for RecoveryMoment {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RecoveryMoment::Call(call) => call.fmt(out),
            RecoveryMoment::Ready => out.write_str("ready"),
            RecoveryMoment::Start => out.write_str("start"),
        }
    }
}

/// A kill of a caller, and a fault of its dependency.
pub(crate) struct DependencyFault<'a> {
    /// The roles, as calls name them.
    pub(crate) caller: &'a str,
    pub(crate) callee: &'a str,
    /// The call after which the caller is killed, so that it leaves unfinished work.
    pub(crate) interrupted: Option<&'a Point>,
    pub(crate) moment: &'a RecoveryMoment,
    /// How long a recovery may take.
    pub(crate) window: Duration,
    /// The number of earlier attempts, which chooses the kind of fault.
    pub(crate) turn: usize,
}

impl Sequencer {
    /// Whether one node of a service, or all of several, may restart with a slow disk.
    pub(crate) fn allows_slow_restart(&self, service: &str, all_nodes: bool) -> bool {
        let count = self.nodes_of(service).len();
        let keeps_quorum = !all_nodes && self.nodes.len() >= 3;
        self.combines
            && self.outage.is_some()
            && self.allows("disk-slow")
            && count > usize::from(all_nodes)
            && (keeps_quorum || !self.needs_quorum)
    }

    /// Such a restart, during which each sync takes this `delay`. That widens all windows of a
    /// recovery at once.
    ///
    /// # Errors
    /// If its faults cannot be injected here.
    pub(crate) fn slow_restart(
        &self,
        (service, all_nodes): (&str, bool),
        delay: Duration,
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        let nodes = self.shuffled(service, rng);
        let affected = names(if all_nodes { &nodes } else { &nodes[..1] });
        // A node that is ready may still have an election and its log before it.
        let slow = FaultRequest::new("disk-slow", FIRST, self.failover() + LAG)
            .with("nodes", affected.clone())
            .with("op", "fsync")
            .time("by", delay)
            .time("jitter", Duration::ZERO);
        let restart = self.outage(OTHERS, SHORT_OUTAGE).with("nodes", affected);
        let steps = vec![
            slow.after_ops(CLUSTER_OPS).until(OTHERS, "ready"),
            restart.after(FIRST, "injected"),
        ];
        self.draw(steps, &nodes, rng)
    }

    /// The kinds of faults that a dependency may have at this moment.
    fn dependency_kinds(&self, moment: &RecoveryMoment) -> Vec<&str> {
        let mut kinds = Vec::from_iter(self.outage);
        // Only a dependency that is down or paused excuses a start that fails.
        let silent = if *moment == RecoveryMoment::Ready { "partition" } else { "pause" };
        kinds.extend(Some(silent).filter(|kind| self.allows(kind)));
        kinds
    }

    /// Whether a role may be killed, and another one have a fault at this moment of its recovery.
    pub(crate) fn allows_dependency_fault(
        &self,
        (caller, callee): (&str, &str),
        moment: &RecoveryMoment,
    ) -> bool {
        let [callers, callees] = [caller, callee].map(|role| self.unspared(role));
        // A message that a server pushes is a call of that server.
        let is_application = |node: &NodeId| !self.servers.contains(self.service_of(*node));
        self.combines
            && !self.needs_quorum
            && self.outage.is_some()
            && callers.iter().any(is_application)
            && !callees.is_empty()
            && (self.kills_at_calls() || !matches!(moment, RecoveryMoment::Call(_)))
    }

    fn kills_at_calls(&self) -> bool {
        self.call_actions.iter().any(|action| action.kind() == PointAction::Kill.kind())
    }

    fn unspared(&self, role: &str) -> Vec<NodeId> {
        let [_, unspared] = self.ends(role);
        unspared
    }

    /// The sequence of such a fault.
    ///
    /// # Errors
    /// If its faults cannot be injected here.
    pub(crate) fn dependency_fault(
        &self,
        experiment: &DependencyFault<'_>,
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        let DependencyFault { caller, callee, interrupted, moment, window, turn } = *experiment;
        let [callers, callees] = [caller, callee].map(|role| self.unspared(role));
        let kill = self.outage(FIRST, NO_OUTAGE).after_ops(CLUSTER_OPS);
        let kill = match interrupted {
            Some(call) if self.kills_at_calls() => kill
                .with("point", call.to_string())
                .with("message", "reply")
                .with("reached-by", names(&callers))
                .time("armed-for", CALL_WAIT),
            _ => kill.with("nodes", names(&callers[..1])),
        };
        let mut steps = self.draw(vec![kill], &callers, rng)?;

        let kinds = self.dependency_kinds(moment);
        let kind = kinds[turn % kinds.len()];
        let lasts = if Some(kind) == self.outage { DOWN } else { self.failover() + SILENT };
        let leader = |fault: FaultRequest| match &callees[..] {
            [_] => fault.with("nodes", names(&callees)),
            _ => fault
                .with("nodes", "primaries")
                .with("primary", Value::Int(1))
                .with("without-leader", callees[0].to_string()),
        };
        let fault = self.step(kind, POINT, lasts);
        let (fault, affected) = match moment {
            RecoveryMoment::Call(call) => {
                // Another node of the role may take over the unfinished work.
                let fault = fault
                    .after(FIRST, "injected")
                    .with("point", call.to_string())
                    .with("reached-by", names(&callers))
                    .with("nodes", "callee")
                    .time("armed-for", window);
                (fault, [callers, callees].concat())
            }
            RecoveryMoment::Ready => (leader(fault.after(FIRST, "ready")), callees),
            RecoveryMoment::Start => {
                (leader(fault.after(FIRST, "healed").time("for", lasts + SILENT)), callees)
            }
        };
        steps.extend(self.draw(vec![fault], &affected, rng)?);
        Ok(steps)
    }
}
