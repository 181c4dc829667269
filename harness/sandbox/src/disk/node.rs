//! [`Disk`]: a node's disk as seen by the controller: a helper process and a socket to it.

use std::io;
use std::os::fd::RawFd;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use serde::de::DeserializeOwned;

use super::crash::{Aftermath, Crash, Keep, Loss};
use super::message::{PARENT_PROCESS, PageCache, Request, Stats, SyncOutcome};
use super::rules::{Rule, RuleStats};
use crate::helper::Helper;
use crate::mount_namespace::MountNamespace;

/// The maximum size of a disk on a loop device, in bytes.
const IMAGE_SIZE: u64 = 256 << 20;

/// The implementation of a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskKind {
    /// danso's own FUSE file system. Supports all disk faults.
    Fuse,
    /// An ext4 file system in a file, on a loop device. Supports power failures only, and requires
    /// root.
    Loop,
}

/// A node's disk. The helper exits when this is dropped.
#[derive(Debug)]
pub struct Disk {
    data: PathBuf,
    way: DiskKind,
    helper: Helper,
    /// `None` if the helper runs on another machine.
    namespace: Option<MountNamespace>,
}

/// The number of an active rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RuleId(u64);

impl Disk {
    /// Starts the helper, from the danso binary `exe`, for the directory `data`, which must exist.
    /// The output of the helper goes to `log`.
    ///
    /// # Errors
    /// If this machine does not support such a disk.
    pub fn open(exe: &Path, data: &Path, log: &Path) -> io::Result<Disk> {
        Disk::open_as(exe, data, log, DiskKind::Fuse)
    }

    /// Like [`Disk::open`], with a choice of the implementation.
    ///
    /// # Errors
    /// As [`Disk::open`].
    pub fn open_as(exe: &Path, data: &Path, log: &Path, way: DiskKind) -> io::Result<Disk> {
        Disk::open_within(None, exe, data, log, way)
    }

    /// Like [`Disk::open_as`]; processes that see the disk also see the mounts of `parent`.
    pub(crate) fn open_within(
        parent: Option<&MountNamespace>,
        exe: &Path,
        data: &Path,
        log: &Path,
        way: DiskKind,
    ) -> io::Result<Disk> {
        let data = data.canonicalize()?;
        let mut command = Command::new(exe);
        command.args([crate::helper::tools::WORD, "disk"]);
        if let Some(parent) = parent {
            parent.enter_before(&mut command);
        }
        let helper = Helper::start(command, log)?;
        let controller = std::process::id().cast_signed();
        let serve = match way {
            DiskKind::Fuse => {
                Request::Serve { data: text(&data)?, trash: text(&trash(&data))?, controller }
            }
            DiskKind::Loop => Request::Image {
                data: text(&data)?,
                image: text(&image(&data))?,
                bytes: IMAGE_SIZE,
                controller,
            },
        };
        ask::<()>(&helper, &serve)?;
        let namespace = Some(MountNamespace::open(helper.pid(), "ns/mnt")?);
        Ok(Disk { data, way, helper, namespace })
    }

    /// Opens the disk of a node on another machine, where `data` is its directory. `command`
    /// connects to the helper there.
    ///
    /// # Errors
    /// If that machine does not support such a disk.
    pub fn open_remote(command: Command, data: &Path, log: &Path) -> io::Result<Disk> {
        let helper = Helper::start(command, log)?;
        let (data, trash) = (data.to_owned(), text(&trash(data))?);
        ask::<()>(
            &helper,
            &Request::Serve { data: text(&data)?, trash, controller: PARENT_PROCESS },
        )?;
        Ok(Disk { data, way: DiskKind::Fuse, helper, namespace: None })
    }

    /// Whether the disk is on this machine.
    pub fn is_here(&self) -> bool {
        self.namespace.is_some()
    }

    /// The mount namespace that a process must enter to see the disk, if it is on this machine.
    pub fn mounts(&self) -> Option<RawFd> {
        self.namespace.as_ref().map(MountNamespace::mounts)
    }

