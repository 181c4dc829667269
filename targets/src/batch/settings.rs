//! The options of `batch`, the same for the target and on a node's command line, and its bugs.

use danso_vocab::ParamSpec;

use crate::BugSpec;
use crate::kit::options::specs;
use crate::mode::Mode;
use crate::raft::settings;

/// Tasks for workers of which some crash and some are slow.
const TASKS: Mode = Mode::new("tasks", "batch");
/// The ways to use it.
pub(crate) const MODES: &[Mode] = &[TASKS];

/// The options, as `danso list targets` shows them.
pub(crate) const OPTIONS: &[ParamSpec] = &settings::options::<{ settings::COUNT }>(&[]);

/// The deliberate bugs it can be configured to contain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    LateResult,
    AckEarly,
}

/// The bugs, as `danso list targets` shows them.
pub(crate) const PLANTED_BUGS: [(BugSpec, Bug); 2] = [
    BugSpec {
        name: "late-result",
        about: "the result of a slow worker counts even if another one has got its task since",
        mode: TASKS,
    }
    .means(Bug::LateResult),
    BugSpec {
        name: "ack-early",
        about: "a task is done as soon as a worker has claimed it, and lost if that one crashes",
        mode: TASKS,
    }
    .means(Bug::AckEarly),
];

/// For the registry.
pub(crate) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);
