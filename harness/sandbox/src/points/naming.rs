//! [`Namer`]: turns a stopped call into its point.

use std::collections::BTreeMap;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use danso_vocab::point::{CallKind, Point, normalize};

use super::caller::Caller;
use super::calls::{CHANGING, Operand, Shape};
use super::descriptors::Descriptors;
use super::message::MAX_NAME_BYTES;
use super::sockets::{Peers, Receiver, Sockets};
use super::temporary::TemporaryNames;

/// The number of paths whose points are remembered.
const MAX_PATHS: usize = 4096;
/// What the points of `sync` and `syncfs` have in place of a file.
const SYNC: &str = "(sync)";
const SYNCFS: &str = "(syncfs)";
/// The folders that are not on a disk on any machine.
const VIRTUAL: [&str; 3] = ["/dev", "/proc", "/sys"];

/// Whether the call at this point acts on all files.
pub fn syncs_all_files(point: &Point) -> bool {
    point.call() == CallKind::Fsync && [SYNC, SYNCFS].contains(&point.name())
}

/// Whether the call at this point can return an error: `sync` cannot.
pub fn can_fail(point: &Point) -> bool {
    point.call() != CallKind::Fsync || point.name() != SYNC
}

/// What a call means for the points of its node.
#[derive(Debug)]
pub(super) enum Meaning {
    Point(Point),
    /// One call acts on several files, or in several ways.
    Points(Vec<Point>),
    /// The node syncs its whole disk.
    Sync(Point),
    /// The node binds a declared port.
    Bind,
    /// The node answers a client.
    Reply,
    /// The node maps this file of its data directory for writing.
    Mapping(String),
    /// The node uses io_uring.
    Ring,
    Nothing,
}

/// See the [module](self). A write that is not a point costs one `readlink`.
#[derive(Debug)]
pub(super) struct Namer {
    /// Paths, the longest first, and the folders of the data directory that they stand for.
    data: Vec<(PathBuf, String)>,
    descriptors: Descriptors,
    sockets: Sockets,
    temporary: TemporaryNames,
    points: BTreeMap<(CallKind, String), Point>,
}

impl Namer {
    /// `data` has the paths of the data directory, `volumes` those of its folders.
    pub(super) fn new(data: Vec<PathBuf>, volumes: Vec<(PathBuf, String)>, peers: Peers) -> Namer {
        let data = data.into_iter().map(|path| (path, String::new()));
        let mut data: Vec<_> = data.chain(volumes).collect();
        data.sort_by_key(|(path, _)| std::cmp::Reverse(path.as_os_str().len()));
        let (sockets, temporary) = (Sockets::new(peers), TemporaryNames::default());
        Namer {
            data,
            descriptors: Descriptors::default(),
            sockets,
            temporary,
            points: BTreeMap::new(),
        }
    }

    /// # Errors
    /// If the arguments are invalid, the caller was killed, or it may not be inspected.
    pub(super) fn meaning(&mut self, caller: &Caller, shape: Shape) -> io::Result<Meaning> {
        Ok(match shape {
            Shape::File(call, operand) => self.point(call, self.inside(&caller.file(operand)?)),
            Shape::Open(operand, at) => {
                self.open(caller, operand, [caller.args[at], caller.args[at + 1]])?
            }
            Shape::OpenHow => {
                self.open(caller, Operand::PathAt(0), caller.pair(caller.args[2])?)?
            }
            Shape::Rename(old, new) => match self.inside(&caller.file(old)?) {
                None => self.point(CallKind::Rename, self.inside(&caller.file(new)?)),
                old => self.point(CallKind::Rename, old),
            },
            Shape::Write(position) => self.write(caller, shape, position)?,
            Shape::SendTo | Shape::SendMessage => self.write(caller, shape, 0)?,
            Shape::Map => match self.inside(&caller.file(Operand::Fd(4))?) {
                Some(path) => Meaning::Mapping(normalize(&path)),
                None => Meaning::Nothing,
            },
            Shape::Ring => Meaning::Ring,
            Shape::SyncMapped => {
                self.points(caller.mapped_files()?.into_iter().map(|file| (CallKind::Fsync, file)))
            }
            Shape::Submit => self.points(caller.submitted()?),
            Shape::SyncAll => Meaning::Sync(Point::file(CallKind::Fsync, SYNC)),
            // Without danso's disk, other files may be on the file system of the data directory.
            Shape::SyncFileSystem => match caller.file(Operand::Fd(0)) {
                Ok(file) if self.inside(&file).is_none() && is_virtual(&file) => Meaning::Nothing,
                Err(error) if error.kind() == io::ErrorKind::NotFound => Meaning::Nothing,
                Ok(_) | Err(_) => Meaning::Sync(Point::file(CallKind::Fsync, SYNCFS)),
            },
            Shape::Bind if self.sockets.binds_declared_port(caller)? => Meaning::Bind,
            Shape::Bind => Meaning::Nothing,
        })
    }

