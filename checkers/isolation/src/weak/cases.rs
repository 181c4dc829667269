//! A [`Breach`] as cycles of dependencies.
//!
//! A transaction that sees a writer, but reads one of its objects from an earlier one, is on a cycle:
//! it depends on the writer by wr or by the order of processes, and the writer on it by rw.

use std::collections::VecDeque;

use super::super::cases::{Cases, Step};
use super::super::graph::Kinds;
use super::{Breach, Flow, INITIAL, Why};

impl Flow {
    /// Cycles of which every order of versions has one. `sessions` is as in the search.
    pub(crate) fn cases(&self, breach: &Breach, sessions: bool) -> Cases {
        let before = self.predecessors(sessions);
        let misses = |seen: u32, reader: u32, key: u32, earlier: Option<u32>| {
            let mut cycle = self.path(&before, seen, reader);
            cycle.push(Step { from: reader, kind: Kinds::RW, key: Some(key), earlier });
            without_detours(&cycle)
        };
        let steps = match breach {
            Breach::Initial { reader, seen, key } => {
                return Cases(vec![misses(*seen, *reader, *key, None)]);
            }
            Breach::Cycle(steps) => steps,
        };
        // Unless a reader misses a write, the commits themselves form a cycle.
        let (mut cases, mut commits) = (Vec::new(), Vec::new());
        for ((from, why), (to, _)) in steps.iter().zip(steps.iter().cycle().skip(1)) {
            let overwrites = |key| Step { from: *from, kind: Kinds::WW, key, earlier: Some(*from) };
            commits.push(match *why {
                Why::Reads(key) => read(*from, key),
                Why::Session => Step::certain(*from, Kinds::PROCESS),
                Why::Version => overwrites(self.ordered_key(*from, *to)),
                Why::Seen { reader, key } => {
                    cases.push(misses(*from, reader, key, Some(*to)));
                    overwrites(Some(key))
                }
            });
        }
        cases.push(without_detours(&commits));
        Cases(cases)
    }

    /// The dependencies through which `reader` sees a transaction: a single one if possible.
    fn path(&self, before: &[u32], seen: u32, reader: u32) -> Vec<Step> {
        let previous = |txn: &u32| Some(before[*txn as usize]).filter(|txn| *txn != INITIAL);
        if let Some(first) = self.reads.of(reader).iter().find(|read| read.from == seen) {
            return vec![read(seen, first.key)];
        }
        if std::iter::successors(previous(&reader), previous).any(|txn| txn == seen) {
            return vec![Step::certain(seen, Kinds::PROCESS)];
        }
        // The step from each transaction towards the reader, and where it leads.
        let mut onward: Vec<Option<(Step, u32)>> = vec![None; self.len()];
        let mut queue = VecDeque::from([reader]);
        while let Some(txn) = queue.pop_front().filter(|txn| *txn != seen) {
            let reads = self.reads.of(txn).iter().filter(|read| read.from != INITIAL);
            let session = previous(&txn).map(|txn| Step::certain(txn, Kinds::PROCESS));
            for step in reads.map(|found| read(found.from, found.key)).chain(session) {
                if step.from != reader && onward[step.from as usize].is_none() {
                    onward[step.from as usize] = Some((step, txn));
                    queue.push_back(step.from);
                }
            }
        }
        let steps = std::iter::successors(onward[seen as usize], |(_, to)| onward[*to as usize]);
        steps.map(|(step, _)| step).collect()
    }
}

fn read(from: u32, key: u32) -> Step {
    Step { from, kind: Kinds::WR, key: Some(key), earlier: None }
}

/// The order of a process is transitive, so of several of its steps in a row one is enough.
fn without_detours(cycle: &[Step]) -> Vec<Step> {
    let before = cycle.iter().cycle().skip(cycle.len() - 1);
    let needed = |(step, before): &(&Step, &Step)| {
        step.kind != Kinds::PROCESS || before.kind != Kinds::PROCESS
    };
    cycle.iter().zip(before).filter(needed).map(|(step, _)| *step).collect()
}
