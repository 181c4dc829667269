//! Minimal counterexamples: the smallest part of a history that a level does not allow.
//!
//! **Algorithm.** Delta debugging; see [`minimize`].
//!
//! **Invariant.** A part proves something about the whole history if each operation comes with its
//! prerequisites: a read with all writes that it may show. Without other operations, what remains can
//! still happen in the same order.

use danso_checkers_common::index::{OptionIdx, indices};
use danso_checkers_common::index_types;
use danso_checkers_common::minimize::{Removal, minimize};
use danso_vocab::{Limits, Stop};
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashSet;

use super::ids::OpIdx;
use super::reads_from::ReadsFrom;

index_types! {
    /// A position in the list of operations that is minimized.
    pub(super) struct Candidate;
    /// A group of operations that others need as a whole.
    pub(super) struct GroupIdx;
}

/// Which operations of a counterexample can stay only together with which others.
pub(super) struct Prerequisites {
    /// The group that each operation needs, if there is one.
    needed: IndexVec<Candidate, OptionIdx<GroupIdx>>,
    groups: IndexVec<GroupIdx, Vec<Candidate>>,
    /// Whether each operation always stays.
    is_pinned: IndexVec<Candidate, bool>,
}

impl Prerequisites {
    /// For this number of operations, none of which needs another one.
    pub(super) fn new(count: usize) -> Prerequisites {
        Prerequisites {
            needed: index_vec![OptionIdx::NONE; count],
            groups: IndexVec::new(),
            is_pinned: index_vec![false; count],
        }
    }

    pub(super) fn add_group(&mut self, members: Vec<Candidate>) -> GroupIdx {
        self.groups.push(members)
    }

    pub(super) fn add_member(&mut self, group: GroupIdx, op: Candidate) {
        self.groups[group].push(op);
    }

    /// Lets an operation stay only if the whole group does.
    pub(super) fn require(&mut self, op: Candidate, group: GroupIdx) {
        self.needed[op] = group.into();
    }

    /// Keeps an operation in any case.
    pub(super) fn pin(&mut self, op: Candidate) {
        self.is_pinned[op] = true;
    }

    pub(super) fn has_pinned(&self) -> bool {
        self.is_pinned.contains(&true)
    }

    /// These operations with all that they need, in ascending order; `None` if there are more than
    /// `max`.
    pub(super) fn closure(&self, start: &[Candidate], max: usize) -> Option<Vec<Candidate>> {
        let (mut all, mut at) = (start.to_vec(), 0);
        let mut known: FxHashSet<Candidate> = start.iter().copied().collect();
        let mut done = FxHashSet::default();
        while at < all.len() {
            if let Some(group) = self.needed[all[at]].get().filter(|group| done.insert(*group)) {
                all.extend(self.groups[group].iter().filter(|other| known.insert(**other)));
            }
            if all.len() > max {
                return None;
            }
            at += 1;
        }
        all.sort_unstable();
        Some(all)
    }

    /// A part of `all` from which no operation can be removed. `is_violated` gets some of them in the
    /// same order.
    pub(super) fn minimize<T: Copy>(
        &self,
        all: &[T],
        stop: &Stop,
        is_violated: &mut dyn FnMut(&[T]) -> bool,
    ) -> Vec<T> {
        let part = |kept: &[bool]| -> Vec<T> {
            all.iter().zip(kept).filter(|(_, kept)| **kept).map(|(op, _)| *op).collect()
        };
        part(&minimize(self, vec![true; all.len()], stop, |kept| is_violated(&part(kept))))
    }
}

impl Removal for Prerequisites {
    fn is_removable(&self, op: usize) -> bool {
        !self.is_pinned[op]
    }

    fn release(&self, kept: &mut [bool]) {
        loop {
            // Most operations need earlier ones, so one pass is nearly always enough.
            let mut is_whole: IndexVec<GroupIdx, _> = index_vec![None; self.groups.len()];
            let mut changed = false;
            for (at, group) in self.needed.iter().enumerate() {
                let Some(group) = group.get().filter(|_| kept[at]) else { continue };
                let all_kept = || self.groups[group].iter().all(|member| kept[member.index()]);
                if !*is_whole[group].get_or_insert_with(all_kept) {
                    (kept[at], changed) = (false, true);
                }
            }
            if !changed {
                return;
            }
        }
    }
}

/// A minimal counterexample on registers, found in `start`, or among all operations if these do not
/// violate the level on their own.
pub(super) fn minimal_counterexample<'h>(
    reads_from: &ReadsFrom<'h>,
    start: &[OpIdx],
    limits: &Limits,
    is_violated: &dyn Fn(&ReadsFrom<'h>) -> bool,
) -> ReadsFrom<'h> {
    let mut ops = with_sources(reads_from, start);
    if !is_violated(&reads_from.subset(&ops)) {
        ops = indices(reads_from.len()).collect();
    }
    let mut prerequisites = Prerequisites::new(ops.len());
    for (candidate, op) in indices(ops.len()).zip(&ops) {
        let position = |write| ops.binary_search(&write).ok().map(Candidate::new);
        let sources: Vec<Candidate> = reads_from.sources(*op).filter_map(position).collect();
        if !sources.is_empty() {
            let group = prerequisites.add_group(sources);
            prerequisites.require(candidate, group);
        }
    }
    let is_violated = &mut |ops: &[OpIdx]| is_violated(&reads_from.subset(ops));
    reads_from.subset(&prerequisites.minimize(&ops, &limits.stop, is_violated))
}

/// These operations, and the writes that their reads may show, in ascending order.
fn with_sources(reads_from: &ReadsFrom<'_>, start: &[OpIdx]) -> Vec<OpIdx> {
    let mut known: FxHashSet<OpIdx> = start.iter().copied().collect();
    let mut pending: Vec<OpIdx> = known.iter().copied().collect();
    while let Some(op) = pending.pop() {
        pending.extend(reads_from.sources(op).filter(|write| known.insert(*write)));
    }
    let mut all: Vec<OpIdx> = known.into_iter().collect();
    all.sort_unstable();
    all
}
