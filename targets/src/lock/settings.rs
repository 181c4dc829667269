//! The options of `lock`, the same for the target and on a node's command line, and its bugs.

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use crate::BugSpec;
use crate::kit::options::specs;
use crate::mode::Mode;
use crate::raft::{self, Settings, settings};

/// Locks.
const LOCKS: Mode = Mode::new("locks", "lock");
/// Locks whose leases do not depend on wall clocks.
const CLOCKS: Mode = Mode { name: "clocks", faults: &["clock"], ..LOCKS };
/// Elections of clients.
const ELECTIONS: Mode = Mode::new("elections", "leader");
/// The ways to use it, the default first.
pub(crate) const MODES: &[Mode] = &[LOCKS, CLOCKS, ELECTIONS];

/// The options, as `danso list targets` shows them.
pub(crate) const OPTIONS: &[ParamSpec] = &settings::options::<{ settings::COUNT }>(&[]);

/// The deliberate bugs it can be configured to contain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    NoFencing,
    LeaseClock,
}

/// The bugs, as `danso list targets` shows them.
const PLANTED_BUGS: [(BugSpec, Bug); 2] = [
    BugSpec {
        name: "no-fencing",
        about: "the guarded resource accepts writes with a smaller token than it has seen",
        mode: Mode { params: &[("lease-ms", || 500.into()), ("linger", || 30.into())], ..LOCKS },
    }
    .means(Bug::NoFencing),
    BugSpec {
        name: "lease-clock",
        about: "leases are measured by the wall clock of the current leader",
        mode: Mode { params: &[("lease-ms", || 1000.into()), ("linger", || 30.into())], ..CLOCKS },
    }
    .means(Bug::LeaseClock),
];

/// For the registry.
pub(crate) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);

/// The settings for Raft, and for the state machine.
pub(crate) fn checked(given: &BTreeMap<String, Value>) -> Result<(Settings, Option<Bug>), String> {
    let (settings, bug) = Settings::with_bug(OPTIONS, &PLANTED_BUGS, given)?;
    // Leases are measured by the log's time, so this bug is one of Raft's.
    let raft = (bug == Some(Bug::LeaseClock)).then_some(raft::Bug::WallTime);
    Ok((Settings { bug: raft, ..settings }, bug))
}
