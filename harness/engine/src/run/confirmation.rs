//! [`FinalReads`]: the reads of the last full round, which confirming rounds repeat.
//!
//! A confirming round is checked only if one of its results differs from that of the round before.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use danso_record::notes::late::{CONFIRMING_READS, Reads};
use danso_sandbox::task::lock;
use danso_vocab::{Call, Generator, Name, NodeId, Outcome, Rng, Step, Value, WorkerInfo};

/// The time in which the confirming rounds should end. It limits the sample of keys.
const CONFIRMATION_TIME: Duration = Duration::from_secs(3);
/// The keys of the smallest sample.
const MIN_SAMPLE: usize = 4;
/// The pause before a read that did not succeed is repeated.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// A read of one key, by whichever worker.
type ReadId = (Name, Option<Value>, Value);
/// A worker, and the node that its generator has chosen.
type Reader = (u32, Option<NodeId>);

struct Key {
    call: Call,
    /// Who has read it in the last full round, and the hash of the last result of each.
    results: Vec<(Reader, u64)>,
    /// The hash of its last result at any node, and the last round in which that changed; 0 for none.
    latest: u64,
    changed_in: u64,
}

#[derive(Default)]
struct State {
    /// By their first read.
    keys: Vec<Key>,
    positions: HashMap<ReadId, usize>,
    round: u64,
    /// The time that each worker has spent on reads in the last full round, with those that failed.
    latencies: HashMap<u32, Duration>,
    /// The positions of the keys that confirming rounds read.
    sample: Option<Vec<usize>>,
    has_new_result: bool,
    has_written: bool,
}

/// See the [module](self).
#[derive(Clone)]
pub(super) struct FinalReads {
    state: Arc<Mutex<State>>,
    reads: Arc<BTreeSet<Name>>,
    seed: u64,
}

impl FinalReads {
    /// `reads` are the operations without an effect, and `seed` is that of the run.
    pub(super) fn new(reads: &BTreeSet<Name>, seed: u64) -> FinalReads {
        FinalReads { state: Arc::default(), reads: Arc::new(reads.clone()), seed }
    }

    /// Begins a full round.
    pub(super) fn begin_full(&self) {
        let mut state = lock(&self.state);
        state.keys.iter_mut().for_each(|key| key.results.clear());
        state.latencies.clear();
        (state.round, state.sample, state.has_new_result) = (state.round + 1, None, true);
    }

    /// Begins a confirming round.
    pub(super) fn begin_confirming(&self) {
        let mut state = lock(&self.state);
        if state.sample.is_none() {
            state.sample =
                Some(state.choose_sample(&mut Rng::new(self.seed).split("confirmation")));
        }
        (state.round, state.has_new_result) = (state.round + 1, false);
    }

    /// The generator of a worker in a full round, which makes the calls of `inner`.
    pub(super) fn record(&self, info: WorkerInfo, inner: Box<dyn Generator>) -> Box<dyn Generator> {
        Box::new(Recording { all: self.clone(), worker: info.worker, inner, invoked: None })
    }

    /// The generator of a worker in a confirming round.
    pub(super) fn repeat(&self, info: WorkerInfo) -> Box<dyn Generator> {
        let (state, mut remaining) = (lock(&self.state), VecDeque::new());
        for key in state.sample.iter().flatten().map(|at| &state.keys[*at]) {
            let own = key.results.iter().filter(|((worker, _), _)| *worker == info.worker);
            remaining.extend(own.map(|((_, node), _)| (*node, key.call.clone())));
        }
        self.record(info, Box::new(Repeating { remaining, must_pause: false }))
    }

    /// Whether the current round has a result that no check has seen.
    pub(super) fn has_new_result(&self) -> bool {
        lock(&self.state).has_new_result
    }

    /// Whether a call of any round may have had an effect.
    pub(super) fn has_written(&self) -> bool {
        lock(&self.state).has_written
    }

    /// What the current round reads.
    pub(super) fn summary(&self) -> Reads {
        let state = lock(&self.state);
        let all = state.read_keys();
        let own = state.sample.as_ref().unwrap_or(&all);
        Reads {
            each: state.fewest_readers(own),
            keys: own.len() as u64,
            all_keys: all.len() as u64,
        }
    }
}

impl State {
    /// The positions of the keys of the last full round.
    fn read_keys(&self) -> Vec<usize> {
        (0..self.keys.len()).filter(|at| !self.keys[*at].results.is_empty()).collect()
    }

    fn fewest_readers(&self, keys: &[usize]) -> u64 {
        keys.iter().map(|at| self.keys[*at].results.len() as u64).min().unwrap_or(0)
    }

