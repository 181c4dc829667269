//! What a client may do wrong when its connection breaks: it repeats a write, or reports `fail` for one
//! that has arrived. Neither is an anomaly, since the write may be idempotent or have had no effect.

use std::collections::BTreeMap;

use danso_record::errors::is_refusal;
use danso_record::fault::resets_clients;
use danso_record::{Record, inert};
use danso_vocab::compact::CompactCollect;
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
    index.ops().filter(is_write).filter_map(mistake).collect_map()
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
    /// The number of the last call on each connection.
    last_calls: BTreeMap<u64, u64>,
}

impl<'a> Causes<'a> {
    fn new(record: &'a Record<'a>, index: &'a Index<'a>) -> Causes<'a> {
        let faults = index.faults.iter();
        let at_calls = faults.map(|it| (index.calls[it.call].logged.number, (it.id, it.what.kind)));
        let calls = index.calls.iter().map(|it| (it.logged.connection, it.logged.number));
        Causes { record, at_calls: at_calls.collect_map(), last_calls: calls.collect_map() }
    }

    /// What happened to a call that its callee has answered, and whether the reply is certainly lost.
    fn of(&self, call: &LoggedCall) -> Option<(String, bool)> {
        let replied = call.replied?;
        match self.at_calls.get(&call.number) {
            Some((id, "lose-reply")) => return Some((format!("{id} dropped the reply"), true)),
            Some((id, "deliver-late")) => return Some((format!("{id} reset the client"), true)),
            Some((id, "stall")) => return Some((format!("{id} delayed it"), false)),
            _ => {}
        }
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
    // On a new connection the same write may have another name, as `EVAL` for `EVALSHA`.
    let has_ended = causes.last_calls.get(&call.connection) == Some(&call.number);
    let is_repeated = writes.iter().any(|later| {
        later.number > call.number
            && later.connection != call.connection
            && (later.point == call.point || has_ended && later.callee == call.callee)
    });
    if !is_repeated && op.status() != Status::Fail {
        return None;
    }
    let (cause, is_lost) = causes.of(call)?;
    let (_, callee, name) = call.point.as_request()?;
    let (f, callee, name) =
        (inert::brief(op.f(), 40), inert::brief(callee, 40), inert::brief(name, 60));
    let id = op.id();
    let facts = format!("{callee} executed `{name}`, but {cause}.");
    if is_repeated {
        Some(format!(
            "{facts} The client then wrote again, so {f} {id} may have taken effect twice."
        ))
    } else if is_lost || !op.reason().is_some_and(is_refusal) {
        Some(format!(
            "{facts} The client reported `fail` for {f} {id}. Without a reply, it must report `info`."
        ))
    } else {
        None
    }
}
