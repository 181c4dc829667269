//! [`NotReady`]: why the wait for a node ended before it served.

use std::time::Duration;

/// Why the wait for a node ended before it served.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NotReady {
    /// Its process has ended.
    #[error("{name} ended before it served: {message}")]
    Ended {
        /// The node, with its role.
        name: String,
        /// Its first fatal line, or else the end of its standard error.
        message: String,
    },
    /// Its probe did not succeed in time.
    #[error("{name} does not serve after {timeout:?}: {answer}")]
    TimedOut {
        /// The node, with its role.
        name: String,
        /// The length of the wait.
        timeout: Duration,
        /// The last answer to the probe.
        answer: String,
    },
    /// The cluster has no such node, or no valid command for it.
    #[error("{0}")]
    Invalid(String),
}

impl From<NotReady> for String {
    fn from(error: NotReady) -> String {
        error.to_string()
    }
}
