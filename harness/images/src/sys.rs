//! The system calls that `nix` does not wrap.

use std::ffi::CStr;
use std::io;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::process::CommandExt;
use std::process::Command;

/// Sets an extended attribute.
pub(crate) fn set_attribute(file: impl AsFd, name: &CStr, value: &[u8]) -> io::Result<()> {
    let fd = file.as_fd().as_raw_fd();
    // SAFETY: the descriptor is open, `name` ends with a zero, and `value` has the given length.
    let result =
        unsafe { libc::fsetxattr(fd, name.as_ptr(), value.as_ptr().cast(), value.len(), 0) };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Makes the command start in its own session, which signals to this process group do not reach.
pub(crate) fn in_new_session(command: &mut Command) -> &mut Command {
    // SAFETY: `setsid` is async-signal-safe, and the closure does not allocate.
    unsafe { command.pre_exec(|| nix::unistd::setsid().map(drop).map_err(io::Error::from)) }
}

/// The value of an extended attribute, if the file has it.
#[cfg(test)]
pub(crate) fn attribute(path: &std::path::Path, name: &CStr) -> Option<Vec<u8>> {
    let file = std::fs::File::open(path).unwrap();
    let (fd, mut value) = (file.as_raw_fd(), [0u8; 64]);
    // SAFETY: the descriptor is open, `name` ends with a zero, and `value` has the given length.
    let size = unsafe { libc::fgetxattr(fd, name.as_ptr(), value.as_mut_ptr().cast(), 64) };
    Some(value[..usize::try_from(size).ok()?].to_vec())
}
