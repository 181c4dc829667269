//! The options of `saga`, and the deliberate bugs it can be configured to contain.

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use crate::BugSpec;
use crate::kit::options::{BUG, FSYNC, Options, specs};
use crate::mode::Mode;

/// A coordinator asks the services.
const ORCHESTRATED: Mode = Mode::new("orchestrated", "saga-orders");
/// The services react to events.
const CHOREOGRAPHED: Mode = Mode {
    name: "choreographed",
    options: &[("flavour", || "choreographed".into())],
    ..ORCHESTRATED
};
/// The ways to use it, the default first.
pub(crate) const MODES: &[Mode] = &[ORCHESTRATED, CHOREOGRAPHED];

/// A deliberate bug; each is one branch in the code: search for its variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bug {
    SkipCompensation,
    CompensateTwice,
    ForwardOrder,
    ForgetInFlight,
    ChargeOnRetry,
    CompensateAfterCommit,
    LostEvent,
}

/// All bugs, with their names.
const PLANTED_BUGS: [(BugSpec, Bug); 7] = [
    BugSpec {
        name: "skip-compensation",
        about: "a step that timed out counts as not completed, and is not compensated",
        mode: Mode { params: &[("refused", || 20.into())], ..ORCHESTRATED },
    }
    .means(Bug::SkipCompensation),
    BugSpec {
        name: "compensate-twice",
        about: "a repeated refund is paid again: the compensation is not idempotent",
        mode: Mode { params: &[("refused", || 60.into())], ..ORCHESTRATED },
    }
    .means(Bug::CompensateTwice),
    BugSpec {
        name: "forward-order",
        about: "compensations run in the order of the steps instead of the reverse",
        mode: ORCHESTRATED,
    }
    .means(Bug::ForwardOrder),
    BugSpec {
        name: "forget-in-flight",
        about: "a restarted coordinator does not continue the sagas in its log",
        mode: Mode { params: &[("recovery", || 5_000.into())], ..ORCHESTRATED },
    }
    .means(Bug::ForgetInFlight),
    BugSpec {
        name: "charge-on-retry",
        about: "a repeated charge is charged again: the step is not idempotent",
        mode: Mode { params: &[("refused", || 20.into())], ..ORCHESTRATED },
    }
    .means(Bug::ChargeOnRetry),
    BugSpec {
        name: "compensate-after-commit",
        about: "the timer of a repeated step is still active after the commit and cancels the shipment",
        mode: Mode { params: &[("refused", || 20.into())], ..ORCHESTRATED },
    }
    .means(Bug::CompensateAfterCommit),
    BugSpec {
        name: "lost-event",
        about: "choreographed: a restarted event bus continues with the newest event and skips undelivered ones",
        mode: Mode { params: &[("recovery", || 5_000.into())], ..CHOREOGRAPHED },
    }
    .means(Bug::LostEvent),
];

/// All bugs, for the registry.
pub(super) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);

pub(super) const OPTIONS: &[ParamSpec] = &[
    ParamSpec {
        name: "flavour",
        about: "`orchestrated` by a coordinator, or `choreographed` over an event bus",
        default: || "orchestrated".into(),
    },
    ParamSpec { name: "stock", about: "initial stock of each item", default: || 100_000.into() },
    ParamSpec {
        name: "credit",
        about: "initial credit of each customer",
        default: || 10_000_000.into(),
    },
    ParamSpec {
        name: "retry-ms",
        about: "time after which an unanswered message is repeated; doubled each time, with jitter",
        default: || 100.into(),
    },
    ParamSpec { name: "retry-max-ms", about: "maximum of this time", default: || 800.into() },
    ParamSpec {
        name: "step-timeout-ms",
        about: "time without a response to a step after which its saga is aborted",
        default: || 1_500.into(),
    },
    ParamSpec {
        name: "breaker-failures",
        about: "consecutive unanswered messages that open a service's circuit breaker",
        default: || 20.into(),
    },
    ParamSpec {
        name: "breaker-ms",
        about: "time for which an open circuit breaker rejects messages, until it admits a trial",
        default: || 500.into(),
    },
    ParamSpec {
        name: "max-open",
        about: "maximum number of open sagas; further orders are refused",
        default: || 2_000.into(),
    },
    FSYNC,
    BUG,
];

/// How the services are coordinated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Flavour {
    Orchestrated,
    Choreographed,
}

/// Checked options; times in ns.
#[derive(Clone, Debug)]
pub(super) struct Settings {
    pub(super) flavour: Flavour,
    pub(super) stock: i64,
    pub(super) credit: i64,
    pub(super) retry: u64,
    pub(super) retry_max: u64,
    pub(super) step_timeout: u64,
    pub(super) breaker_failures: u64,
    pub(super) breaker: u64,
    pub(super) max_open: usize,
    pub(super) fsync: bool,
    pub(super) bug: Option<Bug>,
}

impl Settings {
    /// Parses these options; the error is one line.
    pub(super) fn new(given: &BTreeMap<String, Value>) -> Result<(Options, Settings), String> {
        let options = Options::new(OPTIONS, given)?;
        let flavours =
            [("orchestrated", Flavour::Orchestrated), ("choreographed", Flavour::Choreographed)];
        let settings = Settings {
            flavour: options.word("flavour", &flavours)?,
            stock: options.int("stock", 0, 1 << 40)? as i64,
            credit: options.int("credit", 0, 1 << 40)? as i64,
            retry: options.ms("retry-ms", 1, 60_000)?,
            retry_max: options.ms("retry-max-ms", 1, 60_000)?,
            step_timeout: options.ms("step-timeout-ms", 1, 60_000)?,
            breaker_failures: options.int("breaker-failures", 1, 1_000_000)?,
            breaker: options.ms("breaker-ms", 1, 60_000)?,
            max_open: options.int("max-open", 1, 1_000_000)? as usize,
            fsync: options.flag("fsync")?,
            bug: options.bug(&PLANTED_BUGS)?,
        };
        Ok((options, settings))
    }
}
