//! Workload `cache`: clients write to registers, and read and list them through a
//! cache.
//!
//! A read may return an old value, but none that was replaced longer ago than `staleness`, and so may
//! a list for each of its keys. As in the workload `register`, each written value is unique, and keys
//! change in rounds.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::{
    Call, Checker, Generator, OpSpec, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
    Workload,
};

use crate::end_of_run::EndOfRun;
use crate::generators::weighted;
use crate::lists::ListsAsReads;
use crate::mix;
use crate::optional::{DELETE, FINAL_READS};
use crate::rounds::{self, KEY_DIST, Rounds};

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "cache",
    about: "values that are older than promised: registers behind a cache",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| {
        params.duration("staleness")?;
        Ok(Box::new(UniqueWrites::new(params, info, OPS, |n| Call::new("write", n))?))
    },
    closing: rounds::final_reads,
    checkers: |params| staleness(params).into_iter().collect(),
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun::default().with_replaced_keys()
}

/// The checker of the promised bound.
fn staleness(params: &Params) -> Option<Box<dyn Checker>> {
    let given = [
        ("consistency".to_owned(), "bounded-staleness".into()),
        ("staleness".to_owned(), params.get("staleness").clone()),
    ];
    let made = danso_checkers::find("register")?.checker(&BTreeMap::from_iter(given));
    Some(Box::new(ListsAsReads(made.ok()?.into_checker())))
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "read", about: "the value; nil if there is none", reads: true },
    OpSpec { f: "write", about: "replace the value", reads: false },
    OpSpec {
        f: "list",
        about: "[key …] or the beginning of keys: {key value …}, those that exist",
        reads: true,
    },
    DELETE,
];

/// The greatest number of keys in a list, unless it is of all keys with a common beginning.
const MAX_LISTED_KEYS: usize = 4;

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "keys", about: "keys in use at a time", default: || 8.into() },
    ParamSpec {
        name: "ops-per-key",
        about: "operations on a key before it is replaced by a new one; 0 for never",
        default: || 300.into(),
    },
    KEY_DIST,
    ParamSpec {
        name: "staleness",
        about: "how long ago the value of a read may have been replaced, as in \"300ms\"",
        default: || "300ms".into(),
    },
    ParamSpec {
        name: "mix",
        about: "how often to read, write, list and delete, relative to each other",
        default: || {
            Value::from_entries([("read", 4.into()), ("write", 1.into()), ("list", 1.into())])
        },
    },
    FINAL_READS,
];

/// The calls of a worker during the load: keys that change in rounds, and unique values.
pub(crate) struct UniqueWrites {
    rounds: Rounds,
    ops: &'static [OpSpec],
    weights: Vec<u64>,
    /// The call that writes the n-th value.
    write: fn(i64) -> Call,
    next: i64,
    step: i64,
}

impl UniqueWrites {
    /// `ops` has `read` and `write`, and may have `list` and `delete`.
    pub(crate) fn new(
        params: &Params,
        info: WorkerInfo,
        ops: &'static [OpSpec],
        write: fn(i64) -> Call,
    ) -> Result<UniqueWrites, ParamError> {
        Ok(UniqueWrites {
            rounds: Rounds::new(params, info)?,
            ops,
            weights: mix::weights(params, ops)?,
            write,
            next: info.worker.into(),
            step: info.workers.max(1).into(),
        })
    }
}

impl UniqueWrites {
    /// What to list: some keys, or all with the same beginning as this one.
    fn list_argument(&mut self, key: Value, rng: &mut Rng) -> Value {
        if rng.chance(1, 2) {
            let others = (1..MAX_LISTED_KEYS).map(|_| self.rounds.next(rng));
            return Value::List(others.chain([key]).collect::<BTreeSet<_>>().into_iter().collect());
        }
        let mut prefix = key.to_string();
        prefix.pop();
        prefix.into()
    }
}

impl Generator for UniqueWrites {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let key = self.rounds.next(rng);
        Step::Invoke(match weighted(&self.weights, rng).map(|op| self.ops[op].f) {
            Some("read") => Call::new("read", ()).on(key),
            Some("list") => Call::new("list", self.list_argument(key, rng)),
            Some("delete") => Call::new("delete", ()).on(key),
            _ => {
                self.next += self.step;
                (self.write)(self.next).on(key)
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn the_bound_is_checked() {
        let params = Params::complete(PARAMS, &BTreeMap::new()).unwrap();
        assert_eq!((WORKLOAD.checkers)(&params)[0].name(), "consistency");
        let given = [("staleness".to_owned(), "soon".into())].into();
        let params = Params::complete(PARAMS, &given).unwrap();
        let info = WorkerInfo { worker: 0, workers: 2, nodes: 3 };
        assert!((WORKLOAD.generator)(&params, info).is_err());
    }
}
