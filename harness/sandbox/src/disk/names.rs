//! [`Names`]: changes directories so that a power failure can revert each change until it is durable.

mod log;

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use nix::Result;
use nix::errno::Errno;
use nix::fcntl::{AtFlags, RenameFlags, renameat, renameat2};
use nix::sys::resource::{Resource, getrlimit};
use nix::sys::stat::{SFlag, fstatat};
use nix::unistd::{UnlinkatFlags, linkat, unlinkat};

pub(super) use self::log::NameLog;
use self::log::{Effect, Target};
use super::inode::{Inode, kind, number};

/// Beyond this number of changes, or of bytes in the trash, the oldest changes become durable without
/// a sync, as they do in a real file system after some seconds.
const MAX_CHANGES: u64 = 16_384;
const MAX_TRASH_BYTES: u64 = 1 << 30;
/// The same for changes that only the model `posix` can still lose.
const MAX_COMMITTED_CHANGES: u64 = 1024;
const MAX_COMMITTED_TRASH_BYTES: u64 = 256 << 20;

/// A directory change, with the data needed to revert it.
#[derive(Debug)]
pub(super) enum Change {
    Created { dir: Arc<Inode>, name: OsString, directory: bool },
    Removed { dir: Arc<Inode>, name: OsString, trash: Trashed },
    Renamed { from: (Arc<Inode>, OsString), to: (Arc<Inode>, OsString), over: Option<Trashed> },
    Exchanged { one: (Arc<Inode>, OsString), other: (Arc<Inode>, OsString) },
}

/// A removed name, kept in the trash until its removal is durable.
#[derive(Debug)]
pub(super) struct Trashed {
    inode: Arc<Inode>,
    name: String,
    directory: bool,
    /// The space that it takes.
    bytes: u64,
}

/// The log, and the trash directory beside the data directory.
#[derive(Debug)]
pub(super) struct Names {
    trash: OwnedFd,
    /// The path of the data directory.
    base: PathBuf,
    pub(super) log: NameLog,
    /// Whether changes are kept until the model `posix` calls them durable.
    pub(super) tracks_posix: bool,
    /// The inodes whose names have left the trash, for the caller to take.
    pub(super) released: Vec<Arc<Inode>>,
    /// How to revert each change of the log.
    undo: BTreeMap<u64, Change>,
    /// The next position among all changes of the disk.
    order: Arc<AtomicU64>,
    max_changes: u64,
    trash_bytes: u64,
    count: u64,
}

impl Names {
    pub(super) fn new(trash: OwnedFd, base: PathBuf, order: Arc<AtomicU64>) -> Names {
        // A change holds up to three descriptors.
        let descriptors = getrlimit(Resource::RLIMIT_NOFILE).map_or(u64::MAX, |(soft, _)| soft);
        Names {
            trash,
            base,
            log: NameLog::default(),
            tracks_posix: false,
            released: Vec::new(),
            undo: BTreeMap::new(),
            order,
            max_changes: MAX_CHANGES.min(descriptors / 4),
            trash_bytes: 0,
            count: 0,
        }
    }

    pub(super) fn trash(&self) -> &OwnedFd {
        &self.trash
    }

    pub(super) fn created(&mut self, dir: Arc<Inode>, name: &OsStr, directory: bool) -> Result<()> {
        self.record(Change::Created { dir, name: name.to_owned(), directory })
    }

    /// Moves a name to the trash.
    pub(super) fn remove(
        &mut self,
        dir: Arc<Inode>,
        name: &OsStr,
        inode: Arc<Inode>,
        directory: bool,
    ) -> Result<()> {
        let into = self.fresh();
        renameat(&*dir, name.as_bytes(), &self.trash, into.as_str())?;
        let trash = self.trashed(inode, into, directory);
        self.record(Change::Removed { dir, name: name.to_owned(), trash })
    }

