//! The reapers of this process. One whose command has left nothing running is used again, so that
//! an operation costs one fork of a small process.
//!
//! A reaper belongs to the runtime that started it: it is in that runtime's network, and each run
//! has runtimes of its own. Targets and clients therefore need no handle of their run.

use std::ffi::OsString;
use std::io;
use std::net::Shutdown;
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};

use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tokio::runtime::{Handle, Id};

use super::message::SOCKET_FLAG;
use crate::helper::tools::{WORD, binary};
use crate::mount_namespace::MountNamespace;
use crate::task::lock;

static REAPERS: Mutex<Vec<Reaper>> = Mutex::new(Vec::new());
/// The runtimes of the runs in progress.
static RUNTIMES: Mutex<Vec<(Id, Arc<Run>)>> = Mutex::new(Vec::new());

/// What the commands of a run share.
struct Run {
    /// The danso binary.
    exe: PathBuf,
    env: Vec<(String, String)>,
}

struct Reaper {
    runtime: Option<Id>,
    process: Child,
    socket: Arc<UnixStream>,
    is_idle: bool,
}

impl Reaper {
    fn is_alive(&mut self) -> bool {
        matches!(self.process.try_wait(), Ok(None))
    }
}

/// The commands of one run. Dropping it kills all that they have left running, and waits for that.
pub struct Session([Id; 2]);

impl Session {
    /// Starts the session of a run that has these runtimes. `exe` is the danso binary, and `env` is added to
    /// the environment of all commands.
    pub fn new(exe: &Path, runtimes: [Id; 2], env: Vec<(String, String)>) -> Session {
        let run = Arc::new(Run { exe: exe.to_owned(), env });
        lock(&RUNTIMES).extend(runtimes.map(|id| (id, run.clone())));
        Session(runtimes)
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        lock(&RUNTIMES).retain(|(id, _)| !self.0.contains(id));
        let is_ours = |reaper: &mut Reaper| reaper.runtime.is_some_and(|id| self.0.contains(&id));
        let mut ours: Vec<_> = lock(&REAPERS).extract_if(.., is_ours).collect();
        ours.retain_mut(Reaper::is_alive);
        ours.iter().for_each(|reaper| disconnect(&reaper.socket));
        for Reaper { mut process, .. } in ours {
            // A custom fault may have stopped it.
            let continued = kill(Pid::from_raw(process.id().cast_signed()), Signal::SIGCONT);
            if let Err(error) = continued.map_err(io::Error::from).and_then(|()| process.wait()) {
                tracing::warn!(%error, "a background program may be left");
            }
        }
    }
}

/// A reaper for one command. Dropping it without [`Lease::release`] kills the command.
pub(super) struct Lease {
    socket: Arc<UnixStream>,
    is_reusable: bool,
    stays_connected: bool,
}

impl Lease {
    /// An idle reaper of the current run, or else a new one.
    pub(super) fn pooled() -> io::Result<Lease> {
        let Some((runtime, _)) = current() else { return Lease::single() };
        for reaper in lock(&REAPERS).iter_mut() {
            if reaper.is_idle && reaper.runtime == Some(runtime) && reaper.is_alive() {
                reaper.is_idle = false;
                let socket = reaper.socket.clone();
                return Ok(Lease { socket, is_reusable: true, stays_connected: false });
            }
        }
        Lease::start(reaper()?, true)
    }

    /// A reaper that is not used again.
    pub(super) fn single() -> io::Result<Lease> {
        Lease::start(reaper()?, false)
    }

    /// The same in a mount namespace, with this working directory.
    pub(super) fn in_namespace(
        mounts: &MountNamespace,
        dir: Option<OsString>,
    ) -> io::Result<Lease> {
        let (mut command, socket) = reaper()?;
        if let Some(dir) = dir {
            command.current_dir(dir);
        }
        mounts.enter_before(&mut command);
        Lease::start((command, socket), false)
    }

    fn start((mut command, socket): (Command, UnixStream), is_reusable: bool) -> io::Result<Lease> {
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let (process, socket) = (command.spawn()?, Arc::new(socket));
        let runtime = current().map(|(runtime, _)| runtime);
        let mut reapers = lock(&REAPERS);
        reapers.retain_mut(Reaper::is_alive);
        reapers.push(Reaper { runtime, process, socket: socket.clone(), is_idle: false });
        Ok(Lease { socket, is_reusable, stays_connected: false })
    }

    pub(super) fn socket(&self) -> &UnixStream {
        &self.socket
    }

    /// Returns a reaper that has replied. Unless it is idle, it ends with its last descendant.
    pub(super) fn release(mut self, is_idle: bool) {
        self.stays_connected = self.is_reusable || !is_idle;
        let is_this = |reaper: &&mut Reaper| Arc::ptr_eq(&reaper.socket, &self.socket);
        if let Some(reaper) = lock(&REAPERS).iter_mut().find(is_this) {
            reaper.is_idle = is_idle && self.is_reusable;
        }
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        if !self.stays_connected {
            disconnect(&self.socket);
        }
    }
}

fn disconnect(socket: &UnixStream) {
    let _ended_already = socket.shutdown(Shutdown::Both);
}

/// The current runtime and its run, if it belongs to one.
fn current() -> Option<(Id, Arc<Run>)> {
    let runtime = Handle::try_current().ok()?.id();
    lock(&RUNTIMES).iter().find(|(id, _)| *id == runtime).cloned()
}

/// The command that starts a reaper, and the controller's end of its socket.
pub(super) fn reaper() -> io::Result<(Command, UnixStream)> {
    let (ours, theirs) = UnixStream::pair()?;
    let run = match current() {
        Some((_, run)) => run,
        None => Arc::new(Run { exe: binary()?, env: Vec::new() }),
    };
    let mut command = Command::new(&run.exe);
    command.envs(run.env.iter().cloned());
    command.args([WORD, "reaper", SOCKET_FLAG, &theirs.as_raw_fd().to_string()]);
    // A signal for the controller's process group must not reach it.
    command.process_group(0);
    let inherit = move || Ok(fcntl(&theirs, FcntlArg::F_SETFD(FdFlag::empty())).map(drop)?);
    // SAFETY: between fork and exec only fcntl is called, which is async-signal-safe.
    unsafe { command.pre_exec(inherit) };
    Ok((command, ours))
}