    /// As many keys as the time allows: first those whose results differed last, then random ones.
    fn choose_sample(&self, rng: &mut Rng) -> Vec<usize> {
        let mut keys = self.read_keys();
        let rounds = CONFIRMING_READS.div_ceil(self.fewest_readers(&keys).max(1));
        let round_time = self.latencies.values().copied().max().unwrap_or_default();
        let share = CONFIRMATION_TIME.as_secs_f64() / (round_time.as_secs_f64() * rounds as f64);
        keys.sort_by_key(|at| self.keys[*at].call.to_string());
        rng.shuffle(&mut keys);
        keys.sort_by_key(|at| std::cmp::Reverse(self.keys[*at].changed_in));
        keys.truncate(((keys.len() as f64 * share) as usize).max(MIN_SAMPLE));
        keys
    }

    fn add(&mut self, reader: Reader, call: &Call, result: &Value) {
        let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(result);
        let id = (call.f.clone(), call.key.clone(), call.arg.clone());
        let position = *self.positions.entry(id).or_insert(self.keys.len());
        if position == self.keys.len() {
            self.keys.push(Key {
                call: call.clone(),
                results: Vec::new(),
                latest: hash,
                changed_in: 0,
            });
        }
        let key = &mut self.keys[position];
        if std::mem::replace(&mut key.latest, hash) != hash {
            key.changed_in = self.round;
        }
        match key.results.iter_mut().find(|(known, _)| *known == reader) {
            Some((_, last)) => self.has_new_result |= std::mem::replace(last, hash) != hash,
            None => key.results.push((reader, hash)),
        }
    }
}

/// Passes on the calls of a generator, and records the results of its reads.
struct Recording {
    all: FinalReads,
    worker: u32,
    inner: Box<dyn Generator>,
    /// When the first call since the last success began, and the node of the current one.
    invoked: Option<(Instant, Option<NodeId>)>,
}

impl Generator for Recording {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let step = self.inner.next(rng);
        if let Step::Invoke(call) = &step {
            if !self.all.reads.contains(&call.f) {
                lock(&self.all.state).has_written = true;
            }
            let began = self.invoked.map_or_else(Instant::now, |(began, _)| began);
            self.invoked = Some((began, self.inner.node()));
        }
        step
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if let Outcome::Ok(result) = outcome
            && let Some((began, node)) = self.invoked.take()
            && self.all.reads.contains(&call.f)
        {
            let mut state = lock(&self.all.state);
            *state.latencies.entry(self.worker).or_default() += began.elapsed();
            state.add((self.worker, node), call, result);
        }
        self.inner.observe(call, outcome);
    }

    fn node(&self) -> Option<NodeId> {
        self.inner.node()
    }
}

/// Makes these reads, each until it succeeds.
struct Repeating {
    remaining: VecDeque<(Option<NodeId>, Call)>,
    must_pause: bool,
}

impl Generator for Repeating {
    fn next(&mut self, _: &mut Rng) -> Step {
        match self.remaining.front() {
            None => Step::Done,
            Some(_) if std::mem::take(&mut self.must_pause) => Step::Wait(RETRY_DELAY),
            Some((_, call)) => Step::Invoke(call.clone()),
        }
    }

    fn observe(&mut self, _: &Call, outcome: &Outcome) {
        self.must_pause = !matches!(outcome, Outcome::Ok(_));
        if !self.must_pause {
            self.remaining.pop_front();
        }
    }

    fn node(&self) -> Option<NodeId> {
        self.remaining.front()?.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_of_a_read_includes_its_failed_attempts() {
        let (reads, call) = (FinalReads::new(&["read".into()].into(), 1), Call::new("read", ()));
        let inner = Repeating { remaining: [(None, call.clone())].into(), must_pause: false };
        let info = WorkerInfo { worker: 0, workers: 1, nodes: 1 };
        let (mut generator, rng) = (reads.record(info, Box::new(inner)), &mut Rng::new(1));
        generator.next(rng);
        generator.observe(&call, &Outcome::Fail("refused".into()));
        assert_eq!(generator.next(rng), Step::Wait(RETRY_DELAY));
        std::thread::sleep(RETRY_DELAY);
        generator.next(rng);
        generator.observe(&call, &Outcome::Ok(Value::Nil));
        assert!(lock(&reads.state).latencies[&0] >= RETRY_DELAY);
    }

    #[test]
    fn a_sample_begins_with_the_keys_whose_results_differed() {
        let mut state = State { round: 1, ..State::default() };
        for (key, worker) in (0..1_000).flat_map(|key| (0..3).map(move |worker| (key, worker))) {
            let result = Value::Bool((key, worker) == (700, 2));
            state.add((worker, None), &Call::new("read", ()).on(key), &result);
        }
        let sample = |state: &State| state.choose_sample(&mut Rng::new(1));
        assert_eq!(sample(&state).len(), 1_000);
        for (seconds, size) in [(1, 272), (1_000, MIN_SAMPLE)] {
            state.latencies.insert(0, Duration::from_secs(seconds));
            assert_eq!((sample(&state).len(), sample(&state)[0]), (size, 700));
        }
    }
}
