//! A simulated store of each level: its histories satisfy the level, whatever is drawn.

use danso_checkers_common::testing::{Shape, events, history, mutate};
use danso_vocab::{Call, Event, History, Rng, Time, Value};

use super::{OracleLevel, TimeOrder};

/// What to simulate.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StoreConfig {
    pub(crate) level: OracleLevel,
    /// The earlier transactions that a transaction sees at least. A serializable store is strict
    /// anyway.
    pub(crate) order: TimeOrder,
    /// Whether a transaction reads the latest version of what it then writes.
    pub(crate) cursor: bool,
    /// Whether clients write some values again.
    pub(crate) repeats: bool,
    pub(crate) lists: bool,
    pub(crate) keys: usize,
    /// The most steps of a transaction.
    pub(crate) steps: u64,
}

impl StoreConfig {
    pub(crate) fn random(rng: &mut Rng) -> StoreConfig {
        let level = *rng.pick(&OracleLevel::ALL).expect("there are levels");
        let order = if rng.chance(1, 2) { TimeOrder::Free } else { TimeOrder::Session };
        let (lists, keys) = (rng.chance(1, 2), rng.between(1, 3) as usize);
        let steps = rng.between(1, 4);
        StoreConfig { level, order, cursor: false, repeats: false, lists, keys, steps }
    }

    /// A transaction as requested. `written` has the last value of each key.
    pub(crate) fn draw(self, rng: &mut Rng, written: &mut [i64]) -> Value {
        let steps = (0..rng.between(1, self.steps)).map(|_| {
            let key = rng.below(self.keys as u64) as usize;
            let (f, value) = if rng.chance(1, 2) {
                if written[key] == 0 || !self.repeats || rng.chance(3, 4) {
                    written[key] += 1;
                }
                (if self.lists { "append" } else { "w" }, Value::Int(written[key]))
            } else {
                ("r", Value::Nil)
            };
            Value::List(vec![f.into(), (key as i64).into(), value])
        });
        Value::List(steps.collect())
    }
}

/// The events of a store.
pub(crate) fn simulate(rng: &mut Rng, shape: Shape, kind: StoreConfig) -> Vec<(Time, Event)> {
    let mut written = vec![0; kind.keys];
    let mut store = Store::new(kind);
    let call = |rng: &mut Rng| Call::new("txn", kind.draw(rng, &mut written));
    events(rng, shape, call, |rng, call, at| Some(store.run(rng, &call.arg, at.process.0, 0)))
}

/// A random history, of which many have an anomaly that the store does not have.
pub(crate) fn random(rng: &mut Rng, shape: Shape, kind: StoreConfig) -> History {
    let mut events = simulate(rng, shape, kind);
    if rng.chance(1, 4) {
        mutate(rng, &mut events, change);
    }
    history(events)
}

/// Changes what a transaction read.
fn change(rng: &mut Rng, ret: &mut Value) -> bool {
    let Value::List(steps) = ret else { return false };
    let at = rng.below(steps.len() as u64) as usize;
    let Some(Value::List(step)) = steps.get_mut(at) else { return false };
    let [f, _, seen] = step.as_mut_slice() else { return false };
    if f.str() != Some("r") {
        return false;
    }
    match seen {
        Value::List(list) if rng.chance(1, 2) => {
            list.pop();
        }
        Value::List(list) => rng.shuffle(list),
        seen if rng.chance(1, 4) => *seen = Value::Nil,
        seen => *seen = Value::Int(rng.between(1, 4) as i64),
    }
    true
}

/// A store, and what was committed to it.
pub(crate) struct Store {
    kind: StoreConfig,
    commits: Vec<Commit>,
}

struct Commit {
    process: u32,
    /// What it wrote, by key.
    writes: Vec<Vec<Value>>,
    /// The commits it saw.
    sees: Vec<bool>,
}

impl Store {
    pub(crate) fn new(kind: StoreConfig) -> Store {
        Store { kind, commits: Vec::new() }
    }

