//! The options of the target, including its bugs.

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use crate::BugSpec;
use crate::kit::options::{BUG, FSYNC, Options, specs};
use crate::mode::{Mode, mix};

/// Sets.
const SETS: Mode = Mode::new("sets", "crdt-set");
/// Counters.
const COUNTERS: Mode = Mode::new("counters", "crdt-counter");
/// The ways to use it, the default first.
pub(crate) const MODES: &[Mode] = &[SETS, COUNTERS];

/// A deliberate bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    MergeDrops,
    TombstoneLost,
    NoGossipAfterHeal,
}

const PLANTED_BUGS: [(BugSpec, Bug); 3] = [BugSpec {
    name: "merge-drops",
    about: "a merge takes the other replica's entries instead of joining both, which drops later ones",
    mode: Mode { params: &[("keys", || 4.into())], ..COUNTERS },
}.means(Bug::MergeDrops), BugSpec {
    name: "tombstone-lost",
    about: "tombstones are deleted after `tombstone-ms`, even if some replicas have not received them",
    mode: Mode {
        params: &[
            ("keys", || 2.into()),
            ("elements", || 60.into()),
            ("mix", || mix([("add", 1), ("remove", 1), ("read", 1)])),
        ],
        ..SETS
    },
}.means(Bug::TombstoneLost), BugSpec {
    name: "no-gossip-after-heal",
    about: "a peer that was unreachable for `suspect-ms` is excluded from gossip permanently",
    mode: SETS,
}.means(Bug::NoGossipAfterHeal)];

/// For the registry.
pub(crate) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);

/// Its options.
pub(crate) const OPTIONS: &[ParamSpec] = &[
    BUG,
    FSYNC,
    ParamSpec {
        name: "gossip-ms",
        about: "time between comparisons with a random other replica",
        default: || 50.into(),
    },
    ParamSpec {
        name: "suspect-ms",
        about: "time without a message after which a peer counts as unreachable",
        default: || 1_000.into(),
    },
    ParamSpec {
        name: "tombstone-ms",
        about: "with the bug tombstone-lost: lifetime of a tombstone",
        default: || 500.into(),
    },
];

/// Checked options.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) bug: Option<Bug>,
    pub(crate) fsync: bool,
    /// In ns, as the others.
    pub(crate) gossip: u64,
    pub(crate) suspect: u64,
    pub(crate) tombstone: u64,
    /// All options with their values, to pass on to the nodes.
    pub(crate) all: BTreeMap<String, Value>,
}

impl Settings {
    /// The given options, completed by defaults; the error is one line.
    pub(crate) fn new(given: &BTreeMap<String, Value>) -> Result<Settings, String> {
        let options = Options::new(OPTIONS, given)?;
        Ok(Settings {
            bug: options.bug(&PLANTED_BUGS)?,
            fsync: options.flag("fsync")?,
            gossip: options.ms("gossip-ms", 1, 60_000)?,
            suspect: options.ms("suspect-ms", 1, 600_000)?,
            tombstone: options.ms("tombstone-ms", 0, 600_000)?,
            all: options.all().clone(),
        })
    }
}
