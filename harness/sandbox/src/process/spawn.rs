//! [`Spawner`]: the only thread that forks.
//!
//! The kernel ties a child's parent-death signal to the *thread* that forked it: a child of a pool
//! thread would be killed when that thread ends. It has no seccomp filter, since a node can have only one
//! listener.

use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;

use super::event::{EventReceiver, pair};
use super::file_limit;
use super::isolation::Isolation;
use super::launch_spec::{LaunchRequest, LaunchSpec, Limit, LimitedResource};
use crate::caps;
use crate::seccomp::unfiltered::spawn_unfiltered;

/// A running supervisor.
#[derive(Debug)]
pub(super) struct Supervisor {
    /// Its process; its output is the node's output.
    pub(super) child: Child,
    /// Receives its messages.
    pub(super) receiver: EventReceiver,
}

type Request = (LaunchSpec, Isolation, mpsc::Sender<io::Result<Supervisor>>);

/// Starts supervisors from one thread that runs as long as this value exists.
#[derive(Debug)]
pub(super) struct Spawner {
    orders: Option<mpsc::Sender<Request>>,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl Spawner {
    /// Starts the thread. `exe` is the danso binary.
    ///
    /// # Errors
    /// If the thread cannot be created.
    pub(super) fn new(exe: PathBuf) -> io::Result<Spawner> {
        let (orders, inbox) = mpsc::channel::<Request>();
        let thread = spawn_unfiltered("spawner", move || {
            for (spec, isolation, reply) in inbox {
                // The caller no longer waits for this supervisor, so end it.
                if let Err(mpsc::SendError(Ok(mut supervisor))) =
                    reply.send(spawn(&exe, spec, isolation))
                {
                    let _ = supervisor.child.kill();
                    let _ = supervisor.child.wait();
                }
            }
        })?;
        Ok(Spawner { orders: Some(orders), thread: Some(thread) })
    }

    /// Starts a supervisor. Takes a few milliseconds.
    ///
    /// # Errors
    /// If it cannot be started.
    pub(super) fn spawn(&self, spec: LaunchSpec, isolation: Isolation) -> io::Result<Supervisor> {
        let gone = || io::Error::other("the spawner thread is gone");
        let (reply, answer) = mpsc::channel();
        let orders = self.orders.as_ref().ok_or_else(gone)?;
        orders.send((spec, isolation, reply)).map_err(|_| gone())?;
        answer.recv().map_err(|_| gone())?
    }
}

impl Drop for Spawner {
    fn drop(&mut self) {
        self.orders = None;
        if let Some(thread) = self.thread.take() {
            // The thread only forks and cannot panic, so its result contains no information.
            let _ = thread.join();
        }
    }
}

fn spawn(exe: &PathBuf, mut spec: LaunchSpec, isolation: Isolation) -> io::Result<Supervisor> {
    let parent = nix::unistd::getpid().as_raw();
    let mut open = vec![spec.network, spec.users, spec.mounts];
    open.extend(spec.points.iter().flat_map(|points| points.descriptors()).map(Some));
    // The limits of faults come after it.
    let files = file_limit::original().map(|max| Limit { resource: LimitedResource::Files, max });
    spec.limits.splice(..0, files);
    let spec = LaunchRequest { spec, isolation, parent }.write()?;
    let (receiver, sender) = pair()?;
    let (order_fd, mouth_fd) = (spec.as_raw_fd(), sender.as_raw_fd());
    open.extend([Some(order_fd), Some(mouth_fd)]);
    let mut command = Command::new(exe);
    command
        .args([
            crate::helper::tools::WORD,
            "supervisor",
            &order_fd.to_string(),
            &mouth_fd.to_string(),
        ])
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    // SAFETY: between fork and exec only async-signal-safe calls are made: fcntl, setsid, prctl,
    // capget, capset, getppid and _exit; nothing allocates, no lock is taken. The descriptors are
    // open until this function returns.
    unsafe {
        command.pre_exec(move || {
            for fd in open.iter().flatten() {
                if libc::fcntl(*fd, libc::F_SETFD, 0) < 0 {
                    return Err(io::Error::last_os_error());
                }
            }
            // In its own session: a terminal's Ctrl-C is for the controller only.
            libc::setsid();
            caps::keep_across_exec()?;
            libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
            if libc::getppid() != parent {
                // The controller ended before the line above took effect.
                libc::_exit(1);
            }
            Ok(())
        });
    }
    let child = command.spawn()?;
    Ok(Supervisor { child, receiver })
}
