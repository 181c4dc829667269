//! The options of `paxos-register`.

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use crate::BugSpec;
use crate::kit::options::{self, Options, specs};
use crate::mode::Mode;

/// Linearizable registers.
const REGISTERS: Mode = Mode::new("registers", "register");
/// The default mode with clock faults, which must not matter.
const CLOCKS: Mode = Mode { name: "clocks", faults: &["clock"], ..REGISTERS };
/// The ways to use it, the default first.
pub(crate) const MODES: &[Mode] = &[REGISTERS, CLOCKS];

/// A deliberate bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bug {
    PromiseAmnesia,
    AcceptLower,
}

const PLANTED_BUGS: [(BugSpec, Bug); 2] = [
    BugSpec {
        name: "promise-amnesia",
        about: "promises and accepted values are kept in memory only, and lost when an acceptor restarts",
        mode: Mode { params: &[("keys", || 6.into())], ..REGISTERS },
    }
    .means(Bug::PromiseAmnesia),
    BugSpec {
        name: "accept-lower",
        about: "an acceptor accepts a ballot lower than the one it has promised",
        mode: Mode { params: &[("keys", || 3.into())], ..REGISTERS },
    }
    .means(Bug::AcceptLower),
];

/// For the registry.
pub(super) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);

/// For the registry.
pub(super) const OPTIONS: &[ParamSpec] = &[
    options::BUG,
    options::FSYNC,
    ParamSpec {
        name: "request-timeout-ms",
        about: "time limit for a request without a majority",
        default: || 2_000.into(),
    },
    ParamSpec {
        name: "repeat-ms",
        about: "time after which an unanswered message is repeated",
        default: || 50.into(),
    },
    ParamSpec {
        name: "back-off-ms",
        about: "maximum wait of a proposer after a conflict; doubled after each further one",
        default: || 8.into(),
    },
];

/// Checked options.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Settings {
    pub(super) bug: Option<Bug>,
    pub(super) fsync: bool,
    /// In ns, like the others.
    pub(super) request_timeout: u64,
    pub(super) repeat: u64,
    pub(super) back_off: u64,
}

impl Settings {
    /// The given options, completed by defaults: the settings, and all options; the error is one
    /// line.
    pub(super) fn new(given: &BTreeMap<String, Value>) -> Result<(Settings, Options), String> {
        let options = Options::new(OPTIONS, given)?;
        let settings = Settings {
            bug: options.bug(&PLANTED_BUGS)?,
            fsync: options.flag("fsync")?,
            request_timeout: options.ms("request-timeout-ms", 1, 600_000)?,
            repeat: options.ms("repeat-ms", 1, 60_000)?,
            back_off: options.ms("back-off-ms", 1, 10_000)?,
        };
        Ok((settings, options))
    }
}
