//! Workload `crdt-counter`: add to counters and read them, at every replica; judged by the final
//! state of the replicas, `settle` ms after everything has healed, or for
//! other levels.
//!
//! With `object = "pn-counter"` a third of the additions is negative; a `"g-counter"` only grows.
//! Amounts vary from 1 to 9, so that the difference of a wrong sum indicates what is missing. Valid
//! only if the target's client sends its requests to the node it was assigned and to no other.

use danso_checkers::eventual::{Object, eventual};
use danso_vocab::{
    Call, Checker, Generator, OpSpec, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
    Workload,
};

use crate::end_of_run::EndOfRun;
use crate::generators::weighted;
use crate::levels::{self, Levels};
use crate::mix;
use crate::replicas::{self, SETTLE};
use crate::used_keys::KeyPlace;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "crdt-counter",
    about: "additions lost or repeated between replicas: counters whose replicas must converge \
            to the sum",
    ops: OPS,
    params: PARAMS,
    generator: |params, _| Ok(Box::new(CrdtCounterGenerator::new(params)?)),
    closing,
    checkers,
};

pub(crate) fn end_of_run(params: &Params) -> EndOfRun {
    EndOfRun { converges: true, keys: Some(KeyPlace::Call), ..levels::end_of_run(params) }
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "add", about: "add the number, which may be negative", reads: false },
    OpSpec {
        f: "read",
        about: "the current number at this replica; {value, seen} if reported",
        reads: true,
    },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "keys", about: "counters in use", default: || 4.into() },
    ParamSpec {
        name: "object",
        about: "`pn-counter`, or `g-counter`, which only grows",
        default: || "pn-counter".into(),
    },
    ParamSpec {
        name: "mix",
        about: "how often to add and read, relative to each other",
        default: || Value::from_entries([("add", 2.into()), ("read", 1.into())]),
    },
    levels::EVENTUAL,
    levels::STALENESS,
    SETTLE,
];

/// The counter with this number.
fn key(number: u64) -> Value {
    Value::Str(format!("counter-{number}"))
}

fn keys(params: &Params) -> Result<u64, ParamError> {
    params.int("keys", 1..=1_000).map(|keys| keys as u64)
}

fn object(params: &Params) -> Result<Object, ParamError> {
    match params.get("object").str() {
        Some("pn-counter") => Ok(Object::PnCounter),
        Some("g-counter") => Ok(Object::GCounter),
        _ => Err(mix::bad(params, "object", "`pn-counter` or `g-counter`")),
    }
}

/// The levels of the counters.
fn levels_of(object: Object) -> Levels {
    let checker = if object == Object::GCounter { "g-counter" } else { "pn-counter" };
    Levels { usual: "eventual", checker }
}

fn closing(params: &Params, info: WorkerInfo) -> Result<Box<dyn Generator>, ParamError> {
    let reads = (0..keys(params)?).map(|number| Call::new("read", ()).on(key(number)));
    levels_of(object(params)?).read_replicas(params, info, reads.collect())
}

fn checkers(params: &Params) -> Vec<Box<dyn Checker>> {
    let Ok(object) = object(params) else { return Vec::new() };
    let settle = replicas::settle(params).unwrap_or_default();
    levels_of(object).checkers(params, || Box::new(eventual(object, Value::Nil).grace(settle)))
}

/// The calls of a worker during the load.
struct CrdtCounterGenerator {
    keys: u64,
    negative: bool,
    weights: Vec<u64>,
}

impl CrdtCounterGenerator {
    fn new(params: &Params) -> Result<CrdtCounterGenerator, ParamError> {
        let object = object(params)?;
        levels_of(object).required(params)?;
        let negative = object == Object::PnCounter;
        Ok(CrdtCounterGenerator {
            keys: keys(params)?,
            negative,
            weights: mix::weights(params, OPS)?,
        })
    }
}

impl Generator for CrdtCounterGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let key = key(rng.shared_in_burst(|rng| rng.below(self.keys)));
        if weighted(&self.weights, rng) != Some(0) {
            return Step::Invoke(Call::new("read", ()).on(key));
        }
        let amount = rng.between(1, 9) as i64;
        let sign = if self.negative && rng.chance(1, 3) { -1 } else { 1 };
        Step::Invoke(Call::new("add", sign * amount).on(key))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_may_shrink_is_shrunk() {
        let least = |object: &str| {
            let given = [("object".to_owned(), object.into())].into();
            let mut load =
                CrdtCounterGenerator::new(&Params::complete(PARAMS, &given).unwrap()).ok()?;
            let mut rng = Rng::new(2);
            let calls = (0..500).filter_map(|_| match load.next(&mut rng) {
                Step::Invoke(call) => call.arg.int(),
                _ => None,
            });
            calls.min()
        };
        assert_eq!((least("pn-counter"), least("g-counter")), (Some(-9), Some(1)));
        assert_eq!(least("counter"), None);
    }
}
