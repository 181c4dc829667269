//! Workload `leader`: clients campaign for leadership repeatedly, and ask for the current leader.
//!
//! A candidate that campaigns again while it leads stays leader; when the lease of a leader has
//! expired, another candidate can win with a greater term.

use danso_checkers::locks::Leader;
use danso_vocab::{
    Call, Generator, OpSpec, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo, Workload,
};

use crate::closing::FinalReads;
use crate::end_of_run::EndOfRun;
use crate::generators::weighted;
use crate::mix;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "leader",
    about: "two leaders in one term, decreasing terms",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(LeaderGenerator::new(params, info)?)),
    closing: |params, info| {
        let asks = (0..elections(params)?).map(|n| Call::new("leader", ()).on(election(n)));
        Ok(Box::new(FinalReads::new(info, asks.collect())))
    },
    checkers: |_| vec![Box::new(Leader::new().linearizable())],
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun::default()
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "campaign", about: "become leader if there is none: the term", reads: false },
    OpSpec { f: "leader", about: "the leader and its term; nil if there is none", reads: true },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "elections", about: "elections in use", default: || 2.into() },
    ParamSpec { name: "lease-ms", about: "the lease of a leader", default: || 300.into() },
    ParamSpec {
        name: "mix",
        about: "how often to campaign and to ask for the leader, relative to each other",
        default: || Value::from_entries([("campaign", 1.into()), ("leader", 2.into())]),
    },
];

fn election(number: u64) -> Value {
    Value::Str(format!("e{number}"))
}

fn elections(params: &Params) -> Result<u64, ParamError> {
    params.int("elections", 1..=10_000).map(|elections| elections as u64)
}

struct LeaderGenerator {
    elections: u64,
    weights: Vec<u64>,
    arg: Value,
}

impl LeaderGenerator {
    fn new(params: &Params, info: WorkerInfo) -> Result<LeaderGenerator, ParamError> {
        let lease = params.millis("lease-ms", 1..=600_000)?.as_millis() as i64;
        let candidate = format!("p{}", info.worker);
        Ok(LeaderGenerator {
            elections: elections(params)?,
            weights: mix::weights(params, OPS)?,
            arg: Value::from_entries([("candidate", candidate.into()), ("ttl-ms", lease.into())]),
        })
    }
}

impl Generator for LeaderGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let election = election(rng.shared_in_burst(|rng| rng.below(self.elections)));
        let op = weighted(&self.weights, rng).map_or("leader", |op| OPS[op].f);
        Step::Invoke(match op {
            "campaign" => Call::new("campaign", self.arg.clone()).on(election),
            _ => Call::new("leader", ()).on(election),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn candidates_stand_in_their_own_name() {
        let params = Params::complete(PARAMS, &BTreeMap::new()).unwrap();
        let info = WorkerInfo { worker: 3, workers: 4, nodes: 3 };
        let mut load = (WORKLOAD.generator)(&params, info).unwrap();
        let mut rng = Rng::new(5);
        let mut stood = 0;
        for _ in 0..300 {
            let Step::Invoke(call) = load.next(&mut rng) else { panic!("it never ends") };
            if call.f == "campaign" {
                stood += 1;
                assert_eq!(call.arg.get("candidate"), Some(&Value::from("p3")));
            }
        }
        assert!((50..150).contains(&stood), "{stood}");
    }
}
