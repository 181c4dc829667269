//! Messages from supervisors to the controller: datagrams on a socket. The kernel adds the sender's
//! pid, translated for the controller, whatever namespace the sender is in. There are no messages
//! in the other direction: when the controller closes its half, the whole node is killed.

use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::socket::{
    AddressFamily, ControlMessageOwned, MsgFlags, Shutdown, SockFlag, SockType, recvmsg, send,
    setsockopt, shutdown, socketpair, sockopt,
};
use nix::unistd::Pid;
use serde::{Deserialize, Serialize};

use crate::network::Destination;

/// The longest message in bytes; longer notes are truncated.
const MAX_MESSAGE_BYTES: usize = 4 << 10;

/// A message from a supervisor, or from the process it is about to turn into a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum SupervisorEvent {
    /// The sender is the init process: the parent of the node's processes.
    Init,
    /// The start is being delayed.
    Delayed,
    /// The sender is about to become the node's main process.
    Main,
    /// The main process runs.
    Started,
    /// A problem that does not prevent the node from running.
    Note(String),
    /// The node connects or sends to this.
    Connects(Destination),
    /// The node cannot be started.
    Failed(LaunchError),
    /// The main process exited successfully and left others running: the node continues to run.
    Daemonised,
    /// The node ended; the wait status of its main process.
    Ended(i32),
}

/// A step that failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LaunchError {
    /// The step that failed.
    pub(super) step: String,
    /// The error message.
    pub(super) error: String,
    /// The kernel's error number.
    pub(super) errno: Option<i32>,
}

impl LaunchError {
    /// A failure of `step`, for use in `map_err`.
    pub(super) fn at_step<E: Into<io::Error>>(
        step: impl Into<String>,
    ) -> impl FnOnce(E) -> LaunchError {
        let step = step.into();
        |error| {
            let error = error.into();
            let errno = error.raw_os_error();
            let words = errno
                .map_or_else(|| error.to_string(), |n| Errno::from_raw(n).desc().to_lowercase());
            // Paths may be longer than a message.
            let short = |text: String| text.chars().take(300).collect();
            LaunchError { step: short(step), error: short(words), errno }
        }
    }
}

impl From<LaunchError> for io::Error {
    fn from(failure: LaunchError) -> io::Error {
        let kind =
            failure.errno.map_or(io::ErrorKind::Other, |n| io::Error::from_raw_os_error(n).kind());
        io::Error::new(kind, format!("{}: {}", failure.step, failure.error))
    }
}

/// Creates the two ends of a connection: the controller's and the supervisor's.
pub(super) fn pair() -> io::Result<(EventReceiver, OwnedFd)> {
    let (receiver, sender) =
        socketpair(AddressFamily::Unix, SockType::SeqPacket, None, SockFlag::SOCK_CLOEXEC)?;
    setsockopt(&receiver, sockopt::PassCred, &true)?;
    Ok((EventReceiver(receiver), sender))
}

/// The controller's end.
#[derive(Debug)]
pub(super) struct EventReceiver(OwnedFd);

impl EventReceiver {
    /// Receives the next message and the pid of its sender; `None` if the connection is closed.
    ///
    /// # Errors
    /// If no message arrives before `deadline`, or it cannot be parsed.
    pub(super) fn receive(
        &self,
        deadline: Option<Instant>,
    ) -> io::Result<Option<(SupervisorEvent, Pid)>> {
        let mut buffer = [0; MAX_MESSAGE_BYTES];
        let mut space = nix::cmsg_space!(libc::ucred);
        let length;
        let mut sender = None;
        loop {
            let left = deadline.map(|d| d.saturating_duration_since(Instant::now()));
            let timeout = match left {
                None => PollTimeout::NONE,
                Some(left) => {
                    // Rounded up, so that the last fraction is not a busy loop.
                    let left = left + Duration::from_micros(999);
                    PollTimeout::try_from(left).unwrap_or(PollTimeout::MAX)
                }
            };
            match poll(&mut [PollFd::new(self.0.as_fd(), PollFlags::POLLIN)], timeout) {
                Ok(0) if left.is_some_and(|l| l.is_zero()) => {
                    return Err(io::ErrorKind::TimedOut.into());
                }
                Ok(0) | Err(Errno::EINTR) => continue,
                Ok(_) => {}
                Err(errno) => return Err(errno.into()),
            }
            let mut parts = [io::IoSliceMut::new(&mut buffer)];
            let fd = self.0.as_raw_fd();
            match recvmsg::<()>(fd, &mut parts, Some(&mut space), MsgFlags::empty()) {
                Ok(message) => {
                    length = message.bytes;
                    for control in message.cmsgs()? {
                        if let ControlMessageOwned::ScmCredentials(credentials) = control {
                            sender = Some(Pid::from_raw(credentials.pid()));
                        }
                    }
                    break;
                }
                Err(Errno::EINTR) => {}
                // A supervisor that ends with unread data in its socket resets the connection.
                Err(Errno::ECONNRESET) => return Ok(None),
                Err(errno) => return Err(errno.into()),
            }
        }
        if length == 0 {
            return Ok(None);
        }
        let event = serde_json::from_slice(&buffer[..length])?;
        let sender =
            sender.ok_or_else(|| io::Error::other("message without sender credentials"))?;
        Ok(Some((event, sender)))
    }

    /// Requests that the whole node is killed.
    pub(super) fn request_kill(&self) {
        // It fails only if the supervisor is gone already.
        let _ = shutdown(self.0.as_raw_fd(), Shutdown::Write);
    }
}

/// The supervisor's end.
#[derive(Debug)]
pub(super) struct EventSender(OwnedFd);

impl EventSender {
    pub(super) fn new(fd: OwnedFd) -> EventSender {
        EventSender(fd)
    }

    /// Sends a message. A closed connection is not a failure: the process that watches this socket
    /// notices the end of the controller.
    pub(super) fn send(&self, event: &SupervisorEvent) {
        let cut;
        let event = match event {
            SupervisorEvent::Note(words) if words.len() > MAX_MESSAGE_BYTES / 8 => {
                cut = SupervisorEvent::Note(words.chars().take(MAX_MESSAGE_BYTES / 8).collect());
                &cut
            }
            event => event,
        };
        let bytes = serde_json::to_vec(event).unwrap_or_default();
        while let Err(Errno::EINTR) = send(self.0.as_raw_fd(), &bytes, MsgFlags::MSG_NOSIGNAL) {}
    }
}

impl AsFd for EventSender {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_arrive_in_order_and_signed_and_the_end_is_heard() {
        let (receiver, sender) = pair().unwrap();
        let sender = EventSender::new(sender);
        let soon = Some(Instant::now() + Duration::from_millis(5));
        assert_eq!(receiver.receive(soon).unwrap_err().kind(), io::ErrorKind::TimedOut);
        sender.send(&SupervisorEvent::Init);
        sender.send(&SupervisorEvent::Note("ü".repeat(MAX_MESSAGE_BYTES)));
        assert_eq!(
            receiver.receive(None).unwrap(),
            Some((SupervisorEvent::Init, nix::unistd::getpid()))
        );
        assert!(
            matches!(receiver.receive(None).unwrap(), Some((SupervisorEvent::Note(n), _)) if n.len() >= 512)
        );
        receiver.request_kill();
        drop(sender);
        assert_eq!(receiver.receive(None).unwrap(), None);
    }
}
