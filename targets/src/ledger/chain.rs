//! The blocks so far.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::Value;

use super::message::{Block, Certified, Spend};

/// The maximum number of coins that a block spends.
const MAX_SPENDS: usize = 500;

/// The chain of blocks, and the owners of coins.
#[derive(Default)]
pub(super) struct Chain {
    blocks: Vec<Certified>,
    hashes: Vec<String>,
    /// Of each coin that was spent: the height of the block, and the new owner.
    spent: BTreeMap<i64, (u64, i64)>,
}

impl Chain {
    /// The height of the next block.
    pub(super) fn next(&self) -> u64 {
        self.blocks.len() as u64 + 1
    }

    fn parent(&self) -> String {
        self.hashes.last().cloned().unwrap_or_default()
    }

    /// Whether a block can be the next one: each coin is spent once.
    pub(super) fn is_valid_next(&self, block: &Block) -> bool {
        let mut coins = BTreeSet::new();
        let is_new = |spend: &Spend| !self.spent.contains_key(&spend.coin);
        block.height == self.next()
            && block.parent == self.parent()
            && block.spends.iter().all(|spend| is_new(spend) && coins.insert(spend.coin))
    }

    /// A next block with the first of these requests for each coin.
    pub(super) fn propose<'s>(&self, wanted: impl Iterator<Item = &'s Spend>) -> Block {
        let mut coins = BTreeSet::new();
        let first =
            wanted.filter(|spend| self.owner(spend.coin).is_none() && coins.insert(spend.coin));
        let spends = first.take(MAX_SPENDS).copied().collect();
        Block { height: self.next(), parent: self.parent(), spends }
    }

    /// Adds a block that fits.
    pub(super) fn append(&mut self, next: Certified) {
        for spend in &next.block.spends {
            self.spent.insert(spend.coin, (next.block.height, spend.to));
        }
        self.hashes.push(next.block.hash());
        self.blocks.push(next);
    }

    /// The height at which a coin was spent, and its new owner.
    pub(super) fn owner(&self, coin: i64) -> Option<(u64, i64)> {
        self.spent.get(&coin).copied()
    }

    /// The blocks from this height on.
    pub(super) fn since(&self, height: u64) -> &[Certified] {
        let from = usize::try_from(height).unwrap_or(usize::MAX).saturating_sub(1);
        self.blocks.get(from..).unwrap_or_default()
    }

    /// All blocks, as clients see them.
    pub(super) fn shown(&self) -> Value {
        let spend = |spend: &Spend| Value::from([spend.coin, spend.to]);
        let block = |(Certified { block, .. }, hash): (&Certified, &String)| {
            Value::from_entries([
                ("hash", hash.as_str().into()),
                ("parent", block.parent.as_str().into()),
                ("spends", Value::List(block.spends.iter().map(spend).collect())),
            ])
        };
        Value::List(self.blocks.iter().zip(&self.hashes).map(block).collect())
    }
}
