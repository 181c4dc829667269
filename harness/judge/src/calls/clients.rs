//! What a client may do wrong when its connection breaks: it repeats a write, or reports `fail` for one
//! that has arrived. Neither is an anomaly, since the write may be idempotent or have had no effect.

use std::collections::BTreeMap;

use danso_record::errors::is_refusal;
use danso_record::fault::resets_clients;
use danso_record::{Record, inert};
use danso_vocab::point::LoggedCall;
use danso_vocab::{FaultId, Op, OpId, Status};

use super::index::Index;

/// A sentence for each operation whose client has done so.
pub(super) type Mistakes = BTreeMap<OpId, String>;

pub(super) fn mistakes(record: &Record<'_>, index: &Index<'_>) -> Mistakes {
    let reads = record.plan.map(crate::plan::reads).unwrap_or_default();
    let is_write = |op: &Op<'_>| !reads.contains(op.f());
    let causes = Causes::new(record, index);
    let mistake = |op: Op<'_>| {
        let calls = index.calls_of(op.id()).map(|call| call.logged);
        let writes = Vec::from_iter(calls.filter(|it| it.is_from_client() && it.has_effect));
        let sentence = writes.iter().find_map(|call| describe(op, call, &writes, &causes))?;
        Some((op.id(), sentence))
    };
    index.ops().filter(is_write).filter_map(mistake).collect()
}

/// What to add to the sentence about an operation, if its calls may be those of an equal one.
pub(super) fn caveat(index: &Index<'_>, id: OpId) -> &'static str {
    let Some(op) = index.history.op(id) else { return "" };
    let is_twin = |other: Op<'_>| {
        other.id() != id
            && (other.f(), other.key(), other.arg()) == (op.f(), op.key(), op.arg())
            && other.inv_rank() < op.res_rank()
            && op.inv_rank() < other.res_rank()
    };
    if index.history.ops().any(is_twin) {
        " An equal operation may have made one of these calls."
    } else {
        ""
    }
}

/// The faults that may keep the reply to a call from its client.
struct Causes<'a> {
    record: &'a Record<'a>,
    /// Those that began at calls, by the numbers of these.
    at_calls: BTreeMap<u64, (FaultId, &'a str)>,
    /// The last of them on each connection.
    on_connections: BTreeMap<u64, FaultId>,
    /// The number of the last call on each connection.
    last_calls: BTreeMap<u64, u64>,
}

impl<'a> Causes<'a> {
    fn new(record: &'a Record<'a>, index: &'a Index<'a>) -> Causes<'a> {
        let faults = || index.faults.iter().map(|fault| (index.calls[fault.call].logged, fault));
        let calls = index.calls.iter().map(|it| (it.logged.connection, it.logged.number));
        Causes {
            record,
            at_calls: faults().map(|(call, it)| (call.number, (it.id, it.what.kind))).collect(),
            on_connections: faults().map(|(call, it)| (call.connection, it.id)).collect(),
            last_calls: calls.collect(),
        }
    }

    /// What happened to a call that has reached its callee, and whether the reply is certainly lost.
    fn of(&self, call: &LoggedCall) -> Option<(String, bool)> {
        match self.at_calls.get(&call.number) {
            Some((id, "lose-reply")) => return Some((format!("{id} dropped the reply"), true)),
            Some((id, "deliver-late")) => return Some((format!("{id} reset the client"), true)),
            Some((id, "stall")) => return Some((format!("{id} delayed it"), false)),
            Some((_, "lose-request")) => return None,
            _ => {}
        }
        // A connection may carry several calls at a time.
        if let Some(id) = self.on_connections.get(&call.connection).filter(|_| call.is_cut) {
            return Some((format!("{id} cut the connection before the reply"), true));
        }
        let replied = call.replied?;
        let reset = self.record.timeline.faults.injected.iter().find(|fault| {
            resets_clients(fault.what.kind, fault.what.args)
                && fault.time <= replied
                && fault.healed().is_none_or(|healed| replied <= healed)
        })?;
        Some((format!("{} was resetting connections", reset.id), false))
    }
}

fn describe(
    op: Op<'_>,
    call: &LoggedCall,
    writes: &[&LoggedCall],
    causes: &Causes<'_>,
) -> Option<String> {
    let mut later =
        writes.iter().filter(|it| it.number > call.number && it.connection != call.connection);
    if later.clone().next().is_none() && op.status() != Status::Fail {
        return None;
    }
    let (cause, is_lost) = causes.of(call)?;
    // On a new connection the same write may have another name, as `EVAL` for `EVALSHA`.
    let has_ended = is_lost || causes.last_calls.get(&call.connection) == Some(&call.number);
    let is_repeated =
        later.any(|it| it.point == call.point || has_ended && it.callee == call.callee);
    let (_, callee, name) = call.point.as_request()?;
    let facts =
        format!("{} received `{}`, but {cause}.", inert::brief(callee, 40), inert::brief(name, 60));
    let operation = format!("{} {}", inert::brief(op.f(), 40), op.id());
    if is_repeated {
        Some(format!(
            "{facts} The client then wrote again, so {operation} may have taken effect twice."
        ))
    } else if op.status() == Status::Fail && (is_lost || !op.reason().is_some_and(is_refusal)) {
        Some(format!(
            "{facts} The client reported `fail` for {operation}. Without a reply, it cannot know that the write had no effect."
        ))
    } else {
        None
    }
}
