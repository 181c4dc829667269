//! Transactions of random reads and writes: the parts that the workloads of transactions share.
//!
//! **Micro-operations.** A transaction is the operation `txn` with a list of micro-operations, each
//! `[f key value]`. Its result is the same list, with the values that its reads returned.
//!
//! **Keys.** Some keys are in use at a time. By default each is used twice as often as the next one,
//! so that some are hot and some are cold. After about `writes-per-key` writes a key is replaced by
//! a new one. Keys are numbered in the order in which they come into use.
//!
//! **A common clock.** Transactions conflict only if workers use the same keys at the same time, but
//! workers do not communicate. So each counts its writes, and each written value contains that
//! count. A worker that reads a greater count than its own continues from there. The keys in use
//! depend on the count only. Values are unique: worker *w* of *n* writes count × *n* + *w* + 1.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_checkers::AnyChecker;
use danso_vocab::{
    Call, Checker, Generator, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
};

use crate::generators::weighted;
use crate::levels;
use crate::mix::bad;

/// The parameters of a random load.
pub(crate) const KEYS: ParamSpec =
    ParamSpec { name: "keys", about: "keys in use at a time", default: || 10.into() };
pub(crate) const KEY_DIST: ParamSpec = ParamSpec {
    name: "key-dist",
    about: "`exponential`: each key is used twice as often as the next one; or `uniform`",
    default: || "exponential".into(),
};
pub(crate) const MIN_LENGTH: ParamSpec = ParamSpec {
    name: "min-length",
    about: "minimum number of micro-operations in a transaction",
    default: || 1.into(),
};
pub(crate) const LENGTH: ParamSpec = ParamSpec {
    name: "length",
    about: "maximum number of micro-operations in a transaction",
    default: || 4.into(),
};
pub(crate) const WRITES_PER_KEY: ParamSpec = ParamSpec {
    name: "writes-per-key",
    about: "approximate number of writes to a key before a new one replaces it",
    default: || 16.into(),
};

/// The level that the system promises.
pub(crate) const CONSISTENCY: ParamSpec = ParamSpec {
    name: "consistency",
    about: "the isolation level that must hold, such as snapshot-isolation or read-committed",
    default: || "strict-serializable".into(),
};
/// Further requirements.
pub(crate) const ANOMALIES: ParamSpec = ParamSpec {
    name: "anomalies",
    about: "anomalies that must not occur although the level allows them, such as G-single",
    default: || Value::Nil,
};

/// The checker of transactions on lists.
pub(crate) const LISTS: &str = "list-append";
/// The checker of transactions on registers.
pub(crate) const REGISTERS: &str = "rw-register";

/// The checker with this name. It gets those parameters of the workload that it has, too.
///
/// # Errors
/// If one of them is invalid.
pub(crate) fn checker(name: &str, params: &Params) -> Result<Box<dyn Checker>, ParamError> {
    let spec = levels::spec(name)?;
    let known = |name: &str| spec.params.iter().any(|param| param.name == name);
    let given = params.all().iter().filter(|(name, _)| known(name));
    let given: BTreeMap<_, _> = given.map(|(name, value)| (name.clone(), value.clone())).collect();
    spec.checker(&given).map(AnyChecker::into_checker)
}

fn int(
    params: &Params,
    spec: ParamSpec,
    range: std::ops::RangeInclusive<i64>,
) -> Result<u64, ParamError> {
    params.int(spec.name, range).map(|int| int as u64)
}

/// A count of writes that all workers share through the values that they write and read.
pub(crate) struct LogicalClock {
    worker: i64,
    workers: i64,
    count: i64,
}

/// How far a single read can move the clock, in case a system returns an invented value.
const MAX_JUMP: i64 = 1_000;

impl LogicalClock {
    pub(crate) fn new(info: WorkerInfo) -> LogicalClock {
        LogicalClock { worker: info.worker.into(), workers: info.workers.max(1).into(), count: 0 }
    }

    /// A value that no other call returns, for any worker.
    pub(crate) fn value(&mut self) -> i64 {
        let value = self.count * self.workers + self.worker + 1;
        self.count += 1;
        value
    }

