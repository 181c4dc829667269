//! The limit of open files. The controller needs one for each client and connection, so it raises its own.
//! Nodes get the limit that danso was started with, as they would without danso.

use std::io;
use std::sync::OnceLock;

use nix::sys::resource::{Resource, getrlimit, setrlimit};

/// Some programs visit every possible descriptor when they start, and the user's commands inherit the limit.
const MAX_FILES: u64 = 1 << 16;

/// The soft and the hard limit before the first was raised.
static ORIGINAL: OnceLock<(u64, u64)> = OnceLock::new();

/// Raises the soft limit of this process.
///
/// # Errors
/// If the kernel refuses that.
pub fn raise_file_limit() -> io::Result<()> {
    let current = getrlimit(Resource::RLIMIT_NOFILE)?;
    let (soft, hard) = *ORIGINAL.get_or_init(|| current);
    Ok(setrlimit(Resource::RLIMIT_NOFILE, soft.max(hard.min(MAX_FILES)), hard)?)
}

/// The soft limit for nodes, if this process has raised its own.
pub(super) fn original() -> Option<u64> {
    ORIGINAL.get().map(|(soft, _)| *soft)
}
