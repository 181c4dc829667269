//! [`LimitWatch`]: sees whether the kernel refuses a node a descriptor, or a larger file.
//!
//! The kernel counts neither, and a program may ignore SIGXFSZ or close its files again at once. So a
//! thread of the controller traces all threads of the node with ptrace. As their ancestor, it needs no
//! privileges for that. It ends at the first refusal, and the kernel then detaches it.
//!
//! | limit | evidence | effect on the node |
//! | --- | --- | --- |
//! | file size | SIGXFSZ, which comes with each EFBIG of the limit, even if it is ignored or blocked | each signal is delayed |
//! | descriptors | a system call returns EMFILE; needs Linux 5.3 | each call is delayed; at the start, waits may end with EINTR, as after a pause |

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::ptrace::{self, Options};
use nix::unistd::{Pid, gettid};

use super::launch_spec::LimitedResource;
use crate::owner::{self, Owner};
use crate::ptrace::{LISTEN, SYSCALL_STOP, call_result, request, take_event, wait_for_event};
use crate::{procfs, task};

/// How long a thread may have another tracer, such as the supervisor that translates its waits.
const ATTACH_TIMEOUT: Duration = Duration::from_millis(50);

/// Whether a node reached a limit, from the weakest evidence to the strongest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reach {
    /// It was watched all the time, and nothing was refused.
    NotReached,
    /// No refusal was seen, but one may have been missed.
    Unobserved,
    /// It reached the limit.
    Reached,
}

/// What happens to processes that the node creates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NewProcesses {
    /// They are watched too.
    Follow,
    /// They stay unobserved, because the supervisor must trace them to give their programs a clock.
    Release,
}

/// Watches whether the processes of a node reach a limit. Dropping it ends the watch.
#[derive(Debug)]
pub struct LimitWatch {
    findings: Arc<Findings>,
    /// Closing the pipe ends the thread.
    tracer: Option<(ChildStdin, JoinHandle<()>)>,
}

#[derive(Debug, Default)]
struct Findings {
    is_reached: AtomicBool,
    has_gap: AtomicBool,
}

impl Findings {
    fn note_gap(&self, why: &dyn std::fmt::Display) {
        if !self.has_gap.swap(true, Ordering::SeqCst) {
            tracing::info!(%why, "a node may reach its limit unobserved");
        }
    }

    fn reach(&self) -> Reach {
        if self.is_reached.load(Ordering::SeqCst) {
            Reach::Reached
        } else if self.has_gap.load(Ordering::SeqCst) {
            Reach::Unobserved
        } else {
            Reach::NotReached
        }
    }
}

impl LimitWatch {
    /// Begins to watch the processes that `processes` lists, none of which may be a child of this one.
    /// It blocks until all are watched. What cannot be watched is [`Reach::Unobserved`].
    pub fn start(
        processes: impl Fn() -> Vec<Pid> + Send + 'static,
        resource: LimitedResource,
        new_processes: NewProcesses,
    ) -> LimitWatch {
        let findings = Arc::<Findings>::default();
        let mut tracer = Tracer {
            resource,
            new_processes,
            findings: findings.clone(),
            processes: BTreeSet::new(),
            threads: BTreeSet::new(),
        };
        let (attached, wait_for_attach) = mpsc::channel();
        let spawned = task::spawn_thread("limit-watch", move || {
            if let Err(error) = tracer.run(&processes, &attached) {
                tracer.findings.note_gap(&error);
            }
        });
        let tracer = spawned.and_then(|thread| {
            let pipe = wait_for_attach.recv().map_err(io::Error::other)?;
            Ok((pipe, thread))
        });
        LimitWatch { tracer: tracer.inspect_err(|error| findings.note_gap(error)).ok(), findings }
    }

    /// What it has seen so far.
    pub fn reach(&self) -> Reach {
        self.findings.reach()
    }

    /// Ends the watch. It blocks for a moment.
    pub fn finish(mut self) -> Reach {
        if let Some((pipe, thread)) = self.tracer.take() {
            drop(pipe);
            if thread.join().is_err() {
                self.findings.note_gap(&"its tracer panicked");
            }
        }
        self.reach()
    }
}

struct Tracer {
    resource: LimitedResource,
    new_processes: NewProcesses,
    findings: Arc<Findings>,
    /// Those that existed at the start.
    processes: BTreeSet<Pid>,
    /// Those that are traced, or cannot be.
    threads: BTreeSet<Pid>,
}

impl Tracer {
    fn run(
        &mut self,
        processes: &dyn Fn() -> Vec<Pid>,
        attached: &mpsc::Sender<ChildStdin>,
    ) -> io::Result<()> {
        // Only a child can end a `waitid` without a race. This one ends with its pipe.
        let mut sentinel = Command::new("/bin/sh")
            .args(["-c", "read line"])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn()?;
        if owner::is_restricted_root()
            && let Some(owner) = processes().into_iter().find_map(Owner::of)
            && let Err(errno) = owner.assume()
        {
            self.findings.note_gap(&format!("the user of the node: {errno}"));
        }
        self.attach(processes);
        let is_awaited = sentinel.stdin.take().is_some_and(|pipe| attached.send(pipe).is_ok());
        let traced = if is_awaited { self.trace(&sentinel) } else { Ok(()) };
        let killed = sentinel.kill();
        sentinel.wait()?;
        traced.and(killed)
    }

