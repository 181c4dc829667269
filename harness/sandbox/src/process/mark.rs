//! Marks that identify what belongs to a run, even after its controller has terminated: in the
//! environment of its processes and in the names of its control groups.

use std::sync::OnceLock;

use nix::sys::signal::Signal;
use nix::unistd::{Pid, getpid};

use crate::procfs;

/// The environment variable that every process of a node has.
pub(super) const VARIABLE: &str = "DANSO_NODE";

/// The mark of everything that this process's runs create: `danso-NAMESPACE-PID-BIRTH`, a
/// combination that no other process has between two boots of the machine.
pub(super) fn ours() -> &'static str {
    static OURS: OnceLock<String> = OnceLock::new();
    OURS.get_or_init(|| {
        let pid = getpid();
        format!("{}{pid}-{}", prefix(), procfs::start_time(pid).unwrap_or_default())
    })
}

/// The prefix of all marks made in this process's PID namespace, where its pids are valid.
fn prefix() -> &'static str {
    static PREFIX: OnceLock<String> = OnceLock::new();
    PREFIX.get_or_init(|| {
        let link = std::fs::read_link("/proc/self/ns/pid").unwrap_or_default();
        let digits: String = link.to_string_lossy().chars().filter(char::is_ascii_digit).collect();
        format!("danso-{digits}-")
    })
}

/// Whether this is the mark of a terminated controller; `false` if that cannot be determined.
pub(super) fn is_orphaned(mark: &str) -> bool {
    let Some(rest) = mark.strip_prefix(prefix()) else { return false };
    let mut parts = rest.split('-');
    let (Some(pid), Some(birth)) = (
        parts.next().and_then(|p| p.parse().ok()),
        parts.next().and_then(|b| b.parse::<u64>().ok()),
    ) else {
        return false;
    };
    procfs::start_time(Pid::from_raw(pid)) != Some(birth)
}

/// The mark of a process, if it has one and its environment is readable.
fn read_mark(pid: Pid) -> Option<String> {
    let environment = std::fs::read(format!("/proc/{pid}/environ")).ok()?;
    let mut variables = environment.split(|b| *b == 0);
    let value = variables.find_map(|v| {
        v.strip_prefix(VARIABLE.as_bytes()).and_then(|rest| rest.strip_prefix(b"="))
    })?;
    String::from_utf8(value.to_vec()).ok()
}

/// Kills all processes whose mark matches; returns how many there were.
pub(super) fn kill_marked(which: impl Fn(&str) -> bool) -> usize {
    let mut killed = 0;
    for _ in 0..1_000 {
        let marked =
            procfs::pids().into_iter().filter(|p| read_mark(*p).is_some_and(|m| which(&m)));
        let marked: Vec<_> = marked.filter(|p| procfs::is_alive(*p)).collect();
        if marked.is_empty() {
            break;
        }
        for pid in marked {
            match procfs::signal(pid, Signal::SIGKILL) {
                Ok(()) => killed += 1,
                Err(error) => tracing::warn!(%pid, %error, "a process may be left"),
            }
        }
        std::thread::sleep(std::time::Duration::from_millis(2));
    }
    killed
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_dead_leave_orphans() {
        assert!(!is_orphaned(&format!("{}-n1", ours())), "we live");
        assert!(is_orphaned(&format!("{}{}-1-n1", prefix(), getpid())), "another had our pid");
        assert!(!is_orphaned("danso-1-2-3-n1"), "pids of elsewhere mean nothing here");
        assert!(!is_orphaned("somebody-else"));
    }
}
