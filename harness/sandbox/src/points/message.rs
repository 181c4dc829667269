//! What controller and supervisor exchange about the points of one start of a node: a
//! specification, messages on a socket, and counters in a shared file.

use std::fs::File;
use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd, RawFd};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::sys::socket::{MsgFlags, recv, send};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::calls;
use super::sockets::Peers;
use crate::seccomp::Rule;

/// The longest name of a point in bytes.
pub(super) const MAX_NAME_BYTES: usize = 400;
/// The number of earlier points that are reported with a held call.
pub(super) const PRECEDING: usize = 8;
/// The longest message in bytes: JSON may double the length of a name.
const MAX_MESSAGE_BYTES: usize = 16 << 10;

/// What a supervisor needs to record points.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PointSpec {
    /// Whether only `sync` and `syncfs` are intercepted.
    pub(crate) syncs_only: bool,
    /// The node's data directory, with and without symbolic links.
    pub(super) data: Vec<PathBuf>,
    /// The paths at which a node with an image sees folders of that directory, and their names.
    pub volumes: Vec<(PathBuf, String)>,
    pub(super) peers: Peers,
    /// The points of earlier starts, in the order of their counters.
    pub(super) known: Vec<String>,
    /// Whether this is the node's first start, at whose end [`Command::Ready`] is sure to follow.
    pub(super) is_first: bool,
    /// The commands for the points that are armed already.
    pub(super) arms: Vec<Command>,
    /// The supervisor's end of the [`Channel`].
    pub(super) socket: RawFd,
    /// The file of the [`Counters`].
    pub(super) counters: RawFd,
}

impl PointSpec {
    /// The calls to intercept.
    pub(crate) fn rules(&self) -> Vec<Rule> {
        if self.syncs_only { calls::sync_rules() } else { calls::rules() }
    }

    /// The descriptors that the supervisor must inherit.
    pub(crate) fn descriptors(&self) -> [RawFd; 2] {
        [self.socket, self.counters]
    }

    /// A copy of the supervisor's end of the channel. To be called before the start returns.
    pub(crate) fn duplicate_socket(&self) -> io::Result<OwnedFd> {
        // SAFETY: the `Equipment` of this specification owns the descriptor until then.
        unsafe { BorrowedFd::borrow_raw(self.socket) }.try_clone_to_owned()
    }
}

/// A message from the controller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Command {
    /// Hold every call at this point, and report it.
    Arm {
        arm: u64,
        point: String,
        preceded_by: Option<String>,
        first_start: Option<String>,
    },
    Disarm {
        arm: u64,
    },
    Resume {
        call: u64,
    },
    /// End the call without performing it: with this error, or with success if it is 0.
    Return {
        call: u64,
        errno: i32,
    },
    /// The node serves: its start is over.
    Ready,
}

/// A message from the supervisor.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Report {
    /// This point has the next counter.
    New { point: String },
    /// The point with this counter has just occurred.
    Sample { counter: usize, nth: u64, during_start: bool },
    /// A call is held for these arms until the controller answers.
    Held { call: u64, arms: Vec<u64>, point: String, preceding: Vec<String>, during_start: bool },
    /// A call that a FUSE disk lacks is held until the controller has recorded it.
    Refused { call: u64, name: String },
    /// A call that removes pages of a file from the cache waits until the disk knows that.
    Evict { call: u64, inode: u64, range: std::ops::Range<u64> },
    /// What follows the name of the node in a warning.
    Warning(String),
    /// A `sync` or `syncfs` waits until the controller has synced the node's disk.
    Sync { call: u64, can_fail: bool },
    /// The first call of a process whose first start is to be crashed waits until the writes of
    /// its wrappers are durable.
    SyncWrappers { call: u64 },
    /// A part of the result of the first start.
    FirstStart(StartReport),
}

/// What a supervisor reports when the first start is over, in this order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum StartReport {
    /// The command line of a process that has reached points, and does not serve.
    Other(String),
    /// A point of the serving process, and its count.
    Point(String, u64),
    /// The command line of the serving process.
    Server(String),
    /// That process has turned out to be a wrapper, or to run beside one.
    Mistaken,
}

/// One end of a socket of type `SOCK_SEQPACKET`.
#[derive(Debug)]
pub(super) struct Channel(pub(super) OwnedFd);

impl AsFd for Channel {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

impl Channel {
    /// Sends a message.
    ///
    /// # Errors
    /// If the other end is closed; with `MSG_DONTWAIT`, also if the socket is full.
    pub(super) fn send(&self, message: &impl Serialize, flags: MsgFlags) -> io::Result<()> {
        let bytes = serde_json::to_vec(message)?;
        loop {
            match send(self.0.as_raw_fd(), &bytes, flags | MsgFlags::MSG_NOSIGNAL) {
                Err(Errno::EINTR) => {}
                sent => return Ok(sent.map(drop)?),
            }
        }
    }

    /// Whether the other end is still open.
    pub(super) fn is_open(&self) -> bool {
        poll(&mut [PollFd::new(self.as_fd(), PollFlags::empty())], PollTimeout::ZERO) != Ok(1)
    }

    /// The next message, if one has arrived.
    ///
    /// # Errors
    /// `UnexpectedEof` if the other end is closed and all its messages are read.
    pub(super) fn receive<T: DeserializeOwned>(&self) -> io::Result<Option<T>> {
        let mut buffer = [0; MAX_MESSAGE_BYTES];
        loop {
            match recv(self.0.as_raw_fd(), &mut buffer, MsgFlags::MSG_DONTWAIT) {
                Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
                Ok(length) => return Ok(Some(serde_json::from_slice(&buffer[..length])?)),
                Err(Errno::EAGAIN) => return Ok(None),
                // The other end was closed with unread messages. Those that it sent follow.
                Err(Errno::EINTR | Errno::ECONNRESET) => {}
                Err(errno) => return Err(errno.into()),
            }
        }
    }
}

/// How often a point was reached.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Count {
    pub(super) total: u64,
    pub(super) during_start: u64,
}

/// The counts of a node's points, in a file in memory. The supervisor writes a count before it
/// answers the call, so no kill loses one, and the controller is not woken for it.
#[derive(Debug)]
pub(super) struct Counters(pub(super) File);

impl Counters {
    /// The number of counters for points. The one after them counts the calls of all other points.
    pub(super) const MAX: usize = 512;

    /// Creates counters that are 0.
    pub(super) fn new() -> io::Result<Counters> {
        let file = File::from(memfd_create(c"danso-points", MFdFlags::MFD_CLOEXEC)?);
        file.set_len(16 * (Counters::MAX as u64 + 1))?;
        Ok(Counters(file))
    }

    pub(super) fn write(&self, counter: usize, count: Count) -> io::Result<()> {
        let both = u128::from(count.total) << 64 | u128::from(count.during_start);
        self.0.write_all_at(&both.to_le_bytes(), 16 * counter as u64)
    }

    pub(super) fn read(&self, counter: usize) -> io::Result<Count> {
        let mut bytes = [0; 16];
        self.0.read_exact_at(&mut bytes, 16 * counter as u64)?;
        let both = u128::from_le_bytes(bytes);
        Ok(Count { total: (both >> 64) as u64, during_start: both as u64 })
    }
}
