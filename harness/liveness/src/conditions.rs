//! [`Conditions`]: the faults, nodes and phases of a run.
//!
//! A *period* begins whenever a fault ends, and whenever a node ends or starts without a fault. Its
//! deadline applies from when all nodes are ready, until the next fault begins.

use std::collections::BTreeSet;

use danso_record::notes::{NodeNote, NodeState, Phase, RunNote};
use danso_vocab::{FaultId, NodeId, Note, Time};

/// See the [module](self).
#[derive(Clone, Debug)]
pub(crate) struct Conditions {
    /// When the current period began.
    pub(crate) period: Time,
    /// Since when its nodes are known to be ready; `None` during a fault.
    pub(crate) ready: Option<Time>,
    /// The current phase, and when it began. Clients already run before the note of the load.
    pub(crate) phase: (Time, Phase),
    pub(crate) has_had_fault: bool,
    /// How often the load has resumed.
    pub(crate) resumptions: u32,
    /// Whether the load has no further calls.
    pub(crate) is_exhausted: bool,
    faults: BTreeSet<FaultId>,
    /// The nodes that do not run.
    down: BTreeSet<NodeId>,
    /// Those that did not become ready after healing.
    not_recovered: BTreeSet<NodeId>,
    /// Whether a node has ended or started during the checks. That only counts if the run goes on.
    has_changed_in_checks: bool,
}

impl Conditions {
    pub(crate) fn new() -> Conditions {
        Conditions {
            period: Time::ZERO,
            ready: Some(Time::ZERO),
            phase: (Time::ZERO, Phase::Load),
            has_had_fault: false,
            resumptions: 0,
            is_exhausted: false,
            faults: BTreeSet::new(),
            down: BTreeSet::new(),
            not_recovered: BTreeSet::new(),
            has_changed_in_checks: false,
        }
    }

    pub(crate) fn has_cause(&self) -> bool {
        self.period > Time::ZERO
    }

    pub(crate) fn is_disturbed(&self) -> bool {
        !self.faults.is_empty()
    }

    pub(crate) fn is_loading(&self) -> bool {
        matches!(self.phase.1, Phase::Load | Phase::Recovery)
    }

    /// Whether this node is out of service. The rule for crashes judges that, so its errors need no other cause.
    pub(crate) fn is_out(&self, node: Option<NodeId>) -> bool {
        node.is_some_and(|node| self.down.contains(&node) || self.not_recovered.contains(&node))
    }

    /// A node that serves is in service, whatever its probe has said.
    pub(crate) fn add_success(&mut self, node: NodeId) {
        self.not_recovered.remove(&node);
    }

    /// Takes a note. Until a run `has_operations`, the starts of its nodes are no disturbance.
    pub(crate) fn add(&mut self, time: Time, note: &Note, has_operations: bool) {
        match RunNote::from_note(note) {
            Some(RunNote::Phase(phase)) => self.begin_phase(time, phase),
            Some(RunNote::LoadExhausted) => self.is_exhausted = true,
            Some(RunNote::NodesReady(period)) if period == self.period && !self.is_disturbed() => {
                self.ready.get_or_insert(time);
            }
            Some(RunNote::FaultBegins(id)) => self.begin_fault(id),
            Some(RunNote::Injected(fault)) if !fault.is_at_first_start() => {
                note.fault.into_iter().for_each(|id| self.begin_fault(id));
            }
            Some(RunNote::Healed(_) | RunNote::FaultFailed(_))
                if note.fault.is_some_and(|id| self.faults.remove(&id)) =>
            {
                self.begin_period(time);
            }
            Some(RunNote::FaultWithdrawn(id)) if self.faults.remove(&id) => self.begin_period(time),
            Some(RunNote::Node(NodeNote::NotRecovered(_))) => {
                self.not_recovered.extend(&note.nodes)
            }
            Some(RunNote::Node(what)) if let Some(state) = what.state() => {
                let has_changed = self.set_state(&note.nodes, state);
                if has_changed && self.phase.1 == Phase::End {
                    self.has_changed_in_checks = true;
                } else if has_changed && has_operations && !self.is_disturbed() {
                    self.begin_period(time);
                }
            }
            _ => {}
        }
    }

    /// Returns whether a node has changed between running and not running.
    fn set_state(&mut self, nodes: &[NodeId], state: NodeState) -> bool {
        let before = self.down.len();
        if state == NodeState::Up {
            self.down.retain(|node| !nodes.contains(node));
        } else {
            self.down.extend(nodes);
        }
        self.down.len() != before
    }

    fn begin_fault(&mut self, id: FaultId) {
        self.faults.insert(id);
        (self.has_had_fault, self.ready) = (true, None);
    }

    fn begin_period(&mut self, time: Time) {
        (self.period, self.ready) = (time, None);
    }

    fn begin_phase(&mut self, time: Time, phase: Phase) {
        self.phase = (time, phase);
        // A fault that only held a call when the load ended has no note of its end.
        if phase == Phase::Heal && self.is_disturbed() {
            self.faults.clear();
            self.begin_period(time);
        }
        if std::mem::take(&mut self.has_changed_in_checks) {
            self.begin_period(time);
        }
        // Healing has waited for the nodes.
        if phase == Phase::Closing && self.resumptions == 0 {
            self.ready.get_or_insert(time);
        }
        self.resumptions += u32::from(phase == Phase::Recovery);
    }
}
