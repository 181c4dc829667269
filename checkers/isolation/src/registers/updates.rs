//! The dependencies that decide whether an update was lost.

use danso_checkers_common::index::OptionIdx;
use index_vec::{IndexVec, index_vec};

use super::{Assumptions, RegisterVersions, schedule};
use crate::ids::{KeyId, TxnId, VersionId};
use crate::partial::PartialGraph;

impl RegisterVersions<'_, '_> {
    /// The dependencies where only those reads count whose register the transaction then writes. All
    /// versions are ordered such that each follows the one that its transaction had read, if possible.
    pub(crate) fn updates(&self, assumptions: Assumptions) -> PartialGraph {
        let guess = self.in_chains(&schedule::guess(self));
        let writes = |txn: TxnId, key: KeyId| {
            let mut mops = self.txns.mops(txn).iter();
            mops.any(|mop| mop.key() == key && mop.written().is_some())
        };
        self.dependencies(assumptions, &guess, |txn, read| read.first && writes(txn, read.key)).0
    }

    /// A guess in which each version directly follows the one that it updates.
    fn in_chains(&self, guess: &IndexVec<VersionId, u64>) -> IndexVec<VersionId, u64> {
        let mut next: IndexVec<VersionId, OptionIdx<VersionId>> =
            index_vec![OptionIdx::NONE; guess.len()];
        let mut is_update: IndexVec<VersionId, bool> = index_vec![false; guess.len()];
        let mut first = Vec::new();
        self.each_update(|from, to| {
            is_update[to] = true;
            match from {
                Some(from) => next[from] = to.into(),
                None => first.push(to),
            }
        });
        let mut positions: IndexVec<VersionId, u64> =
            guess.iter().map(|position| (position + 1) << 32).collect();
        first.iter().for_each(|version| positions[*version] = 0);
        let others = guess.indices().filter(|version| !is_update[*version]);
        for mut at in first.iter().copied().chain(others) {
            while let Some(update) = next[at].get() {
                positions[update] = positions[at] + 1;
                at = update;
            }
        }
        positions
    }
}
