//! What clients saw and no checker did: results that the history lacks, failed assertions, and
//! operations that the run abandoned.
//!
//! A dropped result is an operation with the error `bad-response`, `response-too-long` or
//! `unrecordable`. An operation is abandoned, as `load-ended`, if it is still pending after the
//! load for both `expect.deadline` and 5 s.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::fault_kind;
use danso_record::notes::{NodeNote, Phase};
use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Op, Plan, Time};

use super::case::Case;
use super::errors::quoted;

/// The faults that can close a client's connection within a response, or change its bytes.
const CUTTING_FAULTS: [&str; 5] =
    ["reset", "http", "corrupt", fault_kind::BYZANTINE, fault_kind::CUSTOM];
/// The faults after which a node may return data that danso has changed.
const FORGING_FAULTS: [&str; 3] = ["bit-flip", "truncate", "disk-corruption"];
/// A client may notice a fault or the end of a node this long before it is recorded.
const RECORDING_DELAY: Duration = Duration::from_millis(250);

fn with_error<'a>(case: Case<'a>, is: impl Fn(&str) -> bool) -> Vec<Op<'a>> {
    case.history.ops().filter(|op| op.reason().is_some_and(&is)).collect()
}

fn overlaps(op: &Op<'_>, (from, to): (Time, Time)) -> bool {
    op.inv_time() <= to && op.res_time().is_none_or(|end| end + RECORDING_DELAY >= from)
}

/// The operations with a dropped result: those that a fault may explain, and the others.
fn dropped(case: Case<'_>) -> (Vec<Op<'_>>, Vec<Op<'_>>) {
    let of_faults =
        case.begun().into_iter().filter_map(|fault| match &*fault.injection.fault.kind {
            kind if FORGING_FAULTS.contains(&kind) => Some((fault.period.0, case.history.end())),
            fault_kind::KILL => Some((fault.period.0, fault.period.0)),
            kind => CUTTING_FAULTS.contains(&kind).then_some(fault.period),
        });
    let end = case.timeline.phase(Phase::End);
    let events = case.timeline.nodes.events.iter();
    let ends = events.filter(|event| event.what.is_end() && end.is_none_or(|end| event.time < end));
    let of_nodes = ends.map(|event| (event.time, event.time));
    let periods: Vec<_> = of_faults.chain(of_nodes).collect();
    with_error(case, ErrorCode::is_dropped_result).into_iter().partition(|op| {
        op.reason().is_some_and(|error| ErrorCode::BadResponse.is_code_of(error))
            && periods.iter().any(|period| overlaps(op, *period))
    })
}

/// `3 operations, first the read at 1.200 s,`; `None` if there are none.
fn subject(ops: &[Op<'_>]) -> Option<String> {
    let first = format!("the {} at {}", ops.first()?.f(), ops[0].inv_time());
    Some(if ops.len() == 1 { first } else { format!("{} operations, first {first},", ops.len()) })
}

/// Answers of the system that could not be converted or recorded.
pub(crate) fn dropped_results(case: Case<'_>, _: &Plan) -> Vec<String> {
    let (_, ops) = dropped(case);
    Vec::from_iter(subject(&ops).map(|subject| {
        let errors = quoted(ops.into_iter());
        format!(
            "{subject} got a result that could not be recorded, so it was not checked{errors}: either \
             the system answered wrongly, or the client must convert that answer"
        )
    }))
}

/// The times in which a fault was in force, or a node did not run.
pub(crate) fn disturbances(case: Case<'_>) -> Vec<(Time, Time)> {
    let end = case.history.end();
    let of_faults = case.begun().into_iter().map(|fault| {
        let is_forging = FORGING_FAULTS.contains(&&*fault.injection.fault.kind);
        (fault.period.0, if is_forging { end } else { fault.period.1 })
    });
    let events = &case.timeline.nodes.events;
    let of_nodes =
        events.iter().enumerate().filter(|(_, it)| it.what.is_end()).map(|(at, ended)| {
            let start =
                events[at..].iter().find(|it| it.what == NodeNote::Up && it.nodes == ended.nodes);
            (ended.time, start.map_or(end, |start| start.time))
        });
    of_faults.chain(of_nodes).collect()
}

/// Assertions of the client that failed without a cause. A disturbance is one until that kind of operation
/// first works again at its node, since a client may assert a status. Those others are warnings.
pub(crate) fn failed_assertions(case: Case<'_>, _: &Plan) -> Vec<String> {
    let is_failed =
        |op: &Op<'_>| op.reason().is_some_and(|error| ErrorCode::AssertionFailed.is_code_of(error));
    if !case.history.ops().any(|op| is_failed(&op)) {
        return Vec::new();
    }
    let (periods, mut ops) = (disturbances(case), Vec::new());
    // When the last success of each kind at each node was invoked.
    let mut worked = BTreeMap::new();
    for op in case.history.ops() {
        let place = (op.f_id(), op.node());
        if op.is_ok() {
            worked.insert(place, op.inv_time());
        } else if is_failed(&op) {
            let has_worked_since = |end: Time| worked.get(&place).is_some_and(|time| *time > end);
            let explains = |&(from, to): &(Time, Time)| {
                overlaps(&op, (from, if has_worked_since(to) { to } else { op.inv_time().max(to) }))
            };
            ops.extend((!periods.iter().any(explains)).then_some(op));
        }
    }
    Vec::from_iter(subject(&ops).map(|subject| {
        format!(
            "{subject} failed an assertion of the client, which no fault explains{}: return the result \
             instead, so that it is checked",
            quoted(ops.into_iter())
        )
    }))
}

/// The operations that were still pending at the end: those that met a fault, and the others.
fn pending(case: Case<'_>) -> (Vec<Op<'_>>, Vec<Op<'_>>) {
    let faults = case.begun();
    let ops = with_error(case, |error| ErrorCode::LoadEnded.is_code_of(error));
    ops.into_iter().partition(|op| faults.iter().any(|fault| overlaps(op, fault.period)))
}

/// Operations that no fault has touched, and whose effects the checks may have missed.
pub(crate) fn abandoned(case: Case<'_>, plan: &Plan) -> Vec<String> {
    let deadline = plan.rules.deadline;
    Vec::from_iter(subject(&pending(case).1).map(|subject| {
        format!(
            "{subject} had not ended within expect.deadline = {deadline:?} after the load: raise it"
        )
    }))
}

/// What a valid run has ignored because of its faults.
pub(crate) fn remarks(case: Case<'_>) -> Vec<String> {
    let cut = subject(&dropped(case).0)
        .map(|subject| format!("{subject} got an unreadable response, which a fault may explain"));
    let pending =
        subject(&pending(case).0).map(|subject| format!("{subject} met a fault and never ended"));
    cut.into_iter().chain(pending).collect()
}
