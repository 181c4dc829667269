//! [`Unavailable`]: why a mechanism cannot be used, and how to change that.

use std::fmt;

/// Why something is not available.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unavailable {
    /// What was tried, and the error.
    pub reason: String,
    /// How to fix it.
    pub fix: String,
}

impl fmt::Display for Unavailable {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}; {}", self.reason, self.fix)
    }
}

impl Unavailable {
    /// Creates an obstacle with its fix.
    pub fn new(reason: impl Into<String>, fix: impl Into<String>) -> Unavailable {
        Unavailable { reason: reason.into(), fix: fix.into() }
    }
}
