//! [`Tracee`]: a process stopped by ptrace, its memory, and calls executed inside it.
//!
//! ptrace binds a process to a *thread*: all of this must happen on one thread, and no other thread
//! may wait for the process meanwhile, or it would consume the stops.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

use nix::errno::Errno;
use nix::sys::ptrace;
use nix::sys::signal::Signal;
use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid, waitpid};
use nix::unistd::Pid;

use super::arch::Registers;
use super::error::PatchError;
use crate::procfs::status_field;

/// The directory of `pid` in /proc. `pid` is a process ID in the PID namespace of this process,
/// which may differ from the one that /proc was mounted in.
pub(super) fn proc_dir(pid: Pid) -> Result<PathBuf, PatchError> {
    let plain = PathBuf::from(format!("/proc/{pid}"));
    let own = std::fs::read_link("/proc/self").map_err(PatchError::io("/proc/self"))?;
    if own.as_os_str() == std::process::id().to_string().as_str() {
        return Ok(plain);
    }
    let namespace = |dir: &PathBuf| std::fs::read_link(dir.join("ns/pid")).ok();
    let ours = namespace(&PathBuf::from("/proc/self"));
    let suffix = format!("\t{pid}");
    for entry in std::fs::read_dir("/proc").map_err(PatchError::io("/proc"))?.flatten() {
        let dir = entry.path();
        let Ok(status) = std::fs::read_to_string(dir.join("status")) else { continue };
        // The process IDs in all PID namespaces that contain the process, the innermost last.
        let known = status.lines().any(|l| l.starts_with("NSpid:") && l.ends_with(&suffix));
        if known && namespace(&dir) == ours {
            return Ok(dir);
        }
    }
    Err(PatchError::Gone(pid))
}

/// The process that a thread belongs to; the thread may be its only one.
pub(crate) fn process_of(thread: Pid) -> Pid {
    let Ok(dir) = proc_dir(thread) else { return thread };
    // The last number is that of the innermost namespace.
    let numbers = status_field(&dir, "NStgid").or_else(|| status_field(&dir, "Tgid"));
    let number = numbers.and_then(|n| n.split_whitespace().last()?.parse().ok());
    number.map_or(thread, Pid::from_raw)
}

/// Whether this process is the parent: then the exit status must be left for the regular wait.
fn is_child(pid: Pid) -> bool {
    let parent = proc_dir(pid).ok().and_then(|dir| status_field(&dir, "PPid"));
    let own = std::fs::read_link("/proc/self").ok();
    parent.is_some_and(|p| own.is_some_and(|o| o.as_os_str() == p.as_str()))
        && process_of(pid) == pid
}

/// Waits until `pid` stops. Does not consume the exit status of a child.
pub(super) fn stop(pid: Pid) -> Result<WaitStatus, PatchError> {
    let flags = WaitPidFlag::__WALL | WaitPidFlag::WEXITED | WaitPidFlag::WSTOPPED;
    loop {
        match waitid(Id::Pid(pid), flags | WaitPidFlag::WNOWAIT) {
            Ok(WaitStatus::Exited(..) | WaitStatus::Signaled(..)) => {
                if !is_child(pid) {
                    // The kernel notifies the parent only after the tracer has consumed the exit
                    // status.
                    let _ = waitpid(pid, Some(WaitPidFlag::__WALL | WaitPidFlag::WNOHANG));
                }
                return Err(PatchError::Gone(pid));
            }
            Ok(_) => match waitpid(pid, Some(WaitPidFlag::__WALL | WaitPidFlag::WNOHANG)) {
                Ok(WaitStatus::StillAlive) | Err(Errno::EINTR) => {}
                Ok(status) => return Ok(status),
                Err(_) => return Err(PatchError::Gone(pid)),
            },
            Err(Errno::EINTR) => {}
            Err(_) => return Err(PatchError::Gone(pid)),
        }
    }
}

/// A stopped process.
pub(super) struct Tracee {
    pub(super) pid: Pid,
    pub(super) dir: PathBuf,
    memory: File,
    /// The registers with which it would continue.
    pub(super) registers: Registers,
    signals: u64,
    /// Signals that arrived while we controlled the process.
    postponed: Vec<Signal>,
}

/// `PTRACE_GETSIGMASK`, which libc does not define on all platforms.
const GETSIGMASK: libc::c_uint = 0x420a;
/// `PTRACE_SETSIGMASK`.
const SETSIGMASK: libc::c_uint = 0x420b;

impl Tracee {
    /// Takes control of `pid`, which is stopped. Until [`Tracee::release`] it receives no signals
    /// except the two that cannot be blocked.
    pub(super) fn new(pid: Pid) -> Result<Tracee, PatchError> {
        let dir = proc_dir(pid)?;
        let memory = OpenOptions::new().read(true).write(true).open(dir.join("mem"));
        let memory = memory.map_err(PatchError::io("its memory"))?;
        let registers = Registers::get(pid)?;
        let mut signals = 0_u64;
        sigmask(pid, GETSIGMASK, &mut signals)?;
        // Single steps end in a SIGTRAP, whose handler the kernel would reset if the signal were
        // blocked.
        let mut all = !(1_u64 << (libc::SIGTRAP - 1));
        sigmask(pid, SETSIGMASK, &mut all)?;
        Ok(Tracee { pid, dir, memory, registers, signals, postponed: Vec::new() })
    }

