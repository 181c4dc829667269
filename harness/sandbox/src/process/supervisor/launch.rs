//! [`launch`]: starts a node's main process.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use nix::sys::prctl::{set_dumpable, set_pdeathsig};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::{SigSet, Signal};
use nix::sys::socket::{MsgFlags, send};
use nix::unistd::{
    ForkResult, Gid, Pid, Uid, fork, getpid, getppid, setgid, setgroups, setsid, setuid,
};

use super::intercept::{DESTINATIONS, Interceptor, InterceptorFiles};
use crate::caps;
use crate::clock::exec::ExecFollower;
use crate::clock::launch::Launch;
use crate::clock::{self, PatchError};
use crate::container::root;
use crate::container::user::User;
use crate::owner::{self, Owner};
use crate::points::PointSpec;
use crate::process::event::{EventSender, LaunchError, SupervisorEvent};
use crate::process::exec;
use crate::process::launch_spec::{LaunchSpec, LimitedResource};
use crate::seccomp::{Filter, Listener, UNREPORTED, handover};

/// The result of a launch.
pub(super) struct Launched {
    /// The main process: its pid as this process sees it.
    pub(super) main: Pid,
    /// What must answer its stopped calls from now on.
    pub(super) interceptor: Option<Interceptor>,
}

/// The seccomp filter that the child installs.
enum Filtering {
    None,
    /// That of its clock, which also has the rules for points if they are recorded.
    Clock(Box<Launch>),
    /// That of points and connections, and the child's and the parent's socket for its listener.
    Points(Filter, UnixStream, UnixStream),
}

impl Filtering {
    fn new(spec: &LaunchSpec) -> io::Result<Filtering> {
        let mut rules = spec.points.as_ref().map(PointSpec::rules).unwrap_or_default();
        if spec.reports_connections {
            rules.extend(DESTINATIONS);
        }
        if let Some(page) = &spec.clock {
            return Ok(Filtering::Clock(Box::new(
                Launch::new(page.clone(), true)?.reporting(&rules, spec.points.is_none()),
            )));
        }
        if rules.is_empty() {
            return Ok(Filtering::None);
        }
        let (theirs, ours) = UnixStream::pair()?;
        let filter = Filter::new(&rules);
        // Points must count each call once. A destination may be reported twice.
        let filter = if spec.points.is_none() { filter.allowing_interruptions() } else { filter };
        Ok(Filtering::Points(filter, theirs, ours))
    }

    fn in_child(&self) -> Result<(), LaunchError> {
        match self {
            Filtering::None => Ok(()),
            Filtering::Clock(clock) => {
                clock.in_child().map_err(LaunchError::at_step("ask for a clock"))
            }
            Filtering::Points(filter, theirs, _) => handover::install_and_send(filter, theirs)
                .map_err(LaunchError::at_step(RECORD_POINTS)),
        }
    }

    /// The listener of the filter, and what gives later programs their clock.
    fn in_parent(
        self,
        child: Pid,
        sender: &EventSender,
    ) -> Result<(Option<Listener>, Option<ExecFollower>), LaunchError> {
        match self {
            Filtering::None => Ok((None, None)),
            Filtering::Clock(clock) => {
                let follower = match clock.in_parent(child) {
                    // It reports the reason itself.
                    Err(PatchError::Gone(_)) => None,
                    clocked => follow(clocked, sender)?,
                };
                let listener = follower.as_ref().map(|f| f.as_fd().try_clone_to_owned());
                let listener = listener.transpose().map_err(LaunchError::at_step("listen"))?;
                Ok((listener.map(Listener::new), follower))
            }
            Filtering::Points(_, theirs, ours) => {
                // So that the stream ends if the child dies before it sends.
                drop(theirs);
                let listener = handover::receive(ours.as_fd()).and_then(|(errno, listener)| {
                    listener.ok_or(io::Error::from_raw_os_error(errno))
                });
                let listener = listener.map_err(LaunchError::at_step(RECORD_POINTS))?;
                Ok((Some(Listener::new(listener)), None))
            }
        }
    }
}

const RECORD_POINTS: &str = "record its points";

/// Starts the program and returns once it runs: exec has succeeded. The caller has one thread and
/// is the parent, so it may trace the child: the child requests that in [`exec_node`], and when
/// this function reads the end of the socket, the child has just passed exec and is stopped there.
pub(super) fn launch(
    spec: &LaunchSpec,
    files: &InterceptorFiles,
    sender: &EventSender,
) -> Result<Launched, LaunchError> {
    let filtering = Filtering::new(spec).map_err(LaunchError::at_step("prepare its filter"))?;
    let groups = open_groups(&spec.cgroups)?;
    // Closed by a successful exec; otherwise it contains the reason for the failure.
    let (mut reason, report) = UnixStream::pair().map_err(LaunchError::at_step("make a socket"))?;
    let parent = getpid();
    // SAFETY: this process has one thread, so the child may do anything.
    match unsafe { fork() }.map_err(LaunchError::at_step("fork the node"))? {
        ForkResult::Child => {
            drop(reason);
            sender.send(&SupervisorEvent::Main);
            let failure = exec_node(spec, parent, groups, &filtering);
            let words = serde_json::to_vec(&failure).unwrap_or_default();
            let _ = send(report.as_raw_fd(), &words, MsgFlags::from_bits_retain(UNREPORTED));
            std::process::exit(127);
        }
        ForkResult::Parent { child } => {
            drop(report);
            if !matches!(filtering, Filtering::None) {
                assume_owner(spec).map_err(LaunchError::at_step("assume the user of the node"))?;
            }
            // Before the socket is read: a traced child waits for its parent in exec.
            let filtered = match filtering.in_parent(child, sender) {
                // The child can only report that its exec has failed, and not why.
                Err(failure) if spec.clock.is_some() => return Err(failure),
                filtered => filtered,
            };
            let mut words = Vec::new();
            reason.read_to_end(&mut words).map_err(LaunchError::at_step("watch the node"))?;
            if !words.is_empty() {
                let unclear = |e| LaunchError::at_step("start the node")(io::Error::from(e));
                return Err(serde_json::from_slice(&words).map_err(unclear)?);
            }
            let interceptor = match (filtered?, &spec.points) {
                ((Some(listener), clock), _) => {
                    Interceptor::new(listener, clock, spec, files).map(Some)
                }
                (_, Some(_)) => Err(io::Error::other("seccomp notifications are not available")),
                (_, None) => Ok(None),
            };
            let interceptor = interceptor.map_err(LaunchError::at_step(RECORD_POINTS))?;
            Ok(Launched { main: child, interceptor })
        }
    }
}

