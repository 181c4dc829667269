//! [`UnnamedStarts`]: the starts of a run that did not return the id that the server chose.
//!
//! Each explains at most one saga whose id no client received, and one that failed only a saga that
//! did not complete. Which belongs to which is unknown, so they are counted.
//!
//! So the number of orphans is certain, but the saga that an anomaly names may be any of them. The
//! verdict is unknown if two starts return the same id, or if one succeeds without an id and does not
//! report an abort.

use danso_checkers_common::brief::brief;
use danso_vocab::words::counted;
use danso_vocab::{Op, Status};

use crate::effects::log::Log;
use crate::judge::case::Case;
use crate::judge::verdict::Remarks;
use crate::table::{SagaOutcome, SagaTable};

#[derive(Default)]
pub(super) struct UnnamedStarts {
    uncertain: u64,
    refused: u64,
    /// Describes the first one that was accepted.
    doubt: Option<String>,
}

impl UnnamedStarts {
    pub(super) fn add(&mut self, op: Op<'_>, table: &SagaTable) {
        let result = op.ret().filter(|_| op.is_ok());
        let outcome = result.as_ref().and_then(|result| table.outcome_of(result));
        if op.status() == Status::Fail || outcome == Some(SagaOutcome::Aborted) {
            self.refused += 1;
            return;
        }
        self.uncertain += 1;
        if let (Some(result), None) = (result, &self.doubt) {
            self.doubt = Some(format!(
                "`start` ({}) returned {}, which has no id where saga.id expects it",
                op.id(),
                brief(&*result)
            ));
        }
    }

    /// Marks the sagas that they explain. The others remain without a start.
    pub(super) fn assign(self, table: &SagaTable, log: &mut Log, remarks: &mut Remarks) {
        let UnnamedStarts { mut uncertain, refused, doubt } = self;
        remarks.doubts.extend(doubt);
        let mut left = uncertain + refused;
        if left == 0 {
            return;
        }
        let sagas: Vec<_> = {
            let (log, effects) = (&*log, log.by_saga());
            let unstarted = log.sagas.indices().filter(|at| log.sagas[*at].start.is_none());
            let cases = unstarted.map(|at| (at, Case::new(table, log, at, effects.of(at))));
            cases
                .map(|(at, it)| (at, it.applied != 0, it.is_complete() && it.compensated() == 0))
                .collect()
        };
        if !sagas.is_empty() && !table.shared_data {
            remarks.note(format!(
                "no client received the id of {}, after {} of unknown outcome and {refused} that failed",
                counted(sagas.len() as u64, "saga"),
                counted(uncertain, "start")
            ));
        }
        for (at, has_steps, is_complete) in sagas {
            if has_steps && !table.shared_data {
                if left == 0 || is_complete && uncertain == 0 {
                    continue;
                }
                left -= 1;
                uncertain -= u64::from(is_complete);
            }
            log.sagas[at].is_unnamed = true;
        }
    }
}