    /// Continues from the greatest value that a transaction has returned.
    pub(crate) fn observe(&mut self, outcome: &Outcome) {
        let Outcome::Ok(Value::List(mops)) = outcome else { return };
        let seen = mops.iter().filter_map(|mop| greatest(mop.list()?.get(2)?)).max();
        if let Some(seen) = seen {
            let count = seen / self.workers;
            self.count = count.min(self.count.saturating_add(MAX_JUMP)).max(self.count);
        }
    }
}

/// The greatest written value in the result of a read: a value, a list of them, or a map whose keys
/// contain them.
fn greatest(result: &Value) -> Option<i64> {
    match result {
        Value::Int(value) => Some(*value),
        Value::List(values) => values.iter().filter_map(Value::int).max(),
        Value::Map(rows) => rows.keys().filter_map(|name| name.get(1..)?.parse().ok()).max(),
        _ => None,
    }
}

/// The keys in use.
pub(crate) struct KeyPool {
    slots: Vec<Slot>,
    weights: Vec<u64>,
    /// The next new key.
    next: i64,
}

/// A key in use. The unit of time is one write of each worker.
struct Slot {
    key: i64,
    /// When it is replaced.
    end: i64,
    /// How long each key lasts.
    life: i64,
}

impl KeyPool {
    /// `weights` are the frequencies of the keys relative to each other; each key gets about
    /// `writes` writes.
    pub(crate) fn new(weights: Vec<u64>, writes: u64, info: WorkerInfo) -> KeyPool {
        let total: u64 = weights.iter().sum();
        let slot = |(key, weight): (i64, &u64)| {
            let life = (writes * total / (weight * u64::from(info.workers.max(1)))).max(1) as i64;
            Slot { key, end: life, life }
        };
        let slots: Vec<Slot> = (0..).zip(&weights).map(slot).collect();
        KeyPool { next: slots.len() as i64, slots, weights }
    }

    /// One of the keys in use at this time.
    pub(crate) fn key(&mut self, clock: &LogicalClock, rng: &mut Rng) -> i64 {
        let ended = |slot: &&mut Slot| slot.end <= clock.count;
        while let Some(slot) = self.slots.iter_mut().filter(ended).min_by_key(|slot| slot.end) {
            slot.key = self.next;
            slot.end += slot.life;
            self.next += 1;
        }
        rng.shared_in_burst(|rng| weighted(&self.weights, rng))
            .map_or(0, |slot| self.slots[slot].key)
    }
}

/// Creates a micro-operation that reads a key.
pub(crate) type Read = fn(i64) -> Value;
/// Creates a micro-operation that writes a value to a key.
pub(crate) type Write = fn(i64, i64) -> Value;

/// `[r key nil]`.
pub(crate) fn read(key: i64) -> Value {
    Value::List(vec!["r".into(), key.into(), Value::Nil])
}

/// `[w key value]`.
pub(crate) fn write(key: i64, value: i64) -> Value {
    Value::List(vec!["w".into(), key.into(), value.into()])
}

/// `[append key value]`.
pub(crate) fn append(key: i64, value: i64) -> Value {
    Value::List(vec!["append".into(), key.into(), value.into()])
}

/// The transactions of a worker: as many reads as writes, in any order.
pub(crate) struct TxnGenerator {
    pool: KeyPool,
    clock: LogicalClock,
    least: u64,
    max_length: u64,
    read: Read,
    write: Write,
}

