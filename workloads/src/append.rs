//! Workload `append`: lists that grow at their end and are read whole, judged for linearizability or
//! for weaker levels.
//!
//! A list shows more than a register: each read reveals every append before it, so a lost or
//! reordered append stays visible. An append may return the offset of its value, counted from 0,
//! which the checker verifies; it must not return the length of the list.
//!
//! **Keys.** There are `keys` lists at a time. A worker that has made its share of `ops-per-key`
//! calls on each moves on to the next `keys` of them, so that lists stay short. If replicas must
//! converge, the same lists stay in use, since all of them are read at every node in the end.
//!
//! **Values.** No value is ever appended twice: worker *w* of *n* appends *w*, *w* + *n*, *w* +
//! 2*n*…

use danso_checkers::models;
use danso_vocab::{
    Call, Generator, OpSpec, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo, Workload,
};

use crate::end_of_run::EndOfRun;
use crate::generators::weighted;
use crate::levels::{self, Levels, RequiredLevels};
use crate::mix;
use crate::optional::FINAL_READS;
use crate::replicas::SETTLE;
use crate::rounds::Rounds;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "append",
    about: "lost, duplicated and reordered appends, stale reads: lists that must be linearizable",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(AppendGenerator::new(params, info)?)),
    closing: |params, info| LEVELS.read_keys(params, info),
    checkers: |params| LEVELS.checkers(params, || models::append_log()),
};

pub(crate) fn end_of_run(params: &Params) -> EndOfRun {
    levels::end_of_run(params).with_replaced_keys()
}

const LEVELS: Levels = Levels { usual: "linearizable", checker: "append-log" };

const OPS: &[OpSpec] = &[
    OpSpec {
        f: "append",
        about: "append the value; the result is empty, or its offset from 0",
        reads: false,
    },
    OpSpec { f: "read", about: "the whole list; nil if there is none", reads: true },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "keys", about: "lists in use at a time", default: || 8.into() },
    ParamSpec {
        name: "ops-per-key",
        about: "operations on a list before a new one replaces it; 0 for never, as if replicas must \
                converge",
        default: || 300.into(),
    },
    ParamSpec {
        name: "mix",
        about: "how often to append and read, relative to each other",
        default: || Value::from_entries([("append", 1.into()), ("read", 1.into())]),
    },
    levels::LINEARIZABLE,
    levels::STALENESS,
    SETTLE,
    FINAL_READS,
];

/// The calls of a worker during the load.
struct AppendGenerator {
    rounds: Rounds,
    weights: Vec<u64>,
    /// The next value, and the difference to the one after it.
    value: i64,
    workers: i64,
}

impl AppendGenerator {
    fn new(params: &Params, info: WorkerInfo) -> Result<AppendGenerator, ParamError> {
        let weights = mix::weights(params, OPS)?;
        let (value, workers) = (info.worker.into(), info.workers.max(1).into());
        let mut rounds = Rounds::new(params, info)?;
        if LEVELS.required(params)? == RequiredLevels::Converging {
            rounds = rounds.endless();
        }
        Ok(AppendGenerator { rounds, weights, value, workers })
    }
}

impl Generator for AppendGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let key = self.rounds.next(rng);
        if weighted(&self.weights, rng) != Some(0) {
            return Step::Invoke(Call::new("read", ()).on(key));
        }
        let value = self.value;
        self.value += self.workers;
        Step::Invoke(Call::new("append", value).on(key))
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::{Event, History, Limits, Outcome, Process, Time, Verdict};

    use super::*;

    const WORKER: WorkerInfo = WorkerInfo { worker: 1, workers: 4, nodes: 3 };

    #[test]
    fn values_are_unique_and_lists_stay_short() {
        let given = [("keys".to_owned(), 2.into()), ("ops-per-key".to_owned(), 40.into())];
        let params = Params::complete(PARAMS, &given.into()).unwrap();
        let mut load = AppendGenerator::new(&params, WORKER).unwrap();
        let mut rng = Rng::new(3);
        let mut last = None;
        for made in 0..200 {
            let Step::Invoke(call) = load.next(&mut rng) else { panic!("the load never ends") };
            let key = call.key.and_then(|k| k.str()?.strip_prefix('k')?.parse::<u64>().ok());
            // 40 calls on each of 2 keys by 4 workers: 20 calls each.
            assert_eq!(key.map(|k| k / 2), Some(made / 20));
            if call.f == "append" {
                let value = call.arg.int();
                assert!(value > last && value.is_some_and(|v| v % 4 == 1), "{value:?}");
                last = value;
            }
        }
    }

    /// One client appends 1 and 2, and then reads `seen`.
    fn verdict(seen: impl Into<Value>) -> Verdict {
        let calls = [
            (Call::new("append", 1), Value::Nil),
            (Call::new("append", 2), Value::Nil),
            (Call::new("read", ()), seen.into()),
        ];
        let process = Process(0);
        let events = calls.into_iter().flat_map(|(call, ret)| {
            let invoke = Event::Invoke { process, node: None, call: call.on("k0") };
            [invoke, Event::Complete { process, outcome: Outcome::Ok(ret) }]
        });
        let history = History::from_events((0..).map(Time).zip(events)).unwrap();
        let params = Params::complete(PARAMS, &Default::default()).unwrap();
        (WORKLOAD.checkers)(&params)[0].check(&history, &Limits::default()).verdict
    }

    #[test]
    fn what_was_appended_must_be_there_once_and_in_order() {
        assert_eq!(verdict([1, 2]), Verdict::Valid);
        for wrong in [&[1][..], &[2, 1], &[1, 2, 2], &[1, 2, 3], &[]] {
            let list = Value::List(wrong.iter().map(|v| Value::from(*v)).collect());
            assert_eq!(verdict(list), Verdict::Invalid, "{wrong:?}");
        }
    }
}