/// Lets this process inspect a node of another user, where root alone may not.
fn assume_owner(spec: &LaunchSpec) -> nix::Result<()> {
    match spec.user {
        Some(user) if owner::is_restricted_root() => {
            Owner { user, group: spec.group.unwrap_or(user) }.assume_for_files()
        }
        _ => Ok(()),
    }
}

/// What a node with its own clock needs from now on. Fails if the node did not get that clock.
fn follow(
    clocked: Result<clock::launch::Launched, PatchError>,
    sender: &EventSender,
) -> Result<Option<ExecFollower>, LaunchError> {
    let launched =
        clocked.map_err(|e| LaunchError::at_step("give it a clock")(io::Error::other(e)))?;
    if let Some(error) = launched.unfollowed {
        let words = format!("programs the node starts later have true clocks: {error}");
        sender.send(&SupervisorEvent::Note(words));
    }
    Ok(launched.follower)
}

/// Turns this process into the node. Returns only if that fails.
fn exec_node(
    spec: &LaunchSpec,
    parent: Pid,
    groups: Vec<(PathBuf, File)>,
    filtering: &Filtering,
) -> LaunchError {
    let prepared = if spec.clock.is_none() && spec.points.as_ref().is_none_or(|it| it.syncs_only) {
        // While this process has privileges, a filter does not forbid programs such as `sudo`. Other
        // filters would stop the calls of the preparation.
        filtering.in_child().and_then(|()| prepare(spec, parent, groups))
    } else {
        prepare(spec, parent, groups).and_then(|user| filtering.in_child().map(|()| user))
    };
    let user = match prepared {
        Ok(user) => user,
        Err(failure) => return failure,
    };
    if let Some(user) = user {
        let mut command = exec::command(&spec.program, spec, &user);
        let error = command.args(&spec.args).stdin(Stdio::null()).exec();
        let step = format!("{} of its image cannot be started", spec.program.display());
        return LaunchError::at_step(step)(error);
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

/// Returns the user of its image, if it has an image.
fn prepare(
    spec: &LaunchSpec,
    parent: Pid,
    groups: Vec<(PathBuf, File)>,
) -> Result<Option<User>, LaunchError> {
    // In its own session: a terminal's Ctrl-C is for the controller only.
    setsid().map_err(LaunchError::at_step("begin a session"))?;
    for (path, mut procs) in groups {
        procs.write_all(b"0").map_err(LaunchError::at_step(format!("enter {}", path.display())))?;
    }
    // Before the limits, which could forbid its files.
    let image_user = spec.root.as_ref().map(|root| root::enter(root, &spec.dir)).transpose();
    let image_user = image_user.map_err(LaunchError::at_step("enter its image"))?;
    for limit in &spec.limits {
        let resource = match limit.resource {
            LimitedResource::Files => Resource::RLIMIT_NOFILE,
            LimitedResource::FileSize => Resource::RLIMIT_FSIZE,
        };
        let step = || format!("limit {:?}", limit.resource);
        let (_, hard) = getrlimit(resource).map_err(LaunchError::at_step(step()))?;
        setrlimit(resource, limit.max.min(hard), hard).map_err(LaunchError::at_step(step()))?;
    }
    if let Some(user) = &image_user {
        caps::restrict().map_err(LaunchError::at_step("drop capabilities"))?;
        user.assume().map_err(LaunchError::at_step("enter its image"))?;
    } else if let Some(user) = spec.user {
        setgroups(&[]).map_err(LaunchError::at_step("leave all groups"))?;
        // Supervisor and node are already in the group by which the network identifies them.
        if spec.group.is_none() {
            setgid(Gid::from_raw(user))
                .map_err(LaunchError::at_step(format!("become group {user}")))?;
        }
        let is_inspected_as_user = owner::is_restricted_root();
        setuid(Uid::from_raw(user)).map_err(LaunchError::at_step(format!("become user {user}")))?;
        if is_inspected_as_user {
            set_dumpable(true).map_err(LaunchError::at_step("make the process dumpable"))?;
        }
    }
    caps::lose_across_exec().map_err(LaunchError::at_step("lose capabilities"))?;
    // After the change of user, which would have reset it.
    set_pdeathsig(Signal::SIGKILL).map_err(LaunchError::at_step("set the parent-death signal"))?;
    SigSet::empty().thread_set_mask().map_err(LaunchError::at_step("unblock signals"))?;
    if getppid() != parent {
        // The parent ended before the line above took effect.
        std::process::exit(1);
    }
    Ok(image_user)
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
