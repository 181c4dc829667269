//! [`Caller`]: the files, sockets and memory of a thread whose call is stopped.

use std::ffi::OsString;
use std::fs;
use std::io::{self, BufRead, BufReader};
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStringExt;
use std::path::{Component, PathBuf};

use danso_vocab::point::CallKind;
use nix::errno::Errno;
use nix::unistd::Pid;

use super::calls::Operand;
use super::descriptors::Descriptors;
use crate::clock::process_of;
use crate::seccomp::thread;

/// Memory is read in aligned pieces of this size, so that no piece spans two pages.
const PIECE: usize = 256;
/// The number of requests of one `io_submit` that are examined.
const MAX_REQUESTS: u64 = 1024;
/// The offset of the operation in `struct iocb`; the descriptor is four bytes behind it.
const OPERATION_AT: u64 = 16;
/// `IOCB_CMD_PWRITE` and `IOCB_CMD_PWRITEV`; `IOCB_CMD_FSYNC` and `IOCB_CMD_FDSYNC`.
const AIO_WRITES: [u16; 2] = [1, 8];
const AIO_SYNCS: [u16; 2] = [2, 3];

/// See the [module](self).
#[derive(Clone, Copy, Debug)]
pub(super) struct Caller {
    pub(super) thread: Pid,
    /// The arguments of its call.
    pub(super) args: [u64; 6],
}

impl Caller {
    /// The file that these arguments name: an absolute path without `.` and `..`, or a text such as
    /// `socket:[INODE]`. Symbolic links in an argument are not followed, since that could block on
    /// a faulty disk.
    pub(super) fn file(&self, operand: Operand) -> io::Result<PathBuf> {
        let (directory, path) = match operand {
            Operand::Fd(position) => return self.link(self.fd(position)),
            Operand::Path(position) => (libc::AT_FDCWD, self.text(self.args[position])?),
            Operand::PathAt(position) => (self.fd(position), self.text(self.args[position + 1])?),
        };
        let mut file = if path.is_absolute() { PathBuf::new() } else { self.link(directory)? };
        for component in path.components() {
            match component {
                Component::CurDir => {}
                Component::ParentDir => drop(file.pop()),
                component => file.push(component),
            }
        }
        Ok(file)
    }

    /// Like [`Caller::file`] for the descriptor at this position, and faster in frequent calls.
    pub(super) fn open_file(
        &self,
        position: usize,
        known: &mut Descriptors,
    ) -> io::Result<PathBuf> {
        Ok(last_name(known.target(self.thread, self.fd(position))?.into_vec()))
    }

    fn fd(&self, position: usize) -> i32 {
        self.args[position] as i32
    }

    fn link(&self, fd: i32) -> io::Result<PathBuf> {
        let link = match fd {
            libc::AT_FDCWD => format!("/proc/{}/cwd", self.thread),
            fd => format!("/proc/{}/fd/{fd}", self.thread),
        };
        Ok(last_name(fs::read_link(link)?.into_os_string().into_vec()))
    }

    /// The files that have shared mappings in the range of its `msync`.
    pub(super) fn mapped_files(&self) -> io::Result<Vec<PathBuf>> {
        let (from, to) = (self.args[0], self.args[0].saturating_add(self.args[1]));
        let maps = BufReader::new(fs::File::open(format!("/proc/{}/maps", self.thread))?);
        let mut files = Vec::new();
        for line in maps.split(b'\n') {
            // START-END PERMISSIONS OFFSET DEVICE INODE PATH, sorted by address.
            let mut line = line?;
            let path = line.iter().position(|byte| *byte == b'/').map(|at| line.split_off(at));
            let line = String::from_utf8_lossy(&line);
            let mut bounds = line.split(['-', ' ']).map(|it| u64::from_str_radix(it, 16));
            let (Some(Ok(start)), Some(Ok(end))) = (bounds.next(), bounds.next()) else { continue };
            let is_shared = line.split(' ').nth(1).is_some_and(|it| it.ends_with('s'));
            if is_shared && start.max(from) < end.min(to) {
                files.extend(path.map(last_name));
            }
            if end >= to {
                break;
            }
        }
        Ok(files)
    }

    /// The different writes and syncs of its `io_submit`, in order.
    pub(super) fn submitted(&self) -> io::Result<Vec<(CallKind, PathBuf)>> {
        let mut addresses = vec![[0; 8]; self.args[1].min(MAX_REQUESTS) as usize];
        self.read(self.args[2], addresses.as_flattened_mut())?;
        let mut requests = Vec::new();
        for address in addresses {
            let [fields, _] = self.pair(u64::from_ne_bytes(address).wrapping_add(OPERATION_AT))?;
            let kind = match fields as u16 {
                operation if AIO_WRITES.contains(&operation) => CallKind::Write,
                operation if AIO_SYNCS.contains(&operation) => CallKind::Fsync,
                _ => continue,
            };
            let request = (kind, (fields >> 32) as i32);
            if !requests.contains(&request) {
                requests.push(request);
            }
        }
        requests.into_iter().map(|(kind, fd)| Ok((kind, self.link(fd)?))).collect()
    }

    /// Fills `bytes` from its memory.
    pub(super) fn read(&self, address: u64, bytes: &mut [u8]) -> io::Result<()> {
        thread::read(self.thread, address, bytes)
    }

    /// Two numbers of eight bytes in its memory.
    pub(super) fn pair(&self, address: u64) -> io::Result<[u64; 2]> {
        thread::read_words(self.thread, address)
    }

    /// A path in its memory.
    fn text(&self, mut address: u64) -> io::Result<PathBuf> {
        let mut text = Vec::new();
        while text.len() < libc::PATH_MAX as usize {
            let mut piece = [0; PIECE];
            let piece = &mut piece[address as usize % PIECE..];
            self.read(address, piece)?;
            if let Some(end) = piece.iter().position(|byte| *byte == 0) {
                text.extend(&piece[..end]);
                return Ok(OsString::from_vec(text).into());
            }
            text.extend(&*piece);
            address += piece.len() as u64;
        }
        Err(Errno::ENAMETOOLONG.into())
    }

    /// A copy of the descriptor at this position.
    pub(super) fn duplicate(&self, position: usize) -> io::Result<OwnedFd> {
        thread::duplicate(process_of(self.thread), self.fd(position))
    }
}

/// A path as /proc shows it, without the remark on a file that was removed.
fn last_name(mut path: Vec<u8>) -> PathBuf {
    path.truncate(path.strip_suffix(b" (deleted)").unwrap_or(&path).len());
    OsString::from_vec(path).into()
}
