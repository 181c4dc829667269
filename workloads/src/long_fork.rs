//! Workload `long-fork`: single writes, and transactions that read a group of keys.
//!
//! In a long fork, one transaction sees the first of two independent writes but not the second, and
//! another one the second but not the first. Snapshot isolation forbids it. Systems whose replicas
//! make commits visible in different orders allow it.
//!
//! A fork lasts only for the moment between two writes. So all workers use one group of keys at a
//! time: the writers of a group write at the same time, each its own key, while the others read the
//! whole group. When a worker sees all keys written, it continues with the next group. It also does
//! so after a number of reads, because the write of a key may have failed.

use danso_checkers::accounting::LongFork;
use danso_vocab::{
    Call, Generator, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
    Workload,
};

use crate::closing::FinalRead;
use crate::end_of_run::EndOfRun;
use crate::txns::{self, REGISTERS};

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "long-fork",
    about: "replicas that show two writes in opposite orders: single writes, reads of groups",
    ops: &[OpSpec {
        f: "txn",
        about: "[[w k v]], or [[r k nil] …] the result contains the values read",
        reads: false,
    }],
    params: PARAMS,
    generator: |params, info| {
        txns::checker(REGISTERS, params)?;
        Ok(Box::new(LongForkGenerator::new(params, info)?))
    },
    closing: |params, info| {
        let group = group(params)?;
        Ok(Box::new(FinalRead::once(info, Call::new("txn", reads(0, group)))))
    },
    checkers: |params| {
        if params.get(CONSISTENCY).is_nil() {
            return vec![Box::new(LongFork)];
        }
        txns::checker(REGISTERS, params).into_iter().collect()
    },
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun::of_transactions()
}

const CONSISTENCY: &str = "consistency";

const PARAMS: &[ParamSpec] = &[
    ParamSpec {
        name: CONSISTENCY,
        about: "the isolation level that must hold; without it, only long forks are anomalies",
        default: || Value::Nil,
    },
    ParamSpec {
        name: "group",
        about: "number of keys that are read together; each is written once",
        default: || 4.into(),
    },
];

/// How often a worker reads a group that does not become complete.
const MAX_READS_PER_GROUP: u32 = 20;

fn group(params: &Params) -> Result<i64, ParamError> {
    params.int("group", 2..=64)
}

/// The reads of the group with this number.
fn reads(number: i64, group: i64) -> Vec<Value> {
    (number * group..(number + 1) * group).map(txns::read).collect()
}

/// The transactions of a worker.
struct LongForkGenerator {
    worker: i64,
    workers: i64,
    group: i64,
    /// The number of the group in use.
    number: i64,
    /// The keys of the group that this worker still has to write.
    own: Vec<i64>,
    /// How often it has read the group.
    reads: u32,
    next: i64,
}

impl LongForkGenerator {
    fn new(params: &Params, info: WorkerInfo) -> Result<LongForkGenerator, ParamError> {
        let (worker, workers) = (info.worker.into(), info.workers.max(1).into());
        let group = group(params)?;
        let mut load = LongForkGenerator {
            worker,
            workers,
            group,
            number: -1,
            own: Vec::new(),
            reads: 0,
            next: worker + 1,
        };
        load.advance();
        Ok(load)
    }

    /// Continues with the next group. Its writers are other workers than those of the last one.
    fn advance(&mut self) {
        self.number += 1;
        let keys = self.number * self.group..(self.number + 1) * self.group;
        self.own = keys.filter(|key| key % self.workers == self.worker).collect();
        self.reads = 0;
    }
}

impl Generator for LongForkGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if let Some(key) = self.own.pop() {
            let value = self.next;
            self.next += self.workers;
            return Step::Invoke(Call::new("txn", vec![txns::write(key, value)]));
        }
        if self.reads == MAX_READS_PER_GROUP {
            self.advance();
            return self.next(rng);
        }
        self.reads += 1;
        let mut reads = reads(self.number, self.group);
        rng.shuffle(&mut reads);
        Step::Invoke(Call::new("txn", reads))
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        let read = |mop: &Value| mop.list().is_some_and(|mop| mop.get(2) == Some(&Value::Nil));
        let Outcome::Ok(Value::List(mops)) = outcome else { return };
        let reads = call.arg.list().is_some_and(|mops| mops.iter().all(read));
        if reads && !mops.iter().any(read) {
            self.advance();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use danso_vocab::{Event, History, Limits, Process, Time, Verdict};

    use super::*;

    fn load(worker: u32) -> LongForkGenerator {
        let params = Params::complete(PARAMS, &BTreeMap::new()).unwrap();
        LongForkGenerator::new(&params, WorkerInfo { worker, workers: 6, nodes: 1 }).unwrap()
    }

    /// Runs `turns` transactions of six workers in turn. Writes of worker `dead` fail.
    fn run(
        turns: usize,
        dead: Option<usize>,
    ) -> (Vec<LongForkGenerator>, Vec<(usize, Call, Outcome)>) {
        let mut loads: Vec<LongForkGenerator> = (0..6).map(load).collect();
        let (mut store, mut rng, mut calls) = (BTreeMap::new(), Rng::new(1), Vec::new());
        for turn in 0..turns {
            let load = &mut loads[turn % 6];
            let Step::Invoke(call) = load.next(&mut rng) else { panic!("it never ends") };
            let mut mops = call.arg.list().unwrap().to_vec();
            let writes = mops[0].list().unwrap()[0] == "w".into();
            for mop in &mut mops {
                let Value::List(mop) = mop else { panic!("{mop}") };
                if writes && dead != Some(turn % 6) {
                    assert!(store.insert(mop[1].clone(), mop[2].clone()).is_none(), "{mop:?}");
                } else if !writes {
                    mop[2] = store.get(&mop[1]).cloned().unwrap_or_default();
                }
            }
            let failed = writes && dead == Some(turn % 6);
            let outcome =
                if failed { Outcome::Fail("refused".into()) } else { Outcome::Ok(mops.into()) };
            load.observe(&call, &outcome);
            calls.push((turn % 6, call, outcome));
        }
        (loads, calls)
    }

    #[test]
    fn workers_write_and_read_one_group_at_a_time() {
        let (loads, _) = run(1_200, None);
        let numbers: Vec<i64> = loads.iter().map(|load| load.number).collect();
        let (first, last) = (numbers.iter().min().unwrap(), numbers.iter().max().unwrap());
        assert!(*first > 60 && last - first <= 1, "{numbers:?}");
        // Groups that stay incomplete are left after some reads.
        assert!(run(1_200, Some(0)).0.iter().all(|load| load.number > 10));
    }

    #[test]
    fn a_correct_store_is_valid() {
        let (_, calls) = run(600, None);
        let events = calls.into_iter().flat_map(|(worker, call, outcome)| {
            let process = Process(worker as u32);
            [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }]
        });
        let history = History::from_events((0..).map(Time).zip(events)).unwrap();
        let params = Params::complete(PARAMS, &BTreeMap::new()).unwrap();
        let finding = (WORKLOAD.checkers)(&params)[0].check(&history, &Limits::default());
        assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
    }
}
