//! [`TrueTimes`]: what timestamps prove in a run with clock faults.
//!
//! A row does not say which clock wrote it. So its timestamp stands for every true time at which any
//! clock may have shown that value, and it precedes another only if all of these do.

use danso_vocab::clock_change::ClockChange;
use danso_vocab::event::note;
use danso_vocab::{History, NodeId};

use crate::effects::clock::Interval;
use crate::journals::timestamps::is_about_clocks;

/// The name of the fault.
const FAULT: &str = "clock";
/// Every subset of overlapping changes is a shift, so their number is limited.
const MAX_SHIFTS: usize = 10_000;
/// A timestamp further from the run than this, in ns, is from another clock or time zone.
const TOLERANCE: i128 = 60_000_000_000;

/// A period in which the clocks of some nodes may have been ahead.
struct Shift {
    nodes: Vec<NodeId>,
    during: Interval,
    by: Interval,
}

impl Shift {
    /// The effect of both, if they meet at a node.
    fn with(&self, other: &Shift) -> Option<Shift> {
        let during = self.during.intersection(other.during)?;
        let nodes = self.nodes.iter().copied().filter(|node| other.nodes.contains(node));
        let nodes: Vec<_> = nodes.collect();
        let by =
            Interval { start: self.by.start + other.by.start, end: self.by.end + other.by.end };
        (!nodes.is_empty()).then_some(Shift { nodes, during, by })
    }
}

/// See the [module](self).
pub(super) struct TrueTimes {
    shifts: Vec<Shift>,
    run: Interval,
}

impl TrueTimes {
    /// `None` unless the history has clock faults, and the bounds of each.
    pub(super) fn read(history: &History) -> Option<TrueTimes> {
        let (mut shifts, mut origin, mut unbounded) = (Vec::<Shift>::new(), None, 0);
        for (_, time, note) in history.notes().filter(|(.., note)| is_about_clocks(note)) {
            if note.f == FAULT {
                unbounded += 1;
            } else if note.f != note::CLOCK_OFFSET {
                let ClockChange { from, until, least, most } = ClockChange::from_note(note)?;
                unbounded -= 1;
                origin = Some(i128::from(until) - i128::from(time.0));
                let own = Shift {
                    nodes: note.nodes.to_vec(),
                    during: Interval { start: from.into(), end: until.into() },
                    by: Interval { start: least.into(), end: most.into() },
                };
                shifts.extend(Vec::from_iter(shifts.iter().filter_map(|other| own.with(other))));
                shifts.push(own);
                if shifts.len() > MAX_SHIFTS {
                    return None;
                }
            }
        }
        let run = Interval { start: origin?, end: origin? + i128::from(history.end().0) };
        (unbounded == 0).then_some(TrueTimes { shifts, run })
    }

    /// The true times at which a changed clock may have shown this, if it is read with this `error`.
    fn shifted(&self, shown: Interval, error: i128) -> impl Iterator<Item = Interval> {
        self.shifts.iter().filter_map(move |Shift { during, by, .. }| {
            let times = Interval { start: shown.start - by.end, end: shown.end - by.start };
            times.intersection(during.widened(error))
        })
    }

    /// Whether a clock of this run can have shown this.
    pub(super) fn explains(&self, shown: Interval) -> bool {
        self.run.widened(TOLERANCE).intersection(shown).is_some()
            || self.shifted(shown, TOLERANCE).next().is_some()
    }

    /// From the first to the last true time that a timestamp may stand for.
    pub(super) fn of(&self, shown: Interval, error: i128) -> Interval {
        self.shifted(shown, error).fold(shown, Interval::hull)
    }
}
