//! [`ProcessStacks`]: what the threads of a process are doing. Go, the JVM and Python print their stacks
//! when they receive a signal. Of other programs, only the kernel's states of the threads are known.

use std::io::{self, Read};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use nix::unistd::Pid;

use super::output::Diversion;
use super::prlimit::forbid_core_dump;
use crate::clock::elf;
use crate::{owner, procfs, task};

/// The variable, with its value, that makes Python print its stacks on `SIGABRT`.
pub const PYTHON_STACKS: (&str, &str) = ("PYTHONFAULTHANDLER", "1");

/// The most processes of a node that get a signal.
const MAX_SIGNALLED: usize = 8;
/// How long a process may take to begin and to finish printing, and after which pause it has finished.
const PRINT_TIMEOUT: Duration = Duration::from_secs(5);
const PRINT_PAUSE: Duration = Duration::from_millis(250);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// A larger program is not searched for the marks of Go.
const MAX_PROGRAM_BYTES: u64 = 1 << 30;

/// The threads of one process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProcessStacks {
    /// What its runtime has printed; empty if it has none that does.
    pub printed: String,
    /// Its threads before the signal.
    pub threads: Vec<ThreadState>,
}

/// A thread as the kernel sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ThreadState {
    /// Its name, which is that of its program unless it has set another.
    pub name: String,
    /// Its state, such as `sleeping`.
    pub state: String,
    /// The function of the kernel in which it waits, if that is visible.
    pub function: Option<String>,
}

/// Takes those of these processes, whose parents precede their children.
pub(super) async fn take(processes: &[Pid], output: &Diversion) -> Vec<ProcessStacks> {
    let with_threads = |pid: &Pid| ProcessStacks { printed: String::new(), threads: threads(*pid) };
    let mut all: Vec<_> = processes.iter().map(with_threads).collect();
    let mut signalled = 0;
    // Children come first, because the end of a parent may end them.
    for (&pid, stacks) in processes.iter().zip(&mut all).rev() {
        if signalled == MAX_SIGNALLED {
            break;
        }
        let inspect = move || owner::inspect(pid, || Ok(signal_for_stacks(pid)));
        let Ok(Ok(Some(signal))) = task::spawn_blocking(inspect).await else {
            continue;
        };
        signalled += 1;
        match print(pid, signal, output).await {
            Ok(printed) => stacks.printed = printed,
            Err(error) => tracing::warn!(%error, %pid, "no stacks"),
        }
    }
    all
}

fn threads(pid: Pid) -> Vec<ThreadState> {
    let read = |thread: Pid| {
        let state = procfs::status(thread, "State")?;
        let function = std::fs::read_to_string(format!("/proc/{thread}/wchan")).ok();
        Some(ThreadState {
            name: procfs::status(thread, "Name")?,
            state: state.split_once('(')?.1.trim_end_matches(')').to_owned(),
            function: function.filter(|name| name.starts_with(|c: char| !c.is_ascii_digit())),
        })
    };
    procfs::threads(pid).into_iter().filter_map(read).collect()
}

/// The signal on which a process prints its stacks, if it has a handler for it.
fn signal_for_stacks(pid: Pid) -> Option<Signal> {
    let maps = std::fs::read_to_string(format!("/proc/{pid}/maps")).ok()?;
    let program = format!("/proc/{pid}/exe");
    let is_python = || {
        let path = std::fs::read_link(&program).unwrap_or_default();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        name.starts_with("python") || maps.contains("/libpython3")
    };
    let is_go = || {
        let mut bytes = Vec::new();
        let file = std::fs::File::open(&program);
        file.and_then(|file| file.take(MAX_PROGRAM_BYTES).read_to_end(&mut bytes)).is_ok()
            && elf::is_go(&bytes)
    };
    let signal = if maps.contains("/libjvm.so") {
        Signal::SIGQUIT
    } else if is_python() {
        Signal::SIGABRT
    } else if is_go() {
        Signal::SIGQUIT
    } else {
        return None;
    };
    let caught = u64::from_str_radix(&procfs::status(pid, "SigCgt")?, 16).ok()?;
    (caught >> (signal as i32 - 1) & 1 == 1).then_some(signal)
}

/// Sends the signal, and returns what the node prints then.
async fn print(pid: Pid, signal: Signal, output: &Diversion) -> io::Result<String> {
    forbid_core_dump(pid)?;
    output.take();
    procfs::signal(pid, signal)?;
    let start = Instant::now();
    let mut last_output = start;
    let mut printed = Vec::new();
    while start.elapsed() < PRINT_TIMEOUT {
        tokio::time::sleep(POLL_INTERVAL).await;
        let more = output.take();
        if !more.is_empty() {
            printed.extend(more);
            last_output = Instant::now();
        }
        let may_still_begin = printed.is_empty() && procfs::is_alive(pid);
        if !may_still_begin && last_output.elapsed() >= PRINT_PAUSE {
            break;
        }
    }
    Ok(String::from_utf8_lossy(&printed).into_owned())
}
