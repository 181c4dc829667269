//! The options of `two-phase`.

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use crate::BugSpec;
use crate::kit::options::{self, Options, specs};
use crate::mode::{Mode, mix};

/// Transfers between accounts.
const TRANSFERS: Mode = Mode::new("transfers", "bank");
/// The ways to use it, the default first.
pub(crate) const MODES: &[Mode] = &[TRANSFERS];

/// A deliberate bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bug {
    PresumeCommit,
    ForgetPrepared,
    CoordinatorAmnesia,
}

const PLANTED_BUGS: [(BugSpec, Bug); 3] = [
    BugSpec {
        name: "presume-commit",
        about: "a participant that waits in doubt commits on its own after `in-doubt-ms`",
        mode: Mode {
            options: &[("accounts", || 24.into())],
            params: &[("accounts", || 24.into()), ("mix", || mix([("transfer", 8), ("read", 1)]))],
            ..TRANSFERS
        },
    }
    .means(Bug::PresumeCommit),
    BugSpec {
        name: "forget-prepared",
        about: "prepared transactions are lost when a participant restarts",
        mode: TRANSFERS,
    }
    .means(Bug::ForgetPrepared),
    BugSpec {
        name: "coordinator-amnesia",
        about: "the coordinator loses its decisions when it restarts, and presumes abort",
        mode: Mode {
            options: &[("accounts", || 24.into())],
            params: &[("accounts", || 24.into()), ("mix", || mix([("transfer", 8), ("read", 1)]))],
            ..TRANSFERS
        },
    }
    .means(Bug::CoordinatorAmnesia),
];

/// For the registry.
pub(super) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);

/// For the registry.
pub(super) const OPTIONS: &[ParamSpec] = &[
    options::BUG,
    options::FSYNC,
    ParamSpec {
        name: "accounts",
        about: "number of accounts, named from 0; the workload has the same",
        default: || 8.into(),
    },
    ParamSpec {
        name: "total",
        about: "total of all initial balances, which are equal; the workload has the same",
        default: || 800.into(),
    },
    ParamSpec {
        name: "vote-timeout-ms",
        about: "the coordinator aborts a transaction without all votes after this",
        default: || 800.into(),
    },
    ParamSpec {
        name: "repeat-ms",
        about: "time after which an unanswered message is repeated",
        default: || 100.into(),
    },
    ParamSpec {
        name: "request-timeout-ms",
        about: "time limit for a transaction, including its retries after conflicts",
        default: || 2_000.into(),
    },
    ParamSpec {
        name: "in-doubt-ms",
        about: "with the bug presume-commit: time that a participant waits in doubt",
        default: || 1_000.into(),
    },
];

/// Checked options.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Settings {
    pub(super) bug: Option<Bug>,
    pub(super) fsync: bool,
    pub(super) accounts: u64,
    pub(super) total: u64,
    /// In ns, like the others.
    pub(super) vote_timeout: u64,
    pub(super) repeat: u64,
    pub(super) request_timeout: u64,
    pub(super) in_doubt: u64,
}

impl Settings {
    /// The given options, completed by defaults: the settings, and all options; the error is one
    /// line.
    pub(super) fn new(given: &BTreeMap<String, Value>) -> Result<(Settings, Options), String> {
        let options = Options::new(OPTIONS, given)?;
        let settings = Settings {
            bug: options.bug(&PLANTED_BUGS)?,
            fsync: options.flag("fsync")?,
            accounts: options.int("accounts", 2, 10_000)?,
            total: options.int("total", 0, u64::from(u32::MAX))?,
            vote_timeout: options.ms("vote-timeout-ms", 1, 600_000)?,
            repeat: options.ms("repeat-ms", 1, 60_000)?,
            request_timeout: options.ms("request-timeout-ms", 1, 600_000)?,
            in_doubt: options.ms("in-doubt-ms", 1, 600_000)?,
        };
        Ok((settings, options))
    }
}
