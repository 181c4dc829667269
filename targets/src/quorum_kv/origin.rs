//! [`Origin`]: the identifier of writes and their coordinators.

use serde::{Deserialize, Serialize};

/// Identifies the creation of something, for example of a write. Unique across all nodes and
/// restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Origin {
    pub(crate) node: u16,
    /// Identifies one run of that node: a different number at every start, even with an emptied
    /// disk.
    pub(crate) life: u32,
    /// Counts the origins created in that run.
    pub(crate) nth: u64,
}
