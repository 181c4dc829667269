//! Processes danso starts from its own binary in addition to the nodes: `danso internal NAME`. They
//! exist because some operations need a process with a single thread, or must outlive a node.

use std::process::ExitCode;

mod trial;

use crate::helper::tools::{Args, print_error};
pub use crate::helper::tools::{WORD, binary, set_binary};

/// The main function of a helper.
type Helper = fn(Args) -> ExitCode;

/// All helpers.
const HELPERS: &[(&str, Helper)] = &[
    ("supervisor", crate::process::supervisor),
    ("cgroup-cleaner", crate::process::cgroup::serve),
    ("container-cleaner", crate::container::cleaner::helper),
    ("exec", crate::process::exec::helper),
    ("disk", crate::disk::helper),
    ("tmp", crate::tmp::helper),
    ("enter", crate::disk::enter),
    ("clocked", crate::clock::helper::clocked),
    ("follower", crate::clock::skipping::follower::helper),
    ("clocks", crate::clock::remote::clocks),
    ("reaper", crate::shell::reaper::helper),
    ("trial", crate::internal::trial::trial),
];

/// If this process was started as one of danso's own helpers, runs the helper and returns its exit
/// code. Must be called first in `main`, before any thread is started.
pub fn serve() -> Option<ExitCode> {
    let mut args = std::env::args_os().skip(1);
    if args.next()? != WORD {
        return None;
    }
    let name = args.next().unwrap_or_default();
    let Some((_, helper)) = HELPERS.iter().find(|(word, _)| name == *word) else {
        print_error(&format!("unknown helper {}", name.display()));
        return Some(ExitCode::from(254));
    };
    Some(helper(args.collect()))
}
