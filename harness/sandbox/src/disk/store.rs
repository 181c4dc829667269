//! [`Store`]: the file system behind the mount. Executes operations on the backing directory and
//! keeps the data needed to revert the unsynced ones.

mod crash;
mod data;
mod syncfs;
mod tree;
mod xattr;

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::ops::Range;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, RwLock, RwLockReadGuard};

use nix::Result;
use nix::errno::Errno;
use nix::sys::stat::SFlag;

pub(super) use self::data::{Opened, WriteMode};
pub(super) use self::tree::{NewEntry, Owner};
use super::entries::CachedEntries;
use super::inode::{Inode, InodeTable};
use super::message::PageCache;
use super::names::Names;
use super::rules::{Op, OpFault, Rules};
use super::unsupported::Unsupported;
use super::unsynced::Unsynced;
use crate::task::lock;

/// The maximum number of bytes of old pages held. Beyond that a file becomes durable without a
/// sync, just as the kernel writes back pages under memory pressure.
const MAX_UNSYNCED_BYTES: u64 = 256 << 20;

/// The file system.
#[derive(Debug)]
pub(super) struct Store {
    pub(super) table: InodeTable,
    pub(super) rules: Rules,
    pub(super) unsupported: Unsupported,
    pub(super) cached: CachedEntries,
    /// The path of the backing directory, to match the patterns of rules.
    base: PathBuf,
    handles: RwLock<BTreeMap<u64, Arc<Handle>>>,
    next: AtomicU64,
    /// The next position among all changes of files and directories.
    order: Arc<AtomicU64>,
    /// Files with unsynced changes. Lock order: the lock of the inode first.
    unsynced: Mutex<BTreeMap<u64, Arc<Inode>>>,
    /// Bytes of old pages held.
    held: AtomicU64,
    /// Directory changes are made under this lock, so that the log has the same order.
    names: Mutex<Names>,
    /// The number of power failures so far. Operations hold the read lock, so that none is in
    /// progress during a power failure.
    age: RwLock<u64>,
    pub(super) counts: Counts,
    pub(super) cache: Mutex<PageCache>,
}

/// Counts of operations.
#[derive(Debug, Default)]
pub(super) struct Counts {
    pub(super) reads: AtomicU64,
    pub(super) writes: AtomicU64,
    pub(super) bytes: AtomicU64,
    pub(super) syncs: AtomicU64,
    /// Files that became durable only because too much old data was held.
    pub(super) written_back: AtomicU64,
}

/// An open file or directory.
#[derive(Debug)]
pub(super) struct Handle {
    inode: Arc<Inode>,
    /// `None` for a directory.
    file: Option<File>,
    /// The number of power failures when it was opened. Writes of a dying node after a later power
    /// failure are dropped.
    age: u64,
    /// Whether it bypasses the page cache: the kernel then sends no separate sync after a
    /// synchronous write.
    direct: bool,
    /// The offset at which a short write with `O_DIRECT` has just ended.
    short_end: Mutex<Option<u64>>,
    /// What each thread has just written with `O_DSYNC`. The sync that the kernel sends next for that
    /// thread is meant for this range, but FUSE does not say so.
    sync_ranges: Mutex<BTreeMap<u32, Range<u64>>>,
    /// For a directory: its entries when it was last read from the beginning.
    entries: Mutex<Vec<Entry>>,
}

impl Handle {
    fn new(inode: Arc<Inode>, file: Option<File>, age: u64, direct: bool) -> Handle {
        Handle {
            inode,
            file,
            age,
            direct,
            short_end: Mutex::default(),
            sync_ranges: Mutex::default(),
            entries: Mutex::default(),
        }
    }
}

/// A directory entry.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) id: u64,
    pub(super) kind: SFlag,
    pub(super) name: OsString,
}

/// Prevents a power failure while an operation is in progress.
pub(super) type PowerGuard<'a> = RwLockReadGuard<'a, u64>;

impl Store {
    /// Creates the store for the directory `root`, whose path is `base`, with a trash directory on
    /// the same file system.
    pub(super) fn new(root: OwnedFd, base: &Path, trash: OwnedFd) -> Store {
        let order = Arc::new(AtomicU64::new(1));
        Store {
            table: InodeTable::new(root),
            rules: Rules::default(),
            unsupported: Unsupported::default(),
            cached: CachedEntries::default(),
            base: base.to_owned(),
            handles: RwLock::default(),
            next: AtomicU64::new(1),
            unsynced: Mutex::default(),
            held: AtomicU64::new(0),
            names: Mutex::new(Names::new(trash, base.to_owned(), order.clone())),
            order,
            age: RwLock::new(0),
            counts: Counts::default(),
            cache: Mutex::default(),
        }
    }

