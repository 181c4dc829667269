//! [`Launch`]: gives a process its clock at its first `execve`, and its children at theirs.
//!
//! The parent must have only one thread, or do all of this on one thread whose children no other
//! thread waits for: it forks, calls [`Launch::in_child`] in the child just before `execve`, and
//! [`Launch::in_parent`] in itself. From then on it polls the listener and calls
//! [`ExecFollower::handle`](super::exec::ExecFollower::handle) whenever it is readable.
//!
//! A child that cannot install the filter requests tracing instead: its first `execve` is
//! intercepted, later ones are not.

use std::io;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;

use nix::sys::ptrace;
use nix::sys::signal::Signal;
use nix::sys::wait::WaitStatus;
use nix::unistd::Pid;

use super::error::PatchError;
use super::exec::{self, ExecFollower};
use super::page::Page;
use super::patch::{Method, detach, patch};
use super::tracee::stop;
use super::wait_kinds::Untranslated;
use super::waits::Translator;
use crate::seccomp::handover::{receive, send};
use crate::seccomp::{Filter, Listener, Rule, can_resume_calls};

/// A process about to be started with a separate clock.
#[derive(Debug)]
pub struct Launch {
    page: PathBuf,
    best: Method,
    filter: Option<Filter>,
    translator: Translator,
    /// Whether the filter may be one whose calls a signal cancels, if no better one is available.
    may_interrupt: bool,
    /// The child's end of the socket pair, and ours.
    ends: (UnixStream, UnixStream),
}

/// The result of a launch.
#[derive(Debug)]
pub struct Launched {
    /// How the process was patched.
    pub method: Method,
    /// Intercepts later `execve` calls in the process tree; without it, programs started by them
    /// have true clocks.
    pub follower: Option<ExecFollower>,
    /// Why there is no follower, if one was requested.
    pub unfollowed: Option<io::Error>,
}

impl Launch {
    /// Prepares a launch with the clocks of the page at `page`, an absolute path. With `follow`,
    /// every later `execve` in the process tree is intercepted too.
    ///
    /// # Errors
    /// If the page cannot be opened, or no descriptors are left.
    pub fn new(page: PathBuf, follow: bool) -> io::Result<Launch> {
        let translator = Translator::new(Page::open(&page)?);
        let (may_interrupt, ends) = (can_resume_calls(), UnixStream::pair()?);
        let launch =
            Launch { page, best: Method::Relocate, filter: None, translator, may_interrupt, ends };
        Ok(if follow { launch.reporting(&[], true) } else { launch })
    }

    /// Lets the filter report these calls too. The caller must answer them, and pass the others to
    /// the [`ExecFollower`]. `may_interrupt` says whether a signal may cancel them.
    #[must_use]
    pub(crate) fn reporting(self, rules: &[Rule], may_interrupt: bool) -> Launch {
        let filter = Some(Filter::new(&[rules, &exec::RULES, &self.translator.rules()].concat()));
        Launch { filter, may_interrupt: self.may_interrupt && may_interrupt, ..self }
    }

    /// Limits the patch method: no better method than this one is tried.
    #[must_use]
    pub fn best(self, best: Method) -> Launch {
        Launch { best, ..self }
    }

    /// To be called in the child, right before `execve` and after everything that changes its
    /// privileges. Makes async-signal-safe calls only.
    ///
    /// # Errors
    /// If the child can be neither filtered nor traced. Then it must not continue.
    pub fn in_child(&self) -> io::Result<()> {
        let to = self.ends.0.as_raw_fd();
        let mut errno = 0;
        if let Some(filter) = &self.filter {
            let mut installed = filter.install();
            if installed.is_err() && self.may_interrupt {
                // With a listener, an error number means that it is of this kind.
                (errno, installed) = (libc::EINTR, filter.install_interruptible());
            }
            match installed {
                Ok(listener) => {
                    let sent = send(to, errno, Some(listener.as_raw_fd()));
                    // The child must not keep its copy of the descriptor.
                    drop(listener);
                    return sent;
                }
                Err(error) => errno = error.raw_os_error().unwrap_or(libc::EIO),
            }
        }
        // SAFETY: this only makes the parent the tracer of this process.
        if unsafe { libc::ptrace(libc::PTRACE_TRACEME, 0, 0, 0) } < 0 {
            return Err(io::Error::last_os_error());
        }
        send(to, errno, None)
    }

    /// To be called in the parent of `pid`, immediately after the fork: waits for its first
    /// `execve`, and returns with the process running and patched.
    ///
    /// # Errors
    /// The reason why the process could not be patched: then it has true clocks, is gone, or was
    /// killed. If `execve` itself failed, the child is [`PatchError::Gone`] or about to be.
    pub fn in_parent(self, pid: Pid) -> Result<Launched, PatchError> {
        let Launch { page, best, filter, mut translator, ends: (theirs, ours), .. } = self;
        // Close our copy of the child's end, so that the stream ends if the child dies before it
        // sends.
        drop(theirs);
        let (errno, listener) = match receive(ours.as_fd()) {
            Ok(received) => received,
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                return Err(PatchError::Gone(pid));
            }
            Err(error) => return Err(PatchError::Refused { step: "its listener", error }),
        };
        if let Some(listener) = listener {
            let mut follower =
                ExecFollower::new(Listener::new(listener), page, best, errno != 0, translator);
            let method = exec::first(&mut follower, pid)?;
            return Ok(Launched { method, follower: Some(follower), unfollowed: None });
        }
        translator.report(Untranslated::Unseen);
        // Pass on other signals that arrive in the meantime.
        while let WaitStatus::Stopped(_, signal) = stop(pid)?
            && signal != Signal::SIGTRAP
        {
            ptrace::cont(pid, signal)
                .map_err(|e| PatchError::new(pid, "passing a signal on", e))?;
        }
        let patched = patch(pid, &page, best);
        detach(pid, &patched)?;
        let unfollowed = filter.map(|_| io::Error::from_raw_os_error(errno));
        Ok(Launched { method: patched?, follower: None, unfollowed })
    }
}
