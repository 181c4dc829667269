//! [`Range`]: the keys of one shard.

use serde::{Deserialize, Serialize};

/// A range of keys.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Range {
    pub(super) start: String,
    /// The first key after the range, and the group that has it; `None` if there are no later keys.
    pub(super) end: Option<(String, usize)>,
}
