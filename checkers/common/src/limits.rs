//! [`LimitExceeded`] and [`CheckError`]: why a checker ends without a decision.

use danso_vocab::{History, Limits, Stop, UnknownCause};

/// Iterations of a loop between two reads of the stop flag.
const POLL_INTERVAL: usize = 1 << 10;

/// A checker reached one of its [`Limits`], or a bound of its algorithm. The verdict is `unknown`,
/// and the text of the error is its reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LimitExceeded {
    /// The stop flag was set during a search.
    #[error("out of time; raise --timeout, or record fewer operations of fewer clients")]
    Time,
    /// The stop flag was set during a pass over the operations.
    #[error("stopped because the time was up; raise --timeout")]
    Stopped,
    /// The estimate of the memory exceeds the limit, so the check did not begin.
    #[error(
        "{operations} operations may need {} MiB, more than the limit; raise --memory",
        bytes >> 20
    )]
    MemoryEstimate {
        /// The length of the history.
        operations: usize,
        /// The estimate.
        bytes: u64,
    },
    /// A data structure outgrew the memory limit. The text says which.
    #[error("{0}")]
    Memory(&'static str),
    /// A search visited as many states as it may. The text names what it orders: `versions`.
    #[error("too many orders of the {0} are possible; use fewer clients, more keys or more reads")]
    States(&'static str),
    /// The history exceeds a fixed bound of the algorithm. The text says which.
    #[error("{0}")]
    TooLarge(&'static str),
}

impl From<LimitExceeded> for String {
    fn from(limit: LimitExceeded) -> String {
        limit.to_string()
    }
}

/// Why a checker cannot decide a history. The text of the error is the reason of the verdict
/// `unknown`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CheckError {
    /// The history may be decided with higher limits.
    #[error(transparent)]
    Limit(#[from] LimitExceeded),
    /// The history is of a kind that the checker does not support. The text names the operation.
    #[error("{0}")]
    Input(String),
    /// An operation has another form than expected. The text names both.
    #[error("{0}")]
    Malformed(String),
}

impl CheckError {
    /// The result of [`danso_vocab::Checker::rejects`] for an operation with this error.
    pub fn rejection(&self) -> Option<UnknownCause> {
        matches!(self, CheckError::Malformed(_)).then_some(UnknownCause::Malformed)
    }
}

impl From<CheckError> for String {
    fn from(error: CheckError) -> String {
        error.to_string()
    }
}

/// Reads the stop flag of a search.
///
/// # Errors
/// [`LimitExceeded::Time`] if it is set.
#[inline]
pub fn check_time(stop: &Stop) -> Result<(), LimitExceeded> {
    if stop.is_tripped() { Err(LimitExceeded::Time) } else { Ok(()) }
}

/// Reads the stop flag in one of 1,024 iterations of a loop, including the first.
///
/// # Errors
/// [`LimitExceeded::Stopped`] if it is set.
#[inline]
pub fn poll_stop(iteration: usize, limits: &Limits) -> Result<(), LimitExceeded> {
    match iteration.is_multiple_of(POLL_INTERVAL) && limits.stop.is_tripped() {
        true => Err(LimitExceeded::Stopped),
        false => Ok(()),
    }
}

/// Compares the memory limit with the estimate of a check that needs `bytes_per_op` for each
/// operation.
///
/// # Errors
/// [`LimitExceeded::MemoryEstimate`] if the estimate is greater.
pub fn check_memory(
    history: &History,
    bytes_per_op: u64,
    limits: &Limits,
) -> Result<(), LimitExceeded> {
    let (operations, bytes) = (history.len(), history.len() as u64 * bytes_per_op);
    match bytes > limits.memory {
        true => Err(LimitExceeded::MemoryEstimate { operations, bytes }),
        false => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stop_flag_is_polled_at_intervals() {
        let limits = Limits::default();
        assert_eq!((check_time(&limits.stop), poll_stop(0, &limits)), (Ok(()), Ok(())));
        limits.stop.trip();
        assert_eq!(check_time(&limits.stop), Err(LimitExceeded::Time));
        assert_eq!(poll_stop(POLL_INTERVAL - 1, &limits), Ok(()));
        assert_eq!(poll_stop(POLL_INTERVAL, &limits), Err(LimitExceeded::Stopped));
    }

    #[test]
    fn a_limit_keeps_its_text_in_a_check_error() {
        let limit = LimitExceeded::MemoryEstimate { operations: 9, bytes: 3 << 20 };
        assert_eq!(
            CheckError::from(limit).to_string(),
            "9 operations may need 3 MiB, more than the limit; raise --memory"
        );
    }
}
