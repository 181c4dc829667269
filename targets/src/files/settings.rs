//! The options of `files`, the same for the target and on a node's command line, and its bugs.

use danso_vocab::ParamSpec;

use crate::BugSpec;
use crate::kit::options::specs;
use crate::mode::Mode;
use crate::raft::settings;

/// Clients write and read whole files.
const FILES: Mode = Mode::new("files", "files");
/// The ways to use it.
pub(crate) const MODES: &[Mode] = &[FILES];

/// The options, as `danso list targets` shows them.
pub(crate) const OPTIONS: &[ParamSpec] = &settings::options::<{ settings::COUNT }>(&[]);

/// The deliberate bugs it can be configured to contain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    CloseEarly,
    AnyGeneration,
}

/// The bugs, as `danso list targets` shows them.
pub(crate) const PLANTED_BUGS: [(BugSpec, Bug); 2] = [
    BugSpec {
        name: "close-early",
        about: "a file is closed without the blocks that are slow to reach other nodes",
        mode: FILES,
    }
    .means(Bug::CloseEarly),
    BugSpec {
        name: "any-generation",
        about: "a reader gets the newest block that a node has, even one of an unfinished write",
        mode: FILES,
    }
    .means(Bug::AnyGeneration),
];

/// For the registry.
pub(crate) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);
