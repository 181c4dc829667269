//! [`SetFull`]: the outcome of each element of a set, judged by every read of it.
//!
//! **Known.** An element is known to be present from its first acknowledgement, or from the end of
//! the first read that shows it. Each element is then
//!
//! - *stable*: of the reads that begin later than any without it, the last one shows it; it was
//!   *stale* if a read that began when it was known does not show it;
//! - *lost*: a read that began when it was known does not show it, and every read that does had
//!   ended before that one began;
//! - *never read*: no read shows it, and no read began that should have;
//! - *unsettled*: the last reads that show it and that do not show it overlap, so either may be
//!   later.
//!
//! Stale reads are allowed unless reads are promised to be linearizable. Final reads are judged and
//! compared as by [`Set`](super::Set).

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::index::{OptionIdx, Row};
use danso_checkers_common::late::MISSING;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::marks;
use danso_checkers_common::objects::{Object, describe, time_phrase};
use danso_vocab::sort::SortByU32;
use danso_vocab::time::human;
use danso_vocab::{
    Anomaly, Checker, Evidence, Finding, History, Limits, Op, Time, UnknownCause, Value,
};
use index_vec::{IndexVec, index_vec};

use super::elements::{Element, ElementIdx, ElementSet, Elements, loss_marks, shown};
use super::set;

/// `add value` and `read -> [value …]`, as Jepsen's `set-full`. Anomalies: those of
/// [`Set`](super::Set), `duplicate-element`, and `stale-read` if reads must be linearizable.
/// O(operations + elements read); 60 to 80 bytes an element.
#[derive(Clone, Copy, Debug, Default)]
pub struct SetFull {
    linearizable: bool,
    others: &'static [&'static str],
}

impl SetFull {
    /// Allows stale reads.
    pub fn new() -> SetFull {
        SetFull::default()
    }

    /// Requires that a read shows every element that was known when it began.
    #[must_use]
    pub fn linearizable(self) -> SetFull {
        SetFull { linearizable: true, ..self }
    }

    /// Ignores operations of these names: they do not change which elements the set has.
    #[must_use]
    pub fn apart_from(self, others: &'static [&'static str]) -> SetFull {
        SetFull { others, ..self }
    }
}

impl Checker for SetFull {
    fn name(&self) -> &'static str {
        "set-full"
    }

    fn decides(&self) -> &'static str {
        match self.linearizable {
            true => "an element that was acknowledged or read is in every read from then on, once",
            false => "an element that was acknowledged or read stays in a set, once",
        }
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &[
            "lost-element",
            "unexpected-element",
            "aborted-read",
            "divergence",
            "duplicate-element",
            "stale-read",
        ]
    }

    fn rejects(&self, _: &History, op: Op<'_>) -> Option<UnknownCause> {
        set::fit(op).rejection().filter(|_| !self.others.contains(&op.f()))
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        let mut latencies = Vec::new();
        let mut finding = set::check(
            self.name(),
            self.others,
            history,
            limits,
            &mut |object, elements, _, lost, builder| {
                let mut audit = SetAudit { history, object, builder };
                let timelines = audit.timelines(elements, limits)?;
                audit.judge(self.linearizable, elements, &timelines, lost, &mut latencies);
                Ok(())
            },
        );
        latencies.sort_unstable();
        let last = latencies.len().saturating_sub(1);
        for (name, place) in [("p50", last / 2), ("p99", last * 99 / 100), ("max", last)] {
            if let Some(ns) = latencies.get(place) {
                finding = finding.stat(format!("stable-latency-us-{name}"), ns / 1_000);
            }
        }
        finding
    }
}

/// The reads of one element: 24 bytes.
#[derive(Clone, Copy)]
struct Timeline {
    /// When it first became known, in ns.
    since: u64,
    /// The row of the read that shows it and began last, or none.
    present: OptionIdx<Row>,
    /// The row of the read that does not show it and began last, or none.
    absent: OptionIdx<Row>,
    /// The latest end of a read that shows it.
    end: u32,
    /// The number, from 1, of the read processed last that shows it.
    stamp: u32,
}

impl Timeline {
    const BLANK: Timeline = Timeline {
        since: u64::MAX,
        present: OptionIdx::NONE,
        absent: OptionIdx::NONE,
        end: 0,
        stamp: 0,
    };
}

/// The final state of an element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ElementOutcome {
    Stable { stale: bool },
    Lost,
    NeverRead,
    Unsettled,
}

/// The evidence for one object.
struct SetAudit<'b, 'h> {
    history: &'h History,
    object: &'b Object<'h>,
    builder: &'b mut FindingBuilder,
}

