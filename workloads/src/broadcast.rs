//! Workload `broadcast`: send messages to single nodes, each of which must reach all nodes; judged
//! by the final state of every node, `settle` ms after everything has healed, or for
//! other levels.
//!
//! No message is sent twice. Valid only if the target's client sends its requests to the node it
//! was assigned and to no other.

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

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "broadcast",
    about: "messages that do not reach all nodes",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(UniqueAdds::new(params, info, OPS)?)),
    closing,
    checkers,
};

pub(crate) fn end_of_run(params: &Params) -> EndOfRun {
    levels::end_of_run(params)
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "broadcast", about: "send the value to all nodes", reads: false },
    OpSpec { f: "read", about: "[value …]: the messages at this node", reads: true },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec {
        name: "mix",
        about: "how often to broadcast and read, relative to each other",
        default: || Value::from_entries([("broadcast", 5.into()), ("read", 1.into())]),
    },
    levels::EVENTUAL,
    levels::STALENESS,
    SETTLE,
];

/// The levels of a set that only grows.
pub(crate) const LEVELS: Levels = Levels { usual: "eventual", checker: "g-set" };

/// The closing phase: by default, one worker of each node reads.
pub(crate) fn closing(params: &Params, info: WorkerInfo) -> Result<Box<dyn Generator>, ParamError> {
    LEVELS.read_replicas(params, info, vec![Call::new("read", ())])
}

/// Checks by default that every node ends with everything that was added at any node.
pub(crate) fn checkers(params: &Params) -> Vec<Box<dyn Checker>> {
    let settle = replicas::settle(params).unwrap_or_default();
    LEVELS.checkers(params, || Box::new(eventual(Object::GSet, Value::Nil).grace(settle)))
}

/// The calls of a worker during the load: worker *w* of *n* adds *w*, *w* + *n*, *w* + 2*n*…, and
/// reads.
pub(crate) struct UniqueAdds {
    weights: Vec<u64>,
    ops: &'static [OpSpec],
    next: i64,
    step: i64,
}

impl UniqueAdds {
    /// The first of `ops` adds, the second reads.
    pub(crate) fn new(
        params: &Params,
        info: WorkerInfo,
        ops: &'static [OpSpec],
    ) -> Result<UniqueAdds, ParamError> {
        LEVELS.required(params)?;
        UniqueAdds::without_levels(params, info, ops)
    }

    /// Like [`UniqueAdds::new`], for a workload without consistency levels, or with other ones.
    pub(crate) fn without_levels(
        params: &Params,
        info: WorkerInfo,
        ops: &'static [OpSpec],
    ) -> Result<UniqueAdds, ParamError> {
        let weights = mix::weights(params, ops)?;
        Ok(UniqueAdds { weights, ops, next: info.worker.into(), step: info.workers.max(1).into() })
    }
}

impl Generator for UniqueAdds {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if weighted(&self.weights, rng) != Some(0) {
            return Step::Invoke(Call::new("read", ()));
        }
        let value = self.next;
        self.next += self.step;
        Step::Invoke(Call::new(self.ops[0].f, value))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_message_is_given_twice() {
        let params = Params::complete(PARAMS, &Default::default()).unwrap();
        let mut given = Vec::new();
        for worker in 0..3 {
            let mut load =
                UniqueAdds::new(&params, WorkerInfo { worker, workers: 3, nodes: 3 }, OPS).unwrap();
            let mut rng = Rng::new(worker.into());
            for _ in 0..300 {
                let Step::Invoke(call) = load.next(&mut rng) else { panic!("it never ends") };
                given.extend(call.arg.int());
            }
        }
        let all = given.len();
        given.sort_unstable();
        given.dedup();
        assert_eq!(given.len(), all);
        assert!((650..850).contains(&all), "{all} of 900");
    }
}