    /// Renames a file, replacing `target` if there is one. Other processes see either the old or
    /// the new file, never a missing name.
    pub(super) fn rename(
        &mut self,
        from: (Arc<Inode>, OsString),
        to: (Arc<Inode>, OsString),
        target: Option<(Arc<Inode>, bool)>,
    ) -> Result<()> {
        let mut over = None;
        let (a, b) = (from.1.as_bytes(), to.1.as_bytes());
        match target {
            None => renameat2(&*from.0, a, &*to.0, b, RenameFlags::RENAME_NOREPLACE)?,
            Some((inode, directory)) => {
                let name = self.fresh();
                if directory {
                    renameat2(&*from.0, a, &*to.0, b, RenameFlags::RENAME_EXCHANGE)?;
                    renameat(&*from.0, a, &self.trash, name.as_str())?;
                } else {
                    linkat(&*to.0, b, &self.trash, name.as_str(), AtFlags::empty())?;
                    if let Err(error) = renameat(&*from.0, a, &*to.0, b) {
                        unlinkat(&self.trash, name.as_str(), UnlinkatFlags::NoRemoveDir)?;
                        return Err(error);
                    }
                }
                over = Some(self.trashed(inode, name, directory));
            }
        }
        self.record(Change::Renamed { from, to, over })
    }

    pub(super) fn exchange(
        &mut self,
        one: (Arc<Inode>, OsString),
        other: (Arc<Inode>, OsString),
    ) -> Result<()> {
        exchange(&one, &other)?;
        self.record(Change::Exchanged { one, other })
    }

    fn trashed(&mut self, inode: Arc<Inode>, name: String, directory: bool) -> Trashed {
        inode.trashed.fetch_add(1, Ordering::Relaxed);
        let bytes = inode.stat().map_or(0, |stat| stat.st_blocks.unsigned_abs() * 512);
        self.trash_bytes += bytes;
        Trashed { inode, name, directory, bytes }
    }

    fn record(&mut self, change: Change) -> Result<()> {
        let order = self.order.fetch_add(1, Ordering::Relaxed);
        let effects = if self.tracks_posix { effects(&change) } else { Vec::new() };
        self.log.push(order, self.describe(&change), effects);
        self.undo.insert(order, change);
        self.limit(self.max_changes, MAX_TRASH_BYTES)
    }

    fn describe(&self, change: &Change) -> String {
        let path = |dir: &Inode, name: &OsStr| dir.label(&self.base, Some(name));
        match change {
            Change::Created { dir, name, directory: true } => format!("mkdir {}", path(dir, name)),
            Change::Created { dir, name, .. } => format!("create {}", path(dir, name)),
            Change::Removed { dir, name, .. } => format!("unlink {}", path(dir, name)),
            Change::Renamed { from, to, .. } => {
                format!("rename {} to {}", path(&from.0, &from.1), path(&to.0, &to.1))
            }
            Change::Exchanged { one, other } => {
                format!("exchange {} and {}", path(&one.0, &one.1), path(&other.0, &other.1))
            }
        }
    }

    /// Makes the oldest changes durable until the rest is within these limits.
    fn limit(&mut self, changes: u64, bytes: u64) -> Result<()> {
        while (self.undo.len() as u64 > changes || self.trash_bytes > bytes)
            && let Some(oldest) = self.undo.keys().next()
        {
            self.log.committed = self.log.committed.max(*oldest);
            self.release(vec![*oldest])?;
        }
        Ok(())
    }

    /// Records a sync of a file, or of the directory `dir`.
    pub(super) fn sync(&mut self, dir: Option<u64>) -> Result<()> {
        if !self.tracks_posix {
            return self.sync_all();
        }
        self.commit_journal();
        let durable = dir.map(|dir| self.log.sync(dir));
        self.release(durable.unwrap_or_default())?;
        self.limit(MAX_COMMITTED_CHANGES, MAX_COMMITTED_TRASH_BYTES)
    }

    /// Makes all changes durable.
    pub(super) fn sync_all(&mut self) -> Result<()> {
        self.commit_journal();
        self.release(self.undo.keys().copied().collect())
    }

    fn commit_journal(&mut self) {
        self.log.committed = self.order.load(Ordering::Relaxed) - 1;
    }

    /// Makes the changes durable that a journal would have committed.
    pub(super) fn release_committed(&mut self) -> Result<()> {
        self.release(self.undo.range(..=self.log.committed).map(|(order, _)| *order).collect())
    }

    /// Makes these changes durable, and those that they need.
    fn release(&mut self, changes: Vec<u64>) -> Result<()> {
        self.log.remove(changes).into_iter().try_for_each(|order| self.discard(order))
    }

