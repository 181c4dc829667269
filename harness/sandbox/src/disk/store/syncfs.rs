//! `sync` and `syncfs` of a node. The kernel does not pass them on, so the controller does.
//!
//! They act like an `fsync` of each changed file and of all directories, also under faults, except
//! that `sync` never fails. A node whose calls are intercepted cannot use seccomp notifications
//! itself.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use nix::Result;

use super::Store;
use crate::disk::message::SyncOutcome;
use crate::disk::names::Names;
use crate::disk::ranges::WHOLE;
use crate::disk::unsynced::Unsynced;

impl Store {
    /// The open files. Only these can have changes that are still in a memory map.
    pub(in crate::disk) fn open_files(&self) -> BTreeSet<u64> {
        let handles = self.handles.read().unwrap_or_else(|poisoned| poisoned.into_inner());
        handles.values().filter(|it| it.file.is_some()).map(|it| it.inode.id).collect()
    }

    /// Syncs each changed file and then all directories, under the rules for syncs.
    pub(in crate::disk) fn syncfs(&self, can_fail: bool) -> Result<SyncOutcome> {
        let _power = self.power();
        self.counts.syncs.fetch_add(1, Ordering::Relaxed);
        let mut outcome = SyncOutcome::default();
        let mut fault_for = |path: &str| {
            let fault = self.rules.fault_for_sync(path, can_fail);
            outcome.delay = outcome.delay.max(fault.delay);
            outcome.errno = outcome.errno.or(fault.errno.map(|errno| errno as i32));
            fault
        };
        for inode in self.unsynced_files() {
            let fault = fault_for(&self.path(&inode, None));
            if fault.drops_pages {
                self.drop_pages(&inode, &WHOLE)?;
            } else if fault.lie || fault.errno.is_some() {
                continue;
            } else {
                self.update(&inode, |slot| slot.as_mut().map(Unsynced::commit));
            }
            self.change_names(|names| names.sync(None))?;
        }
        let fault = fault_for("");
        if !fault.lie && fault.errno.is_none() {
            self.change_names(Names::sync_all)?;
        }
        Ok(outcome)
    }
}
