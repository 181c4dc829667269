//! A saga in progress at its coordinator, and how it is restored from the saga log.

use super::message::{Action, Order, Record, SagaStep};
use super::settings::Bug;
use crate::kit::Ticket;

/// The stage of a saga: which command is sent next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// T of this step.
    Forward(SagaStep),
    /// C of the first of these steps, then of the others.
    Backward(Vec<SagaStep>),
    /// All steps are done; the decision may have been written, the end has not.
    Finishing,
}

/// A saga in progress.
#[derive(Clone, Debug)]
pub(super) struct Flow {
    pub(super) order: Order,
    pub(super) stage: Stage,
    /// When the stage began, in ns.
    pub(super) since: u64,
    /// Messages sent in this stage.
    pub(super) tries: u32,
    /// Whether more messages may have been sent before a restart.
    pub(super) doubt: bool,
    /// When to act next, in ns.
    pub(super) due: u64,
    /// The waiting clients.
    pub(super) waiting: Vec<Ticket>,
}

impl Flow {
    pub(super) fn new(order: Order, now: u64) -> Flow {
        Flow {
            order,
            stage: Stage::Forward(SagaStep::Reserve),
            since: now,
            tries: 0,
            doubt: false,
            due: now,
            waiting: Vec::new(),
        }
    }

    /// Applies a record of the saga log, whether it is new or restored after a restart.
    pub(super) fn take(&mut self, record: &Record, bug: Option<Bug>) {
        match record {
            Record::Done { step, action: Action::Apply, .. } => {
                self.stage = step.next().map_or(Stage::Finishing, Stage::Forward);
            }
            Record::Done { step, action: Action::Compensate, .. } => {
                if let Stage::Backward(left) = &mut self.stage {
                    left.retain(|s| s != step);
                }
            }
            Record::Decide { commit: true, .. } => self.stage = Stage::Finishing,
            Record::Decide { commit: false, undo, .. } => {
                self.stage = Stage::Backward(backward(*undo, bug));
            }
            Record::Begin(_) | Record::Refused { .. } | Record::End { .. } => {}
        }
        (self.tries, self.doubt) = (0, false);
    }
}

/// The compensations of the first `undo` steps, in reverse order: when a step is compensated, the
/// earlier steps it depends on must still be in effect (Garcia-Molina and Salem, section 2).
fn backward(undo: usize, bug: Option<Bug>) -> Vec<SagaStep> {
    let steps = SagaStep::ALL.into_iter().take(undo);
    if bug == Some(Bug::ForwardOrder) {
        return steps.collect();
    }
    steps.rev().collect()
}
