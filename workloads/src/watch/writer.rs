//! [`Writer`]: puts, deletes, batches, reads and compactions.
//!
//! No value is written twice: worker *w* of *n* writes *w*, *w* + *n*, *w* + 2*n*… A writer begins
//! with one call of each kind, so that a short run has them all.
//!
//! It compacts at its last put, batch or deletion, with equal chances, or a little before them. A few
//! calls later it briefly watches from that revision, the oldest one that is left.

use std::collections::BTreeSet;

use danso_vocab::{Call, Generator, Outcome, Rng, Step, Value, WorkerInfo};

use super::stream::{State, Stream};
use super::{OPS, Settings, WRITER_OPS, revision};
use crate::generators::weighted;
use crate::rounds::key;

/// The greatest number of keys in a batch.
const MAX_BATCH: u64 = 4;

/// How many revisions a compaction leaves at most.
const MAX_RETAINED: u64 = 30;

/// The greatest number of calls between a compaction and the watch from its revision.
const MAX_WATCH_DELAY: u64 = 4;

/// How often it polls that watch at most.
const MAX_POLLS: u32 = 3;

/// How many of [`OPS`] change keys.
const CHANGING_OPS: usize = 3;

pub(super) struct Writer {
    settings: Settings,
    /// The position in [`OPS`] of the next kind of call that it has not made yet.
    untried: usize,
    /// The next value, and the difference to the one after it.
    value: i64,
    step: i64,
    /// The revisions of its last put, batch and deletion, and of its last compaction.
    latest: [i64; CHANGING_OPS],
    compacted: i64,
    /// The number of calls until it watches from there.
    watch_delay: Option<u64>,
    /// That watch, and how often it may still be polled.
    stream: Option<(Stream, u32)>,
}

impl Writer {
    pub(super) fn new(settings: Settings, info: WorkerInfo) -> Writer {
        let (value, step) = (info.worker.into(), info.workers.max(1).into());
        let (latest, watch_delay, stream) = ([0; CHANGING_OPS], None, None);
        Writer { settings, untried: 0, value, step, latest, compacted: 0, watch_delay, stream }
    }

    /// A compaction, unless it has changed nothing since the last one.
    fn compact(&mut self, rng: &mut Rng) -> Option<Call> {
        let newer: Vec<i64> = self.latest.into_iter().filter(|it| *it > self.compacted).collect();
        let retained = if rng.chance(1, 4) { rng.between(1, MAX_RETAINED) } else { 0 };
        self.compacted = (rng.pick(&newer)? - retained as i64).max(self.compacted + 1);
        // The only worker of a test has a watch open already.
        self.watch_delay = (self.step > 1).then(|| rng.between(1, MAX_WATCH_DELAY));
        Some(Call::new("compact", self.compacted))
    }

    /// The next call of the watch from its last compaction, if one is due.
    fn watch(&mut self) -> Option<Call> {
        let is_waiting = |(stream, polls): &(Stream, u32)| {
            stream.state == State::Open && *polls > 0 && stream.next == Some(self.compacted)
        };
        self.stream = self.stream.take().filter(is_waiting);
        if let Some((stream, polls)) = &mut self.stream {
            *polls -= 1;
            return Some(stream.poll(false));
        }
        self.watch_delay = self.watch_delay?.checked_sub(1);
        if self.watch_delay.is_some() {
            return None;
        }
        let stream = Stream::new(self.settings, self.number(), None, Some(self.compacted));
        Some(self.stream.insert((stream, MAX_POLLS)).0.watch(None))
    }

    /// A value or an id that no worker has used.
    fn number(&mut self) -> i64 {
        self.value += self.step;
        self.value - self.step
    }

    fn batch(&mut self, rng: &mut Rng) -> Value {
        let count = rng.between(2, MAX_BATCH);
        let keys: BTreeSet<u64> = (0..count).map(|_| rng.below(self.settings.keys)).collect();
        let mut keys: Vec<u64> = keys.into_iter().collect();
        rng.shuffle(&mut keys);
        let entries = keys.into_iter().map(|number| {
            let value = if rng.chance(1, 3) { Value::Nil } else { self.number().into() };
            Value::List(vec![key(number), value])
        });
        Value::List(entries.collect())
    }
}

impl Generator for Writer {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if let Some(call) = self.watch() {
            return Step::Invoke(call);
        }
        let weights = self.settings.writes;
        let untried = (self.untried..WRITER_OPS).find(|op| weights[*op] > 0);
        self.untried = untried.map_or(WRITER_OPS, |op| op + 1);
        let op = untried.or_else(|| weighted(&weights, rng)).unwrap_or(0);
        let key = key(rng.shared_in_burst(|rng| rng.below(self.settings.keys)));
        let call = match OPS[op].f {
            "batch" => Some(Call::new("batch", self.batch(rng))),
            "delete" => Some(Call::new("delete", ()).on(key.clone())),
            "read" => Some(Call::new("read", ())),
            "compact" => self.compact(rng),
            _ => None,
        };
        Step::Invoke(call.unwrap_or_else(|| Call::new("put", self.number()).on(key)))
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if let Some((stream, _)) = &mut self.stream {
            return stream.observe(call, outcome);
        }
        let kind = OPS[..CHANGING_OPS].iter().position(|op| op.f == call.f);
        if let Some((kind, revision)) = kind.zip(revision(outcome)) {
            self.latest[kind] = revision;
        }
    }
}
