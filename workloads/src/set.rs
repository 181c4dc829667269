//! Workload `set`: add unique elements, and read all of them at the end.
//!
//! **Elements.** Worker *w* of *n* adds *w*, *w* + *n*, *w* + 2*n*…: no element twice, so every
//! missing or unexpected element is detected individually. The set only grows, and so do its reads:
//! by default, `mix` has one read for 20 adds. Load tests of a minute reach tens of thousands of
//! elements; a target should be able to return that many.
//!
//! **Closing.** After everything has healed, every node is read until it answers, in rounds
//! (`end_of_run.rs`) or once more after `settle` ms: the last read is the final read of the node.
//!
//! **Checks.** `judge` selects what is judged: the `final` reads (as Jepsen's `set`), `all` reads
//! (`set-full`), or all reads as `linearizable` ones, none of which may be stale. `consistency` selects
//! levels instead.

use danso_checkers::accounting::{Set, SetFull};
use danso_vocab::{
    Call, Checker, OpSpec, ParamError, ParamSpec, Params, Value, WorkerInfo, Workload,
};

use crate::broadcast::UniqueAdds;
use crate::closing::FinalRead;
use crate::closing_round::Round;
use crate::end_of_run::{EndOfRun, Repetition};
use crate::every_node::at_every_home;
use crate::levels::{self, Levels, RequiredLevels};
use crate::{mix, replicas};

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "set",
    about: "lost and invented elements, and elements on some replicas only: one set that only grows",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(load(params, info)?)),
    closing: |params, info| {
        let (read, settle) = (Call::new("read", ()), replicas::settle(params)?);
        match LEVELS.required(params)? {
            RequiredLevels::Usual if Round::from_params(params).is_none() => {
                Ok(at_every_home(info, &|info, is_own| match is_own {
                    true => Box::new(FinalRead::twice(info, read.clone(), settle)),
                    false => Box::new(FinalRead::once(info, read.clone())),
                }))
            }
            _ => LEVELS.read_replicas(params, info, vec![read]),
        }
    },
    checkers: |params| match LEVELS.required(params) {
        Ok(RequiredLevels::Usual) => selected_checker(params).into_iter().collect(),
        _ => LEVELS.checkers(params, || Box::new(Set)),
    },
};

pub(crate) fn end_of_run(params: &Params) -> EndOfRun {
    let (mut end, judge) = (levels::end_of_run(params), params.get("judge").str());
    if params.get(levels::NAME).is_nil() && judge != Some("linearizable") {
        end.repetition = Some(Repetition::OF_REPLICAS);
    }
    EndOfRun { forbids_duplicates: matches!(judge, Some("all" | "linearizable")), ..end }
}

/// The parameter `judge` selects what is checked by default.
const LEVELS: Levels = Levels { usual: "", checker: "g-set" };

const OPS: &[OpSpec] = &[
    OpSpec { f: "add", about: "add the value", reads: false },
    OpSpec { f: "read", about: "[value …]: all elements", reads: true },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec {
        name: "settle",
        about: "ms between the first closing read of a node and its final one. Without it, the \
                final reads are repeated until `expect.deadline`",
        default: || 1_000.into(),
    },
    ParamSpec {
        name: "judge",
        about: "reads that are checked: `final`, `all`, or all as `linearizable`. With the \
                last two, an element that occurs twice is an anomaly",
        default: || "final".into(),
    },
    ParamSpec {
        name: "mix",
        about: "how often to add and read, relative to each other",
        default: || Value::from_entries([("add", 20.into()), ("read", 1.into())]),
    },
    ParamSpec {
        name: levels::NAME,
        about: "the level that must hold instead of `judge`: `sequential`, `causal`, `eventual`, … \
                (danso help consistency); `all` finds out which do",
        default: || Value::Nil,
    },
    levels::STALENESS,
];

/// The checker that the parameter `judge` selects.
fn selected_checker(params: &Params) -> Option<Box<dyn Checker>> {
    match params.get("judge").str() {
        Some("final") => Some(Box::new(Set)),
        Some("all") => Some(Box::new(SetFull::new())),
        Some("linearizable") => Some(Box::new(SetFull::new().linearizable())),
        _ => None,
    }
}

/// The calls of a worker during the load.
fn load(params: &Params, info: WorkerInfo) -> Result<UniqueAdds, ParamError> {
    if selected_checker(params).is_none() {
        return Err(mix::bad(params, "judge", "`final`, `all` or `linearizable`"));
    }
    let other = params.get("judge").str() != Some("final");
    if LEVELS.required(params)? != RequiredLevels::Usual && other {
        return Err(mix::bad(params, "judge", "left out, since `consistency` is given"));
    }
    UniqueAdds::without_levels(params, info, OPS)
}

#[cfg(test)]
mod tests {
    use danso_vocab::{Generator, Rng, Step};

    use super::*;

    #[test]
    fn no_element_is_added_twice() {
        let params = Params::complete(PARAMS, &Default::default()).unwrap();
        let mut added = Vec::new();
        for worker in 0..3 {
            let info = WorkerInfo { worker, workers: 3, nodes: 3 };
            let mut load = load(&params, info).unwrap();
            let mut rng = Rng::new(worker.into());
            for _ in 0..500 {
                if let Step::Invoke(call) = load.next(&mut rng)
                    && call.f == "add"
                {
                    added.push(call.arg.int().unwrap());
                }
            }
        }
        let all = added.len();
        assert!((1_300..1_500).contains(&all), "{all} of 1500");
        added.sort_unstable();
        added.dedup();
        assert_eq!(added.len(), all);
    }
}
