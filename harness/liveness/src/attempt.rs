//! [`Attempt`]: an operation as the monitor sees it. [`Clock`]: for how long an obligation has been tried.

use std::time::Duration;

use danso_record::errors::is_timeout;
use danso_vocab::Time;
use danso_vocab::error_code::{ErrorClass, ErrorCode};
use danso_vocab::plan::InspectionRequest;

/// A pause between two attempts counts for at most this part of the deadline. So a few errors that are far
/// apart, and may have different causes, do not add up to an outage.
const PAUSE_DIVISOR: u32 = 4;
/// But it counts for this long with any deadline: a worker may pause nearly as long after an error.
const MIN_PAUSE_LIMIT: Duration = Duration::from_millis(250);

/// What the outcome of an operation says about the system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    Success,
    /// A refusal that `expect.refusals` names.
    DeclaredRefusal,
    Refusal,
    Timeout,
    /// Any other outage.
    Outage,
    /// An error that may be a refusal.
    Unclear,
    /// A response that the client could not use. The judge doubts each of them on its own.
    Unusable,
}

impl Reply {
    /// That of an error; `None` if the run has abandoned the operation, which might have succeeded.
    pub(crate) fn of_error(
        error: &str,
        class: Option<ErrorClass>,
        test: &InspectionRequest,
    ) -> Option<Reply> {
        let is_unusable =
            ErrorCode::is_dropped_result(error) || ErrorCode::AssertionFailed.is_code_of(error);
        Some(match class {
            _ if ErrorCode::LoadEnded.is_code_of(error) => return None,
            Some(ErrorClass::Refusal) if test.declares_refusal(error) == Some(true) => {
                Reply::DeclaredRefusal
            }
            Some(ErrorClass::Refusal) => Reply::Refusal,
            Some(ErrorClass::Outage) if is_timeout(error) => Reply::Timeout,
            Some(ErrorClass::Outage) => Reply::Outage,
            _ if is_unusable => Reply::Unusable,
            Some(ErrorClass::Unclear) | None => Reply::Unclear,
        })
    }

    /// Whether it shows that the system works.
    pub(crate) fn is_answer(self) -> bool {
        matches!(self, Reply::Success | Reply::DeclaredRefusal | Reply::Refusal)
    }

    /// Whether it shows that the system does not work.
    pub(crate) fn is_outage(self) -> bool {
        matches!(self, Reply::Timeout | Reply::Outage)
    }
}

/// An operation that has ended.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Attempt {
    pub(crate) invoked: Time,
    pub(crate) ended: Time,
    pub(crate) reply: Reply,
}

/// What holds for all obligations at one moment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Terms {
    pub(crate) deadline: Duration,
    /// Since when all faults have healed and all nodes are ready.
    pub(crate) ready: Option<Time>,
    /// Whether a fault or the start of a node has begun this period, and so explains its first errors.
    pub(crate) has_cause: bool,
    /// When the current phase began.
    pub(crate) phase: Time,
}

/// It runs only while the nodes are ready and danso tries the obligation, since a system may begin to
/// recover only when it is called. So it stands still between two phases, but no phase restarts it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Clock {
    now: Duration,
    /// The end of the latest attempt.
    tried_until: Option<Time>,
}

/// The readings of a [`Clock`] for one attempt.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Readings {
    /// At the end of the attempt before it.
    pub(crate) previous: Duration,
    pub(crate) invoked: Duration,
    pub(crate) ended: Duration,
}

impl Clock {
    pub(crate) fn now(self) -> Duration {
        self.now
    }

    /// Adds an attempt. They come in the order of their ends, and may overlap.
    pub(crate) fn advance(&mut self, attempt: Attempt, terms: Terms) -> Readings {
        let previous = self.now;
        let tried_until = self.tried_until.replace(attempt.ended).unwrap_or(attempt.invoked);
        let Some(ready) = terms.ready else {
            return Readings { previous, invoked: previous, ended: previous };
        };
        let counted_until = tried_until.max(ready);
        if tried_until >= terms.phase {
            let limit = (terms.deadline / PAUSE_DIVISOR).max(MIN_PAUSE_LIMIT);
            self.now += (attempt.invoked - counted_until).min(limit);
        }
        let invoked = self.now.saturating_sub(counted_until - attempt.invoked);
        self.now += attempt.ended - counted_until.max(attempt.invoked);
        Readings { previous, invoked, ended: self.now }
    }
}
