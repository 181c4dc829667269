//! [`Keys`]: the objects that the operations of a workload address.

use std::collections::BTreeSet;

use danso_vocab::{Params, Rng, Value};

use super::error::TableError;
use crate::rounds;

/// The fewest calls by which a worker must be behind to catch up; see [`Keys::catch_up`].
const MIN_LAG: u64 = 8;

/// The objects of a workload.
#[derive(Clone, Debug)]
pub(super) enum Keys {
    /// One object without a key.
    None,
    /// These, for the whole run.
    Fixed(Vec<Value>),
    /// `count` keys at a time, as in [`rounds`].
    Rounds { count: u64, ops_per_key: u64, are_integers: bool },
}

impl Keys {
    /// From the parameters `keys`, `key-type` and `ops-per-key`.
    pub(super) fn parse(params: &Params) -> Result<Keys, TableError> {
        let ops_per_key = params.int("ops-per-key", 0..=i64::from(u32::MAX))? as u64;
        let are_integers = params.word("key-type", &[("string", false), ("integer", true)])?;
        match params.get("keys") {
            Value::Nil => Ok(Keys::None),
            Value::List(keys) => {
                let is_key = |key: &Value| matches!(key, Value::Int(_) | Value::Str(_));
                // The text "1" and the integer 1 are the same object in a URL.
                let text = |key: &Value| key.str().map_or_else(|| key.to_string(), str::to_owned);
                let distinct: BTreeSet<_> = keys.iter().map(text).collect();
                if keys.is_empty() || distinct.len() < keys.len() || !keys.iter().all(is_key) {
                    let want = "a list of distinct strings or integers, at least one";
                    return Err(params.bad("keys", want).into());
                }
                Ok(Keys::Fixed(keys.clone()))
            }
            _ => Ok(Keys::Rounds { count: rounds::keys(params)?, ops_per_key, are_integers }),
        }
    }

    /// The calls of one of `workers` in a round.
    fn share(&self, workers: u32) -> u64 {
        match *self {
            Keys::Rounds { count, ops_per_key: ops @ 1.., .. } => {
                (ops * count / u64::from(workers.max(1))).max(1)
            }
            _ => u64::MAX,
        }
    }

    /// The number of calls from which a worker continues that has made `calls`, while the fastest has
    /// made `fastest`. A worker that a fault has delayed would otherwise use other keys than the
    /// rest from then on, and never race with them again.
    pub(super) fn catch_up(&self, calls: u64, fastest: u64, workers: u32) -> u64 {
        let max_lag = (self.share(workers) / 4).max(MIN_LAG);
        if fastest.saturating_sub(calls) > max_lag { fastest } else { calls }
    }

    /// The key of the next call of a worker that has made `calls`.
    pub(super) fn draw(&self, calls: u64, workers: u32, rng: &mut Rng) -> Option<Value> {
        match *self {
            Keys::None => None,
            Keys::Fixed(ref keys) => rng.pick(keys).cloned(),
            Keys::Rounds { count, are_integers, .. } => {
                let number = calls / self.share(workers) * count + rng.below(count);
                Some(if are_integers { Value::Int(number as i64) } else { rounds::key(number) })
            }
        }
    }
}
