//! Node processes: started, watched, paused, killed, limited; always all processes of a node,
//! including indirect children.
//!
//! | module | what it does |
//! | --- | --- |
//! | [`ProcessManager`] | all nodes of a run and their state, in the controller |
//! | [`NodeEvent`] | events of nodes, in the order in which they occur |
//! | [`LaunchSpec`] | what to start, and its environment |
//! | `supervisor` | the process between controller and node, which starts the node and outlives it |
//! | `exec` | runs a further program inside a node that has an image |
//! | [`Isolation`] | how danso ensures that no process of a node is left |
//! | [`LoweredLimits`] | limits of file descriptors and file sizes |
//! | [`LimitWatch`] | whether a node reaches them |
//! | [`ProcessStacks`] | what the threads of a node are doing |
//! | [`cgroup`] | limits of processor time and memory |
//!
//! Supervisors are children of one long-lived thread, and the kernel sends them a signal when it
//! ends, so no node outlives the controller, however the controller ends.
//!
//! The mount namespace of a node, with overlays for its temporary files, comes from
//! `danso internal tmp`. Commands for that node enter it too.
//!
//! A supervisor kills all processes of its node, by PID namespace or by descent. Network namespaces
//! are referenced only by descriptors, and control groups have a clean-up process. The parent of each
//! command of the user is `danso internal reaper`, which kills its descendants when the controller
//! disconnects, except what `heal` starts on an external system. On other hosts, a shell at the end of
//! danso's connection does this, monitored by a second one.

pub mod access;
pub mod cgroup;
mod event;
pub(crate) mod exec;
mod file_limit;
mod isolation;
mod launch_spec;
mod limit_watch;
mod limits;
pub mod line_times;
mod listening;
mod manager;
mod mark;
mod node_events;
mod output;
mod prlimit;
mod python_report;
mod spawn;
mod stacks;
mod state;
mod supervisor;

/// Removes what killed controllers have left behind, as far as marks identify it: processes and
/// control groups. Returns what was found; an error is something that could not be removed.
pub fn clean() -> Vec<Result<String, String>> {
    let mut done = Vec::new();
    match mark::kill_marked(mark::is_orphaned) {
        0 => {}
        killed => done.push(Ok(format!("{killed} processes killed"))),
    }
    done.extend(cgroup::sweep().into_iter().map(|group| match group {
        Ok(path) => Ok(format!("{} removed", path.display())),
        Err(error) => Err(error.to_string()),
    }));
    done
}

pub use file_limit::raise_file_limit;
pub use isolation::{Isolation, probe};
pub use launch_spec::{LaunchSpec, Limit, LimitedResource, can_report_connections};
pub use limit_watch::{LimitWatch, NewProcesses, Reach};
pub use limits::{LoweredLimit, LoweredLimits, open_files};
pub use listening::listening;
pub use manager::ProcessManager;
pub use node_events::{Death, Listener, NodeEvent, NodeEventKind, words};
pub use output::{LOG_CAP, LogLine};
pub use stacks::{PYTHON_STACKS, ProcessStacks, ThreadState};
pub(crate) use supervisor::supervisor;
