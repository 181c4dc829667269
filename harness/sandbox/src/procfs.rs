//! The descendants and states of processes, as /proc shows them.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

/// All descendants of `root`, parents before children; zombies too. A process forked in the
/// meantime may be missed: repeat until nothing changes.
pub(crate) fn below(root: Pid) -> Vec<Pid> {
    let mut found = Vec::new();
    let mut todo = vec![root];
    let mut everybody = None;
    while let Some(parent) = todo.pop() {
        let start_time = match children(parent) {
            Some(start_time) => start_time,
            None => everybody.get_or_insert_with(families).remove(&parent).unwrap_or_default(),
        };
        found.extend(&start_time);
        todo.extend(start_time);
    }
    found
}

/// The children of a process; `None` if this kernel does not list them.
fn children(parent: Pid) -> Option<Vec<Pid>> {
    let Ok(tasks) = fs::read_dir(format!("/proc/{parent}/task")) else { return Some(Vec::new()) };
    let mut start_time = Vec::new();
    for task in tasks.flatten() {
        match fs::read_to_string(task.path().join("children")) {
            Ok(list) => {
                start_time.extend(
                    list.split_whitespace().filter_map(|p| p.parse().ok().map(Pid::from_raw)),
                );
            }
            // The thread may have ended since; otherwise the kernel does not provide this file.
            Err(_) if !task.path().exists() => {}
            Err(_) => return None,
        }
    }
    Some(start_time)
}

/// The children of every process.
fn families() -> BTreeMap<Pid, Vec<Pid>> {
    let mut families: BTreeMap<Pid, Vec<Pid>> = BTreeMap::new();
    for pid in pids() {
        if let Some(parent) = parent(pid) {
            families.entry(parent).or_default().push(pid);
        }
    }
    families
}

/// The parent of a process.
pub(crate) fn parent(pid: Pid) -> Option<Pid> {
    stat(pid)?.get(1)?.parse().ok().map(Pid::from_raw)
}

/// All processes.
pub(crate) fn pids() -> Vec<Pid> {
    numbers_in("/proc")
}

fn numbers_in(folder: &str) -> Vec<Pid> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let pids = entries.filter_map(|e| e.file_name().to_str()?.parse().ok().map(Pid::from_raw));
    pids.collect()
}

/// The fields of /proc/PID/stat after the process name: state, parent, group and so on.
fn stat(pid: Pid) -> Option<Vec<String>> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The name is in parentheses and may contain anything, parentheses included.
    let (_, rest) = stat.rsplit_once(") ")?;
    Some(rest.split_whitespace().map(str::to_owned).collect())
}

/// A field of /proc/PID/status.
pub(crate) fn status(pid: Pid, field: &str) -> Option<String> {
    status_field(Path::new(&format!("/proc/{pid}")), field)
}

/// A field of the status file in this folder of /proc.
pub(crate) fn status_field(dir: &Path, field: &str) -> Option<String> {
    let status = fs::read_to_string(dir.join("status")).ok()?;
    let line = status.lines().find_map(|l| l.strip_prefix(field)?.strip_prefix(':'))?;
    Some(line.trim().to_owned())
}

/// The user for whom a process creates files and sockets.
pub(crate) fn user(pid: Pid) -> Option<u32> {
    status(pid, "Uid")?.split_whitespace().last()?.parse().ok()
}

/// The state letter of a process: `R`, `S`, `T` (stopped), `Z`…
pub(crate) fn state(pid: Pid) -> Option<char> {
    stat(pid)?.first()?.chars().next()
}

/// The threads of a process.
pub(crate) fn threads(pid: Pid) -> Vec<Pid> {
    numbers_in(&format!("/proc/{pid}/task"))
}

/// Sends SIGSTOP to every thread of a process. The kernel gives a signal for the process to one
/// thread, and the others continue while that one waits uninterruptibly, as in a held call.
pub(crate) fn stop_threads(pid: Pid) -> io::Result<()> {
    for thread in threads(pid) {
        // SAFETY: this call takes numbers only.
        let sent = unsafe {
            libc::syscall(libc::SYS_tgkill, pid.as_raw(), thread.as_raw(), libc::SIGSTOP)
        };
        match Errno::result(sent) {
            Ok(_) | Err(Errno::ESRCH) => {}
            Err(errno) => return Err(errno.into()),
        }
    }
    Ok(())
}

/// The start time of a process in the kernel's ticks since boot: with its pid, an identity.
pub(crate) fn start_time(pid: Pid) -> Option<u64> {
    stat(pid)?.get(19)?.parse().ok()
}

/// Whether a process can still do anything: it exists and is not a zombie.
pub(crate) fn is_alive(pid: Pid) -> bool {
    !matches!(state(pid), None | Some('Z' | 'X'))
}

/// Sends a signal to a process; a process that is gone already is not an error.
pub(crate) fn signal(pid: Pid, signal: Signal) -> io::Result<()> {
    match kill(pid, signal) {
        Ok(()) | Err(Errno::ESRCH) => Ok(()),
        Err(errno) => Err(errno.into()),
    }
}

/// Whether a process has ended, or is ending. Its folder then belongs to root.
pub(crate) fn is_ending(pid: Pid) -> bool {
    status(pid, "VmSize").is_none()
}

/// The descriptors of a process, each with its link and the target of that; none if it has ended.
///
/// # Errors
/// If the process may not be inspected.
pub(crate) fn descriptors(pid: Pid) -> io::Result<Vec<(PathBuf, PathBuf)>> {
    let read = || {
        let mut found = Vec::new();
        for entry in fs::read_dir(format!("/proc/{pid}/fd"))? {
            let link = entry?.path();
            match fs::read_link(&link) {
                Ok(target) => found.push((link, target)),
                // It was closed meanwhile.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        Ok(found)
    };
    match read() {
        Err(_) if is_ending(pid) => Ok(Vec::new()),
        found => found,
    }
}
