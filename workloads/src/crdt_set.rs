//! Workload `crdt-set`: add to sets, remove and read, at every replica; judged by the final state
//! of the replicas, `settle` ms after everything has healed: all hold what was added and not
//! removed since, where an addition wins over a removal that had not observed it. The parameter
//! `consistency` selects other levels.
//!
//! All workers add and remove the same elements repeatedly, some of them all the time and others
//! seldom: what is lost shows only in elements that no worker has used since. Where the target
//! reports which additions a removal took away (`add` returns a tag, `remove` the tags it removed),
//! the expected state of every element is known; see [`Object::OrSet`]. Valid only if the target's
//! client sends its requests to the node it was assigned and to no other.

use danso_checkers::eventual::{Object, eventual};
use danso_vocab::{
    Call, Checker, Generator, OpSpec, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
    Workload,
};

use crate::end_of_run::EndOfRun;
use crate::generators::{skewed, weighted};
use crate::levels::{self, Levels};
use crate::mix;
use crate::replicas::{self, SETTLE};
use crate::used_keys::KeyPlace;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "crdt-set",
    about: "lost and resurrected elements: sets whose replicas must converge to the elements that \
            were added and not removed since",
    ops: OPS,
    params: PARAMS,
    generator: |params, _| Ok(Box::new(OrSetGenerator::new(params)?)),
    closing,
    checkers,
};

pub(crate) fn end_of_run(params: &Params) -> EndOfRun {
    EndOfRun { converges: true, keys: Some(KeyPlace::Call), ..levels::end_of_run(params) }
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "add", about: "add the element; its tag if reported", reads: false },
    OpSpec { f: "remove", about: "remove the element; the removed tags if reported", reads: false },
    OpSpec {
        f: "read",
        about: "[element …]: the elements at this replica; {value, seen} if reported",
        reads: true,
    },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "keys", about: "sets in use", default: || 2.into() },
    ParamSpec {
        name: "elements",
        about: "number of different elements in each set",
        default: || 50.into(),
    },
    ParamSpec {
        name: "mix",
        about: "how often to add, remove and read, relative to each other",
        default: || {
            Value::from_entries([("add", 3.into()), ("remove", 2.into()), ("read", 1.into())])
        },
    },
    levels::EVENTUAL,
    SETTLE,
];

/// The set with this number.
fn key(number: u64) -> Value {
    Value::Str(format!("set-{number}"))
}

fn keys(params: &Params) -> Result<u64, ParamError> {
    params.int("keys", 1..=1_000).map(|keys| keys as u64)
}

const LEVELS: Levels = Levels { usual: "eventual", checker: "or-set" };

fn closing(params: &Params, info: WorkerInfo) -> Result<Box<dyn Generator>, ParamError> {
    let reads = (0..keys(params)?).map(|number| Call::new("read", ()).on(key(number)));
    LEVELS.read_replicas(params, info, reads.collect())
}

fn checkers(params: &Params) -> Vec<Box<dyn Checker>> {
    let settle = replicas::settle(params).unwrap_or_default();
    LEVELS.checkers(params, || Box::new(eventual(Object::OrSet, Value::Nil).grace(settle)))
}

/// The calls of a worker during the load.
struct OrSetGenerator {
    keys: u64,
    elements: u64,
    weights: Vec<u64>,
}

impl OrSetGenerator {
    fn new(params: &Params) -> Result<OrSetGenerator, ParamError> {
        LEVELS.required(params)?;
        let elements = params.int("elements", 1..=1_000_000)? as u64;
        Ok(OrSetGenerator { keys: keys(params)?, elements, weights: mix::weights(params, OPS)? })
    }
}

impl Generator for OrSetGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let key = key(rng.shared_in_burst(|rng| rng.below(self.keys)));
        let op = weighted(&self.weights, rng).map_or("read", |op| OPS[op].f);
        let element = match op {
            "read" => Value::Nil,
            _ => Value::Int(rng.shared_in_burst(|rng| skewed(self.elements, rng)) as i64),
        };
        Step::Invoke(Call::new(op, element).on(key))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elements_come_again() {
        let mut load = OrSetGenerator::new(&Params::complete(PARAMS, &[].into()).unwrap()).unwrap();
        let mut rng = Rng::new(2);
        let mut seen = std::collections::BTreeSet::new();
        for _ in 0..20_000 {
            let Step::Invoke(call) = load.next(&mut rng) else { panic!("the load never ends") };
            seen.extend(call.arg.int().map(|element| (call.key, element)));
        }
        assert!((80..=100).contains(&seen.len()), "{}", seen.len());
        let none = [("elements".to_owned(), 0.into())].into();
        assert!(OrSetGenerator::new(&Params::complete(PARAMS, &none).unwrap()).is_err());
    }
}
