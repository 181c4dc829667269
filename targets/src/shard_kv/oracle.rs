//! The timestamp oracle: it assigns the timestamps of commits, and so orders all transactions. A
//! transaction is committed when the oracle has decided it, and not before.

use std::collections::BTreeMap;

use danso_vocab::NodeId;
use serde::{Deserialize, Serialize};

/// Identifies an attempt at a transaction: 16 bits for its node, 16 for the start of that node, and
/// a counter of 32.
pub(super) type TxnId = u64;

/// The first id of a node since its start.
pub(super) fn first_id(node: NodeId, start: u32) -> TxnId {
    u64::from(node.0) << 48 | u64::from(start as u16) << 32
}

/// The state of the oracle.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Oracle {
    /// The last timestamp.
    time: u64,
    /// The timestamp of each committed transaction, or `None` if it was aborted. Those that all
    /// shards have completed are dropped.
    outcomes: BTreeMap<TxnId, Option<u64>>,
    /// By node and start: the oldest transaction in progress.
    oldest: BTreeMap<u64, TxnId>,
}

impl Oracle {
    /// The last timestamp: a snapshot at this time contains all committed transactions.
    pub(super) fn time(&self) -> u64 {
        self.time
    }

    /// Commits a transaction at `time`, unless it is decided; returns its outcome. All transactions
    /// of its node before `oldest` are complete.
    pub(super) fn commit(&mut self, txn: TxnId, oldest: TxnId, time: u64) -> Option<u64> {
        let start = txn >> 32;
        let known = self.oldest.entry(start).or_default();
        let oldest = oldest.max(*known);
        *known = oldest;
        self.outcomes.retain(|id, _| id >> 32 != start || *id >= oldest);
        if txn < oldest {
            // The network has delivered an old request again.
            return None;
        }
        *self.outcomes.entry(txn).or_insert_with(|| {
            self.time = time;
            Some(time)
        })
    }

    /// Aborts a transaction, unless it is decided; returns its outcome.
    pub(super) fn abort(&mut self, txn: TxnId) -> Option<u64> {
        if self.oldest.get(&(txn >> 32)).is_some_and(|oldest| txn < *oldest) {
            return None;
        }
        *self.outcomes.entry(txn).or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_decision_holds() {
        let mut oracle = Oracle::default();
        let first = first_id(NodeId(2), 7);
        assert_eq!(oracle.commit(first + 1, first + 1, 5), Some(5));
        assert_eq!(oracle.commit(first + 1, first + 1, 6), Some(5));
        assert_eq!(oracle.abort(first + 1), Some(5));
        assert_eq!(oracle.abort(first + 2), None);
        assert_eq!(oracle.commit(first + 2, first + 1, 6), None);
        assert_eq!(oracle.time(), 5);
    }

    #[test]
    fn complete_transactions_are_dropped_and_not_committed_again() {
        let mut oracle = Oracle::default();
        let (first, restarted) = (first_id(NodeId(2), 7), first_id(NodeId(2), 8));
        oracle.commit(first, first, 1);
        oracle.commit(first + 1, first + 1, 2);
        assert_eq!(oracle.commit(first, first, 3), None);
        assert_eq!(oracle.outcomes.len(), 1);
        // After a restart the node does not know which of its transactions are complete.
        oracle.commit(restarted, restarted, 3);
        assert_eq!(oracle.abort(first + 1), Some(2));
    }
}
