//! [`Output`]: the start and the end of what the program of a model writes to standard error.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::os::fd::{AsFd, OwnedFd};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use danso_sandbox::task;
use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

/// The bytes kept from the start, and from the end.
const KEPT: usize = 1_500;
const GAP: &[u8] = b"\n...\n";

/// The most that a pipe holds, in bytes, unless root raises the limit.
const PIPE_CAPACITY: u64 = 1 << 20;

/// A pipe that a thread reads, so that the program never waits for it.
#[derive(Clone)]
pub(super) struct Output(Arc<(File, Mutex<Received>)>);

#[derive(Default)]
struct Received {
    bytes: Vec<u8>,
    has_ended: bool,
}

impl Output {
    pub(super) fn collect(pipe: OwnedFd) -> io::Result<Output> {
        fcntl(&pipe, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        let output = Output(Arc::new((pipe.into(), Mutex::default())));
        let reader = output.clone();
        task::spawn_thread("model output", move || while reader.wait() && !reader.has_ended() {})?;
        Ok(output)
    }

    /// It includes what was written before this call, however late the thread is.
    pub(super) fn text(&self) -> String {
        String::from_utf8_lossy(&self.receive().bytes).trim_end().to_owned()
    }

    pub(super) fn has_ended(&self) -> bool {
        self.receive().has_ended
    }

    /// Waits for more. Returns whether that is possible.
    fn wait(&self) -> bool {
        let (pipe, _) = &*self.0;
        let ready = poll(&mut [PollFd::new(pipe.as_fd(), PollFlags::POLLIN)], PollTimeout::NONE);
        matches!(ready, Ok(_) | Err(Errno::EINTR))
    }

    /// Reads what is in the pipe now.
    fn receive(&self) -> MutexGuard<'_, Received> {
        let (pipe, received) = &*self.0;
        let mut received = received.lock().unwrap_or_else(PoisonError::into_inner);
        received.has_ended = match pipe.take(PIPE_CAPACITY).read_to_end(&mut received.bytes) {
            Ok(read) => (read as u64) < PIPE_CAPACITY,
            Err(error) => error.kind() != ErrorKind::WouldBlock,
        };
        if received.bytes.len() > 2 * KEPT + GAP.len() {
            let end = received.bytes.len() - KEPT;
            received.bytes.splice(KEPT..end, GAP.iter().copied());
        }
        received
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn the_text_ends_with_the_last_write() {
        let (reader, mut writer) = io::pipe().unwrap();
        let output = Output::collect(reader.into()).unwrap();
        writer.write_all(&vec![b'x'; 3 << 20]).unwrap();
        for line in 0..1_000 {
            writeln!(writer, "{line}").unwrap();
            let text = output.text();
            assert!(text.starts_with('x') && text.ends_with(&line.to_string()), "{text}");
            assert!(text.len() <= 2 * KEPT + GAP.len() && !output.has_ended());
        }
    }
}
