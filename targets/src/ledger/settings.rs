//! The options of `ledger`, and its bugs.

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use crate::BugSpec;
use crate::kit::options::{self, Options};
use crate::mode::Mode;

/// Clients spend coins while one node may be malicious.
const COINS: Mode = Mode { faults: &["byzantine"], ..Mode::new("coins", "ledger") };
/// The ways to use it.
pub(crate) const MODES: &[Mode] = &[COINS];

/// A deliberate bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    SmallQuorum,
    CountTwice,
    TrustBlocks,
}

const PLANTED_BUGS: [(BugSpec, Bug); 3] = [
    BugSpec {
        name: "small-quorum",
        about: "votes of twice as many nodes as may be malicious are enough, one too few",
        mode: COINS,
    }
    .means(Bug::SmallQuorum),
    BugSpec {
        name: "count-twice",
        about: "a vote that arrives twice counts twice",
        mode: Mode { faults: &[], ..COINS },
    }
    .means(Bug::CountTwice),
    BugSpec {
        name: "trust-blocks",
        about: "a node that lacks blocks accepts them from any other one without their votes",
        mode: COINS,
    }
    .means(Bug::TrustBlocks),
];

/// For the registry.
pub(crate) const BUGS: &[BugSpec] = &options::specs(&PLANTED_BUGS);

/// For the registry.
pub(crate) const OPTIONS: &[ParamSpec] = &[
    options::BUG,
    options::FSYNC,
    ParamSpec {
        name: "round-timeout-ms",
        about: "how long a node waits for a proposal or for votes; longer in later rounds",
        default: || 200.into(),
    },
    ParamSpec {
        name: "repeat-ms",
        about: "time after which unanswered messages are repeated",
        default: || 50.into(),
    },
];

/// Checked options.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Settings {
    pub(super) bug: Option<Bug>,
    pub(super) fsync: bool,
    /// In ns, like the other one.
    pub(super) round_timeout: u64,
    pub(super) repeat: u64,
}

impl Settings {
    /// The given options, completed by defaults: the settings, and all options; the error is one
    /// line.
    pub(super) fn new(given: &BTreeMap<String, Value>) -> Result<(Settings, Options), String> {
        let options = Options::new(OPTIONS, given)?;
        let settings = Settings {
            bug: options.bug(&PLANTED_BUGS)?,
            fsync: options.flag("fsync")?,
            round_timeout: options.ms("round-timeout-ms", 1, 60_000)?,
            repeat: options.ms("repeat-ms", 1, 60_000)?,
        };
        Ok((settings, options))
    }
}
