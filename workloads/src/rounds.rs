//! Keys in rounds: a worker that has made its share of calls on each key of a round moves on to the
//! next round, so that no object's history grows without bound. When a worker moves on depends only
//! on its own number of calls, so workers drift apart a little; that affects contention, never
//! correctness.

use danso_vocab::{
    Call, Generator, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
};

use crate::every_node::{self, EveryNode};
use crate::mix::{self, bad};
use crate::read_back::ReadBack;
use crate::used_keys;

/// The most keys in use at a time.
pub(crate) const MAX_KEYS: i64 = 100_000;

/// The key with this number.
pub(crate) fn key(number: u64) -> Value {
    Value::Str(format!("k{number}"))
}

/// A read of the key with this number.
pub(crate) fn read(number: u64) -> Call {
    Call::new("read", ()).on(key(number))
}

/// The parameter `keys`: how many keys are in use at a time.
///
/// # Errors
/// If it is out of range.
pub(crate) fn keys(params: &Params) -> Result<u64, ParamError> {
    params.int("keys", 1..=MAX_KEYS).map(|keys| keys as u64)
}

/// The parameter for how often each key is used. Without it, all are used equally often.
pub(crate) const KEY_DIST: ParamSpec = ParamSpec {
    name: "key-dist",
    about: "`skewed`: an eighth of the keys gets half of the calls; or `uniform`",
    default: || "skewed".into(),
};

/// Chooses the key of a worker's next call.
pub(crate) struct Rounds {
    keys: u64,
    /// How many of the keys get half of the calls; 0 if all are used equally often.
    hot: u64,
    /// Calls of this worker before it moves on to the next keys.
    share: u64,
    calls: u64,
}

impl Rounds {
    /// From the parameters `keys` and `ops-per-key`; if the latter is 0, the keys never change.
    ///
    /// # Errors
    /// If one of them is out of range.
    pub(crate) fn new(params: &Params, info: WorkerInfo) -> Result<Rounds, ParamError> {
        let keys = keys(params)?;
        let hot = match params.get(KEY_DIST.name) {
            Value::Str(dist) if dist == "skewed" && keys > 1 => (keys / 8).max(1),
            Value::Str(dist) if dist == "skewed" || dist == "uniform" => 0,
            Value::Nil => 0,
            _ => return Err(bad(params, KEY_DIST.name, "`skewed` or `uniform`")),
        };
        // The hot keys are used up first.
        let at_a_time = if hot > 0 { 2 * hot } else { keys };
        let share = match params.int("ops-per-key", 0..=i64::from(u32::MAX))? as u64 {
            0 => u64::MAX,
            ops => (ops * at_a_time / u64::from(info.workers.max(1))).max(1),
        };
        Ok(Rounds { keys, hot, share, calls: 0 })
    }

    /// Keeps the same keys for the whole run.
    pub(crate) fn endless(self) -> Rounds {
        Rounds { share: u64::MAX, ..self }
    }

    /// The key of this worker's next call.
    pub(crate) fn next(&mut self, rng: &mut Rng) -> Value {
        let round = self.calls / self.share;
        self.calls += 1;
        let of_round = rng.shared_in_burst(|rng| match self.hot {
            0 => rng.below(self.keys),
            hot if rng.chance(1, 2) => rng.below(hot),
            hot => hot + rng.below(self.keys - hot),
        });
        key(round * self.keys + of_round)
    }
}

/// The closing phase of a worker, as the parameter `final-reads` asks for it.
///
/// # Errors
/// If a parameter is invalid.
pub(crate) fn final_reads(
    params: &Params,
    info: WorkerInfo,
) -> Result<Box<dyn Generator>, ParamError> {
    let (keys, is_everywhere) = (used_keys::given(params), every_node::is_requested(params)?);
    let make = || -> Result<Box<dyn Generator>, ParamError> {
        Ok(match keys {
            Some(keys) if is_everywhere => Box::new(ReadBack::all(keys)),
            Some(keys) => Box::new(ReadBack::share(keys, info)),
            None => Box::new(ReadRounds::new(params)?),
        })
    };
    if is_everywhere {
        return Ok(Box::new(EveryNode::new(every_node::share(info).collect(), &make)?));
    }
    make()
}

/// If the load deletes keys, the final reads end only after this many absent keys in a row.
const MIN_ABSENT_WITH_DELETES: u64 = 64;

/// The final reads of a worker that does not know the keys of the load, as in a simulation: reads every
/// key once, round by round, until a round shows nothing. The load wrote to every round it began.
/// If it may have deleted all keys of a round, several must show nothing.
struct ReadRounds {
    keys: u64,
    next: u64,
    /// The number of the key after the last one that showed something.
    shown: u64,
    /// How many absent keys in a row end the reads.
    min_absent: u64,
}

impl ReadRounds {
    /// Reads `keys` keys at a time.
    ///
    /// # Errors
    /// If that is out of range.
    fn new(params: &Params) -> Result<ReadRounds, ParamError> {
        let keys = keys(params)?;
        let has_gaps = mix::has(params, "delete") && params.get("ops-per-key").int() != Some(0);
        let min_absent = if has_gaps { keys.max(MIN_ABSENT_WITH_DELETES) } else { keys };
        Ok(ReadRounds { keys, next: 0, shown: 0, min_absent })
    }
}

impl Generator for ReadRounds {
    fn next(&mut self, _: &mut Rng) -> Step {
        if self.next.is_multiple_of(self.keys) && self.next - self.shown >= self.min_absent {
            return Step::Done;
        }
        self.next += 1;
        Step::Invoke(read(self.next - 1))
    }

    fn observe(&mut self, _: &Call, outcome: &Outcome) {
        let empty = |value: &Value| value.is_nil() || value.list().is_some_and(<[_]>::is_empty);
        if matches!(outcome, Outcome::Ok(value) if !empty(value)) {
            self.shown = self.next;
        }
    }
}