impl<'h> SetAudit<'_, 'h> {
    /// Follows every element from the last read back to the first. Each read is searched only for
    /// the elements that all later reads show; an element that it lacks is last absent from this
    /// read, and needs no further search. There are never more such elements than the previously
    /// processed read showed, so the cost is linear in the number of elements read.
    fn timelines(
        &mut self,
        elements: &mut Elements<'h>,
        limits: &Limits,
    ) -> Result<IndexVec<ElementIdx, Timeline>, CheckError> {
        let reads = self.object.ops().filter(|op| op.f() == "read");
        let mut reads: Vec<_> = reads.filter_map(|op| Some((op, shown(op)?))).collect();
        reads.sort_by_u32(|(read, _)| read.inv_rank());
        let mut timelines = index_vec![Timeline::BLANK; elements.iter().count()];
        for op in self.object.ops().filter(|op| op.f() != "read" && op.is_ok()) {
            let timeline = &mut timelines[elements.added(op)];
            timeline.since = timeline.since.min(op.res_time().unwrap_or_default().0);
        }
        let mut steady: Vec<ElementIdx> =
            elements.iter().filter(|(_, e)| e.known() != History::NEVER).map(|(n, _)| n).collect();
        let mut twice = ElementSet::default();
        let mut scanned = 0;
        for ((read, list), stamp) in reads.iter().rev().zip(1..) {
            let ended = read.res_time().unwrap_or_default().0;
            for value in *list {
                scanned += 1;
                poll_stop(scanned, limits)?;
                let number = elements.number(value);
                let timeline = &mut timelines[number];
                if std::mem::replace(&mut timeline.stamp, stamp) == stamp && twice.insert(number) {
                    self.builder
                        .anomaly("duplicate-element", || duplicate(self.object, *read, value));
                }
                if timeline.present.is_none() {
                    timeline.present = Row::from(*read).into();
                }
                timeline.end = timeline.end.max(read.res_rank());
                timeline.since = timeline.since.min(ended);
            }
            steady.retain(|number| {
                let timeline = &mut timelines[*number];
                let shown = timeline.stamp == stamp;
                if !shown {
                    timeline.absent = Row::from(*read).into();
                }
                shown
            });
        }
        Ok(timelines)
    }

    /// The operation in this row, if there is one.
    fn op(&self, row: OptionIdx<Row>) -> Option<Op<'h>> {
        Some(row.get()?.op(self.history))
    }

    /// The final state of an element, given this evidence.
    fn outcome(&self, known: u32, timeline: &Timeline) -> ElementOutcome {
        let missed = self.op(timeline.absent).filter(|absent| known < absent.inv_rank());
        match (self.op(timeline.present), self.op(timeline.absent)) {
            (None, _) if missed.is_some() => ElementOutcome::Lost,
            (None, _) => ElementOutcome::NeverRead,
            (Some(_), None) => ElementOutcome::Stable { stale: false },
            (Some(present), Some(absent)) if absent.inv_rank() < present.inv_rank() => {
                ElementOutcome::Stable { stale: missed.is_some() }
            }
            (Some(_), Some(absent)) if missed.is_some() && timeline.end < absent.inv_rank() => {
                ElementOutcome::Lost
            }
            (Some(_), Some(_)) if missed.is_some() => ElementOutcome::Unsettled,
            // The read that lacks it began before the element was known.
            (Some(_), Some(_)) => ElementOutcome::Stable { stale: false },
        }
    }

    /// Judges every element for which there is evidence, except those already reported as lost.
    fn judge(
        &mut self,
        linearizable: bool,
        elements: &Elements<'h>,
        timelines: &IndexVec<ElementIdx, Timeline>,
        reported: &ElementSet,
        latencies: &mut Vec<u64>,
    ) {
        // Elements that no later read shows, by the read that lacks them.
        let mut lost = BTreeMap::<Row, Vec<ElementIdx>>::new();
        let (mut stable, mut never) = (0, 0);
        // The elements that a read lacked, with the time for which they had been known.
        let mut late = Vec::new();
        for (number, element) in elements.iter().filter(|(_, e)| e.begun != History::NEVER) {
            let timeline = &timelines[number];
            match self.outcome(element.known(), timeline) {
                ElementOutcome::NeverRead => never += 1,
                ElementOutcome::Unsettled => {
                    self.builder.count("unsettled", 1);
                    self.builder.count(MISSING, 1);
                    self.unsettled(elements, element, timeline);
                }
                ElementOutcome::Lost => {
                    self.builder.count("vanished", 1);
                    if let Some(absent) = timeline.absent.get().filter(|_| !reported.has(number)) {
                        lost.entry(absent).or_default().push(number);
                    }
                }
                ElementOutcome::Stable { stale } => {
                    stable += 1;
                    let until = self.op(timeline.absent).filter(|_| stale).map(Op::inv_time);
                    let age = until.map_or(0, |until| until.0.saturating_sub(timeline.since));
                    latencies.push(age);
                    if stale {
                        self.builder.count("stale", 1);
                        late.extend(linearizable.then_some((age, number)));
                    }
                }
            }
        }
        late.sort_by_key(|(age, _)| std::cmp::Reverse(*age));
        for (_, number) in late {
            self.stale(elements, elements.get(number), &timelines[number]);
        }
        self.builder.count("stable", stable);
        self.builder.count("never-read", never);
        for (absent, numbers) in lost {
            self.lost(elements, absent.op(self.history), &numbers, timelines);
        }
        if stable == 0 {
            let of = self.object.of_key();
            self.builder.undecided(|| format!("no element{of} is known to have stayed"));
        }
    }
}