    /// The user namespace that a process must enter first, if any.
    pub fn users(&self) -> Option<RawFd> {
        self.namespace.as_ref()?.users()
    }

    /// The data directory.
    pub fn data(&self) -> &Path {
        &self.data
    }

    /// The path where processes outside the mount namespace find the node's current files.
    pub fn seen(&self) -> PathBuf {
        match self.way {
            DiskKind::Fuse => self.data.clone(),
            DiskKind::Loop => {
                let mut path = PathBuf::from(format!("/proc/{}/root", self.pid()));
                // Joining an absolute path would replace the prefix.
                path.extend(self.data.components().skip(1));
                path
            }
        }
    }

    /// The implementation of this disk.
    pub fn way(&self) -> DiskKind {
        self.way
    }

    /// The process ID of the helper, or of the local process that is connected to it.
    pub fn pid(&self) -> i32 {
        self.helper.pid()
    }

    /// Activates a rule until it is lifted.
    ///
    /// # Errors
    /// If a pattern is malformed, or the helper is gone.
    pub fn add(&self, rule: Rule) -> io::Result<RuleId> {
        self.ask(&Request::Add(rule)).map(RuleId)
    }

    /// The observed effects of a rule so far.
    ///
    /// # Errors
    /// If there is no such rule, or the helper is gone.
    pub fn rule_stats(&self, rule: RuleId) -> io::Result<RuleStats> {
        self.ask(&Request::RuleStats(rule.0))
    }

    /// Removes a rule and returns its observed effects.
    ///
    /// # Errors
    /// If there is no such rule, or the helper is gone.
    pub fn lift(&self, rule: RuleId) -> io::Result<RuleStats> {
        self.ask(&Request::Lift(rule.0))
    }

    /// While on, nothing is delayed: a killed process exits only when its disk has answered all its
    /// requests.
    ///
    /// # Errors
    /// If the helper is gone.
    pub fn skip_delays(&self, on: bool) -> io::Result<()> {
        self.ask(&Request::Hurry(on))
    }

    /// Simulates a power failure: all unsynced data is lost, except for the part that `keep` lets
    /// survive. To be called once the node is dead.
    ///
    /// # Errors
    /// If the helper is gone, or files cannot be restored: then their state is undefined.
    pub fn crash(&self, keep: Keep, seed: u64) -> io::Result<Loss> {
        Ok(self.crash_as(Crash { keep, ..Crash::default() }, seed)?.loss)
    }

    /// Like [`Disk::crash`], with a choice of the model and of the changes that survive.
    ///
    /// # Errors
    /// As [`Disk::crash`]; also if the model is `posix` without [`Disk::track_posix`].
    pub fn crash_as(&self, crash: Crash, seed: u64) -> io::Result<Aftermath> {
        self.ask(&Request::Crash(crash, seed))
    }

    /// Allows power failures of the model `posix`: removed files are then kept until their directory
    /// is synced. To be called before the node starts.
    ///
    /// # Errors
    /// If the disk is on a loop device, or the helper is gone.
    pub fn track_posix(&self) -> io::Result<()> {
        self.ask(&Request::TrackPosix)
    }

    /// Chooses the rules of the page cache. To be called before the node starts.
    ///
    /// # Errors
    /// If the disk is on a loop device, or the helper is gone.
    pub fn set_cache(&self, cache: PageCache) -> io::Result<()> {
        self.ask(&Request::SetCache(cache))
    }

    /// Performs `POSIX_FADV_DONTNEED` for the file with this inode number; FUSE does not pass it on.
    ///
    /// # Errors
    /// As [`Disk::set_cache`].
    pub fn evict(&self, inode: u64, range: std::ops::Range<u64>) -> io::Result<()> {
        self.ask(&Request::Evict(inode, range))
    }

