//! The environment of a node: namespaces that were created for it elsewhere, and those that only
//! its supervisor can create.

use std::fs;
use std::os::fd::{BorrowedFd, RawFd};
use std::path::Path;

use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::wait::{WaitStatus, waitpid};
use nix::unistd::{ForkResult, fork, getegid, geteuid, sethostname};

use crate::process::event::{EventSender, LaunchError, SupervisorEvent};
use crate::process::isolation::Isolation;
use crate::process::launch_spec::LaunchSpec;

const NOTHING: Option<&str> = None;

/// Enters the namespaces that the specification names.
pub(super) fn namespaces(spec: &LaunchSpec) -> Result<(), LaunchError> {
    let enter = |fd: Option<RawFd>, kind: CloneFlags, step: &'static str| {
        let Some(fd) = fd else { return Ok(()) };
        // SAFETY: the parent left it open for this process, and it is not closed before this
        // returns.
        let namespace = unsafe { BorrowedFd::borrow_raw(fd) };
        setns(namespace, kind).map_err(LaunchError::at_step(step))?;
        nix::unistd::close(fd).map_err(LaunchError::at_step(step))
    };
    enter(spec.network, CloneFlags::CLONE_NEWNET, "enter the network namespace")?;
    enter(spec.users, CloneFlags::CLONE_NEWUSER, "enter the user namespace")?;
    enter(spec.mounts, CloneFlags::CLONE_NEWNS, "enter the mount namespace")
}

/// Makes the next child the first process of a PID namespace.
pub(super) fn begin(isolation: Isolation) -> Result<(), LaunchError> {
    if isolation == Isolation::UserNamespace {
        let (uid, gid) = (geteuid(), getegid());
        unshare(CloneFlags::CLONE_NEWUSER)
            .map_err(LaunchError::at_step("make a user namespace"))?;
        for (file, line) in [
            ("setgroups", "deny".to_owned()),
            ("uid_map", format!("{uid} {uid} 1")),
            ("gid_map", format!("{gid} {gid} 1")),
        ] {
            fs::write(format!("/proc/self/{file}"), line)
                .map_err(LaunchError::at_step(format!("write {file}")))?;
        }
    }
    unshare(CloneFlags::CLONE_NEWPID).map_err(LaunchError::at_step("make a PID namespace"))
}

/// Called in the first process of the namespace: sets up its own /proc, host name and names of
/// nodes.
pub(super) fn inside(spec: &LaunchSpec, sender: &EventSender) -> Result<(), LaunchError> {
    own_proc()?;
    let names = [(&spec.hosts, "/etc/hosts"), (&spec.resolv, "/etc/resolv.conf")];
    for (ours, theirs) in names {
        if let Some(ours) = ours
            && let Err(failure) = bind(ours, theirs)
        {
            sender.send(&SupervisorEvent::Note(format!("{}: {}", failure.step, failure.error)));
        }
    }
    if !spec.name.is_empty() {
        let named = unshare(CloneFlags::CLONE_NEWUTS).and_then(|()| sethostname(&spec.name));
        if let Err(errno) = named {
            sender
                .send(&SupervisorEvent::Note(format!("no host name of its own: {}", errno.desc())));
        }
    }
    Ok(())
}

/// Later mounts of the machine are visible here; mounts made here are not visible there.
fn own_proc() -> Result<(), LaunchError> {
    unshare(CloneFlags::CLONE_NEWNS).map_err(LaunchError::at_step("make a mount namespace"))?;
    mount(NOTHING, "/", NOTHING, MsFlags::MS_REC | MsFlags::MS_SLAVE, NOTHING)
        .map_err(LaunchError::at_step("make mounts private"))?;
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    mount(Some("proc"), "/proc", Some("proc"), flags, NOTHING)
        .map_err(LaunchError::at_step("mount /proc"))
}

fn bind(ours: &Path, theirs: &str) -> Result<(), LaunchError> {
    mount(Some(ours), theirs, NOTHING, MsFlags::MS_BIND, NOTHING)
        .map_err(LaunchError::at_step(format!("put {} over {theirs}", ours.display())))
}

/// Tries to create such an environment; afterwards this process cannot be used for anything else.
pub(super) fn attempt(isolation: Isolation) -> Result<(), LaunchError> {
    if isolation == Isolation::Tree {
        return Ok(());
    }
    begin(isolation)?;
    // SAFETY: this process has one thread, so the child may do anything.
    match unsafe { fork() }.map_err(LaunchError::at_step("fork into the PID namespace"))? {
        ForkResult::Child => match own_proc() {
            Ok(()) => std::process::exit(0),
            Err(failure) => {
                crate::helper::tools::print_error(&format!("{}: {}", failure.step, failure.error));
                std::process::exit(1);
            }
        },
        ForkResult::Parent { child } => match waitpid(child, None) {
            Ok(WaitStatus::Exited(_, 0)) => Ok(()),
            Ok(_) => Err(LaunchError {
                step: "in a PID namespace".to_owned(),
                error: "see above".to_owned(),
                errno: None,
            }),
            Err(errno) => Err(LaunchError::at_step("wait for a trial")(errno)),
        },
    }
}
