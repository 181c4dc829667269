//! [`LaunchSpec`]: what a supervisor starts, and where. Passed in an in-memory file, so that
//! neither its size nor its contents are visible in the process list.

use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::os::fd::RawFd;
use std::path::PathBuf;
use std::time::Duration;

use nix::sys::memfd::{MFdFlags, memfd_create};
use serde::{Deserialize, Serialize};

use super::isolation::Isolation;
use crate::command::NodeCommand;
use crate::container::RootSpec;
use crate::points::PointSpec;

/// What to start as a node, and its environment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LaunchSpec {
    /// The node's host name, if it can have its own.
    pub name: String,
    /// The program; looked up in `PATH` if it has no slash.
    pub program: PathBuf,
    /// Its arguments.
    pub args: Vec<String>,
    /// Variables added to the controller's environment.
    pub env: Vec<(String, String)>,
    /// The working directory.
    pub dir: PathBuf,
    /// The network namespace to enter; must be open until the start returns.
    pub network: Option<RawFd>,
    /// The user namespace the mount namespace belongs to, if it is not the controller's; must be
    /// open until the start returns.
    pub users: Option<RawFd>,
    /// The mount namespace to enter; must be open until the start returns.
    pub mounts: Option<RawFd>,
    /// The user, and group, the program runs as.
    pub user: Option<u32>,
    /// The group it runs in, by which the network identifies the node's sockets.
    pub group: Option<u32>,
    /// The soft limits of its resources.
    pub limits: Vec<Limit>,
    /// The control groups in which the program starts: their directories.
    pub cgroups: Vec<PathBuf>,
    /// How long to wait before the program is started.
    pub delay: Duration,
    /// The file with the page from which its clock is read.
    pub clock: Option<PathBuf>,
    /// What is needed to record its points; the descriptors must be open until the start returns.
    pub points: Option<PointSpec>,
    /// Whether the destination of each `connect` and `sendto` is reported: see [`can_report_connections`].
    pub reports_connections: bool,
    /// The file it sees as `/etc/hosts`, if it can have its own.
    pub hosts: Option<PathBuf>,
    /// The file it sees as `/etc/resolv.conf`, if it can have its own.
    pub resolv: Option<PathBuf>,
    /// Its root directory, if it has an image. Then `program` and `dir` are paths of the image.
    pub root: Option<RootSpec>,
}

impl LaunchSpec {
    /// A specification that starts `command` in `dir`, without further settings.
    pub fn new(command: NodeCommand, dir: PathBuf) -> LaunchSpec {
        let NodeCommand { program, args, env, dir: asked, user } = command;
        LaunchSpec { program, args, env, dir: asked.unwrap_or(dir), user, ..LaunchSpec::default() }
    }
}

/// Whether this machine supports [`LaunchSpec::reports_connections`].
pub fn can_report_connections() -> bool {
    crate::seccomp::probe().is_ok()
}

/// A resource that can be limited for a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LimitedResource {
    /// File descriptors open at once.
    Files,
    /// Bytes in one file.
    FileSize,
}

/// A soft limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limit {
    /// The resource.
    pub resource: LimitedResource,
    /// The highest allowed value.
    pub max: u64,
}

/// A specification, with the values that only the spawner knows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LaunchRequest {
    pub(super) spec: LaunchSpec,
    pub(super) isolation: Isolation,
    /// The pid of the controller.
    pub(super) parent: i32,
}

impl LaunchRequest {
    /// Writes it to an in-memory file.
    pub(super) fn write(&self) -> io::Result<File> {
        let mut file = File::from(memfd_create(c"danso-launch", MFdFlags::MFD_CLOEXEC)?);
        file.write_all(&serde_json::to_vec(self)?)?;
        file.rewind()?;
        Ok(file)
    }

    /// Reads it back.
    pub(super) fn read(mut file: File) -> io::Result<LaunchRequest> {
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        Ok(serde_json::from_slice(&bytes)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_specification_is_read_as_it_was_written() {
        let command = NodeCommand {
            program: "/bin/true".into(),
            args: vec!["a b".to_owned(), "\u{0}".to_owned()],
            env: vec![("K".to_owned(), "v\n".to_owned())],
            ..NodeCommand::default()
        };
        let spec = LaunchSpec {
            network: Some(7),
            user: Some(65534),
            group: Some(7),
            limits: vec![Limit { resource: LimitedResource::Files, max: u64::MAX }],
            delay: Duration::from_millis(3),
            ..LaunchSpec::new(command, "/tmp".into())
        };
        let request = LaunchRequest { spec, isolation: Isolation::Namespace, parent: 1 };
        assert_eq!(LaunchRequest::read(request.write().unwrap()).unwrap(), request);
    }
}