    /// Restores registers and signals; the process is still stopped.
    pub(super) fn release(mut self) -> Result<(), PatchError> {
        self.registers.set(self.pid)?;
        sigmask(self.pid, SETSIGMASK, &mut self.signals)?;
        for signal in &self.postponed {
            // SAFETY: this sends a signal to the thread that we have stopped.
            let sent = unsafe {
                libc::syscall(
                    libc::SYS_tgkill,
                    process_of(self.pid).as_raw(),
                    self.pid.as_raw(),
                    *signal as i32,
                )
            };
            if sent < 0 {
                return Err(PatchError::new(
                    self.pid,
                    "delivering a pending signal",
                    Errno::last(),
                ));
            }
        }
        Ok(())
    }

    pub(super) fn read(&self, address: u64, length: usize) -> Result<Vec<u8>, PatchError> {
        let mut bytes = vec![0; length];
        let read = self.memory.read_exact_at(&mut bytes, address);
        read.map(|()| bytes).map_err(PatchError::io("its memory"))
    }

    /// Writes regardless of the protection of the pages: the kernel makes a private copy of the
    /// page.
    pub(super) fn write(&self, address: u64, bytes: &[u8]) -> Result<(), PatchError> {
        if self.memory.write_all_at(bytes, address).is_ok() {
            return Ok(());
        }
        // Hardened kernels reject such writes, but allow ptrace to write word by word.
        let refused = |e| PatchError::new(self.pid, "its memory", e);
        for (index, chunk) in bytes.chunks(8).enumerate() {
            let at = (address + 8 * index as u64) as *mut libc::c_void;
            let mut word = match chunk.len() {
                8 => [0; 8],
                _ => ptrace::read(self.pid, at).map_err(refused)?.to_ne_bytes(),
            };
            word[..chunk.len()].copy_from_slice(chunk);
            ptrace::write(self.pid, at, i64::from_ne_bytes(word)).map_err(refused)?;
        }
        Ok(())
    }

    /// Makes a system call inside the process with the instruction at `gadget`.
    pub(super) fn system_call(
        &mut self,
        gadget: u64,
        step: &'static str,
        number: i64,
        args: [u64; 6],
    ) -> Result<u64, PatchError> {
        self.registers.system_call(gadget, number, args).set(self.pid)?;
        loop {
            ptrace::step(self.pid, None).map_err(|e| PatchError::new(self.pid, step, e))?;
            if self.trapped()? {
                break;
            }
        }
        let result = Registers::get(self.pid)?.result();
        // Return values from -4095 to -1 are error numbers.
        match result.cast_signed() {
            errno @ -4095..=-1 => Err(PatchError::Refused {
                step,
                error: io::Error::from_raw_os_error(-errno as i32),
            }),
            _ => Ok(result),
        }
    }

    /// Calls a function inside the process, which returns to the breakpoint at `back`. `args` gets
    /// the address of scratch memory, which is returned with the result.
    pub(super) fn call(
        &mut self,
        entry: u64,
        back: u64,
        args: impl Fn(u64) -> [u64; 2],
    ) -> Result<(u64, u64), PatchError> {
        // Below the used stack and the red zone, aligned as for a call.
        let scratch = (self.registers.stack() - 1024) & !63;
        let stack = scratch - 512 - 8;
        self.write(stack, &back.to_le_bytes())?;
        self.registers.call(entry, stack, back, args(scratch)).set(self.pid)?;
        loop {
            ptrace::cont(self.pid, None).map_err(|e| PatchError::new(self.pid, "a call", e))?;
            if self.trapped()? {
                return Ok((Registers::get(self.pid)?.result(), scratch));
            }
        }
    }

    /// Waits for the trap; postpones other signals.
    fn trapped(&mut self) -> Result<bool, PatchError> {
        match stop(self.pid)? {
            WaitStatus::Stopped(_, Signal::SIGTRAP) => Ok(true),
            WaitStatus::Stopped(_, signal) => {
                if matches!(signal, Signal::SIGSEGV | Signal::SIGBUS | Signal::SIGILL) {
                    let reason = format!("it received {signal} while it was traced");
                    return Err(PatchError::Broken { pid: self.pid, reason });
                }
                self.postponed.push(signal);
                Ok(false)
            }
            _ => Ok(false),
        }
    }
}

fn sigmask(pid: Pid, request: libc::c_uint, mask: &mut u64) -> Result<(), PatchError> {
    // SAFETY: the kernel reads or writes the eight bytes of the mask, whose size is passed along.
    let done = unsafe { libc::ptrace(request, pid.as_raw(), 8_usize, std::ptr::from_mut(mask)) };
    if done < 0 {
        return Err(PatchError::new(pid, "its signal mask", Errno::last()));
    }
    Ok(())
}
