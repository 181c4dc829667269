//! [`PatchError`]: the errors of tracing and patching a process.

use std::io;

use nix::errno::Errno;
use nix::unistd::Pid;

/// Why a process has no separate clock.
#[derive(Debug, thiserror::Error)]
pub enum PatchError {
    /// The process exited in the meantime, which is not an error of the patch.
    #[error("process {0} ended meanwhile")]
    Gone(Pid),
    /// The kernel refused a step.
    #[error("{step}: {error}")]
    Refused {
        /// The step that failed.
        step: &'static str,
        /// The error of the kernel.
        error: io::Error,
    },
    /// This process does not support patching.
    #[error("{0}")]
    Unfit(String),
    /// The process is half patched, and must not continue.
    #[error("process {pid} cannot be resumed: {reason}")]
    Broken {
        /// The process.
        pid: Pid,
        /// The reason.
        reason: String,
    },
}

impl PatchError {
    pub(super) fn new(pid: Pid, step: &'static str, error: Errno) -> PatchError {
        if error == Errno::ESRCH {
            return PatchError::Gone(pid);
        }
        PatchError::Refused { step, error: error.into() }
    }

    pub(super) fn io(step: &'static str) -> impl FnOnce(io::Error) -> PatchError {
        move |error| PatchError::Refused { step, error }
    }
}
