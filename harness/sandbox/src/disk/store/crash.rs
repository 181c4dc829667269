//! Power failure: reverts unsynced changes.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use danso_vocab::Rng;
use nix::Result;
use nix::fcntl::OFlag;

use super::Store;
use crate::disk::crash::{
    Aftermath, Crash, CrashModel, choose, choose_pages, describe, keep_in_order,
};
use crate::disk::inode::Inode;
use crate::disk::names::{Names, errno};
use crate::disk::unsynced::Unsynced;
use crate::task::lock;

impl Store {
    /// Simulates a power failure. Writes through handles opened before it have no effect from now
    /// on.
    pub(in crate::disk) fn crash(&self, crash: Crash, rng: &mut Rng) -> Result<Aftermath> {
        let mut age = self.age.write().unwrap_or_else(|poisoned| poisoned.into_inner());
        *age += 1;
        let mut names = self.names();
        let is_journal = crash.model == CrashModel::Journal;
        if is_journal {
            names.release_committed()?;
        }
        let (mut inodes, mut files) = (Vec::new(), Vec::new());
        for inode in self.unsynced_files() {
            if let Some(file) = self.update(&inode, Option::take)
                && !inode.is_deleted()
            {
                inodes.push(inode);
                files.push(file);
            }
        }
        if is_journal && crash.subset.is_none() && crash.keep.chance > 0 {
            for (inode, file) in inodes.iter().zip(&mut files) {
                file.merge(&inode.reopen(OFlag::O_RDONLY)?).map_err(errno)?;
            }
            let streams = inodes.iter().map(|inode| rng.split(&self.path(inode, None))).collect();
            choose_pages(crash.keep, &mut files, streams, &mut names.log, rng);
        } else {
            choose(crash, &mut files, &mut names.log, rng);
        }
        if is_journal {
            keep_in_order(&mut files, &mut names.log);
        }
        let mut aftermath = describe(&files, &names.log);
        let log = names.restore()?;
        let (mut last_truncation, mut first_lost) = (0, u64::MAX);
        for (inode, file) in inodes.iter().zip(&files).filter(|(inode, _)| !inode.is_deleted()) {
            file.restore(&inode.reopen(OFlag::O_RDWR)?).map_err(errno)?;
            aftermath.needs_posix |= file.has_size_without_data();
            last_truncation = last_truncation.max(file.last_kept_truncation());
            first_lost = first_lost.min(file.first_lost_truncation().unwrap_or(u64::MAX));
        }
        aftermath.needs_posix |= !is_journal && !log.fits_journal(last_truncation, first_lost);
        drop(names);
        self.table.prune();
        Ok(aftermath)
    }

    /// Makes all changes durable, as `sync` does: pages that a failed sync dropped are not written.
    pub(in crate::disk) fn sync_all(&self) -> Result<()> {
        let _power = self.power();
        for inode in self.unsynced_files() {
            self.update(&inode, |slot| slot.as_mut().map(Unsynced::commit));
        }
        self.change_names(Names::sync_all)
    }

    /// Marks the current state as durable.
    pub(in crate::disk) fn settle(&self) -> Result<()> {
        for inode in self.unsynced_files() {
            self.update(&inode, Option::take);
        }
        self.sync_all()
    }

    pub(super) fn unsynced_files(&self) -> Vec<Arc<Inode>> {
        lock(&self.unsynced).values().cloned().collect()
    }

    /// The number of files with unsynced changes, of bytes held for them, and of directory changes
    /// that are not durable.
    pub(in crate::disk) fn pending(&self) -> (u64, u64, u64) {
        let files = lock(&self.unsynced).len() as u64;
        (files, self.held.load(Ordering::Relaxed), self.names().log.changes.len() as u64)
    }
}
