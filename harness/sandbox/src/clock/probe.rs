//! Whether and how nodes can have separate clocks on this machine: determined by patching a process
//! and reading its clock.
//!
//! The process is this same program, stopped before its first instruction; the reading comes from
//! the patched function itself, called inside the process. Then the process is killed. Where
//! patching is not possible, a program is started with the library preloaded and asked for the
//! time.

use std::io;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use nix::unistd::Pid;

use super::arch;
use super::error::PatchError;
use super::page::{Lines, Page};
use super::patch::{self, Answer, Method};
use super::preload::Library;
use super::skew::now;
use super::tracee::stop;
use crate::{Unavailable, seccomp};

/// The methods to change the clocks of processes, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClockMethod {
    /// Processes are patched, and their vDSO is moved.
    Relocated,
    /// Processes are patched, and their vDSO is overwritten.
    InPlace,
    /// A library is preloaded: does not work for statically linked programs and Go programs.
    Preloaded,
}

/// Whether nodes can have separate clocks on this machine.
///
/// # Errors
/// The obstacle, and how to remove it.
pub fn probe() -> Result<(), Unavailable> {
    way().map(drop)
}

/// The method to change the clocks of processes on this machine; determined once.
///
/// # Errors
/// The obstacle if no method works, and how to remove it.
pub fn way() -> Result<ClockMethod, Unavailable> {
    static FOUND: OnceLock<Result<ClockMethod, Unavailable>> = OnceLock::new();
    FOUND.get_or_init(|| find(true_page)).clone()
}

/// Whether the programs that the first program of a node starts get its clock too.
///
/// # Errors
/// The obstacle, and how to avoid it.
pub fn probe_exec() -> Result<(), Unavailable> {
    if way()? == ClockMethod::Preloaded {
        return Ok(());
    }
    seccomp::probe().map_err(|error| {
        Unavailable::new(
            format!(
                "clock faults reach only the first program of a node, because seccomp \
                 notifications are not available: {error}"
            ),
            "start the server without a script, or run danso where no other program intercepts \
             its system calls (on WSL2: without mirrored networking)",
        )
    })
}

/// One hour, in nanoseconds: the offset of the trial clock.
const PROBE_OFFSET_NS: i64 = 3_600 * 1_000_000_000;

fn true_page() -> io::Result<Page> {
    let mut page = Page::anonymous()?;
    let mut lines = Lines::default();
    lines[libc::CLOCK_REALTIME as usize].offset = PROBE_OFFSET_NS;
    page.publish(&lines);
    Ok(page)
}

fn find(page: impl Fn() -> io::Result<Page>) -> Result<ClockMethod, Unavailable> {
    if !arch::SUPPORTED {
        return Err(Unavailable::new(
            format!("clock faults are not supported on {}", std::env::consts::ARCH),
            "run on x86-64 or aarch64, or choose other faults",
        ));
    }
    let page = page().map_err(|e| no_page(&e))?;
    let mut last = String::new();
    for best in [Method::Relocate, Method::InPlace] {
        let asked = || {
            let asked = witness_by(page.path(), best, libc::CLOCK_REALTIME);
            asked.map(|a| (a.method, a.reading)).map_err(|e| e.to_string())
        };
        match ahead(asked) {
            Ok(Method::Relocate) => return Ok(ClockMethod::Relocated),
            Ok(Method::InPlace) => return Ok(ClockMethod::InPlace),
            Err(reason) => last = reason,
        }
    }
    match preloaded(&page) {
        Ok(()) => Ok(ClockMethod::Preloaded),
        Err(reason) => Err(Unavailable::new(
            format!(
                "processes cannot be patched: {last}; nor can a library be preloaded: {reason}"
            ),
            fix(),
        )),
    }
}

/// Checks that a reading is one hour ahead, and returns the other value of the answer.
fn ahead<T>(ask: impl FnOnce() -> Result<(T, i64), String>) -> Result<T, String> {
    let before = now(libc::CLOCK_REALTIME);
    let (said, reading) = ask()?;
    let after = now(libc::CLOCK_REALTIME);
    if (before + PROBE_OFFSET_NS..=after + PROBE_OFFSET_NS).contains(&reading) {
        return Ok(said);
    }
    Err(format!("a process that should be an hour ahead is ahead by {} ns", reading - before))
}

/// Whether a preloaded library can change the clock of a program. Removes its temporary files.
fn preloaded(page: &Page) -> Result<(), String> {
    let folder = std::env::temp_dir().join(format!("danso-clock-{}", std::process::id()));
    std::fs::create_dir(&folder).map_err(|e| format!("{}: {e}", folder.display()))?;
    let asked = Library::write(&folder).map_err(|e| e.to_string()).and_then(|library| {
        ahead(|| library.witness(page.path()).map(|r| ((), r)).map_err(|e| e.to_string()))
    });
    let removed = std::fs::remove_dir_all(&folder);
    asked.and_then(|()| removed.map_err(|e| format!("{}: {e}", folder.display())))
}

