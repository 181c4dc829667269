//! The log of calls, joined with the operations and the faults of the history.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::fault::resets_clients;
use danso_record::notes::{Injected, PointHit};
use danso_record::timeline::InjectedFault;
use danso_record::{Record, Timeline, fault_kind};
use danso_vocab::point::{LoggedCall, Message};
use danso_vocab::{FaultId, History, NodeId, Op, OpId, Time};

/// A call and its operations.
pub(super) struct Call<'a> {
    pub(super) logged: &'a LoggedCall,
    pub(super) ops: Vec<OpId>,
    pub(super) is_guess: bool,
}

/// A fault that began at a call.
pub(super) struct CallFault<'a> {
    pub(super) id: FaultId,
    pub(super) time: Time,
    pub(super) what: Injected<'a>,
    pub(super) nodes: &'a [NodeId],
    /// The position of the call in [`Index::calls`].
    pub(super) call: usize,
    pub(super) healed: Option<Time>,
}

impl CallFault<'_> {
    /// Whether it held the reply, not the request.
    pub(super) fn is_at_reply(&self) -> bool {
        self.what.hit().is_some_and(|hit| hit.message == Some(Message::Reply))
    }

    /// From when until when it delayed a message, if it is of a kind that does.
    pub(super) fn hold(&self, call: &LoggedCall) -> Option<(Time, Time)> {
        let end = |time: Option<Time>| time.unwrap_or(Time(u64::MAX));
        match self.what.kind {
            fault_kind::STALL if self.is_at_reply() => {
                Some((call.replied.unwrap_or(self.time), end(self.healed)))
            }
            fault_kind::STALL | "deliver-late" => {
                Some((call.sent, end(call.delivered.or(self.healed))))
            }
            _ => None,
        }
    }
}

/// All calls of a run.
pub(super) struct Index<'a> {
    pub(super) history: &'a History,
    /// In the order of the log. Those of clients only repeat their operations, so they are left out
    /// unless a fault has reached clients.
    pub(super) calls: Vec<Call<'a>>,
    /// In the order of the history.
    pub(super) faults: Vec<CallFault<'a>>,
    by_op: BTreeMap<OpId, Vec<usize>>,
}

impl<'a> Index<'a> {
    pub(super) fn new(record: &Record<'a>, log: &'a [LoggedCall]) -> Index<'a> {
        let history = record.history;
        let has_clients = has_faults_at_clients(&record.timeline);
        let mut calls = attribute(history, log);
        calls.retain(|call| has_clients || !call.logged.has_client());
        let mut by_op: BTreeMap<OpId, Vec<usize>> = BTreeMap::new();
        for (at, call) in calls.iter().enumerate() {
            call.ops.iter().for_each(|op| by_op.entry(*op).or_default().push(at));
        }
        let faults = faults(&record.timeline, &calls);
        Index { history, calls, faults, by_op }
    }

    /// The positions of the calls of an operation.
    pub(super) fn positions(&self, op: OpId) -> &[usize] {
        self.by_op.get(&op).map_or(&[], Vec::as_slice)
    }

    /// The calls of an operation.
    pub(super) fn calls_of(&self, op: OpId) -> impl Iterator<Item = &Call<'a>> {
        self.positions(op).iter().map(|at| &self.calls[*at])
    }

    /// The operations that have calls.
    pub(super) fn ops(&self) -> impl Iterator<Item = Op<'a>> {
        self.by_op.keys().filter_map(|id| self.history.op(*id))
    }
}

pub(super) fn has_faults_at_clients(timeline: &Timeline<'_>) -> bool {
    timeline.faults.injected.iter().any(|InjectedFault { what, .. }| {
        resets_clients(what.kind, what.args) || what.hit().is_some_and(PointHit::has_client)
    })
}

/// A call without an exact operation gets those of its transaction.
fn attribute<'a>(history: &History, log: &'a [LoggedCall]) -> Vec<Call<'a>> {
    let by_time: BTreeMap<Time, OpId> = history.ops().map(|op| (op.inv_time(), op.id())).collect();
    let own = |call: &LoggedCall| -> Vec<OpId> {
        call.ops.iter().filter_map(|time| by_time.get(time).copied()).collect()
    };
    let transaction = |call: &LoggedCall| Some((call.connection, call.transaction?));
    let mut exact: BTreeMap<(u64, u64), BTreeSet<OpId>> = BTreeMap::new();
    for call in log.iter().filter(|call| !call.is_guess) {
        if let Some(transaction) = transaction(call) {
            exact.entry(transaction).or_default().extend(own(call));
        }
    }
    let call = |logged: &'a LoggedCall| {
        let ops = own(logged);
        match transaction(logged).and_then(|transaction| exact.get(&transaction)) {
            Some(shared) if !shared.is_empty() && (logged.is_guess || ops.is_empty()) => {
                Call { logged, ops: shared.iter().copied().collect(), is_guess: false }
            }
            _ => Call { logged, ops, is_guess: logged.is_guess },
        }
    };
    log.iter().map(call).collect()
}

fn faults<'a>(timeline: &Timeline<'a>, calls: &[Call<'_>]) -> Vec<CallFault<'a>> {
    let by_number: BTreeMap<u64, usize> =
        calls.iter().map(|call| call.logged.number).zip(0..).collect();
    let at_call = |fault: &InjectedFault<'a>| {
        let call = *by_number.get(&fault.what.hit()?.call?)?;
        let InjectedFault { id, time, nodes, what, .. } = *fault;
        Some(CallFault { id, time, what, nodes, call, healed: fault.healed() })
    };
    timeline.faults.injected.iter().filter_map(at_call).collect()
}
