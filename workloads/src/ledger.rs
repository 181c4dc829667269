//! Workload `ledger`: clients spend coins, and two of them try to spend the same ones.
//!
//! A coin is a number, and its new owner the number of the worker that spends it. Every two workers
//! spend the same coins in the same order; one that is refused skips a coin, because the other one
//! is ahead. No worker spends a coin twice.
//!
//! **Closing.** One worker spends a last coin, so the ledger must still accept requests. Then the
//! chain of every node is read.

use danso_vocab::{
    Call, Checker, Generator, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value,
    WorkerInfo, Workload,
};

use crate::closing::{FinalRead, FinalReads};
use crate::closing_round::first_value;
use crate::end_of_run::EndOfRun;
use crate::generators::weighted;
use crate::mix;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "ledger",
    about: "coins spent twice, and nodes with different blocks: a ledger of which a node may be malicious",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(LedgerGenerator::new(params, info)?)),
    closing: |params, info| Ok(Box::new(LedgerClosing::new(info, first_value(params)))),
    checkers: |_| checker().into_iter().collect(),
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun::default()
}

fn checker() -> Option<Box<dyn Checker>> {
    let made = danso_checkers::find("hash-chain")?.checker(&Default::default());
    Some(made.ok()?.into_checker())
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "spend", about: "[coin owner]: spend a coin; returns its block", reads: false },
    OpSpec {
        f: "read", about: "[{hash, parent, spends} …]: the blocks of this node", reads: true
    },
];

const PARAMS: &[ParamSpec] = &[ParamSpec {
    name: "mix",
    about: "how often to spend and read, relative to each other",
    default: || Value::from_entries([("spend", 100.into()), ("read", 1.into())]),
}];

/// The calls of a worker during the load.
struct LedgerGenerator {
    weights: Vec<u64>,
    owner: i64,
    coin: i64,
    /// The difference between two coins of this worker.
    step: i64,
}

impl LedgerGenerator {
    fn new(params: &Params, info: WorkerInfo) -> Result<LedgerGenerator, ParamError> {
        let (owner, workers) = (i64::from(info.worker), i64::from(info.workers));
        let (coin, step) = (owner / 2, (workers + 1) / 2);
        Ok(LedgerGenerator { weights: mix::weights(params, OPS)?, owner, coin, step: step.max(1) })
    }
}

impl Generator for LedgerGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if weighted(&self.weights, rng) != Some(0) {
            return Step::Invoke(Call::new("read", ()));
        }
        let coin = self.coin;
        self.coin += self.step;
        Step::Invoke(Call::new("spend", [coin, self.owner]))
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if call.f == "spend" && matches!(outcome, Outcome::Fail(_)) {
            self.coin += self.step;
        }
    }
}

/// After this many reads without a new block, the chain of a node counts as complete.
const MAX_IDLE_READS: u32 = 30;

/// The last spend, and the read of this worker's node.
struct LedgerClosing {
    spend: FinalReads,
    read: FinalRead,
    /// The height of the block with the last spend, if this worker made it.
    height: usize,
    /// How many blocks its node had, and how many reads have shown no more.
    blocks: usize,
    stuck: u32,
}

impl LedgerClosing {
    fn new(info: WorkerInfo, first: i64) -> LedgerClosing {
        // The load has no negative coins.
        let spend = FinalReads::new(info, vec![Call::new("spend", [-1 - first, 0])]);
        let read = FinalRead::once(info, Call::new("read", ()));
        LedgerClosing { spend, read, height: 0, blocks: 0, stuck: 0 }
    }
}

impl Generator for LedgerClosing {
    fn next(&mut self, rng: &mut Rng) -> Step {
        match self.spend.next(rng) {
            Step::Done => self.read.next(rng),
            step => step,
        }
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        let known = if let Outcome::Ok(value) = outcome { value } else { &Value::Nil };
        if call.f == "spend" {
            self.height = known.int().and_then(|height| height.try_into().ok()).unwrap_or(0);
            return self.spend.observe(call, outcome);
        }
        if let Some(blocks) = known.list().map(<[Value]>::len) {
            self.stuck = if blocks > self.blocks { 0 } else { self.stuck + 1 };
            self.blocks = blocks;
        }
        // Others may have decided the last block before this worker's node has it. A node with other
        // blocks never gets it.
        let is_behind = self.blocks < self.height && self.stuck < MAX_IDLE_READS;
        let behind = Outcome::Fail("behind".into());
        self.read.observe(call, if is_behind { &behind } else { outcome });
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;

    #[test]
    fn two_workers_spend_the_same_coins_once_each() {
        let params = Params::complete(PARAMS, &BTreeMap::new()).unwrap();
        let mut coins = BTreeMap::<i64, BTreeSet<i64>>::new();
        let (mut spends, mut rng) = (0, Rng::new(1));
        for worker in 0..4 {
            let mut load =
                LedgerGenerator::new(&params, WorkerInfo { worker, workers: 4, nodes: 4 }).unwrap();
            for n in 0..300 {
                let Step::Invoke(call) = load.next(&mut rng) else { panic!("the load never ends") };
                let refused = Outcome::Fail("spent".into());
                load.observe(&call, &if n % 10 == 0 { refused } else { Outcome::Ok(1.into()) });
                if let Some((coin, owner)) = call.arg.pair() {
                    spends += 1;
                    assert!(
                        coins.entry(coin.int().unwrap()).or_default().insert(owner.int().unwrap())
                    );
                }
            }
        }
        let both = coins.values().filter(|owners| owners.len() == 2).count();
        assert!(spends > 1_100 && both > 450, "{both} of {spends}");
        assert!(coins.values().all(|owners| {
            [vec![0, 1], vec![2, 3]]
                .iter()
                .any(|two| owners.iter().all(|owner| two.contains(owner)))
        }));
    }

    #[test]
    fn the_chain_is_read_after_a_last_spend() {
        let info = WorkerInfo { worker: 0, workers: 4, nodes: 4 };
        let (mut closing, mut rng) = (LedgerClosing::new(info, 0), Rng::new(1));
        let (spend, read) = (Call::new("spend", [-1, 0]), Call::new("read", ()));
        assert_eq!(closing.next(&mut rng), Step::Invoke(spend.clone()));
        closing.observe(&spend, &Outcome::Ok(2.into()));
        // It is read again until it contains that spend.
        for blocks in [vec![1], vec![1, 2]] {
            assert_eq!(closing.next(&mut rng), Step::Invoke(read.clone()));
            closing.observe(&read, &Outcome::Ok(blocks.clone().into()));
            if blocks.len() < 2 {
                assert!(matches!(closing.next(&mut rng), Step::Wait(_)));
            }
        }
        assert_eq!(closing.next(&mut rng), Step::Done);
        // A node that is stuck is not read for ever.
        let mut closing = LedgerClosing::new(info, 0);
        closing.observe(&spend, &Outcome::Ok(9.into()));
        let mut reads = 0;
        while closing.next(&mut rng) != Step::Done {
            if let Step::Invoke(_) = closing.next(&mut rng) {
                closing.observe(&read, &Outcome::Ok(vec![1, 2].into()));
                reads += 1;
            }
        }
        assert_eq!(reads, 1 + MAX_IDLE_READS);
        let mut other = LedgerClosing::new(WorkerInfo { worker: 1, ..info }, 0);
        assert_eq!(other.next(&mut rng), Step::Invoke(Call::new("read", ())));
    }
}
