//! [`Socket`]: a connection to the packet filter of the network namespace that it was opened in.
//! The kernel deletes a table created with the owner flag when the socket closes.

use std::os::fd::{AsRawFd, OwnedFd};

use nix::errno::Errno;
use nix::sys::socket::sockopt::{SndBuf, SndBufForce};
use nix::sys::socket::{
    AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, recv, send, setsockopt, socket,
};

use super::message::{Messages, replies};

/// The maximum size of a batch in bytes: a new table for the maximum number of nodes.
const BATCH: usize = 16 << 20;

/// An open netlink socket.
#[derive(Debug)]
pub(super) struct Socket {
    fd: OwnedFd,
}

impl Socket {
    /// Opens a socket.
    ///
    /// # Errors
    /// If this kernel has no packet filter.
    pub(super) fn open() -> Result<Socket, Errno> {
        let flags = SockFlag::SOCK_CLOEXEC;
        let protocol = SockProtocol::NetlinkNetFilter;
        let fd = socket(AddressFamily::Netlink, SockType::Raw, flags, protocol)?;
        // Without privileges outside of a user namespace the buffer stays small, which limits the
        // size of tables.
        if setsockopt(&fd, SndBufForce, &BATCH).is_err() {
            setsockopt(&fd, SndBuf, &BATCH)?;
        }
        Ok(Socket { fd })
    }

    /// Applies a batch, completely or not at all.
    ///
    /// # Errors
    /// The error of the kernel for the first command that it rejects.
    pub(super) fn commit(&self, batch: &Messages) -> Result<(), Errno> {
        self.send(batch)?;
        // The kernel has already answered when `send` returns, with an acknowledgement or with
        // errors.
        let mut refusal = None;
        let mut acknowledged = false;
        self.receive(|answer| match answer.error {
            Some(0) => acknowledged |= answer.about + 1 == batch.count(),
            Some(code) => refusal = refusal.or(Some(Errno::from_raw(code))),
            None => {}
        })?;
        match refusal {
            Some(refusal) => Err(refusal),
            None if acknowledged => Ok(()),
            None => Err(Errno::EBADMSG),
        }
    }

    /// Sends a query and passes the attributes of the answer to `read`.
    ///
    /// # Errors
    /// The error of the kernel.
    pub(super) fn ask<T>(
        &self,
        query: &Messages,
        read: impl Fn(&[u8]) -> Option<T>,
    ) -> Result<T, Errno> {
        self.send(query)?;
        let mut answered = Err(Errno::EBADMSG);
        self.receive(|answer| match answer.error {
            Some(0) => {}
            Some(code) => answered = Err(Errno::from_raw(code)),
            None => answered = read(answer.attributes).ok_or(Errno::EBADMSG),
        })?;
        answered
    }

    fn send(&self, messages: &Messages) -> Result<(), Errno> {
        loop {
            match send(self.fd.as_raw_fd(), messages.as_bytes(), MsgFlags::empty()) {
                Ok(_) => return Ok(()),
                Err(Errno::EINTR) => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// Reads all pending messages.
    fn receive(&self, mut handle: impl FnMut(super::message::Reply<'_>)) -> Result<(), Errno> {
        let mut buffer = vec![0_u8; 64 << 10];
        loop {
            match recv(self.fd.as_raw_fd(), &mut buffer, MsgFlags::MSG_DONTWAIT) {
                Ok(length) => replies(&buffer[..length]).for_each(&mut handle),
                Err(Errno::EAGAIN) => return Ok(()),
                Err(Errno::EINTR) => {}
                Err(error) => return Err(error),
            }
        }
    }
}