    /// Prevents a power failure while the returned guard exists.
    pub(super) fn power(&self) -> PowerGuard<'_> {
        self.age.read().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// The faults to apply to an operation on this file.
    pub(super) fn fault_for(&self, op: Op, id: u64, name: Option<&OsStr>) -> OpFault {
        if !self.rules.any() {
            return OpFault::default();
        }
        let Ok(inode) = self.table.get(id) else { return OpFault::default() };
        self.fault_for_inode(op, &inode, name, true)
    }

    /// The faults to apply to opening a file.
    pub(super) fn fault_for_open(&self, id: u64, writing: bool) -> OpFault {
        if !self.rules.any() {
            return OpFault::default();
        }
        let Ok(inode) = self.table.get(id) else { return OpFault::default() };
        self.fault_for_inode(Op::Open, &inode, None, writing)
    }

    fn fault_for_inode(&self, op: Op, inode: &Inode, name: Option<&OsStr>, grows: bool) -> OpFault {
        self.rules.fault_for(op, &self.path(inode, name), grows)
    }

    /// The path of a file, or of `name` in a directory, relative to the data directory. A file with no
    /// name left has the path that the kernel reports.
    fn path(&self, inode: &Inode, name: Option<&OsStr>) -> String {
        let mut path = inode.path().unwrap_or_default();
        path.extend(name);
        path.strip_prefix(&self.base).unwrap_or(&path).to_string_lossy().into_owned()
    }

    pub(super) fn names(&self) -> MutexGuard<'_, Names> {
        lock(&self.names)
    }

    /// The open file or directory with this number.
    pub(super) fn handle(&self, number: u64) -> Result<Arc<Handle>> {
        let handles = self.handles.read().unwrap_or_else(|poisoned| poisoned.into_inner());
        handles.get(&number).cloned().ok_or(Errno::EBADF)
    }

    fn opened(&self, handle: Handle) -> u64 {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let mut handles = self.handles.write().unwrap_or_else(|poisoned| poisoned.into_inner());
        handles.insert(number, Arc::new(handle));
        number
    }

    /// Closes an open file or directory.
    pub(super) fn release(&self, number: u64) {
        let mut handles = self.handles.write().unwrap_or_else(|poisoned| poisoned.into_inner());
        handles.remove(&number);
    }

    /// Subtracts lookups that the kernel has dropped.
    pub(super) fn forget(&self, id: u64, lookups: u64) {
        self.table.forget(id, lookups);
        if let Ok(inode) = self.table.get(id) {
            self.drop_if_unused(&inode);
        }
    }

    fn drop_if_unused(&self, inode: &Arc<Inode>) {
        self.update(inode, |slot| slot.take_if(|_| inode.is_unreachable()));
    }

    /// Changes what is unsynced of a file, under its lock.
    fn update<T>(&self, inode: &Arc<Inode>, act: impl FnOnce(&mut Option<Unsynced>) -> T) -> T {
        let mut slot = lock(&inode.unsynced);
        let before = slot.as_ref().map(Unsynced::held);
        let result = act(&mut slot);
        slot.take_if(|unsynced| unsynced.is_empty());
        let after = slot.as_ref().map(Unsynced::held);
        self.held
            .fetch_add(after.unwrap_or(0).wrapping_sub(before.unwrap_or(0)), Ordering::Relaxed);
        match (before, after) {
            (None, Some(_)) => drop(lock(&self.unsynced).insert(inode.id, inode.clone())),
            (Some(_), None) => drop(lock(&self.unsynced).remove(&inode.id)),
            _ => {}
        }
        drop(slot);
        if after.is_none() {
            self.table.drop_if_unused(inode);
        }
        result
    }

    /// Changes directories or their log, under its lock.
    fn change_names<T>(&self, act: impl FnOnce(&mut Names) -> Result<T>) -> Result<T> {
        let mut names = self.names();
        let result = act(&mut names);
        let released = std::mem::take(&mut names.released);
        drop(names);
        released.iter().for_each(|inode| self.drop_if_unused(inode));
        result
    }
}
