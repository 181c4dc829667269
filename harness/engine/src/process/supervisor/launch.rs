//! [`launch`]: starts a node's main process.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use nix::fcntl::OFlag;
use nix::sys::prctl::set_pdeathsig;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::{SigSet, Signal};
use nix::unistd::{
    ForkResult, Gid, Pid, Uid, fork, getpid, getppid, pipe2, setgid, setgroups, setsid, setuid,
};

use crate::clock::exec::{ExecFollower, ExecResult};
use crate::clock::launch::Launch;
use crate::clock::{self, PatchError};
use crate::process::caps;
use crate::process::event::{EventSender, LaunchError, SupervisorEvent};
use crate::process::launch_spec::{LaunchSpec, LimitedResource};

/// Something that must be handled as long as the node runs, such as system calls that wait for an
/// answer.
pub(super) trait LaunchHook {
    /// Readable when there is something to do.
    fn fd(&self) -> BorrowedFd<'_>;

    /// Handles it, without blocking for long.
    fn handle_ready(&mut self) -> HookStatus;
}

/// The result of handling something.
pub(super) enum HookStatus {
    /// It continues, perhaps with a message to report.
    Continue(Option<String>),
    /// It is not needed any more and can be dropped.
    Done(Option<String>),
}

/// The result of a launch.
pub(super) struct Launched {
    /// The main process: its pid as this process sees it.
    pub(super) main: Pid,
    /// What must be handled from now on.
    pub(super) hooks: Vec<Box<dyn LaunchHook>>,
}

/// Starts the program and returns once it runs: exec has succeeded. The caller has one thread and
/// is the parent, so it may trace the child: the child requests that in [`exec_node`], and when
/// this function reads the end of the pipe, the child has just passed exec and is stopped there.
pub(super) fn launch(spec: &LaunchSpec, sender: &EventSender) -> Result<Launched, LaunchError> {
    let clock = spec.clock.clone().map(|page| Launch::new(page, true));
    let clock = clock.transpose().map_err(LaunchError::at_step("give it a clock"))?;
    let groups = open_groups(&spec.cgroups)?;
    // Closed by a successful exec; otherwise it contains the reason for the failure.
    let (reason, report) = pipe2(OFlag::O_CLOEXEC).map_err(LaunchError::at_step("make a pipe"))?;
    let parent = getpid();
    // SAFETY: this process has one thread, so the child may do anything.
    match unsafe { fork() }.map_err(LaunchError::at_step("fork the node"))? {
        ForkResult::Child => {
            drop(reason);
            sender.send(&SupervisorEvent::Main);
            let failure = exec_node(spec, parent, groups, clock.as_ref());
            let words = serde_json::to_vec(&failure).unwrap_or_default();
            let _ = File::from(report).write_all(&words);
            std::process::exit(127);
        }
        ForkResult::Parent { child } => {
            drop(report);
            // Before the pipe is read: a traced child waits for its parent in exec.
            let clocked = clock.map(|clock| clock.in_parent(child));
            let mut words = Vec::new();
            File::from(reason)
                .read_to_end(&mut words)
                .map_err(LaunchError::at_step("watch the node"))?;
            if !words.is_empty() {
                let unclear = |e| LaunchError::at_step("start the node")(io::Error::from(e));
                return Err(serde_json::from_slice(&words).map_err(unclear)?);
            }
            let hooks = match clocked {
                Some(clocked) => follow(clocked, sender)?,
                None => Vec::new(),
            };
            Ok(Launched { main: child, hooks })
        }
    }
}

/// What a node with its own clock needs from now on. Fails if the node did not get that clock.
fn follow(
    clocked: Result<clock::launch::Launched, PatchError>,
    sender: &EventSender,
) -> Result<Vec<Box<dyn LaunchHook>>, LaunchError> {
    let launched =
        clocked.map_err(|e| LaunchError::at_step("give it a clock")(io::Error::other(e)))?;
    if let Some(error) = launched.unfollowed {
        let words = format!("programs the node starts later have true clocks: {error}");
        sender.send(&SupervisorEvent::Note(words));
    }
    let hook = |f| Box::new(f) as Box<dyn LaunchHook>;
    Ok(launched.follower.map(hook).into_iter().collect())
}

