//! Workload `counter`: add to one number and read it, judged for linearizability or for
//! weaker levels.
//!
//! **Steps.** With `step = 1` (or any other constant) the checker decides in nearly linear time.
//! With `step = "mixed"` each add draws from 1 to 5: that detects a target that confuses additions,
//! but is hard to decide (subset sum): bounds refute, small histories are searched.

use danso_checkers::models;
use danso_vocab::{
    Call, Generator, OpSpec, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo, Workload,
};

use crate::closing::FinalRead;
use crate::end_of_run::EndOfRun;
use crate::generators::weighted;
use crate::levels::{self, Levels, RequiredLevels};
use crate::mix;
use crate::replicas::SETTLE;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "counter",
    about: "lost, repeated and invisible additions: one counter that must be linearizable",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(CounterGenerator::new(params, info)?)),
    closing: |params, info| {
        let read = Call::new("read", ());
        match LEVELS.required(params)? {
            RequiredLevels::Usual => Ok(Box::new(FinalRead::once(info, read))),
            _ => LEVELS.read_replicas(params, info, vec![read]),
        }
    },
    checkers: |params| LEVELS.checkers(params, || models::counter(0)),
};

pub(crate) fn end_of_run(params: &Params) -> EndOfRun {
    levels::end_of_run(params)
}

/// Nothing is subtracted.
const LEVELS: Levels = Levels { usual: "linearizable", checker: "g-counter" };

const OPS: &[OpSpec] = &[
    OpSpec { f: "add", about: "add the number", reads: false },
    OpSpec { f: "read", about: "the current number; initially 0", reads: true },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec {
        name: "step",
        about: "the number that each `add` adds, or `mixed` for 1 to 5",
        default: || 1.into(),
    },
    ParamSpec {
        name: "mix",
        about: "how often to add and read, relative to each other",
        default: || Value::from_entries([("add", 2.into()), ("read", 1.into())]),
    },
    levels::LINEARIZABLE,
    levels::STALENESS,
    SETTLE,
];

/// The calls of a worker during the load.
struct CounterGenerator {
    weights: Vec<u64>,
    /// The amount of each add; `None` if it is drawn.
    step: Option<i64>,
}

impl CounterGenerator {
    fn new(params: &Params, _: WorkerInfo) -> Result<CounterGenerator, ParamError> {
        LEVELS.required(params)?;
        let weights = mix::weights(params, OPS)?;
        let mixed = params.get("step").str() == Some("mixed");
        let one = || {
            let sane = params.int("step", 1..=1_000_000);
            sane.map_err(|_| mix::bad(params, "step", "`mixed` or an integer from 1 to 1000000"))
        };
        let step = if mixed { None } else { Some(one()?) };
        Ok(CounterGenerator { weights, step })
    }
}

impl Generator for CounterGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if weighted(&self.weights, rng) != Some(0) {
            return Step::Invoke(Call::new("read", ()));
        }
        let step = self.step.unwrap_or_else(|| rng.between(1, 5) as i64);
        Step::Invoke(Call::new("add", step))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_are_as_asked_for() {
        let info = WorkerInfo { worker: 0, workers: 1, nodes: 1 };
        let steps = |step: Value| {
            let params = Params::complete(PARAMS, &[("step".to_owned(), step)].into()).unwrap();
            let mut load = CounterGenerator::new(&params, info).ok()?;
            let mut rng = Rng::new(4);
            let mut seen = std::collections::BTreeSet::new();
            for _ in 0..300 {
                if let Step::Invoke(call) = load.next(&mut rng)
                    && call.f == "add"
                {
                    seen.insert(call.arg.int().unwrap());
                }
            }
            Some(seen.into_iter().collect::<Vec<_>>())
        };
        assert_eq!(steps(7.into()), Some(vec![7]));
        assert_eq!(steps("mixed".into()), Some(vec![1, 2, 3, 4, 5]));
        assert_eq!((steps(0.into()), steps("many".into())), (None, None));
    }
}