impl TxnGenerator {
    /// From the parameters above.
    ///
    /// # Errors
    /// If one of them is invalid.
    pub(crate) fn new(
        params: &Params,
        info: WorkerInfo,
        read: Read,
        write: Write,
    ) -> Result<TxnGenerator, ParamError> {
        let max_length = int(params, LENGTH, 1..=100)?;
        let least = int(params, MIN_LENGTH, 1..=100)?;
        if least > max_length {
            return Err(bad(params, MIN_LENGTH.name, &format!("at most length, {max_length}")));
        }
        let keys = int(params, KEYS, 1..=1_000)?;
        let weights = match params.get(KEY_DIST.name) {
            Value::Nil => exponential(keys),
            Value::Str(dist) if dist == "exponential" => exponential(keys),
            Value::Str(dist) if dist == "uniform" => vec![1; keys as usize],
            _ => return Err(bad(params, KEY_DIST.name, "`exponential` or `uniform`")),
        };
        let writes = int(params, WRITES_PER_KEY, 1..=100_000)?;
        let pool = KeyPool::new(weights, writes, info);
        Ok(TxnGenerator { pool, clock: LogicalClock::new(info), least, max_length, read, write })
    }
}

/// Weights of keys of which each is used twice as often as the next. The last of many are equal.
fn exponential(keys: u64) -> Vec<u64> {
    (0..keys).map(|key| 1 << 20_u64.saturating_sub(key)).collect()
}

impl Generator for TxnGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let mut mops = Vec::new();
        for _ in 0..rng.between(self.least, self.max_length) {
            let key = self.pool.key(&self.clock, rng);
            let reads = rng.chance(1, 2);
            mops.push(if reads { (self.read)(key) } else { (self.write)(key, self.clock.value()) });
        }
        Step::Invoke(Call::new("txn", mops))
    }

    fn observe(&mut self, _: &Call, outcome: &Outcome) {
        self.clock.observe(outcome);
    }
}

/// The number of keys that a closing transaction reads.
const KEYS_PER_READ: i64 = 50;
/// The pause before a transaction that did not succeed is repeated.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// The closing phase: the first worker of each node reads all keys in the order of their numbers, a
/// batch in each transaction, until a batch shows nothing.
pub(crate) struct ReadAll {
    read: Read,
    next: i64,
    done: bool,
    pause: bool,
}

impl ReadAll {
    pub(crate) fn new(info: WorkerInfo, read: Read) -> ReadAll {
        ReadAll { read, next: 0, done: !info.is_first_at_home(), pause: false }
    }
}

impl Generator for ReadAll {
    fn next(&mut self, _: &mut Rng) -> Step {
        if self.done {
            return Step::Done;
        }
        if std::mem::take(&mut self.pause) {
            return Step::Wait(RETRY_DELAY);
        }
        let keys = self.next..self.next + KEYS_PER_READ;
        Step::Invoke(Call::new("txn", keys.map(self.read).collect::<Vec<_>>()))
    }

