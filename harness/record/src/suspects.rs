//! Which faults may belong to an anomaly. The judge, explanations, reports and hunts all ask here.
//!
//! A fault at a call of its operations, or at the node that failed, is connected to it by the history.
//! Of the others only the time is known, and times show no cause.

use std::time::Duration;

use danso_vocab::compact::CompactSort;
use danso_vocab::results::FaultReport;
use danso_vocab::{FaultId, History, NodeId, Time};

use crate::anomaly::{Anomaly, CHECK_VIOLATED};
use crate::record::Record;
use crate::timeline::{InjectedFault, Period, Timeline};
use crate::window::Window;

/// How long before the first row of a saga and after the last one a fault is still near it.
const SAGA_MARGIN: Duration = Duration::from_millis(500);
/// A fault is noted once it is in force, which can be after the end of an operation that it has affected.
const NOTE_DELAY: Duration = Duration::from_millis(200);

/// A fault at a call of an operation of an anomaly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AtCall {
    /// The fault.
    pub fault: FaultId,
    /// Whether it has certainly affected the only operation of the anomaly, or the first one that
    /// a check names.
    pub is_certain: bool,
}

/// The fault at a call that the sequence diagram of an anomaly marks.
pub fn at_call(anomaly: &Anomaly) -> Option<AtCall> {
    let rows = anomaly.call_rows();
    let mut marked = rows.iter().filter(|row| row.op.is_some() && row.fault.is_some());
    let first = marked.next()?;
    let is_certain = !first.is_guess
        && first.op == anomaly.ops.first().copied()
        && (anomaly.ops.len() == 1 || anomaly.name == CHECK_VIOLATED)
        && marked.all(|row| row.fault == first.fault);
    Some(AtCall { fault: first.fault?, is_certain })
}

/// The last fault of a node that failed at `time`.
pub fn last_at_node<'f>(
    faults: impl IntoIterator<Item = &'f FaultReport>,
    node: NodeId,
    time: Time,
) -> Option<&'f FaultReport> {
    let own = faults.into_iter().filter(|fault| {
        fault.nodes.contains(&node) && fault.start.is_some_and(|start| start <= time)
    });
    own.max_by_key(|fault| fault.start)
}

/// The last fault until `time` that began at a point, and affected or held this node.
pub fn last_at_point<'h>(
    timeline: &Timeline<'h>,
    node: NodeId,
    time: Time,
) -> Option<InjectedFault<'h>> {
    timeline.faults.injected.iter().copied().rfind(|fault| {
        fault.time <= time
            && fault
                .what
                .hit()
                .is_some_and(|hit| hit.source == Some(node) || fault.nodes.contains(&node))
    })
}

/// At most `limit` faults at system calls: the first ones after the first operation of an anomaly,
/// and if these are few, the last ones before it. The number counts the later ones within the anomaly.
pub fn at_points<'h>(
    timeline: &Timeline<'h>,
    history: &History,
    anomaly: &Anomaly,
    limit: usize,
) -> (Vec<InjectedFault<'h>>, usize) {
    let mut faults = timeline.faults.injected.clone();
    faults.retain(|fault| fault.what.hit().is_some_and(|hit| hit.callee.is_none()));
    let ops = || anomaly.ops.iter().filter_map(|id| history.op(*id));
    let until = |time: Option<Time>| {
        faults.partition_point(|fault| time.is_none_or(|time| fault.time <= time))
    };
    let last = until(ops().map(|op| op.res_time().unwrap_or(op.inv_time())).max());
    let end = last.min(until(ops().map(|op| op.inv_time()).min()) + limit);
    (faults[end.saturating_sub(limit)..end].to_vec(), last - end)
}

/// When and where an anomaly showed.
#[derive(Clone, Debug, Default)]
pub struct Occurrence {
    /// The period of the event that showed it. At its end, the anomaly was complete.
    pub wrong: Option<Period>,
    /// When the last event before that began.
    pub previous: Option<Time>,
    /// The names of the nodes or services.
    pub places: Vec<String>,
}

/// The fault that the history connects with an anomaly.
pub fn direct(record: &Record<'_>, anomaly: &Anomaly) -> Option<FaultId> {
    match &anomaly.failure {
        Some(failure) => {
            Some(last_at_node(&record.judgement.faults, failure.node, failure.time)?.id)
        }
        None => Some(at_call(anomaly)?.fault),
    }
}

/// The faults between the last two events of an anomaly, the most likely first; without any, the
/// last one before. None began after the anomaly was complete.
pub fn ranked<'r>(
    record: &'r Record<'_>,
    anomaly: &Anomaly,
    occurrence: &Occurrence,
) -> Vec<&'r Window> {
    let Some((from, to)) = occurrence.wrong else { return Vec::new() };
    let previous = occurrence.previous.unwrap_or(from).min(from);
    let direct = direct(record, anomaly);
    let begun = || record.windows.iter().filter(|fault| fault.start <= to);
    let mut near: Vec<_> =
        begun().filter(|fault| fault.stop >= previous || Some(fault.id) == direct).collect();
    near.sort_by_cached_key(|fault| {
        let loss = record.timeline.faults.get(fault.id).and_then(|fault| fault.what.loss());
        let is_over = fault.stop < from;
        let is_here =
            fault.nodes.iter().any(|node| occurrence.places.contains(&fault.names.name(*node)));
        (
            Some(fault.id) != direct,
            fault.had_no_effect,
            loss.is_none(),
            is_over,
            !is_over && !is_here,
            fault.start,
        )
    });
    if near.is_empty() {
        near.extend(begun().max_by_key(|fault| fault.stop));
    }
    near
}

/// The faults around all rows of a saga, the nearest to its `wrong` ones first. A missing row has no
/// time, so unless the saga `is_complete`, a later fault may still have prevented it.
pub fn near_saga(
    record: &Record<'_>,
    all: Period,
    wrong: Period,
    is_complete: bool,
) -> Vec<Window> {
    let (first, last) = wrong;
    let mut faults = record.windows.clone();
    faults.retain(|fault| {
        fault.distance(all) <= SAGA_MARGIN && (fault.start <= last || !is_complete)
    });
    faults.compact_sort_by_key(|fault| (fault.distance(wrong), fault.start.0.abs_diff(first.0)));
    faults
}

/// The faults that were active in one of these periods; without any, those between the periods.
pub fn during_or_between<'r>(record: &'r Record<'_>, periods: &[Period]) -> Vec<&'r Window> {
    let from = periods.iter().map(|(from, _)| *from).min();
    let to = periods.iter().map(|(_, to)| *to).max();
    let Some(whole) = from.zip(to) else { return Vec::new() };
    let within = record.windows.iter().filter(|fault| fault.overlaps(whole));
    let (during, between): (Vec<_>, _) =
        within.partition(|fault| periods.iter().any(|period| fault.overlaps(*period)));
    if during.is_empty() { between } else { during }
}

/// Whether a fault may have affected a call, from when that was sent until its operations ended.
pub fn may_disturb(fault: &FaultReport, (sent, ended): Period) -> bool {
    fault.start.is_some_and(|start| start <= ended + NOTE_DELAY)
        && fault.stop.is_none_or(|stop| sent <= stop)
}

/// Whether the process of a node ended during that period.
pub fn ends_during(timeline: &Timeline<'_>, node: NodeId, (sent, ended): Period) -> bool {
    timeline.nodes.ends(node, ended + NOTE_DELAY).any(|end| sent <= end.time)
}
