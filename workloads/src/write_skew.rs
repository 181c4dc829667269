//! Workload `write-skew`: transactions that read two lists and append to one of them.
//!
//! If two such transactions run at the same time and append to different lists, neither sees the
//! append of the other. No serial order allows that, but snapshot isolation does: the two do not
//! write the same list. `txns` describes how workers stay on the same pairs of lists.

use danso_vocab::{
    Call, Generator, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
    Workload,
};

use crate::end_of_run::EndOfRun;
use crate::txns::{
    self, ANOMALIES, CONSISTENCY, KeyPool, LISTS, LogicalClock, ReadAll, WRITES_PER_KEY,
};
use crate::used_keys::KeyPlace;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "write-skew",
    about: "write skew: transactions that read two lists and append to one",
    ops: &[OpSpec {
        f: "txn",
        about: "[[r x nil] [r y nil] [append x v]], the result contains the lists read",
        reads: false,
    }],
    params: PARAMS,
    generator: |params, info| {
        txns::checker(LISTS, params)?;
        Ok(Box::new(WriteSkewGenerator::new(params, info)?))
    },
    closing: |_, info| Ok(Box::new(ReadAll::new(info, txns::read))),
    checkers: |params| txns::checker(LISTS, params).into_iter().collect(),
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun { keys: Some(KeyPlace::MicroOperations), ..EndOfRun::of_transactions() }
}

const PARAMS: &[ParamSpec] = &[
    CONSISTENCY,
    ANOMALIES,
    ParamSpec { name: "pairs", about: "pairs of lists in use at a time", default: || 3.into() },
    WRITES_PER_KEY,
];

/// The transactions of a worker.
struct WriteSkewGenerator {
    pairs: KeyPool,
    clock: LogicalClock,
}

impl WriteSkewGenerator {
    fn new(params: &Params, info: WorkerInfo) -> Result<WriteSkewGenerator, ParamError> {
        let pairs = params.int("pairs", 1..=1_000)? as usize;
        let writes = params.int(WRITES_PER_KEY.name, 1..=100_000)? as u64;
        Ok(WriteSkewGenerator {
            pairs: KeyPool::new(vec![1; pairs], 2 * writes, info),
            clock: LogicalClock::new(info),
        })
    }
}

impl Generator for WriteSkewGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let pair = self.pairs.key(&self.clock, rng);
        let mut keys = [2 * pair, 2 * pair + 1];
        rng.shuffle(&mut keys);
        let mut mops: Vec<Value> = keys.map(txns::read).into();
        // Some only read: they show states that no transaction has written to.
        if !rng.chance(1, 5) {
            let key = keys[rng.below(2) as usize];
            mops.push(txns::append(key, self.clock.value()));
        }
        Step::Invoke(Call::new("txn", mops))
    }

    fn observe(&mut self, _: &Call, outcome: &Outcome) {
        self.clock.observe(outcome);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transactions_read_a_pair_and_append_to_one_of_it() {
        let params = Params::complete(PARAMS, &Default::default()).unwrap();
        let info = WorkerInfo { worker: 0, workers: 3, nodes: 1 };
        let mut load = WriteSkewGenerator::new(&params, info).unwrap();
        let mut rng = Rng::new(1);
        let mut lengths = [0; 4];
        for _ in 0..500 {
            let Step::Invoke(call) = load.next(&mut rng) else { panic!("it never ends") };
            let mops = call.arg.list().unwrap();
            let key = |mop: usize| mops[mop].list().unwrap()[1].int().unwrap();
            assert_eq!((key(0) / 2, key(0) % 2), (key(1) / 2, 1 - key(1) % 2));
            assert!(mops.len() == 2 || [key(0), key(1)].contains(&key(2)));
            lengths[mops.len()] += 1;
        }
        assert!(lengths[2] > 50 && lengths[3] > 350, "{lengths:?}");
    }
}