    /// Runs a transaction that commits now, and returns it with the values it reads. The first `ended`
    /// commits had ended before it began.
    pub(crate) fn run(&mut self, rng: &mut Rng, txn: &Value, process: u32, ended: usize) -> Value {
        let steps = txn.list().expect("a transaction is a list");
        let key = |step: &Value| step.list().and_then(|s| s[1].int()).expect("a key") as usize;
        let is_read = |step: &Value| step.list().is_some_and(|s| s[0].str() == Some("r"));
        let written: Vec<usize> = steps.iter().filter(|s| !is_read(s)).map(key).collect();
        // A list shows what was appended before, so it is complete if it is read after an own append.
        let shown = |(at, step): (usize, &Value)| {
            let own = steps[..at].iter().any(|other| !is_read(other) && key(other) == key(step));
            (self.kind.lists && is_read(step) && own).then(|| key(step))
        };
        let complete: Vec<usize> = match self.kind.level >= OracleLevel::ParallelSnapshot {
            true => written.clone(),
            false => steps.iter().enumerate().filter_map(shown).collect(),
        };
        let sees = self.visible(rng, process, ended, &complete);
        let mut writes = vec![Vec::new(); self.kind.keys];
        // The commits that it has read from.
        let mut seen = Vec::new();
        let mut ret = Vec::new();
        for step in steps {
            let (key, parts) = (key(step), step.list().unwrap_or_default());
            let mut parts = parts.to_vec();
            if is_read(step) {
                let from = if self.kind.level >= OracleLevel::ReadAtomic {
                    self.latest(key, |by| sees[by])
                } else if !writes[key].is_empty() || self.kind.cursor && written.contains(&key) {
                    self.latest(key, |_| true)
                } else {
                    self.any(rng, key, &seen)
                };
                seen.extend(from);
                parts[2] = self.read(key, from, &writes[key]);
            } else {
                writes[key].push(parts[2].clone());
            }
            ret.push(Value::List(parts));
        }
        self.commits.push(Commit { process, writes, sees });
        Value::List(ret)
    }

    /// The commits that are visible to the next transaction: at least those that wrote one of these
    /// keys.
    fn visible(&self, rng: &mut Rng, process: u32, ended: usize, complete: &[usize]) -> Vec<bool> {
        let (level, most) = (self.kind.level, rng.below(4));
        let must = |nth: usize, commit: &Commit| {
            let earlier = match self.kind.order {
                TimeOrder::Free => false,
                TimeOrder::Session => commit.process == process,
                TimeOrder::RealTime => commit.process == process || nth < ended,
            };
            earlier || complete.iter().any(|key| !commit.writes[*key].is_empty())
        };
        let commits = self.commits.iter().enumerate();
        let mut sees: Vec<bool> =
            commits.map(|(nth, commit)| must(nth, commit) || rng.chance(most, 4)).collect();
        if level >= OracleLevel::Snapshot {
            let last = sees.iter().rposition(|sees| *sees).map_or(0, |last| last + 1);
            sees[..last].fill(true);
        }
        if level == OracleLevel::Serializable {
            sees.fill(true);
        }
        if level >= OracleLevel::Causal {
            for (by, commit) in self.commits.iter().enumerate().rev() {
                if sees[by] {
                    commit.sees.iter().zip(&mut sees).for_each(|(saw, sees)| *sees |= *saw);
                }
            }
        }
        sees
    }

    /// The last visible commit that wrote a key.
    fn latest(&self, key: usize, sees: impl Fn(usize) -> bool) -> Option<usize> {
        let wrote = |by: &usize| !self.commits[*by].writes[key].is_empty() && sees(*by);
        (0..self.commits.len()).rev().find(wrote)
    }

    /// Any commit that wrote a key, or under monotonic atomic view one that is not older than what
    /// the transaction has seen.
    fn any(&self, rng: &mut Rng, key: usize, seen: &[usize]) -> Option<usize> {
        let least = match self.kind.level {
            OracleLevel::ReadCommitted => None,
            _ => self.latest(key, |by| seen.contains(&by)),
        };
        let upto = rng.below(self.commits.len() as u64 + 1) as usize;
        self.latest(key, |by| by < upto).max(least)
    }

    fn read(&self, key: usize, from: Option<usize>, own: &[Value]) -> Value {
        if !self.kind.lists {
            let last = own.last().or_else(|| self.commits[from?].writes[key].last());
            return last.cloned().unwrap_or_default();
        }
        let commits = &self.commits[..from.map_or(0, |from| from + 1)];
        let list = commits.iter().flat_map(|commit| &commit.writes[key]).chain(own);
        Value::List(list.cloned().collect())
    }
}