impl LaunchHook for ExecFollower {
    fn fd(&self) -> BorrowedFd<'_> {
        self.as_fd()
    }

    fn handle_ready(&mut self) -> HookStatus {
        match self.handle() {
            Ok(Some(ExecResult { pid, result: Err(error) }))
                if !matches!(error, PatchError::Gone(_)) =>
            {
                HookStatus::Continue(Some(format!("pid {pid} has no clock of its own: {error}")))
            }
            Ok(_) => HookStatus::Continue(None),
            // All processes that it served are gone.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => HookStatus::Done(None),
            Err(error) => {
                let words = format!("no program can be started in this node any more: {error}");
                HookStatus::Done(Some(words))
            }
        }
    }
}

/// Turns this process into the node. Returns only if that fails.
fn exec_node(
    spec: &LaunchSpec,
    parent: Pid,
    groups: Vec<(PathBuf, File)>,
    clock: Option<&Launch>,
) -> LaunchError {
    let prepared = prepare(spec, parent, groups);
    if let Err(failure) = prepared {
        return failure;
    }
    if let Some(clock) = clock
        && let Err(error) = clock.in_child()
    {
        return LaunchError::at_step("ask for a clock")(error);
    }
    let mut command = Command::new(&spec.program);
    command
        .args(&spec.args)
        .envs(spec.env.iter().map(|(k, v)| (k, v)))
        .current_dir(&spec.dir)
        .stdin(Stdio::null());
    let error = command.exec();
    // The kernel reports the same error for a missing working directory and a missing program.
    if let Err(error) = fs::metadata(&spec.dir) {
        return LaunchError::at_step(spec.dir.display().to_string())(error);
    }
    LaunchError::at_step(format!("{} cannot be started", spec.program.display()))(error)
}

fn prepare(
    spec: &LaunchSpec,
    parent: Pid,
    groups: Vec<(PathBuf, File)>,
) -> Result<(), LaunchError> {
    // In its own session: a terminal's Ctrl-C is for the controller only.
    setsid().map_err(LaunchError::at_step("begin a session"))?;
    for (path, mut procs) in groups {
        procs.write_all(b"0").map_err(LaunchError::at_step(format!("enter {}", path.display())))?;
    }
    for limit in &spec.limits {
        let resource = match limit.resource {
            LimitedResource::Files => Resource::RLIMIT_NOFILE,
            LimitedResource::FileSize => Resource::RLIMIT_FSIZE,
        };
        let step = || format!("limit {:?}", limit.resource);
        let (_, hard) = getrlimit(resource).map_err(LaunchError::at_step(step()))?;
        setrlimit(resource, limit.max.min(hard), hard).map_err(LaunchError::at_step(step()))?;
    }
    if let Some(user) = spec.user {
        setgroups(&[]).map_err(LaunchError::at_step("leave all groups"))?;
        // Supervisor and node are already in the group by which the network identifies them.
        if spec.group.is_none() {
            setgid(Gid::from_raw(user))
                .map_err(LaunchError::at_step(format!("become group {user}")))?;
        }
        setuid(Uid::from_raw(user)).map_err(LaunchError::at_step(format!("become user {user}")))?;
    }
    caps::lose_across_exec().map_err(LaunchError::at_step("lose capabilities"))?;
    // After the change of user, which would have reset it.
    set_pdeathsig(Signal::SIGKILL).map_err(LaunchError::at_step("set the parent-death signal"))?;
    SigSet::empty().thread_set_mask().map_err(LaunchError::at_step("unblock signals"))?;
    if getppid() != parent {
        // The parent ended before the line above took effect.
        std::process::exit(1);
    }
    Ok(())
}

/// Opens the groups before any change that might forbid it.
fn open_groups(cgroups: &[PathBuf]) -> Result<Vec<(PathBuf, File)>, LaunchError> {
    let mut groups = Vec::new();
    for group in cgroups {
        let procs = File::options()
            .write(true)
            .open(group.join("cgroup.procs"))
            .map_err(LaunchError::at_step(format!("open {}", group.display())))?;
        groups.push((group.clone(), procs));
    }
    Ok(groups)
}
