//! `POSIX_FADV_DONTNEED`, which the kernel does not pass on to a FUSE disk. Programs use it after a
//! failed `fsync`, to read what the disk really has.

use std::ops::Range;
use std::os::unix::fs::MetadataExt;

use libc::{POSIX_FADV_DONTNEED, c_long};
use nix::unistd::Pid;

use crate::seccomp::Condition::{Has, Lacks};
use crate::seccomp::Rule;

// The crate libc lacks this number for aarch64 with glibc.
const FADVISE: c_long = if cfg!(target_arch = "x86_64") { 221 } else { 223 };

/// Reports that advice, and no other.
pub(super) const RULE: Rule = Rule {
    number: FADVISE,
    conditions: &[Has(3, POSIX_FADV_DONTNEED), Lacks(3, !POSIX_FADV_DONTNEED)],
};

/// The inode number and the bytes that a call of this rule names; `None` if it is invalid.
pub(super) fn target(thread: Pid, args: [u64; 6]) -> Option<(u64, Range<u64>)> {
    let [fd, start, length, ..] = args;
    let file = std::fs::metadata(format!("/proc/{thread}/fd/{}", fd as i32)).ok()?;
    Some((file.ino(), start..if length == 0 { u64::MAX } else { start.checked_add(length)? }))
}
