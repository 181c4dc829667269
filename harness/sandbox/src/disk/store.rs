//! [`Store`]: the file system behind the mount. Executes operations on the backing directory and
//! keeps the data needed to revert the unsynced ones.

mod crash;
mod data;
mod tree;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::File;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, RwLock, RwLockReadGuard};

use nix::Result;
use nix::errno::Errno;
use nix::sys::stat::SFlag;

pub use self::crash::Loss;
pub(super) use self::data::Opened;
pub(super) use self::tree::{NewEntry, Owner};
use super::inode::{Inode, InodeTable};
use super::names::Names;
use super::rules::{Op, OpFault, Rules};
use crate::task::lock;

/// The maximum number of bytes of old pages held. Beyond that a file becomes durable without a
/// sync, just as the kernel writes back pages under memory pressure.
const MAX_UNSYNCED_BYTES: u64 = 256 << 20;

/// The file system.
#[derive(Debug)]
pub(super) struct Store {
    pub(super) table: InodeTable,
    pub(super) rules: Rules,
    /// The path of the backing directory, to match the patterns of rules.
    base: PathBuf,
    handles: RwLock<BTreeMap<u64, Arc<Handle>>>,
    next: AtomicU64,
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
    /// For a directory: its entries when it was last read from the beginning.
    entries: Mutex<Vec<Entry>>,
}

impl Handle {
    fn new(inode: Arc<Inode>, file: Option<File>, age: u64, direct: bool) -> Handle {
        Handle { inode, file, age, direct, entries: Mutex::default() }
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
        Store {
            table: InodeTable::new(root),
            rules: Rules::default(),
            base: base.to_owned(),
            handles: RwLock::default(),
            next: AtomicU64::new(1),
            unsynced: Mutex::default(),
            held: AtomicU64::new(0),
            names: Mutex::new(Names::new(trash)),
            age: RwLock::new(0),
            counts: Counts::default(),
        }
    }

    /// Prevents a power failure while the returned guard exists.
    pub(super) fn power(&self) -> PowerGuard<'_> {
        self.age.read().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// The faults to apply to an operation on this file.
    pub(super) fn fault_for(&self, op: Op, id: u64, name: Option<&std::ffi::OsStr>) -> OpFault {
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

    fn fault_for_inode(
        &self,
        op: Op,
        inode: &Inode,
        name: Option<&std::ffi::OsStr>,
        grows: bool,
    ) -> OpFault {
        // A file with no name left is matched by the path that the kernel reports.
        let mut path = inode.path().unwrap_or_default();
        path.extend(name);
        let path = path.strip_prefix(&self.base).unwrap_or(&path);
        self.rules.fault_for(op, &path.to_string_lossy(), grows)
    }

    fn names(&self) -> MutexGuard<'_, Names> {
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

    /// Marks the current contents of a file as durable.
    fn commit_data(&self, inode: &Inode) {
        let mut unsynced = lock(&inode.unsynced);
        if let Some(unsynced) = unsynced.take() {
            self.held.fetch_sub(unsynced.held(), Ordering::Relaxed);
            lock(&self.unsynced).remove(&inode.id);
        }
        drop(unsynced);
        self.table.drop_if_unused(inode);
    }

    /// Marks all directory changes so far as durable.
    fn commit_names(&self) -> Result<()> {
        let out = self.names().commit()?;
        for inode in out {
            self.table.drop_if_unused(&inode);
        }
        Ok(())
    }
}
