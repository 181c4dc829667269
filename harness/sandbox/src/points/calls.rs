//! The system calls that can be points, and where each names its file.
//!
//! An `io_submit` is held as a whole, so a crash at any of its points precedes all of its requests.
//! `sync` and `syncfs` are the points `fsync (sync)` and `fsync (syncfs)`.

use danso_vocab::point::CallKind;
use libc::c_long;
// The crate libc lacks these two numbers for aarch64 with glibc.
#[cfg(target_arch = "x86_64")]
use libc::{SYS_renameat, SYS_sync_file_range};

use super::{eviction, refused};
use crate::seccomp::Condition::{Has, Lacks};
use crate::seccomp::{Condition, Rule, UNREPORTED, ring};
#[cfg(not(target_arch = "x86_64"))]
#[allow(non_upper_case_globals, reason = "named like the others")]
const SYS_renameat: c_long = 38;
#[cfg(not(target_arch = "x86_64"))]
#[allow(non_upper_case_globals, reason = "named like the others")]
const SYS_sync_file_range: c_long = 84;

/// The positions of the arguments that name a file.
#[derive(Clone, Copy, Debug)]
pub(super) enum Operand {
    /// A descriptor.
    Fd(usize),
    /// A path, relative to the working directory.
    Path(usize),
    /// A descriptor of a directory, followed by a path that is relative to it.
    PathAt(usize),
}

/// How a call is turned into a point.
#[derive(Clone, Copy, Debug)]
pub(super) enum Shape {
    /// It changes this file.
    File(CallKind, Operand),
    /// It opens the file; its flags are at this position, followed by the mode.
    Open(Operand, usize),
    /// `openat2`, which has flags and mode in a structure.
    OpenHow,
    /// It moves the first file to the second.
    Rename(Operand, Operand),
    /// It writes to the file or socket at this position.
    Write(usize),
    /// `sendto`.
    SendTo,
    /// `sendmsg` and `sendmmsg`.
    SendMessage,
    /// `msync`, which syncs the files that are mapped in a range of memory.
    SyncMapped,
    /// `io_submit`, which has a list of writes and syncs.
    Submit,
    /// `sync`.
    SyncAll,
    /// `syncfs`.
    SyncFileSystem,
    /// No point, but it shows which process serves.
    Bind,
    /// No point, but later writes to the mapped file are not seen.
    Map,
    /// No point, but writes through the ring are not seen.
    Ring,
}

use self::Operand::{Fd, Path, PathAt};
use self::Shape::{
    Bind, File, Map, Open, OpenHow, Rename, Ring, SendMessage, SendTo, Submit, SyncAll,
    SyncFileSystem, SyncMapped, Write,
};

/// The flags with which `open` changes a file.
pub(super) const CHANGING: libc::c_int = libc::O_CREAT | libc::O_TRUNC;

type Call = (c_long, Shape, &'static [Condition]);

/// The calls of all architectures, the most frequent first.
const CALLS: &[Call] = &[
    (libc::SYS_write, Write(0), &[]),
    (libc::SYS_writev, Write(0), &[]),
    (libc::SYS_sendto, SendTo, &[Lacks(3, UNREPORTED)]),
    (libc::SYS_sendmsg, SendMessage, &[Lacks(2, UNREPORTED)]),
    (libc::SYS_sendmmsg, SendMessage, &[]),
    (libc::SYS_pwrite64, Write(0), &[]),
    (libc::SYS_pwritev, Write(0), &[]),
    (libc::SYS_pwritev2, Write(0), &[]),
    (libc::SYS_sendfile, Write(0), &[]),
    (libc::SYS_splice, Write(2), &[]),
    (libc::SYS_copy_file_range, Write(2), &[]),
    (libc::SYS_fsync, File(CallKind::Fsync, Fd(0)), &[]),
    (libc::SYS_fdatasync, File(CallKind::Fsync, Fd(0)), &[]),
    (SYS_sync_file_range, File(CallKind::Fsync, Fd(0)), &[]),
    (libc::SYS_msync, SyncMapped, &[Has(2, libc::MS_SYNC)]),
    (libc::SYS_io_submit, Submit, &[]),
    (libc::SYS_openat, Open(PathAt(0), 2), &[Has(2, CHANGING)]),
    (libc::SYS_openat2, OpenHow, &[]),
    (SYS_renameat, Rename(PathAt(0), PathAt(2)), &[]),
    (libc::SYS_renameat2, Rename(PathAt(0), PathAt(2)), &[]),
    (libc::SYS_linkat, File(CallKind::Link, PathAt(2)), &[]),
    (libc::SYS_symlinkat, File(CallKind::Link, PathAt(1)), &[]),
    (libc::SYS_unlinkat, File(CallKind::Unlink, PathAt(0)), &[]),
    (libc::SYS_mkdirat, File(CallKind::Mkdir, PathAt(0)), &[]),
    (libc::SYS_truncate, File(CallKind::Truncate, Path(0)), &[]),
    (libc::SYS_ftruncate, File(CallKind::Truncate, Fd(0)), &[]),
    (libc::SYS_fallocate, File(CallKind::Fallocate, Fd(0)), &[]),
    (
        libc::SYS_mmap,
        Map,
        &[Has(2, libc::PROT_WRITE), Has(3, libc::MAP_SHARED), Lacks(3, libc::MAP_ANONYMOUS)],
    ),
    (ring::SETUP.number, Ring, ring::SETUP.conditions),
    (ring::ENTER.number, Ring, ring::ENTER.conditions),
    (libc::SYS_bind, Bind, &[]),
];

/// The calls that the kernel does not pass on to a FUSE file system.
const SYNCS: &[Call] = &[(libc::SYS_sync, SyncAll, &[]), (libc::SYS_syncfs, SyncFileSystem, &[])];

/// The calls that newer architectures have replaced by those with a directory descriptor.
#[cfg(target_arch = "x86_64")]
const OLDER_CALLS: &[Call] = &[
    (libc::SYS_open, Open(Path(0), 1), &[Has(1, CHANGING)]),
    (libc::SYS_creat, File(CallKind::Create, Path(0)), &[]),
    (libc::SYS_rename, Rename(Path(0), Path(1)), &[]),
    (libc::SYS_link, File(CallKind::Link, Path(1)), &[]),
    (libc::SYS_symlink, File(CallKind::Link, Path(1)), &[]),
    (libc::SYS_unlink, File(CallKind::Unlink, Path(0)), &[]),
    (libc::SYS_rmdir, File(CallKind::Unlink, Path(0)), &[]),
    (libc::SYS_mkdir, File(CallKind::Mkdir, Path(0)), &[]),
];
#[cfg(not(target_arch = "x86_64"))]
const OLDER_CALLS: &[Call] = &[];

/// The rules that report these calls.
pub(super) fn rules() -> Vec<Rule> {
    all().map(rule).chain([eviction::RULE, refused::IOCTL]).collect()
}

/// The rules that report only the calls that do not reach a FUSE disk.
pub(super) fn sync_rules() -> Vec<Rule> {
    SYNCS.iter().map(rule).chain([eviction::RULE, refused::IOCTL, refused::FALLOCATE]).collect()
}

fn all() -> impl Iterator<Item = &'static Call> {
    CALLS.iter().chain(OLDER_CALLS).chain(SYNCS)
}

fn rule(&(number, _, conditions): &Call) -> Rule {
    Rule { number, conditions }
}

/// The shape of the call with this number.
pub(super) fn shape(number: c_long) -> Option<Shape> {
    all().find(|call| call.0 == number).map(|call| call.1)
}
