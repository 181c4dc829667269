//! The clock readings of a running process, determined from its memory without disturbing it.
//!
//! Nothing is stopped and nothing is assumed: the vDSO address that the kernel passed to the
//! process, the code at that address now, the shim that this code jumps to and the page behind the
//! shim are all read from the process's own memory, and the reading is computed from that copy of
//! the page. Whether the same code returns this reading when it runs is what
//! [`witness`](super::witness) tests.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;

use nix::unistd::Pid;

use super::arch::{self, HEAD};
use super::elf;
use super::line::PAGE;
use super::page::{Lines, decode};
use super::patch::plain;
use super::skew::now;
use crate::owner;

/// The clock readings of a process, relative to the machine's clocks at the same moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reading {
    /// The process.
    pub pid: Pid,
    /// How far its wall clock is ahead, in nanoseconds.
    pub wall_ns: i64,
    /// How far its monotonic clock is ahead, in nanoseconds.
    pub monotonic_ns: i64,
}

/// The clock readings of the processes of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClockReadings {
    /// The processes that use the node's clock.
    pub readings: Vec<Reading>,
    /// The processes that do not, each with the reason.
    pub others: Vec<String>,
}

impl ClockReadings {
    /// Reads the clocks of these processes.
    pub(super) fn take(
        pids: &[Pid],
        read: impl Fn(Pid) -> Result<Reading, String>,
    ) -> ClockReadings {
        let mut seen = ClockReadings::default();
        for pid in pids {
            match read(*pid) {
                Ok(reading) => seen.readings.push(reading),
                // The process has exited in the meantime, or is about to.
                Err(_) if matches!(crate::procfs::state(*pid), None | Some('Z' | 'X')) => {}
                Err(reason) => seen.others.push(reason),
            }
        }
        seen
    }
}

/// Reads the clocks of `pid`, a process ID in the PID namespace of the current process. The process
/// must use the page with this token.
///
/// # Errors
/// If the process is gone, its memory may not be read, or it has other clocks.
pub fn read(pid: Pid, token: u64) -> Result<Reading, String> {
    let dir = super::tracee::proc_dir(pid).map_err(|e| e.to_string())?;
    let lines = match owner::inspect(pid, || Ok(lines(&dir))).map_err(|e| e.to_string())? {
        Ok(Some((found, lines))) if found == token => Ok(lines),
        Ok(Some(_)) => Err("it has another node's clocks".to_owned()),
        Ok(None) => Err("it has the machine's clocks".to_owned()),
        Err(reason) => match owner::probe_change_of_user() {
            Err(why) if std::fs::read_link(dir.join("exe")).is_err() => {
                Err(format!("{reason}; {why}"))
            }
            _ => Err(reason),
        },
    };
    let lines = lines.map_err(|reason| format!("pid {pid}: {reason}"))?;
    Ok(Reading::take(pid, &lines))
}

impl Reading {
    /// The current readings of a process with these clock parameters.
    pub(super) fn take(pid: Pid, lines: &Lines) -> Reading {
        let ahead = |id: libc::clockid_t| {
            let t = now(id);
            lines[id as usize].at(t) - t
        };
        let (wall_ns, monotonic_ns) = (ahead(libc::CLOCK_REALTIME), ahead(libc::CLOCK_MONOTONIC));
        Reading { pid, wall_ns, monotonic_ns }
    }
}

/// The token of the page and the clock parameters of the process at `dir`, as found in its memory;
/// `None` if it uses the machine's clocks.
fn lines(dir: &Path) -> Result<Option<(u64, Lines)>, String> {
    let Some(start) = shim_in(dir)? else { return Ok(None) };
    let page = read_memory(dir, start + PAGE as u64, PAGE)?;
    decode(&page).map(Some).ok_or_else(|| "its clock has no page".to_owned())
}

/// The address of the shim in a process; `None` if it uses the machine's clocks.
pub(super) fn shim_of(pid: Pid) -> Result<Option<u64>, String> {
    shim_in(&super::tracee::proc_dir(pid).map_err(|e| e.to_string())?)
}

fn shim_in(dir: &Path) -> Result<Option<u64>, String> {
    let (vdso, length) = vdso(dir)?;
    let image = read_memory(dir, vdso, length)?;
    let functions = elf::functions(&image)?;
    let entry = functions.iter().find(|f| plain(&f.name) == "clock_gettime");
    let entry = entry.ok_or("its vDSO has no clock_gettime")?.offset;
    let target = image.get(entry as usize..).and_then(|code| arch::jump_target(vdso + entry, code));
    // The kernel's own function may begin with a jump too.
    let Some(target) = target.filter(|it| !(vdso..vdso + length as u64).contains(it)) else {
        return Ok(None);
    };
    let shim = arch::shim().map_err(|e| e.to_string())?;
    let start = target.wrapping_sub(shim.clock_gettime);
    if read_memory(dir, start, shim.code.len())?[HEAD..] != shim.code[HEAD..] {
        return Err("its clock functions are not those of danso".to_owned());
    }
    Ok(Some(start))
}

fn read_memory(dir: &Path, address: u64, length: usize) -> Result<Vec<u8>, String> {
    let memory = File::open(dir.join("mem")).map_err(|e| format!("its memory: {e}"))?;
    let mut bytes = vec![0; length];
    let read = memory.read_exact_at(&mut bytes, address);
    read.map(|()| bytes).map_err(|e| format!("its memory at {address:x}: {e}"))
}

/// The address of the vDSO that the kernel passed to the process, and the length of the mapping at
/// that address.
fn vdso(dir: &Path) -> Result<(u64, usize), String> {
    let auxv = std::fs::read(dir.join("auxv")).map_err(|e| format!("its vDSO: {e}"))?;
    let word = |bytes: &[u8]| {
        let mut word = [0; 8];
        word.copy_from_slice(bytes);
        u64::from_ne_bytes(word)
    };
    let entries = auxv.as_chunks::<16>().0.iter().map(|e| (word(&e[..8]), word(&e[8..])));
    let mut found = entries.filter(|(key, _)| *key == libc::AT_SYSINFO_EHDR);
    let (_, at) = found.next().ok_or("it has no vDSO")?;
    let maps = std::fs::read_to_string(dir.join("maps")).map_err(|e| format!("its vDSO: {e}"))?;
    let end = maps.lines().find_map(|line| {
        let (start, end) = line.split_whitespace().next()?.split_once('-')?;
        let number = |text| u64::from_str_radix(text, 16).ok();
        let (start, end) = (number(start)?, number(end)?);
        (start..end).contains(&at).then_some(end)
    });
    Ok((at, (end.ok_or("its vDSO is gone")? - at) as usize))
}
