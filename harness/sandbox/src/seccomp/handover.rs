//! Passes a listener from the child that has installed the filter to its parent.

use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::net::UnixStream;

use super::filter::{Filter, UNREPORTED};

/// Installs `filter` and sends its listener, or the reason why there is none, to the parent.
/// Async-signal-safe.
pub(crate) fn install_and_send(filter: &Filter, to: &UnixStream) -> io::Result<()> {
    match filter.install() {
        Ok(listener) => send(to.as_raw_fd(), 0, Some(listener.as_raw_fd())),
        Err(error) => send(to.as_raw_fd(), error.raw_os_error().unwrap_or(libc::EIO), None),
    }
}

/// Space for one descriptor in a control message, aligned for its header.
#[repr(C, align(8))]
struct Control([u8; 64]);

fn message(byte: &mut i32, control: Option<&mut Control>) -> (libc::msghdr, libc::iovec) {
    // SAFETY: all zero is a valid msghdr: no name, no buffers, no control.
    let mut header: libc::msghdr = unsafe { std::mem::zeroed() };
    let part = libc::iovec { iov_base: std::ptr::from_mut(byte).cast(), iov_len: 4 };
    if let Some(control) = control {
        header.msg_control = control.0.as_mut_ptr().cast();
        // SAFETY: this only computes a size.
        header.msg_controllen = unsafe { libc::CMSG_SPACE(4) } as usize;
    }
    (header, part)
}

/// Sends an error number and optionally a descriptor. Async-signal-safe.
pub(crate) fn send(to: RawFd, mut errno: i32, fd: Option<RawFd>) -> io::Result<()> {
    let mut control = Control([0; 64]);
    let (mut header, mut part) = message(&mut errno, fd.map(|_| &mut control));
    (header.msg_iov, header.msg_iovlen) = (&raw mut part, 1);
    if let Some(fd) = fd {
        // SAFETY: the control buffer is aligned and large enough for one header and one descriptor,
        // as computed by CMSG_SPACE.
        unsafe {
            let first = libc::CMSG_FIRSTHDR(&raw const header);
            (*first).cmsg_level = libc::SOL_SOCKET;
            (*first).cmsg_type = libc::SCM_RIGHTS;
            (*first).cmsg_len = libc::CMSG_LEN(4) as usize;
            std::ptr::copy_nonoverlapping((&raw const fd).cast(), libc::CMSG_DATA(first), 4);
        }
    }
    // SAFETY: everything the header points to is valid until the call returns.
    if unsafe { libc::sendmsg(to, &raw const header, libc::MSG_NOSIGNAL | UNREPORTED) } < 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(())
}

/// Receives the message of [`send`].
pub(crate) fn receive(from: BorrowedFd<'_>) -> io::Result<(i32, Option<OwnedFd>)> {
    let mut errno = 0;
    let mut control = Control([0; 64]);
    let (mut header, mut part) = message(&mut errno, Some(&mut control));
    (header.msg_iov, header.msg_iovlen) = (&raw mut part, 1);
    let received = loop {
        // SAFETY: everything the header points to is valid until the call returns.
        let received =
            unsafe { libc::recvmsg(from.as_raw_fd(), &raw mut header, libc::MSG_CMSG_CLOEXEC) };
        let error = io::Error::last_os_error();
        if received >= 0 || error.kind() != io::ErrorKind::Interrupted {
            break if received < 0 { Err(error) } else { Ok(received) };
        }
    }?;
    if received != 4 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    // SAFETY: the kernel filled the buffers as the header describes; nothing else owns a descriptor
    // that it passed.
    let listener = unsafe {
        let first = libc::CMSG_FIRSTHDR(&raw const header);
        if first.is_null() || (*first).cmsg_type != libc::SCM_RIGHTS {
            None
        } else {
            let mut fd: RawFd = -1;
            std::ptr::copy_nonoverlapping(libc::CMSG_DATA(first), (&raw mut fd).cast(), 4);
            (fd >= 0).then(|| OwnedFd::from_raw_fd(fd))
        }
    };
    Ok((errno, listener))
}
