//! Power failure: reverts unsynced changes.

use std::sync::Arc;

use danso_vocab::Rng;
use nix::Result;
use nix::fcntl::OFlag;
use serde::{Deserialize, Serialize};

use super::Store;
use crate::disk::inode::Inode;
use crate::disk::names::errno;
use crate::disk::pages::{Keep, MILLION};
use crate::task::lock;

/// The effects of a power failure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loss {
    /// Files that had unsynced changes.
    pub files: u64,
    /// Pages reverted to their last synced state.
    pub lost: u64,
    /// Pages that had reached the disk without a sync.
    pub kept: u64,
    /// Pages of which only some sectors had reached the disk.
    pub torn: u64,
    /// Bytes that differ or are missing.
    pub bytes: u64,
    /// Reverted changes to directories.
    pub names: u64,
    /// Changes to directories that were not durable.
    pub changes: u64,
}

impl Store {
    /// Simulates a power failure. Writes through handles opened before it have no effect from now
    /// on.
    pub(in crate::disk) fn crash(&self, keep: Keep, rng: &mut Rng) -> Result<Loss> {
        let mut age = self.age.write().unwrap_or_else(|poisoned| poisoned.into_inner());
        *age += 1;
        let mut loss = Loss::default();
        let files: Vec<Arc<Inode>> =
            std::mem::take(&mut *lock(&self.unsynced)).into_values().collect();
        for inode in files {
            let Some(unsynced) = lock(&inode.unsynced).take() else { continue };
            self.held.fetch_sub(unsynced.held(), std::sync::atomic::Ordering::Relaxed);
            let file = inode.reopen(OFlag::O_RDWR)?;
            // Each file has its own random stream, so that the contents of one do not shift the
            // draws of another.
            let path = inode.path().unwrap_or_default();
            let path = path.strip_prefix(&self.base).unwrap_or(&path);
            let mut stream = rng.split(&path.to_string_lossy());
            let file_loss = unsynced.restore(&file, keep, &mut stream).map_err(errno)?;
            loss.files += 1;
            loss.lost += file_loss.lost;
            loss.kept += file_loss.kept;
            loss.torn += file_loss.torn;
            loss.bytes += file_loss.bytes;
        }
        let mut names = self.names();
        loss.changes = names.len() as u64;
        // Journals are written in order: only a prefix can survive.
        let survives =
            if rng.chance(keep.chance, MILLION) { rng.between(0, loss.changes) } else { 0 };
        loss.names = names.undo(survives as usize)? as u64;
        drop(names);
        self.table.prune();
        Ok(loss)
    }

    /// Marks the current state as durable.
    pub(in crate::disk) fn settle(&self) -> Result<()> {
        let _power = self.power();
        let files: Vec<Arc<Inode>> = lock(&self.unsynced).values().cloned().collect();
        for inode in files {
            self.commit_data(&inode);
        }
        self.commit_names()
    }

    /// The number of files with unsynced changes, of bytes held for them, and of directory changes
    /// that are not durable.
    pub(in crate::disk) fn pending(&self) -> (u64, u64, u64) {
        let files = lock(&self.unsynced).len() as u64;
        let held = self.held.load(std::sync::atomic::Ordering::Relaxed);
        (files, held, self.names().len() as u64)
    }
}
