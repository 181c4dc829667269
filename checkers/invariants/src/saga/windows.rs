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

use danso_checkers_common::rows::Rows;

use super::evidence::{Act, Effects, Evidence, NONE, What};

/// The windows of all effects.
pub(super) struct Windows {
    pub(super) low: Vec<u32>,
    pub(super) high: Vec<u32>,
}

impl Windows {
    /// O(n) for n effects and records.
    pub(super) fn new(evidence: &Evidence<'_>, effects: &Rows, records: &Rows) -> Windows {
        let mut low = evidence.effects.after.clone();
        let mut high = vec![NONE; low.len()];
        for saga in 0..evidence.sagas.len() as u32 {
            let effects = effects.of(saga);
            for record in records.of(saga) {
                let What::Done(step, compensated) = evidence.decisions.what[*record as usize]
                else {
                    continue;
                };
                if let Some(at) = confirmed(&evidence.effects, effects, step, compensated) {
                    high[at] = high[at].min(*record);
                }
            }
        }
        for journal in &evidence.journals {
            let mut most = 0;
            for at in journal.range.clone() {
                most = low[at].max(most);
                low[at] = most;
            }
            let mut least = NONE;
            for at in journal.range.clone().rev() {
                least = high[at].min(least);
                high[at] = least;
            }
        }
        Windows { low, high }
    }
}

/// The effect that must have happened before the decider's `done` record: the first of its kind. If
/// there are several repetitions, it is unknown which one the record confirms.
fn confirmed(all: &Effects<'_>, effects: &[u32], step: u8, compensated: bool) -> Option<usize> {
    let fits = |act: Act| match act {
        Act::Apply => !compensated,
        Act::Compensate | Act::Null => compensated,
        Act::Idle => false,
    };
    let at = effects.iter().map(|at| *at as usize);
    at.filter(|at| all.step[*at] == step).find(|at| fits(all.act[*at]))
}
