//! The calls of the wrong step of a saga, and the fault that met them.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_record::notes::Phase;
use danso_record::{Anomaly, Record};
use danso_vocab::Time;
use danso_vocab::evidence::RowResult;
use danso_vocab::point::LoggedCall;

use super::index::Index;
use super::select::Selection;

/// The clock of a row and that of the history may differ by this much.
const MARGIN: Duration = Duration::from_millis(2);
/// The calls that are shown of a saga whose wrong step has none: its last ones.
const LAST_CALLS: usize = 3;

/// `None` unless the anomaly is of a saga whose calls are linked to its `start`.
pub(super) fn select<'i>(
    record: &Record<'_>,
    index: &'i Index<'i>,
    anomaly: &Anomaly,
) -> Option<Selection<'i>> {
    let rows = anomaly.saga_rows();
    let start = rows.iter().find(|row| row.result == RowResult::Requested)?.op?;
    let mut own = index.positions(start).to_vec();
    own.retain(|at| !index.calls[*at].is_guess);
    let logged = |at: &usize| index.calls[*at].logged;
    let wrong =
        rows.iter().filter(|row| !row.problem.is_empty() && row.result != RowResult::Reported);
    let times = Vec::from_iter(wrong.clone().map(|row| record.time_of(row)));
    let is_named = |call: &LoggedCall| {
        let mut parts = call.point.name().split(['/', ' ', '.', '?']);
        parts.any(|part| wrong.clone().any(|row| row.step.eq_ignore_ascii_case(part)))
    };
    let mut calls: BTreeSet<_> = own.iter().copied().filter(|at| is_named(logged(at))).collect();
    if calls.is_empty() {
        let is_during = |at: &usize| times.iter().flatten().any(|time| spans(logged(at), *time));
        calls.extend(own.iter().copied().filter(is_during));
    }
    // A row that is missing has no time, so any later fault may have prevented it.
    let until =
        times.iter().copied().collect::<Option<Vec<_>>>().and_then(|all| all.into_iter().max());
    let faults = index.faults.iter().filter(|fault| {
        own.contains(&fault.call) && until.is_none_or(|until| fault.time <= until + MARGIN)
    });
    let fault = faults.max_by_key(|fault| (calls.contains(&fault.call), fault.time));
    if calls.is_empty() {
        let closing = record.timeline.first_phase(Phase::Closing).unwrap_or(Time(u64::MAX));
        let earlier = own.iter().rev().filter(|at| logged(at).sent < closing);
        calls.extend(earlier.take(LAST_CALLS));
    }
    calls.extend(fault.map(|fault| fault.call));
    (!calls.is_empty()).then(|| Selection { ops: vec![start], fault, calls })
}

/// Whether a call was in progress at this time.
fn spans(call: &LoggedCall, time: Time) -> bool {
    call.sent <= time + MARGIN && time <= call.replied.unwrap_or(call.sent) + MARGIN
}
