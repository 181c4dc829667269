//! [`Remote`]: operations on nodes on other machines during a run. The processes the manager
//! starts then only represent the nodes' own processes, which its signals cannot reach.

use std::path::{Path, PathBuf};
use std::process::Command;

use danso_vocab::{NodeId, Value};
use nix::sys::signal::Signal;
use nix::unistd::Pid;

use crate::command::NodeCommand;
use crate::task::Fut;

/// The exit code of a [`Remote::stand_in`] only if its connection is lost: `ssh` reserves it for
/// its own errors.
pub const LOST: i32 = 255;

/// Operations on all processes of a node at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RemoteAction {
    /// Kill them; they are gone when this completes.
    Kill,
    /// Pause them; they are stopped when this completes.
    Pause,
    /// Resume them.
    Resume,
    /// Send them this signal.
    Signal(Signal),
}

/// A process that runs beside a node on another machine, from danso's own binary. The node uses it
/// from its next start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RemoteHelper {
    /// Changes and reads the node's clocks.
    Clock,
    /// Serves the node's disk.
    Disk,
}

/// The connected machines.
pub trait Remote: Send + Sync {
    /// The folder of `node` on its machine. It exists from [`Remote::settle`] to [`Remote::leave`].
    fn folder(&self, node: NodeId) -> PathBuf;

    /// The local process that represents `node`: it runs `script` on the node's machine, prints the
    /// output of the script and ends with its exit status, or with 255 if the connection is lost.
    /// If it is killed, the script is killed too.
    fn stand_in(&self, node: NodeId, script: &Path) -> NodeCommand;

    /// What [`Remote::leave`] reverts, so that it can be reverted even after this process is gone.
    fn traces(&self) -> Value;

    /// Creates what a run needs on the machines.
    fn settle(&self) -> Fut<'_, Result<(), String>>;

    /// Copies the danso binary `exe` to the machines, so that they can run its helpers.
    fn equip<'a>(&'a self, exe: &'a Path) -> Fut<'a, Result<(), String>>;

    /// The local command whose standard input and output are those of a helper on the machine of
    /// `node`.
    fn helper(&self, node: NodeId, helper: RemoteHelper) -> Command;

    /// Performs `act` on all processes of `node`. Returns their pids there; none if it does not
    /// run.
    fn act(&self, node: NodeId, act: RemoteAction) -> Fut<'_, Result<Vec<Pid>, String>>;

    /// Copies the first `most` bytes of each file there that matches a shell pattern into a local
    /// folder. Returns the number of files.
    fn fetch<'a>(
        &'a self,
        node: NodeId,
        pattern: &'a str,
        to: &'a Path,
        most: u64,
    ) -> Fut<'a, Result<usize, String>>;

    /// Removes everything that danso created on the machines.
    fn leave(&self) -> Fut<'_, Result<(), String>>;
}