fn no_page(error: &io::Error) -> Unavailable {
    Unavailable::new(format!("no shared memory: {error}"), "allow memfd_create")
}

/// Which permission to grant, based on the settings of this machine.
fn fix() -> String {
    let scope = std::fs::read_to_string("/proc/sys/kernel/yama/ptrace_scope");
    match scope.unwrap_or_default().trim() {
        "2" => "set kernel.yama.ptrace_scope to 1 or give danso CAP_SYS_PTRACE".to_owned(),
        "3" => "boot with kernel.yama.ptrace_scope below 3".to_owned(),
        _ => "allow ptrace of own children (a container needs --cap-add SYS_PTRACE, or a seccomp profile that allows ptrace)".to_owned(),
    }
}

/// Starts a process with the clocks of the page at `page` and returns how many nanoseconds its
/// clock `clock` is ahead of the machine's, within some microseconds: the reading that any process
/// of that node would get if it started now. Blocks for a few milliseconds.
///
/// # Errors
/// If no such process can be started.
pub fn witness(page: &Path, clock: libc::clockid_t) -> Result<i64, PatchError> {
    witness_by(page, Method::Relocate, clock).map(|answer| answer.reading - answer.asked)
}

fn witness_by(page: &Path, best: Method, clock: libc::clockid_t) -> Result<Answer, PatchError> {
    std::thread::scope(|scope| {
        // Uses a separate thread: ptrace binds a process to the tracing thread, and no other thread
        // waits for this child.
        let asking = scope.spawn(|| on_this_thread(page, best, clock));
        asking.join().unwrap_or_else(|_| {
            Err(PatchError::Unfit("the thread that reads its clock panicked".to_owned()))
        })
    })
}

fn on_this_thread(page: &Path, best: Method, clock: libc::clockid_t) -> Result<Answer, PatchError> {
    let mut command = Command::new("/proc/self/exe");
    command.env_clear().stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    // SAFETY: between fork and exec only async-signal-safe calls are made: prctl and ptrace.
    unsafe {
        command.pre_exec(|| {
            libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
            match libc::ptrace(libc::PTRACE_TRACEME, 0, 0, 0) {
                0.. => Ok(()),
                _ => Err(io::Error::last_os_error()),
            }
        });
    }
    let mut child = command.spawn().map_err(PatchError::io("tracing a child"))?;
    let pid = Pid::from_raw(child.id().cast_signed());
    let asked = stop(pid).and_then(|_| patch::patch_and_ask(pid, page, best, clock));
    // The process has never executed an instruction of its own program, and never will.
    let ended = child.kill().and_then(|()| child.wait());
    ended.map_err(PatchError::io("ending it"))?;
    asked
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_methods_are_seen_by_a_patched_process() {
        let page = true_page().unwrap();
        for best in [Method::Relocate, Method::InPlace] {
            let before = now(libc::CLOCK_REALTIME);
            let answer = witness_by(page.path(), best, libc::CLOCK_REALTIME);
            let after = now(libc::CLOCK_REALTIME);
            let Answer { method, reading, asked } = match answer {
                Ok(answer) => answer,
                Err(error) => return danso_testing::skip(&format!("clock faults: {error}")),
            };
            assert_eq!(method, best);
            assert!((before + PROBE_OFFSET_NS..=after + PROBE_OFFSET_NS).contains(&reading));
            assert!((before..=reading - PROBE_OFFSET_NS).contains(&asked));
            let monotonic = witness_by(page.path(), best, libc::CLOCK_MONOTONIC).unwrap();
            assert!((monotonic.asked..=now(libc::CLOCK_MONOTONIC)).contains(&monotonic.reading));
        }
    }

    #[test]
    fn a_library_can_be_preloaded_and_nothing_is_left_of_the_trial() {
        if let Err(reason) = preloaded(&true_page().unwrap()) {
            return danso_testing::skip(&format!("clock faults: {reason}"));
        }
        let folder = std::env::temp_dir().join(format!("danso-clock-{}", std::process::id()));
        assert!(!folder.exists());
    }

    #[test]
    fn what_is_missing_is_reported_with_its_fix() {
        let refused = find(|| Err(io::ErrorKind::OutOfMemory.into())).unwrap_err();
        assert!(refused.fix.contains("memfd"));
        assert!(witness(Path::new("/no/such/page"), 0).is_err());
    }
}
