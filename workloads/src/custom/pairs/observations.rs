//! [`Observations`]: reads each object again until its result is stable, since an application may finish
//! its work after it has replied. Other scenarios run during the pauses.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_checkers::pairs::{Observation, Serial};
use danso_vocab::driver::Driver;
use danso_vocab::{Call, Time};

use super::scenario::Done;

/// The pause between two reads of an object, unless the test has `settle`.
const PAUSE: Duration = Duration::from_secs(1);
/// How often an object is read again. What has changed each time is not waited for in other objects.
const MAX_READS: u32 = 6;

/// An object that is not known to be stable.
struct Pending {
    due: Time,
    reads: u32,
    /// The paths that have changed at each of these reads.
    changing: Option<BTreeSet<String>>,
}

/// See the [module](self).
pub(super) struct Observations {
    pub(super) all: Vec<Observation>,
    reads: Vec<Vec<Call>>,
    pending: BTreeMap<usize, Pending>,
    volatile: BTreeSet<String>,
    pause: Duration,
}

impl Observations {
    pub(super) fn new(settle: Duration) -> Observations {
        let pause = if settle.is_zero() { PAUSE } else { settle };
        Observations {
            all: Vec::new(),
            reads: Vec::new(),
            pending: BTreeMap::new(),
            volatile: BTreeSet::new(),
            pause,
        }
    }

    /// Returns its position.
    pub(super) fn add(&mut self, done: Done, test: &Serial, now: Time) -> usize {
        let mut observation = Observation::new(done.scenario, done.steps, test);
        done.reads.iter().for_each(|(call, outcome)| observation.add_read(&call.f, outcome, now));
        self.all.push(observation);
        self.reads.push(done.reads.into_iter().map(|(call, _)| call).collect());
        self.read_later(self.all.len() - 1, now);
        self.all.len() - 1
    }

    pub(super) fn read_later(&mut self, at: usize, now: Time) {
        self.pending.insert(at, Pending { due: now + self.pause, reads: 0, changing: None });
    }

    pub(super) fn is_pending(&self, at: usize) -> bool {
        self.pending.contains_key(&at)
    }

    /// When the next read is due.
    pub(super) fn next_due(&self) -> Option<Time> {
        self.pending.values().map(|it| it.due).min()
    }

    /// Makes the reads that are due.
    pub(super) fn read_due(&mut self, driver: &mut dyn Driver) {
        let now = driver.now();
        self.pending.retain(|at, pending| {
            if pending.due > now || driver.is_stopped() {
                return true;
            }
            let observation = &mut self.all[*at];
            for call in &self.reads[*at] {
                let outcome = driver.invoke(0, call).0.outcome;
                observation.add_read(&call.f, &outcome, driver.now());
            }
            let changes = &observation.changes() - &self.volatile;
            let changing =
                pending.changing.take().map_or(changes.clone(), |earlier| &earlier & &changes);
            if pending.reads + 1 == MAX_READS {
                self.volatile.extend(changing);
                return false;
            }
            *pending = Pending {
                due: driver.now() + self.pause,
                reads: pending.reads + 1,
                changing: Some(changing),
            };
            !changes.is_empty() || observation.unread().is_some()
        });
    }
}
