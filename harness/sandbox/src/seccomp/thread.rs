//! The memory and the descriptors of another process.

use std::io::{self, IoSlice, IoSliceMut};
use std::net::SocketAddr;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};

use nix::errno::Errno;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;

/// Fills `bytes` from the memory of a thread.
pub(crate) fn read(thread: Pid, address: u64, bytes: &mut [u8]) -> io::Result<()> {
    let remote = RemoteIoVec { base: address as usize, len: bytes.len() };
    let read = process_vm_readv(thread, &mut [IoSliceMut::new(bytes)], &[remote])?;
    if read == remote.len { Ok(()) } else { Err(Errno::EFAULT.into()) }
}

/// Writes to its memory.
pub(crate) fn write(thread: Pid, address: u64, bytes: &[u8]) -> io::Result<()> {
    let remote = RemoteIoVec { base: address as usize, len: bytes.len() };
    let written = process_vm_writev(thread, &[IoSlice::new(bytes)], &[remote])?;
    if written == remote.len { Ok(()) } else { Err(Errno::EFAULT.into()) }
}

/// Reads numbers of eight bytes.
pub(crate) fn read_words<const N: usize>(thread: Pid, address: u64) -> io::Result<[u64; N]> {
    let mut words = [[0; 8]; N];
    read(thread, address, words.as_flattened_mut())?;
    Ok(words.map(u64::from_ne_bytes))
}

/// Writes such numbers.
pub(crate) fn write_words<const N: usize>(
    thread: Pid,
    address: u64,
    words: [u64; N],
) -> io::Result<()> {
    write(thread, address, words.map(u64::to_ne_bytes).as_flattened())
}

/// Reads a `struct sockaddr`; `None` unless it is an internet address.
pub(crate) fn read_socket_address(
    thread: Pid,
    address: u64,
    length: u64,
) -> io::Result<Option<SocketAddr>> {
    if address == 0 {
        return Ok(None);
    }
    // `struct sockaddr_in6` without its scope, or `struct sockaddr_in`.
    let mut bytes = [0; 24];
    read(thread, address, &mut bytes[..(length as u32).min(24) as usize])?;
    let [family_0, family_1, port_0, port_1, a, b, c, d, v6 @ ..] = bytes;
    let port = u16::from_be_bytes([port_0, port_1]);
    Ok(match u16::from_ne_bytes([family_0, family_1]).into() {
        libc::AF_INET => Some(([a, b, c, d], port).into()),
        libc::AF_INET6 => Some((v6, port).into()),
        _ => None,
    })
}

/// A copy of a descriptor of a process.
pub(crate) fn duplicate(process: Pid, fd: RawFd) -> io::Result<OwnedFd> {
    let owned = |fd: libc::c_long| {
        // SAFETY: the kernel has just created this descriptor, and nothing else owns it.
        Errno::result(fd).map(|fd| unsafe { OwnedFd::from_raw_fd(fd as i32) })
    };
    // SAFETY: both calls take numbers only.
    let process = owned(unsafe { libc::syscall(libc::SYS_pidfd_open, process.as_raw(), 0) })?;
    Ok(owned(unsafe { libc::syscall(libc::SYS_pidfd_getfd, process.as_raw_fd(), fd, 0) })?)
}

/// Whether an error means that danso may not inspect the process.
pub(crate) fn is_refusal(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(libc::EPERM | libc::EACCES | libc::ENOSYS))
}
