//! [`Keys`]: the objects that the operations of a workload address.

use std::collections::BTreeSet;

use danso_config::ConfigError;
use danso_vocab::{Params, Rng, Value};

use super::config::{Key, KeyType, KeysConfig, OPS_PER_KEY, WorkloadConfig};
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
    /// From `keys`, `key-type` and `ops-per-key`. `params` is the same table, for messages.
    pub(super) fn new(config: &WorkloadConfig, params: &Params) -> Result<Keys, ConfigError> {
        match &config.keys {
            None => Ok(Keys::None),
            Some(KeysConfig::List(keys)) => {
                let value = |key: &Key| match key {
                    Key::Text(text) => text.as_str().into(),
                    Key::Number(number) => Value::Int(*number),
                };
                let keys: Vec<Value> = keys.iter().map(value).collect();
                // The text "1" and the integer 1 are the same object in a URL.
                let text = |key: &Value| key.str().map_or_else(|| key.to_string(), str::to_owned);
                let distinct: BTreeSet<_> = keys.iter().map(text).collect();
                if keys.is_empty() || distinct.len() < keys.len() {
                    let want = "a list of distinct strings or integers, at least one";
                    return Err(params.bad("keys", want).into());
                }
                Ok(Keys::Fixed(keys))
            }
            Some(KeysConfig::Count(count @ 1..=rounds::MAX_KEYS)) => Ok(Keys::Rounds {
                count: count.unsigned_abs(),
                ops_per_key: config.ops_per_key.unwrap_or(OPS_PER_KEY).into(),
                are_integers: config.key_type == Some(KeyType::Integer),
            }),
            Some(KeysConfig::Count(_)) => {
                let want = format!("an integer from 1 to {}", rounds::MAX_KEYS);
                Err(params.bad("keys", &want).into())
            }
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

    /// The key of the object with this number. It is new, unless the keys are never replaced.
    pub(super) fn nth(&self, number: u64) -> Option<Value> {
        match *self {
            Keys::None => None,
            Keys::Fixed(ref keys) => Some(keys[number as usize % keys.len()].clone()),
            Keys::Rounds { count, ops_per_key, are_integers } => {
                let number = if ops_per_key == 0 { number % count } else { number };
                Some(if are_integers { Value::Int(number as i64) } else { rounds::key(number) })
            }
        }
    }

    /// The key of the next call of a worker that has made `calls`.
    pub(super) fn draw(&self, calls: u64, workers: u32, rng: &mut Rng) -> Option<Value> {
        match *self {
            Keys::None => None,
            Keys::Fixed(ref keys) => rng.pick(keys).cloned(),
            Keys::Rounds { count, .. } => {
                self.nth(calls / self.share(workers) * count + rng.below(count))
            }
        }
    }
}