/// The explanations.
impl<'h> SetAudit<'_, 'h> {
    /// How an element became known: the operation, and a description.
    fn origin(&self, elements: &Elements<'h>, element: Element) -> (Option<Op<'h>>, String) {
        match elements.shown(element) {
            Some(add) if element.acknowledged <= element.seen => {
                let (process, value, id) = (add.process(), add.arg(), add.id());
                (Some(add), format!("{process}'s add of {value} ({id}) was acknowledged"))
            }
            Some(add) => {
                (Some(add), format!("{} (added by {}) had been read", add.arg(), add.id()))
            }
            None => (None, "it had been read".to_owned()),
        }
    }

    fn lost(
        &mut self,
        elements: &Elements<'h>,
        absent: Op<'h>,
        numbers: &[ElementIdx],
        timelines: &IndexVec<ElementIdx, Timeline>,
    ) {
        self.builder.count("lost", numbers.len() as u64);
        let Some(&first) = numbers.first() else { return };
        let (add, known) = self.origin(elements, elements.get(first));
        let timeline = &timelines[first];
        let last = self.op(timeline.present);
        let others = match numbers.len() {
            1 => String::new(),
            n => format!("; nor {} more: {}", n - 1, set::format_elements(elements, &numbers[1..])),
        };
        self.builder.may_be_late(numbers.len() as u64);
        self.builder.anomaly("lost-element", || {
            let because = format!(
                "{known}{}, but {}{} does not show it, and no later one does{others}",
                time_phrase(self.history, "at", Time(timeline.since)),
                self.object.describe(absent),
                time_phrase(self.history, "begun at", absent.inv_time()),
            );
            let shown = last.map(|read| format!("the last to show it was {}", describe(read)));
            let ops = [Some(absent), add, last].into_iter().flatten();
            let anomaly = self.object.anomaly(ops, because);
            let marks = add.into_iter().flat_map(|add| loss_marks(self.object, add, absent));
            let mut evidence = Vec::from_iter(shown.map(Evidence::Reasoning));
            evidence.extend(marks);
            Anomaly { evidence, ..anomaly }
        });
    }

    fn stale(&mut self, elements: &Elements<'h>, element: Element, timeline: &Timeline) {
        let Some(absent) = self.op(timeline.absent) else { return };
        let (add, known) = self.origin(elements, element);
        self.builder.anomaly("stale-read", || {
            let because = format!(
                "{known} {} before {} began, which does not show it",
                human(absent.inv_time() - Time(timeline.since)),
                self.object.describe(absent),
            );
            let evidence = add.map(|add| loss_marks(self.object, add, absent)).unwrap_or_default();
            Anomaly { evidence, ..self.object.anomaly([absent].into_iter().chain(add), because) }
        });
    }

    fn unsettled(&mut self, elements: &Elements<'h>, element: Element, timeline: &Timeline) {
        let (Some(present), Some(absent)) = (self.op(timeline.present), self.op(timeline.absent))
        else {
            return;
        };
        let value = elements.shown(element).map(|add| add.arg().to_string()).unwrap_or_default();
        self.builder.undecided(|| {
            format!(
                "the last reads overlap and differ: {} shows {value}, {} does not, although it was known before that read began",
                present.id(),
                absent.id()
            )
        });
    }
}

/// The anomaly of an element that the read `last` shows more than once.
fn duplicate(object: &Object<'_>, last: Op<'_>, value: &Value) -> Anomaly {
    let reads = || object.ops().filter(|op| op.f() == "read" && op.is_ok());
    let copies =
        |read: Op<'_>| shown(read).unwrap_or_default().iter().filter(|it| *it == value).count();
    let label = |read: Op<'_>| format!("{value} occurs {} times", copies(read));
    let first = reads().find(|read| copies(*read) > 1).unwrap_or(last);
    let before =
        reads().filter(|read| read.res_rank() < first.inv_rank() && read.node() == first.node());
    let mut evidence = vec![marks::wrong(first, label(first)), marks::related(last, label(last))];
    evidence.extend(before.last().map(|read| marks::right(read, "")));
    let because = format!("{} shows {value} more than once", object.describe(last));
    Anomaly { evidence, ..object.anomaly([last], because) }
}
