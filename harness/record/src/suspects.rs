//! Which faults may belong to an anomaly. The judge, explanations, reports and hunts all ask here.
//!
//! A fault at a call of its operations, or at the node that failed, is connected to it by the history.
//! Of the others only the time is known, and times show no cause.

use std::time::Duration;

use danso_vocab::results::FaultReport;
use danso_vocab::{Anomaly, FaultId, History, NodeId, Time};

use crate::anomaly::CHECK_VIOLATED;
use crate::fault_kind;
use crate::record::Record;
use crate::timeline::{InjectedFault, Period, Timeline};
pub use crate::window::CRASHES;
use crate::window::Window;

/// How long before the first row of a saga and after the last one a fault is still near it.
pub const SAGA_MARGIN: Duration = Duration::from_millis(500);
/// A fault is noted once it is in force, which can be after the end of an operation that it has affected.
const NOTE_DELAY: Duration = Duration::from_millis(200);

/// For about this long after a fault, nodes still reconnect and learn who leads.
const RECOVERY_TIME: Duration = Duration::from_secs(1);

/// The faults under which nodes keep their state and usually reach each other, only more slowly.
const MILD: [&str; 14] = [
    fault_kind::DELAY,
    "loss",
    "duplicate",
    "reorder",
    "corrupt",
    "bandwidth",
    "blackhole",
    "reset",
    "slow-close",
    "http",
    "cpu",
    "disk-slow",
    "limit-files",
    "limit-file-size",
];
/// Among more candidates than these, any choice would be a guess.
const MAX_RANKED: usize = 8;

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

/// The last fault of a node that failed at `time`; if it `failed_to_start`, the one that
/// stopped it.
pub fn last_at_node<'f>(
    faults: impl IntoIterator<Item = &'f FaultReport>,
    node: NodeId,
    time: Time,
    failed_to_start: bool,
) -> Option<&'f FaultReport> {
    let own = faults.into_iter().filter(|fault| {
        fault.nodes.contains(&node) && fault.start.is_some_and(|start| start <= time)
    });
    own.max_by_key(|fault| (failed_to_start && CRASHES.contains(&&*fault.kind), fault.start))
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
    /// The period of the first wrong observation.
    pub wrong: Option<Period>,
    /// When the last right one began.
    pub previous: Option<Time>,
    /// The part of the time between them in which the work was done, if it was observed much later.
    pub focus: Option<Period>,
    /// The fault that the history connects with it: one at its call, or the one that stopped its node.
    pub direct: Option<FaultId>,
    /// The names of the nodes or services.
    pub places: Vec<String>,
}

/// What a fault can do to a system, the most serious first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Severity {
    Restarts,
    Disrupts,
    Slows,
}

fn severity(fault: &Window) -> Severity {
    match &*fault.kind {
        kind if CRASHES.contains(&kind) => Severity::Restarts,
        kind if MILD.contains(&kind) => Severity::Slows,
        _ => Severity::Disrupts,
    }
}

/// The faults that may have caused an anomaly. All had an effect, and none began after it had shown.
#[derive(Clone, Debug, Default)]
pub struct Candidates<'r> {
    /// Those between its last right and its first wrong observation, the most likely first; without
    /// any, the last one before.
    pub all: Vec<&'r Window>,
    /// The two at most that are worth naming.
    pub named: Vec<&'r Window>,
    /// Among how many faults the cause must be looked for.
    pub ambiguity: usize,
    /// How many other faults had only just ended at the last right observation. They are never named,
    /// but make an anomaly a worse example.
    pub just_ended: usize,
}

impl<'r> Candidates<'r> {
    /// Those of an anomaly that showed in this way.
    pub fn new(record: &'r Record<'_>, occurrence: &Occurrence) -> Candidates<'r> {
        let Some((from, to)) = occurrence.wrong else {
            return Candidates { ambiguity: record.windows.len(), ..Candidates::default() };
        };
        let previous = occurrence.previous.unwrap_or(from).min(from);
        let is_direct = |fault: &Window| Some(fault.id) == occurrence.direct;
        let is_in_focus =
            |fault: &Window| occurrence.focus.is_some_and(|focus| fault.overlaps(focus));
        let begun =
            || record.windows.iter().filter(|fault| fault.start <= to && !fault.had_no_effect);
        let mut all: Vec<_> =
            begun().filter(|fault| fault.stop >= previous || is_direct(fault)).collect();
        all.sort_by_cached_key(|fault| {
            let loss = record.timeline.faults.get(fault.id).and_then(|fault| fault.what.loss());
            let is_here =
                fault.nodes.iter().any(|node| occurrence.places.contains(&fault.names.name(*node)));
            (
                !is_direct(fault),
                !is_in_focus(fault),
                loss.is_none(),
                severity(fault),
                fault.stop < from,
                !is_here,
                fault.start,
            )
        });
        let Some(&first) = all.first() else {
            let all = Vec::from_iter(
                begun().max_by_key(|fault| (severity(fault) < Severity::Slows, fault.stop)),
            );
            return Candidates {
                named: all.clone(),
                all,
                ambiguity: begun().count(),
                just_ended: 0,
            };
        };
        let likely = if is_direct(first) {
            &all[..1]
        } else {
            &all[..all.partition_point(|fault| is_in_focus(fault) == is_in_focus(first))]
        };
        // A second fault says more if it is of another sort.
        let others = likely[1..]
            .iter()
            .copied()
            .filter(|it| severity(it) < Severity::Slows || severity(it) == severity(first));
        let second =
            others.min_by_key(|it| (severity(it) == severity(first), it.kind == first.kind));
        let named =
            [first].into_iter().chain(second).filter(|_| likely.len() <= MAX_RANKED).collect();
        let just_ended = begun().filter(|fault| {
            !is_direct(first)
                && severity(fault) < Severity::Slows
                && fault.stop < previous
                && previous < fault.stop + RECOVERY_TIME
        });
        Candidates { ambiguity: likely.len(), just_ended: just_ended.count(), named, all }
    }

    /// Whether faults may be the cause, but none of them can be named.
    pub fn are_too_many(&self) -> bool {
        self.named.is_empty() && self.ambiguity > 0
    }

    /// Whether the named faults only slow the system, and a like anomaly with the candidates `other`
    /// showed without a fault of their kinds. Then this one may be a late effect of an earlier fault.
    pub fn are_doubtful_beside(&self, other: &Candidates<'_>) -> bool {
        let is_needless = |fault: &&Window| {
            severity(fault) == Severity::Slows && other.all.iter().all(|it| it.kind != fault.kind)
        };
        !self.named.is_empty() && !other.all.is_empty() && self.named.iter().all(is_needless)
    }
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
    faults.sort_by_key(|fault| (fault.distance(wrong), fault.start.0.abs_diff(first.0)));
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
