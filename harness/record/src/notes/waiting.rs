//! [`AwaitedOperation`]: why generated faults were skipped.

use serde::{Deserialize, Serialize};

use crate::notes::Recorded;

/// Restarts waited for an operation to work again, until the remaining faults were skipped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct AwaitedOperation {
    /// The one that they waited for longest, in words.
    pub operation: String,
    /// How long they waited for any.
    pub waited_ms: u64,
}

impl Recorded for AwaitedOperation {
    const NOTE: &str = "awaited-operation";
}