    fn points(&mut self, calls: impl IntoIterator<Item = (CallKind, PathBuf)>) -> Meaning {
        let mut points = Vec::new();
        for (call, file) in calls {
            if let Meaning::Point(point) = self.point(call, self.inside(&file))
                && !points.contains(&point)
            {
                points.push(point);
            }
        }
        Meaning::Points(points)
    }

    fn open(&mut self, caller: &Caller, file: Operand, how: [u64; 2]) -> io::Result<Meaning> {
        let (flags, mode) = (how[0] as i32, how[1] as u32);
        if flags & CHANGING == 0 {
            return Ok(Meaning::Nothing);
        }
        let path = self.inside(&caller.file(file)?);
        if flags & libc::O_CREAT == 0 {
            return Ok(self.point(CallKind::Truncate, path));
        }
        if let Some(path) = &path {
            self.temporary.create(path, flags, mode);
        }
        Ok(self.point(CallKind::Create, path))
    }

    fn write(&mut self, caller: &Caller, shape: Shape, position: usize) -> io::Result<Meaning> {
        let file = caller.open_file(position, &mut self.descriptors)?;
        if file.is_absolute() {
            return Ok(self.point(CallKind::Write, self.inside(&file)));
        }
        let inode = file.to_str().and_then(|link| link.strip_prefix("socket:[")?.strip_suffix(']'));
        let Some(inode) = inode.and_then(|inode| inode.parse().ok()) else {
            return Ok(Meaning::Nothing);
        };
        Ok(match self.sockets.receiver(caller, shape, position, inode)? {
            Receiver::Peer(peer, port) => {
                Meaning::Point(Point::send(&self.sockets.peers.addresses[peer].1, port))
            }
            Receiver::Client => Meaning::Reply,
            Receiver::Other => Meaning::Nothing,
        })
    }

    /// The path of `file` relative to the data directory; `None` if it is elsewhere.
    pub(super) fn inside(&self, file: &Path) -> Option<String> {
        let file = file.as_os_str().as_bytes();
        let (folder, relative) = self.data.iter().find_map(|(data, folder)| {
            match file.strip_prefix(data.as_os_str().as_bytes())? {
                [b'/', relative @ ..] => Some((folder, relative)),
                [] => Some((folder, &[][..])),
                _ => None,
            }
        })?;
        let slash = if folder.is_empty() || relative.is_empty() { "" } else { "/" };
        Some([folder, slash, &String::from_utf8_lossy(relative)].concat())
    }

    fn point(&mut self, call: CallKind, path: Option<String>) -> Meaning {
        let Some(path) = path else { return Meaning::Nothing };
        let path = self.temporary.replace(&path).unwrap_or(path);
        if self.points.len() >= MAX_PATHS {
            self.points.clear();
        }
        let point = self.points.entry((call, path)).or_insert_with_key(|(call, path)| {
            // A point matches by its last components.
            let mut path = path.as_str();
            while path.len() > MAX_NAME_BYTES {
                path = path.split_once('/').map_or("*", |(_, rest)| rest);
            }
            // Points are passed on as text, which cannot express every name, such as ` `.
            let text = Point::file(*call, path).to_string();
            text.parse().unwrap_or_else(|_| Point::file(*call, "*"))
        });
        Meaning::Point(point.clone())
    }
}

fn is_virtual(file: &Path) -> bool {
    !file.is_absolute() || VIRTUAL.iter().any(|folder| file.starts_with(folder))
}
