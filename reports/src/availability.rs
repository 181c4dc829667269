//! What clients got from the system while a fault was active: which operations were answered, how
//! long that took, and how old the values were that they read. Measurements, no verdict.
//!
//! An operation belongs to a period if it was sent in it; one sent before belongs to it only if it
//! had no answer in the period. A client belongs to the node that it sends an operation to first.

mod access;
mod opening;
mod pauses;
mod sentence;

use std::collections::{BTreeMap, BTreeSet};

use danso_record::notes::{Injected, Phase};
use danso_record::timeline::InjectedFault;
use danso_record::{Record, Window, serving_node};
use danso_vocab::{History, NodeId, Op};

use crate::staleness;

pub(crate) use access::AccessStats;
use access::Requests;

/// The measurements of a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Availability {
    /// All clients while no fault was active; `None` if there was always one.
    pub(crate) fault_free: Option<ClientGroup>,
    /// Each kind of fault.
    pub(crate) kinds: BTreeMap<String, KindTotals>,
    /// Each fault, by start.
    pub(crate) faults: Vec<FaultAvailability>,
}

/// All faults of one kind.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct KindTotals {
    pub(crate) faults: u64,
    /// The clients of the nodes it affected.
    pub(crate) affected: ClientGroup,
    /// All other clients.
    pub(crate) others: ClientGroup,
}

/// One fault.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FaultAvailability {
    /// When it was in force on all its nodes: until healing began.
    pub(crate) window: Window,
    /// What clients could do, in one sentence.
    pub(crate) sentence: String,
    /// The clients of each node.
    pub(crate) nodes: BTreeMap<NodeId, ClientGroup>,
}

/// What some clients got.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ClientGroup {
    pub(crate) reads: AccessStats,
    pub(crate) writes: AccessStats,
}

impl ClientGroup {
    pub(crate) fn is_empty(&self) -> bool {
        self.reads.sent + self.writes.sent == 0
    }
}

/// The requests of some clients: reads and writes.
#[derive(Default)]
struct RequestsByAccess([Requests; 2]);

impl RequestsByAccess {
    fn finish(&mut self, span: Span) -> ClientGroup {
        let [reads, writes] = &mut self.0;
        ClientGroup { reads: reads.finish(span), writes: writes.finish(span) }
    }

    /// Adds the requests of another period, which has been finished.
    fn add(&mut self, other: RequestsByAccess, group: &ClientGroup) {
        for ((own, other), access) in
            self.0.iter_mut().zip(other.0).zip([&group.reads, &group.writes])
        {
            own.add(other, access);
        }
    }

    fn sum(self) -> ClientGroup {
        let [reads, writes] = self.0.map(Requests::sum);
        ClientGroup { reads, writes }
    }
}

/// A period, in ns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Span {
    start: u64,
    stop: u64,
}

/// Measures all faults of a record; `None` if there are no operations or no faults.
pub(crate) fn measure(record: &Record<'_>) -> Option<Availability> {
    let mut faults = active_faults(record);
    // There are no clients yet during a first start.
    faults.retain(|fault| !fault.injected.is_some_and(Injected::is_at_first_start));
    if record.history.is_empty() || faults.is_empty() {
        return None;
    }
    let members = members(record);
    let contacted: BTreeSet<NodeId> = record.history.ops().filter_map(|op| op.node()).collect();
    let spans = faults.iter().map(|fault| fault.span).chain(fault_free(record, &faults));
    let mut spans: Vec<(usize, Span)> = spans.enumerate().collect();
    // The operations in progress are found in one pass.
    spans.sort_by_key(|(_, span)| span.start);
    let mut history = Sent::new(record);
    let (mut quiet, mut has_quiet) = (RequestsByAccess::default(), false);
    let mut kinds = BTreeMap::<String, (u64, [RequestsByAccess; 2])>::new();
    let mut measured = BTreeMap::new();
    for (i, span) in spans {
        let Some(fault) = faults.get(i) else {
            let mut all = RequestsByAccess::default();
            history.each(span, |op, which, age| all.0[which].push(op, span, age));
            let group = all.finish(span);
            quiet.add(all, &group);
            has_quiet = true;
            continue;
        };
        let mut nodes = BTreeMap::<NodeId, RequestsByAccess>::new();
        let mut sides = [RequestsByAccess::default(), RequestsByAccess::default()];
        history.each(span, |op, which, age| {
            let affected = op.node().is_some_and(|node| fault.window.nodes.contains(&node));
            sides[usize::from(!affected)].0[which].push(op, span, age);
            if let Some(node) = serving_node(op) {
                nodes.entry(node).or_default().0[which].push(op, span, age);
            }
        });
        let groups = [sides[0].finish(span), sides[1].finish(span)];
        let mut opening = opening::opening(&fault.window, fault.injected, &members);
        // A node behind others, such as the database of a service, has no clients of its own.
        opening.partial &=
            contacted.is_empty() || fault.window.nodes.iter().any(|n| contacted.contains(n));
        let sentence = sentence::sentence(&opening, &overlapping(&faults, i), &groups);
        let (count, sums) = kinds.entry(fault.window.kind.clone()).or_default();
        *count += 1;
        for ((sum, side), group) in sums.iter_mut().zip(sides).zip(&groups) {
            sum.add(side, group);
        }
        let nodes: BTreeMap<_, _> =
            nodes.into_iter().map(|(node, mut sent)| (node, sent.finish(span))).collect();
        measured.insert(i, FaultAvailability { window: fault.window.clone(), sentence, nodes });
    }
    let kind = |(kind, (faults, [affected, others])): (String, (u64, [RequestsByAccess; 2]))| {
        (kind, KindTotals { faults, affected: affected.sum(), others: others.sum() })
    };
    Some(Availability {
        fault_free: has_quiet.then(|| quiet.sum()),
        kinds: kinds.into_iter().map(kind).collect(),
        faults: measured.into_values().collect(),
    })
}

