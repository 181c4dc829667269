//! `danso internal clocked [--in-place] [--first-only] [--node] PAGE PROGRAM ARGS…`: runs a
//! program, and all its descendants, with the clocks of a page. Exits with the status of the
//! program, and the kernel kills the program when this process dies.
//!
//! With `--node` it is the parent of a node on another machine: signals that all processes of the
//! node receive do not end it, and it exits when the last of these processes has ended.

use std::ffi::{CString, OsString};
use std::io;
use std::os::unix::ffi::OsStringExt;
use std::process::ExitCode;

use nix::sys::signal::{SigSet, Signal};
use nix::sys::wait::{WaitStatus, waitpid};
use nix::unistd::{ForkResult, Pid, execvp, fork};

use super::exec::ExecFollower;
use super::follow::follow;
use super::launch::{Launch, Launched};
use super::patch::Method;
use crate::helper::tools::{Args, print_error};

/// Runs the helper. The process must have only one thread.
pub(crate) fn clocked(args: Args) -> ExitCode {
    match run(args.into_iter()) {
        Ok(code) => code,
        Err(reason) => {
            say(&reason);
            ExitCode::from(254)
        }
    }
}

fn say(words: &str) {
    print_error(&format!("clocked: {words}"));
}

fn run(mut args: impl Iterator<Item = OsString>) -> Result<ExitCode, String> {
    let (mut best, mut later, mut node) = (Method::Relocate, true, false);
    let page = loop {
        let word = args.next().ok_or("which page?")?;
        match word.to_str() {
            Some("--in-place") => best = Method::InPlace,
            Some("--first-only") => later = false,
            Some("--node") => node = true,
            _ => break word,
        }
    };
    let command: Result<Vec<CString>, _> = args.map(|a| CString::new(a.into_vec())).collect();
    let command = command.map_err(|_| "an argument contains a NUL")?;
    let program = command.first().ok_or("which program?")?;
    let page = std::path::absolute(page).map_err(|e| format!("the page: {e}"))?;
    let launch = Launch::new(page, later).map_err(|e| e.to_string())?.best(best);
    die_with_parent();
    let unblocked = SigSet::thread_get_mask().map_err(|e| format!("signals: {e}"))?;
    if node {
        SigSet::all().thread_block().map_err(|e| format!("signals: {e}"))?;
    }
    // SAFETY: this process has only one thread, so the child may call any function.
    let pid = match unsafe { fork() }.map_err(|e| format!("fork: {e}"))? {
        ForkResult::Child => {
            die_with_parent();
            let ready = unblocked.thread_set_mask().map_err(io::Error::from);
            let error = match ready.and_then(|()| launch.in_child()) {
                Ok(()) => execvp(program, &command).err().map(|e| e.to_string()),
                Err(error) => Some(error.to_string()),
            };
            say(&format!("{}: {}", program.to_string_lossy(), error.unwrap_or_default()));
            // SAFETY: this ends the current process and has no other effect.
            unsafe { libc::_exit(127) }
        }
        ForkResult::Parent { child } => child,
    };
    let Launched { follower, unfollowed, .. } = match launch.in_parent(pid) {
        Ok(launched) => launched,
        Err(super::PatchError::Gone(_)) => return Ok(reaped(pid)),
        Err(error) => {
            let _ = nix::sys::signal::kill(pid, Signal::SIGKILL);
            // Its status is that of this signal.
            let _ = reaped(pid);
            return Err(error.to_string());
        }
    };
    if let Some(error) = unfollowed {
        say(&format!("later programs have true clocks: {error}"));
    }
    follower.iter().for_each(ExecFollower::lower_latency);
    match follower {
        Some(follower) => follow(follower, Some(pid), node).map_err(|error| error.to_string()),
        None => Ok(reaped(pid)),
    }
}

fn die_with_parent() {
    // SAFETY: this changes a setting of this process only.
    unsafe { libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL) };
}

fn reaped(pid: Pid) -> ExitCode {
    match waitpid(pid, None) {
        Ok(WaitStatus::Exited(_, code)) => ExitCode::from(code as u8),
        Ok(WaitStatus::Signaled(_, signal, _)) => ExitCode::from(128 + signal as u8),
        _ => ExitCode::from(254),
    }
}
