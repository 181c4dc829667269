//! Outcomes whose own row or span has the status of a failed attempt.
//!
//! The status of an abort often says why the saga was aborted, so alone it still counts.

use danso_vocab::words::counted;
use rustc_hash::FxHashSet;

use crate::effects::attempt::Attempt;
use crate::effects::log::{Claim, Log, SagaIdx};
use crate::judge::verdict::Remarks;
use crate::table::Reported;

const CONTRADICTION: &str = "it has both outcomes, but one has the status of a failed attempt; add \
                             that status to `effect.refused` or to `effect.done`";

/// Adds those that count to the other outcomes.
pub(super) fn merge(
    outcomes: &mut Vec<(SagaIdx, Reported, Claim)>,
    log: &mut Log,
    remarks: &mut Remarks,
) {
    let mut failed = std::mem::take(&mut log.reading.failed_outcomes);
    let side = |saga, outcome| match outcome {
        Reported::Committed => Some((saga, true)),
        Reported::Aborted => Some((saga, false)),
        Reported::Open | Reported::Ended => None,
    };
    let others = outcomes.iter().filter(|_| !failed.is_empty());
    let mut known: FxHashSet<_> = others.filter_map(|it| side(it.0, it.1)).collect();
    let mut refusals = 0;
    failed.sort_by_key(|(_, attempt)| *attempt == Attempt::Refused);
    for (outcome, attempt) in failed {
        let Some((saga, commits)) = side(outcome.0, outcome.1) else {
            outcomes.push(outcome);
            continue;
        };
        let is_contradicted = known.contains(&(saga, !commits));
        if attempt == Attempt::Refused && (commits || is_contradicted) {
            refusals += 1;
        } else if known.insert((saga, commits)) {
            log.unjudged.extend(is_contradicted.then(|| (saga, CONTRADICTION.into())));
            outcomes.push(outcome);
        }
    }
    if refusals > 0 {
        remarks.note(format!("ignored {}", counted(refusals, "refused outcome")));
    }
}
