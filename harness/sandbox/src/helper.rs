//! [`Helper`]: a process that answers the controller's questions, one line each, and ends with the
//! controller. It runs on this machine, or on another one behind `ssh`.

pub(crate) mod tools;

use std::fs::File;
use std::io::{self, BufRead, BufReader, Write};
use std::net::Shutdown;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::sync::{Mutex, mpsc};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::task;
use crate::task::lock;

/// How long the helper may take to answer.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// How long the helper may take to exit on its own.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);

/// A running helper. It is ended when this is dropped.
#[derive(Debug)]
pub(crate) struct Helper {
    socket: Mutex<BufReader<UnixStream>>,
    pid: i32,
    reaper: Option<std::thread::JoinHandle<()>>,
}

impl Helper {
    /// Starts `command`, with a connection to this process as its standard input and output. What
    /// it prints to its standard error is appended to `log`.
    pub(crate) fn start(mut command: Command, log: &Path) -> io::Result<Helper> {
        let (ours, theirs) = UnixStream::pair()?;
        let log = File::options().append(true).create(true).open(log)?;
        let (sender, receiver) = mpsc::channel();
        command.stdin(OwnedFd::from(theirs.try_clone()?)).stdout(OwnedFd::from(theirs)).stderr(log);
        bind(&mut command);
        // The kernel sends the parent-death signal when the thread that started the helper exits,
        // so this thread must outlive it.
        let reaper = task::spawn_thread("helper", move || {
            let child = command.spawn();
            // Close our copy of the helper's end of the socket, or we never see the end of the
            // stream when the helper dies.
            drop(command);
            match child {
                Ok(mut child) => {
                    let pid = child.id().cast_signed();
                    let delivered = sender.send(Ok(pid)).is_ok();
                    if !delivered {
                        let _ = child.kill();
                    }
                    if let Err(error) = child.wait() {
                        tracing::warn!(%error, pid, "a helper may be left");
                    }
                }
                Err(error) => drop(sender.send(Err(error))),
            }
        })?;
        let gone = || io::Error::other("the thread of the helper is gone");
        let pid = receiver.recv().map_err(|_| gone())??;
        ours.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
        ours.set_write_timeout(Some(RESPONSE_TIMEOUT))?;
        Ok(Helper { socket: Mutex::new(BufReader::new(ours)), pid, reaper: Some(reaper) })
    }

    /// The ID of its process on this machine.
    pub(crate) fn pid(&self) -> i32 {
        self.pid
    }

    /// Sends a line and returns the line that answers it.
    pub(crate) fn ask(&self, request: &str) -> io::Result<String> {
        let mut socket = lock(&self.socket);
        socket.get_ref().write_all(format!("{request}\n").as_bytes())?;
        let mut answer = String::new();
        if socket.read_line(&mut answer)? == 0 {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the helper is gone"));
        }
        answer.truncate(answer.trim_end().len());
        Ok(answer)
    }

    /// Ends the helper and waits until it is gone.
    pub(crate) fn end(&mut self) {
        let Some(reaper) = self.reaper.take() else { return };
        // The helper exits when its input ends.
        if let Err(error) = lock(&self.socket).get_ref().shutdown(Shutdown::Both) {
            tracing::debug!(%error, pid = self.pid, "the helper was gone already");
        }
        let since = Instant::now();
        while !reaper.is_finished() && since.elapsed() < EXIT_TIMEOUT {
            std::thread::sleep(Duration::from_millis(1));
        }
        // Until the reaper thread has reaped the helper, the kernel does not reuse its process ID.
        if !reaper.is_finished()
            && let Err(error) = kill(Pid::from_raw(self.pid), Signal::SIGKILL)
        {
            tracing::warn!(%error, pid = self.pid, "a helper cannot be killed");
        }
        if reaper.join().is_err() {
            tracing::warn!(pid = self.pid, "a helper may be left");
        }
    }
}

impl Drop for Helper {
    fn drop(&mut self) {
        self.end();
    }
}

/// Makes the kernel kill the child when the thread that started it exits.
fn bind(command: &mut Command) {
    let parent = nix::unistd::getpid().as_raw();
    // SAFETY: between fork and exec only async-signal-safe calls are made: setsid, prctl, getppid
    // and _exit; nothing allocates, no lock is taken.
    unsafe {
        command.pre_exec(move || {
            // Ctrl-C in a terminal must reach the controller only.
            libc::setsid();
            crate::caps::keep_across_exec()?;
            libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
            if libc::getppid() != parent {
                libc::_exit(1);
            }
            Ok(())
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_helper_answers_until_it_is_dropped() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        let mut command = Command::new("sh");
        command.args(["-c", "while read -r l; do echo \"$l $l\"; echo \"$l\" >&2; done"]);
        let helper = Helper::start(command, &log).unwrap();
        assert_eq!(helper.ask("a").unwrap(), "a a");
        assert_eq!(helper.ask("b").unwrap(), "b b");
        let pid = Pid::from_raw(helper.pid());
        drop(helper);
        assert!(kill(pid, None).is_err(), "it is gone");
        assert_eq!(std::fs::read_to_string(&log).unwrap(), "a\nb\n");
    }

    #[test]
    fn a_helper_that_ends_is_reported() {
        let dir = tempfile::tempdir().unwrap();
        let helper = Helper::start(Command::new("true"), &dir.path().join("log")).unwrap();
        assert!(helper.ask("a").is_err());
    }
}