    /// Shows directories that were replaced from outside at once. To be called while the node is down.
    ///
    /// # Errors
    /// If the helper is gone.
    pub fn refresh(&self) -> io::Result<()> {
        // Another machine may be cut off. Its cached names expire on their own.
        if self.is_here() { self.ask(&Request::Refresh) } else { Ok(()) }
    }

    /// Records a call that the kernel refuses without asking the disk.
    pub(crate) fn record_unsupported(&self, call: String) -> io::Result<()> {
        self.ask(&Request::RecordUnsupported(call))
    }

    /// The calls that this disk has refused because it lacks them, and how long ago each was first
    /// made.
    ///
    /// # Errors
    /// If the helper is gone.
    pub fn unsupported_calls(&self) -> io::Result<Vec<(String, Duration)>> {
        self.ask(&Request::Unsupported)
    }

    /// Treats the current state as durable. To be called when files were changed from outside.
    ///
    /// # Errors
    /// If the helper is gone.
    pub fn settle(&self) -> io::Result<()> {
        self.ask(&Request::Settle)
    }

    /// Makes all writes of programs so far durable, as `sync` does.
    ///
    /// # Errors
    /// If the helper is gone, or a file cannot be synced.
    pub fn sync(&self) -> io::Result<()> {
        self.ask(&Request::Sync)
    }

    /// Performs a `syncfs` of the node, or a `sync`, which cannot fail. Returns the error number
    /// that a rule has injected, if any.
    pub(crate) fn syncfs(&self, can_fail: bool) -> io::Result<Option<i32>> {
        let outcome: SyncOutcome = self.ask(&Request::Syncfs { can_fail })?;
        std::thread::sleep(outcome.delay);
        Ok(outcome.errno)
    }

    /// The operations so far.
    ///
    /// # Errors
    /// If the helper is gone.
    pub fn stats(&self) -> io::Result<Stats> {
        self.ask(&Request::Stats)
    }

    fn ask<T: DeserializeOwned>(&self, request: &Request) -> io::Result<T> {
        ask(&self.helper, request)
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        match self.way {
            // On other machines everything is removed at the end of the run.
            DiskKind::Fuse if self.is_here() => {
                self.helper.end();
                if let Err(error) = std::fs::remove_dir_all(trash(&self.data))
                    && error.kind() != io::ErrorKind::NotFound
                {
                    tracing::warn!(%error, data = %self.data.display(), "removed files are left");
                }
            }
            DiskKind::Fuse => {}
            DiskKind::Loop => {
                let moved = self.ask::<()>(&Request::MoveOut);
                self.helper.end();
                let image = image(&self.data);
                if let Err(error) = moved.and_then(|()| std::fs::remove_file(&image)) {
                    tracing::warn!(%error, image = %image.display(), "a node's files are still in its image");
                }
            }
        }
    }
}

/// Where removed files are kept until their removal is durable: beside the data directory, on the
/// same file system.
fn trash(data: &Path) -> PathBuf {
    beside(data, ".removed")
}

fn beside(data: &Path, suffix: &str) -> PathBuf {
    let mut name = data.file_name().unwrap_or_default().to_owned();
    name.push(suffix);
    data.with_file_name(name)
}

/// The file that contains the ext4 file system, beside the data directory.
fn image(data: &Path) -> PathBuf {
    beside(data, ".ext4")
}

fn text(path: &Path) -> io::Result<String> {
    let text = path.to_str().map(str::to_owned);
    text.ok_or_else(|| io::Error::other(format!("{} is not UTF-8", path.display())))
}

/// Sends a request; `T` is the type of its result.
fn ask<T: DeserializeOwned>(helper: &Helper, request: &Request) -> io::Result<T> {
    let named = |e: io::Error| io::Error::new(e.kind(), format!("the disk helper: {e}"));
    let line = helper.ask(&serde_json::to_string(request)?).map_err(named)?;
    let reply: Result<T, String> = serde_json::from_str(&line).map_err(|e| named(e.into()))?;
    reply.map_err(io::Error::other)
}
