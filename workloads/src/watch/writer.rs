//! [`Writer`]: puts, deletes, batches, reads and compactions.
//!
//! No value is written twice: worker *w* of *n* writes *w*, *w* + *n*, *w* + 2*n*… A writer begins
//! with one call of each kind, so that a short run has them all. It compacts at the last revision
//! that it saw, or a little before.

use std::collections::BTreeSet;

use danso_vocab::{Call, Generator, Outcome, Rng, Step, Value, WorkerInfo};

use super::{OPS, Settings, WRITER_OPS, revision};
use crate::generators::weighted;
use crate::rounds::key;

/// The greatest number of keys in a batch.
const MAX_BATCH: u64 = 4;

/// How many revisions a compaction leaves at most.
const MAX_RETAINED: u64 = 30;

pub(super) struct Writer {
    settings: Settings,
    /// The position in [`OPS`] of the next kind of call that it has not made yet.
    untried: usize,
    /// The next value, and the difference to the one after it.
    value: i64,
    step: i64,
    /// The last revision that it saw, and the last one at which it compacted.
    latest: i64,
    compacted: i64,
}

impl Writer {
    pub(super) fn new(settings: Settings, info: WorkerInfo) -> Writer {
        let (value, step) = (info.worker.into(), info.workers.max(1).into());
        Writer { settings, untried: 0, value, step, latest: 0, compacted: 0 }
    }

    fn value(&mut self) -> Value {
        self.value += self.step;
        Value::Int(self.value - self.step)
    }

    fn batch(&mut self, rng: &mut Rng) -> Value {
        let count = rng.between(2, MAX_BATCH);
        let keys: BTreeSet<u64> = (0..count).map(|_| rng.below(self.settings.keys)).collect();
        let mut keys: Vec<u64> = keys.into_iter().collect();
        rng.shuffle(&mut keys);
        let entries = keys.into_iter().map(|number| {
            let value = if rng.chance(1, 3) { Value::Nil } else { self.value() };
            Value::List(vec![key(number), value])
        });
        Value::List(entries.collect())
    }
}

impl Generator for Writer {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let weights = self.settings.writes;
        let untried = (self.untried..WRITER_OPS).find(|op| weights[*op] > 0);
        self.untried = untried.map_or(WRITER_OPS, |op| op + 1);
        let op = untried.or_else(|| weighted(&weights, rng)).unwrap_or(0);
        let key = key(rng.below(self.settings.keys));
        Step::Invoke(match OPS[op].f {
            "batch" => Call::new("batch", self.batch(rng)),
            "delete" => Call::new("delete", ()).on(key),
            "read" => Call::new("read", ()),
            "compact" if self.latest > self.compacted => {
                let retained = if rng.chance(1, 2) { 0 } else { rng.between(1, MAX_RETAINED) };
                self.compacted = (self.latest - retained as i64).max(self.compacted + 1);
                Call::new("compact", self.compacted)
            }
            _ => Call::new("put", self.value()).on(key),
        })
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if call.f != "compact" {
            self.latest = self.latest.max(revision(outcome).unwrap_or(0));
        }
    }
}
