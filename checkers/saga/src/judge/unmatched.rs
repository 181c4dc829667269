//! Compensations without their steps, if the table does not say what rows record.
//!
//! A coordinator may request one after a timeout, and a correct service then changes nothing. So such a
//! row is harmless if it records the request, and a bug if it records an effect.

use rustc_hash::FxHashSet;

use super::case::{Case, Coverage, Gap, Proof};
use super::rules::Ruling;
use super::verdict::ROWS_ADVICE;
use crate::effects::log::{Attempt, Effect};

/// The number of such compensations of a saga. One that moves a conserved amount leaves the saga
/// undecided, unless its step may have happened.
pub(super) fn judge(case: &Case<'_>, evidence: &dyn Coverage, ruling: &mut Ruling) -> u64 {
    let table = case.table;
    if table.rows.is_some() || case.compensations == 0 {
        return 0;
    }
    let steps = |attempt: Attempt| -> FxHashSet<_> {
        let rows = case.all().filter(|it| !it.action.is_undo && it.attempt == attempt);
        rows.map(|it| (it.action.step, &it.item)).collect()
    };
    let (done, attempted) = (steps(Attempt::Done), steps(Attempt::Failed));
    let mut unmatched = FxHashSet::default();
    for undo in case.all().filter(|it| it.action.is_undo && it.is_proven()) {
        let own = (undo.action.step, &undo.item);
        if done.contains(&own) {
            continue;
        }
        unmatched.insert(own);
        if ruling.doubt.is_none()
            && let Some(quantity) = moved_quantity(case, undo)
            && !attempted.contains(&own)
            && let gap = Gap::of_compensation(undo.action.step())
            && matches!(evidence.proves(case, gap), Proof::Yes)
        {
            let (undo, step) = (table.name(undo.action), table.name(gap.action));
            ruling.doubt =
                Some(format!("{undo} returned {quantity}, but there is no {step}; {ROWS_ADVICE}"));
        }
    }
    unmatched.len() as u64
}

/// A conserved quantity of which the row of a compensation states an amount other than 0.
fn moved_quantity<'a>(case: &Case<'a>, undo: &Effect) -> Option<&'a str> {
    let (quantity, _) =
        case.table.conserved.iter().zip(&undo.moves).find(|(quantity, moved)| {
            quantity.steps() & undo.action.mask() != 0
                && quantity.amount.is_some()
                && moved.amount.is_some_and(|amount| amount != 0)
        })?;
    Some(&quantity.name)
}
