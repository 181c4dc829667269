//! [`Crash`]: which unsynced changes survive a power failure. [`Aftermath`]: which did.
//!
//! The models approximate real file systems, which also depend on their versions and mount options.
//! This comparison was not measured:
//!
//! - On ext4 and XFS, the sync of a new file makes its name durable, and truncations are committed
//!   with the names.
//! - On ext4, a sync also commits unrelated names, unless the file has no metadata to commit or
//!   `fast_commit` is on. XFS commits those that it logged before the last change of the file.
//! - Both write a file at its close if it was truncated to zero, so an empty file is rarer than
//!   here. ext4 also writes one before it replaces another, unless `noauto_da_alloc` is set.
//! - ext4 can leave a size without data within the last block of an append, and anywhere with
//!   `data=writeback`. XFS usually logs the size after the data.
//! - A real kernel may evict the pages of a failed sync at any time, and an error in the journal
//!   makes the file system unavailable.

mod choose;
mod describe;

use serde::{Deserialize, Serialize};

pub(super) use self::choose::{choose, choose_pages, keep_in_order};
pub(super) use self::describe::describe;

/// Probabilities are in millionths.
pub(super) const MILLION: u64 = 1_000_000;

/// The rules that say which states a power failure can leave.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum CrashModel {
    /// Names and truncations survive in order, any sync commits all of them, and a file grows only with
    /// its data.
    #[default]
    Journal,
    /// A name is durable once its directory is synced, and a size can survive without its data.
    Posix,
}

/// The unsynced changes that survive, as far as the model allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Subset {
    /// None.
    None,
    /// Each with the probability of [`Keep`].
    Random,
    /// Those before a random cut.
    Prefix,
    /// Those after a random cut.
    Suffix,
    /// All but one sector, truncation or name.
    OneLost,
    /// Names and sizes, but no data.
    Metadata,
    /// Data, but no names and sizes.
    Data,
}

/// How much unsynced data survives by chance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keep {
    /// The probability that a page (or sector) reached the disk, in millionths.
    pub chance: u64,
    /// Whether pages can tear: each sector then survives or is lost independently.
    pub torn: bool,
}

/// A power failure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Crash {
    /// The states that it may leave.
    pub model: CrashModel,
    /// The choice among them. Without one, `keep` decides.
    pub subset: Option<Subset>,
    /// The probabilities of a random choice.
    pub keep: Keep,
}

impl Crash {
    /// Whether it loses exactly what a journal has not committed, as every kind of disk can.
    pub fn is_plain(&self) -> bool {
        self.model == CrashModel::Journal
            && self.keep.chance == 0
            && matches!(self.subset, None | Some(Subset::None))
    }
}

/// The effects of a power failure, in numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loss {
    /// Files that had unsynced changes.
    pub files: u64,
    /// Pages reverted to their last synced state.
    pub lost: u64,
    /// Pages that had reached the disk without a sync.
    pub kept: u64,
    /// Pages of which only some changes had reached the disk.
    pub torn: u64,
    /// Bytes that were reverted or are missing.
    pub bytes: u64,
    /// Reverted changes to directories.
    pub names: u64,
    /// Changes to directories that were not durable.
    pub changes: u64,
}

/// Descriptions of changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ChangeList {
    /// One line for each of the latest changes, in order.
    pub lines: Vec<String>,
    /// The number of earlier changes.
    pub omitted: u64,
}

/// The effects of a power failure. A disk on a loop device knows only the numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Aftermath {
    /// The numbers.
    pub loss: Loss,
    /// The unsynced changes that survived.
    pub survived: ChangeList,
    /// Those that did not.
    pub lost: ChangeList,
    /// Whether the model `journal` forbids this state.
    pub needs_posix: bool,
    /// The latest file that replaced another one by a rename, and lost data from before it.
    pub unsynced_rename: Option<String>,
}
