//! The options of `cache`, the same for the target and on a node's command line, and its bugs.

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use crate::BugSpec;
use crate::kit::options::{Options, specs};
use crate::mode::Mode;
use crate::raft::{Settings, settings};

/// Clients read through the cache and write to the store.
const READS: Mode = Mode::new("reads", "cache");
/// The ways to use it.
pub(crate) const MODES: &[Mode] = &[READS];

/// The options, as `danso list targets` shows them.
pub(crate) const OPTIONS: &[ParamSpec] =
    &settings::options::<{ settings::COUNT + 1 }>(&[ParamSpec {
        name: "ttl-ms",
        about: "how old a cached value may be",
        default: || 300.into(),
    }]);

/// The deliberate bugs it can be configured to contain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    SlidingTtl,
    AbsentForever,
    PartialList,
}

/// The bugs, as `danso list targets` shows them.
const PLANTED_BUGS: [(BugSpec, Bug); 3] = [
    BugSpec {
        name: "sliding-ttl",
        about: "every read extends the time for which a value is cached, so a popular one never expires",
        mode: READS,
    }
    .means(Bug::SlidingTtl),
    BugSpec {
        name: "absent-forever",
        about: "that a key does not exist is cached without a time limit",
        mode: READS,
    }
    .means(Bug::AbsentForever),
    BugSpec {
        name: "partial-list",
        about: "a list lacks the keys of nodes that do not answer, as if these keys did not exist",
        mode: READS,
    }
    .means(Bug::PartialList),
];

/// For the registry.
pub(crate) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);

/// How values are cached.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Policy {
    /// How old they may be, in ns.
    pub(crate) ttl: u64,
    pub(crate) bug: Option<Bug>,
}

/// The settings for Raft, and for the cache.
pub(crate) fn checked(given: &BTreeMap<String, Value>) -> Result<(Settings, Policy), String> {
    let options = Options::new(OPTIONS, given)?;
    let bug = options.bug(&PLANTED_BUGS)?;
    let ttl = options.ms("ttl-ms", 0, 600_000)?;
    Ok((Settings::new(&options)?, Policy { ttl, bug }))
}
