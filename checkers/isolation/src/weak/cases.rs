//! A [`WeakViolation`] as cycles of dependencies.
//!
//! A transaction that sees a writer, but reads one of its keys from an earlier one, is on a cycle:
//! it depends on the writer by wr or by the order of processes, and the writer on it by rw.

use std::collections::VecDeque;

use danso_checkers_common::index::OptionIdx;
use index_vec::{IndexVec, index_vec};

use super::{CommitReason, ReadsFrom, WeakViolation};
use crate::cases::{CycleCases, CycleStep};
use crate::graph::EdgeKinds;
use crate::ids::{KeyId, TxnId};

impl ReadsFrom {
    /// Cycles of which every order of versions has one. `sessions` is as in the search.
    pub(crate) fn cases(&self, violation: &WeakViolation, sessions: bool) -> CycleCases {
        let before = self.predecessors(sessions);
        let misses = |seen: TxnId, reader: TxnId, key: KeyId, earlier: Option<TxnId>| {
            let mut cycle = self.path(&before, seen, reader);
            cycle.push(CycleStep { from: reader, kind: EdgeKinds::RW, key: Some(key), earlier });
            merge_process_edges(&cycle)
        };
        let steps = match violation {
            WeakViolation::InitialRead { reader, seen, key } => {
                return CycleCases(vec![misses(*seen, *reader, *key, None)]);
            }
            WeakViolation::Cycle(steps) => steps,
        };
        // Unless a reader misses a write, the commits themselves form a cycle.
        let (mut cases, mut commits) = (Vec::new(), Vec::new());
        for ((from, why), (to, _)) in steps.iter().zip(steps.iter().cycle().skip(1)) {
            let overwrites =
                |key| CycleStep { from: *from, kind: EdgeKinds::WW, key, earlier: Some(*from) };
            commits.push(match *why {
                CommitReason::Reads(key) => read(*from, key),
                CommitReason::Session => CycleStep::certain(*from, EdgeKinds::PROCESS),
                CommitReason::Version => overwrites(self.ordered_key(*from, *to)),
                CommitReason::Seen { reader, key } => {
                    cases.push(misses(*from, reader, key, Some(*to)));
                    overwrites(Some(key))
                }
            });
        }
        cases.push(merge_process_edges(&commits));
        CycleCases(cases)
    }

    /// The dependencies through which `reader` sees a transaction: a single one if possible.
    fn path(
        &self,
        before: &IndexVec<TxnId, OptionIdx<TxnId>>,
        seen: TxnId,
        reader: TxnId,
    ) -> Vec<CycleStep> {
        let previous = |txn: &TxnId| before[*txn].get();
        if let Some(first) = self.reads[reader].iter().find(|read| read.from == seen) {
            return vec![read(seen, first.key)];
        }
        if std::iter::successors(previous(&reader), previous).any(|txn| txn == seen) {
            return vec![CycleStep::certain(seen, EdgeKinds::PROCESS)];
        }
        // The step from each transaction towards the reader, and where it leads.
        let mut onward: IndexVec<TxnId, Option<(CycleStep, TxnId)>> = index_vec![None; self.len()];
        let mut queue = VecDeque::from([reader]);
        while let Some(txn) = queue.pop_front().filter(|txn| *txn != seen) {
            let reads = self.reads[txn].iter().filter(|read| read.from != TxnId::INITIAL);
            let session = previous(&txn).map(|txn| CycleStep::certain(txn, EdgeKinds::PROCESS));
            for step in reads.map(|found| read(found.from, found.key)).chain(session) {
                if step.from != reader && onward[step.from].is_none() {
                    onward[step.from] = Some((step, txn));
                    queue.push_back(step.from);
                }
            }
        }
        let steps = std::iter::successors(onward[seen], |(_, to)| onward[*to]);
        steps.map(|(step, _)| step).collect()
    }
}

fn read(from: TxnId, key: KeyId) -> CycleStep {
    CycleStep { from, kind: EdgeKinds::WR, key: Some(key), earlier: None }
}

/// The order of a process is transitive, so of several of its steps in a row one is enough.
fn merge_process_edges(cycle: &[CycleStep]) -> Vec<CycleStep> {
    let before = cycle.iter().cycle().skip(cycle.len() - 1);
    let needed = |(step, before): &(&CycleStep, &CycleStep)| {
        step.kind != EdgeKinds::PROCESS || before.kind != EdgeKinds::PROCESS
    };
    cycle.iter().zip(before).filter(needed).map(|(step, _)| *step).collect()
}