    fn observe(&mut self, _: &Call, outcome: &Outcome) {
        let Outcome::Ok(result) = outcome else {
            self.pause = true;
            return;
        };
        let shows = |mop: &Value| mop.list().and_then(|mop| greatest(mop.get(2)?)).is_some();
        self.done = !result.list().is_some_and(|mops| mops.iter().any(shows));
        self.next += KEYS_PER_READ;
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;

    const PARAMS: &[ParamSpec] = &[KEYS, KEY_DIST, MIN_LENGTH, LENGTH, WRITES_PER_KEY];

    fn params(given: &[(&str, Value)]) -> Params {
        let given = given.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
        Params::complete(PARAMS, &given.collect()).unwrap()
    }

    fn load(worker: u32, params: &Params) -> TxnGenerator {
        TxnGenerator::new(params, WorkerInfo { worker, workers: 4, nodes: 1 }, read, append)
            .unwrap()
    }

    /// Runs transactions one after the other: those of a worker that is paused at first, too.
    fn lists(params: &Params) -> (BTreeMap<i64, Vec<i64>>, Vec<TxnGenerator>) {
        let mut loads: Vec<TxnGenerator> = (0..4).map(|worker| load(worker, params)).collect();
        let (mut lists, mut rng) = (BTreeMap::<i64, Vec<i64>>::new(), Rng::new(1));
        for turn in 0..4_000 {
            let load = &mut loads[turn % if turn < 2_000 { 3 } else { 4 }];
            let Step::Invoke(call) = load.next(&mut rng) else { panic!("it never ends") };
            let mut mops = call.arg.list().unwrap().to_vec();
            for mop in &mut mops {
                let Value::List(mop) = mop else { panic!("{mop}") };
                let list = lists.entry(mop[1].int().unwrap()).or_default();
                match mop[2].int() {
                    Some(value) => list.push(value),
                    None => mop[2] = Value::List(list.iter().map(|v| (*v).into()).collect()),
                }
            }
            load.observe(&call, &Outcome::Ok(mops.into()));
        }
        (lists, loads)
    }

    #[test]
    fn values_are_unique_and_workers_stay_on_the_same_keys() {
        for dist in ["exponential", "uniform"] {
            let (lists, loads) = lists(&params(&[("key-dist", dist.into())]));
            let values: Vec<i64> = lists.values().flatten().copied().collect();
            let unique: BTreeSet<i64> = values.iter().copied().collect();
            assert_eq!(unique.len(), values.len());
            assert!(lists.values().all(|list| list.len() < 60), "{lists:?}");
            // Numbered without gaps, apart from cold keys that were not used yet.
            assert!(lists.len() > 200 && lists.len() as i64 + 10 > *lists.keys().last().unwrap());
            let counts: Vec<i64> = loads.iter().map(|load| load.clock.count).collect();
            assert!(counts.iter().max().unwrap() - counts.iter().min().unwrap() < 20, "{counts:?}");
        }
    }

    #[test]
    fn some_keys_are_hot() {
        let mut load = load(0, &params(&[("writes-per-key", 100_000.into())]));
        let mut rng = Rng::new(2);
        let mut uses = [0; 10];
        for _ in 0..4_000 {
            uses[load.pool.key(&load.clock, &mut rng) as usize] += 1;
        }
        assert!((1_800..2_200).contains(&uses[0]) && (850..1_150).contains(&uses[1]), "{uses:?}");
    }

    #[test]
    fn an_invented_value_moves_the_clock_a_little() {
        let mut load = load(0, &params(&[]));
        let read = |value: i64| {
            Outcome::Ok(vec![Value::List(vec!["r".into(), 1.into(), value.into()])].into())
        };
        load.clock.observe(&read(i64::MAX));
        assert_eq!(load.clock.count, MAX_JUMP);
        load.clock.observe(&read(i64::MIN));
        assert_eq!(load.clock.count, MAX_JUMP);
    }

    #[test]
    fn invalid_parameters_are_refused() {
        let info = WorkerInfo { worker: 0, workers: 1, nodes: 1 };
        assert!(TxnGenerator::new(&params(&[("keys", 5.into())]), info, read, append).is_ok());
        for (name, value) in
            [("keys", 0.into()), ("key-dist", "zipf".into()), ("min-length", Value::Int(5))]
        {
            assert!(
                TxnGenerator::new(&params(&[(name, value)]), info, read, append).is_err(),
                "{name}"
            );
        }
    }

    #[test]
    fn all_keys_are_read_until_none_is_left() {
        let info = WorkerInfo { worker: 0, workers: 2, nodes: 1 };
        let mut closing = ReadAll::new(info, read);
        let mut rng = Rng::new(0);
        let mut first_keys = Vec::new();
        for answered in [false, true, true, true] {
            let Step::Invoke(call) = closing.next(&mut rng) else { panic!("a call") };
            let mut mops = call.arg.list().unwrap().to_vec();
            let first = mops[0].list().unwrap()[1].int().unwrap();
            first_keys.push(first);
            if first < 2 * KEYS_PER_READ {
                mops[7] = append(first + 7, 3);
            }
            if answered {
                closing.observe(&call, &Outcome::Ok(mops.into()));
            } else {
                closing.observe(&call, &Outcome::Fail("refused".into()));
                assert_eq!(closing.next(&mut rng), Step::Wait(RETRY_DELAY));
            }
        }
        assert_eq!(first_keys, [0, 0, KEYS_PER_READ, 2 * KEYS_PER_READ]);
        assert_eq!(closing.next(&mut rng), Step::Done);
        let other = WorkerInfo { worker: 1, ..info };
        assert_eq!(ReadAll::new(other, read).next(&mut rng), Step::Done);
    }
}