    /// Deletes what would be needed to revert a change.
    fn discard(&mut self, order: u64) -> Result<()> {
        if let Some(Change::Removed { trash, .. } | Change::Renamed { over: Some(trash), .. }) =
            self.undo.remove(&order)
        {
            let flag =
                if trash.directory { UnlinkatFlags::RemoveDir } else { UnlinkatFlags::NoRemoveDir };
            self.trash_bytes -= trash.bytes;
            unlinkat(&self.trash, trash.name.as_str(), flag)?;
            trash.inode.trashed.fetch_sub(1, Ordering::Relaxed);
            self.released.push(trash.inode);
        }
        Ok(())
    }

    /// Reverts the changes that are not kept; the others become durable. Returns the former log.
    pub(super) fn restore(&mut self) -> Result<NameLog> {
        let log = std::mem::take(&mut self.log);
        log.those(true).into_iter().try_for_each(|order| self.discard(order))?;
        self.released.clear();
        self.trash_bytes = 0;
        let lost = std::mem::take(&mut self.undo);
        lost.into_values().rev().try_for_each(|change| self.undo_one(change))?;
        Ok(log)
    }

    fn undo_one(&self, change: Change) -> Result<()> {
        match change {
            Change::Created { dir, name, directory } => {
                let flag =
                    if directory { UnlinkatFlags::RemoveDir } else { UnlinkatFlags::NoRemoveDir };
                unlinkat(&*dir, name.as_bytes(), flag)
            }
            Change::Removed { dir, name, trash } => self.put_back(&trash, &dir, &name),
            Change::Renamed { from, to, over } => {
                renameat(&*to.0, to.1.as_bytes(), &*from.0, from.1.as_bytes())?;
                over.map_or(Ok(()), |trash| self.put_back(&trash, &to.0, &to.1))
            }
            Change::Exchanged { one, other } => exchange(&one, &other),
        }
    }

    fn put_back(&self, trash: &Trashed, dir: &Inode, name: &OsStr) -> Result<()> {
        renameat(&self.trash, trash.name.as_str(), dir, name.as_bytes())?;
        trash.inode.trashed.fetch_sub(1, Ordering::Relaxed);
        Ok(())
    }

    fn fresh(&mut self) -> String {
        self.count += 1;
        format!("t{}", self.count)
    }
}

/// What a change that was just made did to each name.
fn effects(change: &Change) -> Vec<Effect> {
    let now = |dir: &Inode, name: &OsStr| {
        let stat = fstatat(dir, name, AtFlags::AT_SYMLINK_NOFOLLOW).ok()?;
        Some(Target { id: number(&stat), is_directory: kind(&stat) == SFlag::S_IFDIR })
    };
    let removed = |trash: &Trashed| Target { id: trash.inode.id, is_directory: trash.directory };
    let effect = |dir: &Inode, name: &OsStr, before, after| Effect {
        name: (dir.id, name.to_owned()),
        before,
        after,
    };
    match change {
        Change::Created { dir, name, .. } => vec![effect(dir, name, None, now(dir, name))],
        Change::Removed { dir, name, trash } => vec![effect(dir, name, Some(removed(trash)), None)],
        Change::Renamed { from, to, over } => {
            let (moved, replaced) = (now(&to.0, &to.1), over.as_ref().map(removed));
            vec![effect(&from.0, &from.1, moved, None), effect(&to.0, &to.1, replaced, moved)]
        }
        Change::Exchanged { one, other } => {
            let (first, second) = (now(&other.0, &other.1), now(&one.0, &one.1));
            vec![effect(&one.0, &one.1, first, second), effect(&other.0, &other.1, second, first)]
        }
    }
}

fn exchange(one: &(Arc<Inode>, OsString), other: &(Arc<Inode>, OsString)) -> Result<()> {
    let (a, b) = (one.1.as_bytes(), other.1.as_bytes());
    renameat2(&*one.0, a, &*other.0, b, RenameFlags::RENAME_EXCHANGE)
}

/// Rejects directories that are not empty, because moving them to the trash would succeed.
pub(super) fn must_be_empty(inode: &Inode) -> Result<()> {
    let mut entries = std::fs::read_dir(inode.link()).map_err(errno)?;
    if entries.next().is_some() { Err(Errno::ENOTEMPTY) } else { Ok(()) }
}

/// Converts an I/O error to its error number.
pub(super) fn errno(error: std::io::Error) -> Errno {
    error.raw_os_error().map_or(Errno::EIO, Errno::from_raw)
}
