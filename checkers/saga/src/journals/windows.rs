//! The order of events at different services, as far as the journals prove it.
//!
//! Two facts order events at different services. An effect records how many records its decider had
//! written when it was requested (`after`), so it comes after those. A decider's `done` record
//! comes after the effect it confirms. Since the decider's records are one sequence, every event
//! has a *window* in it: the number of records that certainly come before it (`low`), and the first
//! record that certainly comes after it (`high`). Within a journal windows propagate: whatever
//! precedes an effect precedes all later ones. One forward and one backward pass over each journal
//! make that exact: any chain of events that leaves a journal passes through the decider's records
//! and returns from a later one, so no further passes are needed.

use danso_checkers_common::index::{OptionIdx, indices};
use danso_checkers_common::rows::Rows;
use index_vec::{IndexVec, index_vec};

use super::evidence::{EffectIdx, EffectKind, Effects, Record, RecordIdx, SagaEvidence, SagaIdx};

/// The windows of all effects.
pub(super) struct Windows {
    pub(super) low: IndexVec<EffectIdx, u32>,
    pub(super) high: IndexVec<EffectIdx, OptionIdx<RecordIdx>>,
}

impl Windows {
    /// O(n) for n effects and records.
    pub(super) fn new(
        evidence: &SagaEvidence<'_>,
        effects: &Rows<EffectIdx, SagaIdx>,
        records: &Rows<RecordIdx, SagaIdx>,
    ) -> Windows {
        let mut low = evidence.effects.after.clone();
        let mut high: IndexVec<EffectIdx, OptionIdx<RecordIdx>> =
            index_vec![OptionIdx::NONE; low.len()];
        for saga in indices(evidence.sagas.len()) {
            let effects = effects.of(saga);
            for record in records.of(saga) {
                let Record::Done(step, compensated) = evidence.decisions.record[*record] else {
                    continue;
                };
                if let Some(at) = confirmed(&evidence.effects, effects, step, compensated) {
                    high[at] = high[at].min((*record).into());
                }
            }
        }
        for journal in &evidence.journals {
            let mut max = 0;
            for at in journal.effects() {
                max = low[at].max(max);
                low[at] = max;
            }
            let mut min = OptionIdx::NONE;
            for at in journal.effects().rev() {
                min = high[at].min(min);
                high[at] = min;
            }
        }
        Windows { low, high }
    }
}

/// The effect that must have happened before the decider's `done` record: the first of its kind. If
/// there are several repetitions, it is unknown which one the record confirms.
fn confirmed(
    all: &Effects<'_>,
    effects: &[EffectIdx],
    step: u8,
    compensated: bool,
) -> Option<EffectIdx> {
    let fits = |act: EffectKind| match act {
        EffectKind::Apply => !compensated,
        EffectKind::Compensate | EffectKind::Null => compensated,
        EffectKind::Idle => false,
    };
    let at = effects.iter().copied();
    at.filter(|at| all.step[*at] == step).find(|at| fits(all.act[*at]))
}
