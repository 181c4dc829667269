//! One saga: the steps that were applied, compensated and decided, as bit masks with their
//! positions.

use super::definition::Definition;
use super::evidence::{Decisions, EffectIdx, EffectKind, Effects, Record, RecordIdx, SagaIdx};
use danso_checkers_common::index::OptionIdx;

/// At most one effect for each step.
type ByStep = [OptionIdx<EffectIdx>; Definition::MAX_STEPS];

/// A saga's evidence, small enough for the stack.
pub(super) struct SagaState {
    pub(super) saga: SagaIdx,
    /// The first T, C and null C of each step.
    pub(super) first: [ByStep; 3],
    /// Steps with a T, a C, a null C.
    pub(super) has: [u32; 3],

    /// Steps with a T after a C or null C of their own.
    pub(super) late: u32,
    /// The second T, and the second C, of each step; a T counts only before any C.
    pub(super) again: [ByStep; 2],
    /// The first T of each step in `late` that came after a C or null C.
    pub(super) too_late: ByStep,
    /// The first record of each kind.
    pub(super) begin: OptionIdx<RecordIdx>,
    pub(super) commit: OptionIdx<RecordIdx>,
    pub(super) abort: OptionIdx<RecordIdx>,
    pub(super) end_committed: OptionIdx<RecordIdx>,
    pub(super) end_aborted: OptionIdx<RecordIdx>,
}

impl SagaState {
    /// Collects the saga's effects and records, each in journal order. O(n).
    pub(super) fn new(
        saga: SagaIdx,
        effects: &Effects<'_>,
        members: &[EffectIdx],
        decisions: &Decisions,
        records: &[RecordIdx],
    ) -> SagaState {
        let nowhere = [OptionIdx::NONE; Definition::MAX_STEPS];
        let mut case = SagaState {
            saga,
            first: [nowhere; 3],
            has: [0; 3],

            late: 0,
            again: [nowhere; 2],
            too_late: nowhere,
            begin: OptionIdx::NONE,
            commit: OptionIdx::NONE,
            abort: OptionIdx::NONE,
            end_committed: OptionIdx::NONE,
            end_aborted: OptionIdx::NONE,
        };
        for at in members {
            case.effect(*at, effects.step[*at], effects.act[*at]);
        }
        for at in records {
            let place = match decisions.record[*at] {
                Record::Begin => &mut case.begin,
                Record::Commit => &mut case.commit,
                Record::Abort => &mut case.abort,
                Record::Committed => &mut case.end_committed,
                Record::Aborted => &mut case.end_aborted,
                Record::Done(..) | Record::Idle => continue,
            };
            *place = (*place).min((*at).into());
        }
        case
    }

    fn effect(&mut self, at: EffectIdx, step: u8, act: EffectKind) {
        let at = OptionIdx::from(at);
        let (bit, i, kind) = (1_u32 << step, usize::from(step), act as usize);
        if act == EffectKind::Idle {
            return;
        }
        let compensated =
            self.has[EffectKind::Compensate as usize] | self.has[EffectKind::Null as usize];
        let seen = self.has[kind] & bit != 0;
        match act {
            EffectKind::Apply if compensated & bit != 0 => {
                self.late |= bit;
                self.too_late[i] = at.min(self.too_late[i]);
            }
            EffectKind::Apply | EffectKind::Compensate if seen => {
                self.again[kind][i] = at.min(self.again[kind][i]);
            }
            _ => {}
        }
        if !seen {
            self.first[kind][i] = at;
            self.has[kind] |= bit;
        }
    }

    /// The steps that have an effect of this kind, each with the first one.
    pub(super) fn firsts(&self, act: EffectKind) -> impl Iterator<Item = (usize, EffectIdx)> {
        let first = &self.first[act as usize];
        steps(self.has[act as usize]).filter_map(|step| Some((step, first[step].get()?)))
    }

    /// Steps that were applied.
    pub(super) fn applied(&self) -> u32 {
        self.has[EffectKind::Apply as usize]
    }

    /// Steps that were compensated by a compensation that was not a no-op.
    pub(super) fn compensated(&self) -> u32 {
        self.has[EffectKind::Compensate as usize]
    }

    /// Whether the decider recorded a decision to commit, or an end as committed.
    pub(super) fn commits(&self) -> bool {
        self.commit.is_some() || self.end_committed.is_some()
    }

    /// Whether the decider recorded a decision to abort, or an end as aborted.
    pub(super) fn aborts(&self) -> bool {
        self.abort.is_some() || self.end_aborted.is_some()
    }

    /// The record that ends the saga.
    pub(super) fn ended(&self) -> Option<RecordIdx> {
        self.end_committed.min(self.end_aborted).get()
    }

    /// Whether the decider has any record of the saga other than those of single steps.
    pub(super) fn decided_anything(&self) -> bool {
        self.begin.is_some() || self.commits() || self.aborts()
    }
}

/// The steps of a mask.
pub(super) fn steps(mask: u32) -> impl Iterator<Item = usize> {
    (0..Definition::MAX_STEPS).filter(move |i| mask & (1 << i) != 0)
}