/// A fault while it was in force.
struct ActiveFault<'r> {
    window: Window,
    span: Span,
    /// When its injection began, and when it was healed completely.
    around: Span,
    /// Its injection, if the history has it.
    injected: Option<Injected<'r>>,
}

/// An injection is recorded when it is complete, and so is its end: neither the time until the
/// former nor the time that healing took shows what the fault does to clients.
fn active_faults<'r>(record: &Record<'r>) -> Vec<ActiveFault<'r>> {
    let fault = |mut window: Window| {
        let injected = record.timeline.faults.get(window.id);
        let begun = injected.map_or(window.start, InjectedFault::began);
        let around = Span { start: begun.min(window.start).0, stop: window.stop.0 };
        let until = injected.and_then(InjectedFault::lifted).unwrap_or(window.stop);
        window.stop = until.clamp(window.start, window.stop);
        let span = Span { start: window.start.0, stop: window.stop.0 };
        ActiveFault { window, span, around, injected: injected.map(|fault| fault.what) }
    };
    record.windows.iter().cloned().map(fault).collect()
}

/// The faults that were in force at the same time as fault `i`, and for how long.
fn overlapping(faults: &[ActiveFault<'_>], i: usize) -> Vec<(String, Span)> {
    let own = faults[i].span;
    let others = faults.iter().enumerate().filter(|(other, _)| *other != i);
    let both = others.filter_map(|(_, other)| {
        let (start, stop) = (own.start.max(other.span.start), own.stop.min(other.span.stop));
        (start < stop).then(|| (other.window.label(), Span { start, stop }))
    });
    both.collect()
}

/// The periods of the load without any fault.
fn fault_free(record: &Record<'_>, faults: &[ActiveFault<'_>]) -> Vec<Span> {
    let phase = |phase| Some(record.timeline.phase(phase)?.0);
    let first = record.history.ops().next().map_or(0, |op| op.inv_time().0);
    let mut from = phase(Phase::Load).unwrap_or(first);
    let end = phase(Phase::Heal).unwrap_or(record.history.end().0);
    let mut around: Vec<Span> = faults.iter().map(|fault| fault.around).collect();
    around.sort_by_key(|span| span.start);
    around.push(Span { start: end, stop: end });
    let mut quiet = Vec::new();
    for span in around {
        if from < span.start.min(end) {
            quiet.push(Span { start: from, stop: span.start.min(end) });
        }
        from = from.max(span.stop);
    }
    quiet
}

/// All nodes of the cluster, as far as they are known.
fn members(record: &Record<'_>) -> BTreeSet<NodeId> {
    match record.plan {
        Some(plan) => NodeId::all(plan.target.nodes()).into_iter().collect(),
        None => record.history.ops().filter_map(Op::node).collect(),
    }
}

/// The operations of a history, by the time they were sent.
struct Sent<'h> {
    history: &'h History,
    /// By operation name: whether it only reads; `None` if that depends on the operation.
    reads: Vec<Option<bool>>,
    /// The age of each value that was read: row and ns.
    ages: Vec<(usize, u64)>,
    /// Rows before this one have been sent by the start of the last period.
    next: usize,
    /// Those of them that had no answer then.
    open: Vec<usize>,
}

impl<'h> Sent<'h> {
    fn new(record: &Record<'h>) -> Sent<'h> {
        let (history, ops) =
            (record.history, record.plan.and_then(|plan| plan.workload.params.get("ops")));
        let declared = |f| Some(ops?.get(f)?.get("reads") == Some(&true.into()));
        let reads = history.fs().map(|f| declared(f).or(access::only_reads(f))).collect();
        let ages = staleness::measure(history).unwrap_or_default();
        Sent { history, reads, ages, next: 0, open: Vec::new() }
    }

    /// Calls `with` for each operation that belongs to a period: the operation, 0 for a read and 1
    /// for a write, and the age of the value that it read, if that is known. Periods must be in
    /// order of their starts.
    fn each(&mut self, span: Span, mut with: impl FnMut(Op<'h>, usize, Option<u64>)) {
        let history = self.history;
        while self.next < history.len() && history.row(self.next).inv_time().0 < span.start {
            self.open.push(self.next);
            self.next += 1;
            // Most have ended long ago.
            if self.open.len().is_power_of_two() {
                self.close(span.start);
            }
        }
        self.close(span.start);
        let before = self.open.iter().copied();
        let within =
            (self.next..history.len()).take_while(|row| history.row(*row).inv_time().0 < span.stop);
        let mut ages = self.ages.partition_point(|(row, _)| *row < self.next);
        for row in before.chain(within) {
            let op = history.row(row);
            let reads = self.reads[usize::from(op.f_id())];
            let reads = reads.unwrap_or_else(|| access::transaction_reads(op));
            while self.ages.get(ages).is_some_and(|(other, _)| *other < row) {
                ages += 1;
            }
            let age = self.ages.get(ages).filter(|(other, _)| *other == row).map(|(_, age)| *age);
            with(op, usize::from(!reads), age);
        }
    }

    /// Removes the operations that had ended by then.
    fn close(&mut self, by: u64) {
        let history = self.history;
        self.open.retain(|row| history.row(*row).res_time().is_none_or(|time| time.0 >= by));
    }
}

#[cfg(test)]
mod tests;