    /// Repeats until no thread is left that could create an untraced one.
    fn attach(&mut self, processes: &dyn Fn() -> Vec<Pid>) {
        let deadline = Instant::now() + ATTACH_TIMEOUT;
        loop {
            let current = processes();
            self.processes.extend(&current);
            let mut untraced: Vec<_> = current.into_iter().flat_map(procfs::threads).collect();
            untraced.retain(|thread| !self.threads.contains(thread));
            if untraced.is_empty() {
                return;
            }
            for thread in untraced {
                match self.seize(thread) {
                    Ok(()) => {}
                    Err(_) if Instant::now() < deadline => {
                        thread::sleep(Duration::from_millis(1));
                        continue;
                    }
                    Err(errno) => self.findings.note_gap(&format!("ptrace: {errno}")),
                }
                self.threads.insert(thread);
            }
        }
    }

    fn seize(&self, thread: Pid) -> nix::Result<()> {
        let options = Options::PTRACE_O_TRACESYSGOOD
            | Options::PTRACE_O_TRACECLONE
            | Options::PTRACE_O_TRACEFORK
            | Options::PTRACE_O_TRACEVFORK
            | Options::PTRACE_O_TRACEEXIT;
        let mut seized = ptrace::seize(thread, options);
        if self.resource == LimitedResource::Files {
            // The tracing of calls can begin only at a stop.
            seized = seized.and_then(|()| ptrace::interrupt(thread));
        }
        match seized {
            Err(_) if !procfs::is_alive(thread) => Ok(()),
            // A traced thread has created it.
            Err(_) if status_pid(thread, "TracerPid") == Some(gettid()) => Ok(()),
            seized => seized,
        }
    }

    fn trace(&mut self, sentinel: &Child) -> io::Result<()> {
        while self.findings.reach() != Reach::Reached {
            let is_over = wait_for_event()? == sentinel.id();
            // All stops are collected first, so that a busy thread cannot keep the others waiting.
            let events: Vec<_> = std::iter::from_fn(take_event).collect();
            for (thread, status) in events {
                match self.handle(thread, status) {
                    // It was killed meanwhile.
                    Ok(()) | Err(Errno::ESRCH) => {}
                    Err(errno) => self.findings.note_gap(&format!("ptrace: {errno}")),
                }
            }
            if is_over {
                for thread in &self.threads {
                    self.check_pending_signal(*thread);
                }
                break;
            }
        }
        Ok(())
    }

    /// Looks at a stopped thread, and lets it continue as it would without a tracer.
    fn handle(&mut self, thread: Pid, status: i32) -> nix::Result<()> {
        if !libc::WIFSTOPPED(status) {
            self.threads.remove(&thread);
            return Ok(());
        }
        if self.threads.insert(thread) && self.must_release(thread) {
            self.threads.remove(&thread);
            self.findings.note_gap(&"a node with its own clock has created a process");
            return ptrace::detach(thread, None);
        }
        let mut delivered = 0;
        match (status >> 16, libc::WSTOPSIG(status)) {
            (0, SYSCALL_STOP) => match call_result(thread) {
                Ok(result) if result == Some(-i64::from(libc::EMFILE)) => self.note_refusal(),
                Ok(_) | Err(Errno::ESRCH) => {}
                Err(errno) => self.findings.note_gap(&format!("the result of a call: {errno}")),
            },
            (0, signal) => {
                if signal == libc::SIGXFSZ && self.resource == LimitedResource::FileSize {
                    self.note_refusal();
                }
                delivered = signal;
            }
            // Its process is paused.
            (libc::PTRACE_EVENT_STOP, signal) if signal != libc::SIGTRAP => {
                return request(LISTEN, thread, 0, 0);
            }
            (libc::PTRACE_EVENT_EXIT, _) => self.check_pending_signal(thread),
            _ => {}
        }
        let resume = match self.resource {
            LimitedResource::Files => libc::PTRACE_SYSCALL,
            LimitedResource::FileSize => libc::PTRACE_CONT,
        };
        request(resume as _, thread, 0, delivered as usize)
    }

    fn must_release(&self, thread: Pid) -> bool {
        self.new_processes == NewProcesses::Release
            && status_pid(thread, "Tgid").is_some_and(|process| !self.processes.contains(&process))
    }

    /// A thread that blocks SIGXFSZ never receives it.
    fn check_pending_signal(&self, thread: Pid) {
        let pending = procfs::status(thread, "SigPnd");
        let mask = pending.and_then(|mask| u64::from_str_radix(&mask, 16).ok()).unwrap_or(0);
        if self.resource == LimitedResource::FileSize && mask & (1 << (libc::SIGXFSZ - 1)) != 0 {
            self.note_refusal();
        }
    }

    fn note_refusal(&self) {
        self.findings.is_reached.store(true, Ordering::SeqCst);
    }
}

fn status_pid(thread: Pid, field: &str) -> Option<Pid> {
    procfs::status(thread, field)?.parse().ok().map(Pid::from_raw)
}
