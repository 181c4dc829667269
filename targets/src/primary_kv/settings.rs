//! The options of `primary-kv`.

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use crate::BugSpec;
use crate::kit::options::{self, Options, specs};
use crate::mode::{Mode, mix};

/// Linearizable registers.
const REGISTERS: Mode = Mode::new("registers", "register");
/// The ways to use it. Asynchronous replication is none of them: a failover may lose all changes, and
/// no workload accepts that.
pub(crate) const MODES: &[Mode] = &[REGISTERS];

/// A deliberate bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bug {
    AsyncFailover,
    SplitBrain,
    StaleReplicaRead,
}

const PLANTED_BUGS: [(BugSpec, Bug); 3] = [
    BugSpec {
        name: "async-failover",
        about: "a write is acknowledged before any replica has it, and a failover loses it",
        mode: Mode {
            params: &[
                ("keys", || 6.into()),
                ("mix", || mix([("read", 1), ("write", 2), ("cas", 0)])),
            ],
            ..REGISTERS
        },
    }
    .means(Bug::AsyncFailover),
    BugSpec {
        name: "split-brain",
        about: "a primary that is cut off from its replicas considers them dead and continues alone",
        mode: Mode { params: &[("keys", || 6.into())], ..REGISTERS },
    }
    .means(Bug::SplitBrain),
    BugSpec {
        name: "stale-replica-read",
        about: "a replica answers reads from its own state, without contacting the primary",
        mode: Mode { params: &[("keys", || 6.into())], ..REGISTERS },
    }
    .means(Bug::StaleReplicaRead),
];

/// For the registry.
pub(super) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);

/// Which replicas must have a change before it is acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Replication {
    /// All members of the view.
    Sync,
    /// The primary and one other member.
    SemiSync,
    /// Only the primary.
    Async,
}

/// For the registry.
pub(super) const OPTIONS: &[ParamSpec] = &[
    options::BUG,
    options::FSYNC,
    ParamSpec {
        name: "replication",
        about: "replicas that must have a write before it is acknowledged: sync (all), semi-sync (one), async (none)",
        default: || "sync".into(),
    },
    ParamSpec {
        name: "reads",
        about: "nodes that answer reads: any (a replica first asks the primary for the latest position), primary, or local (each from its own state)",
        default: || "any".into(),
    },
    ParamSpec {
        name: "ping-ms",
        about: "time between heartbeats to the view service",
        default: || 50.into(),
    },
    ParamSpec {
        name: "dead-ms",
        about: "the view service considers a node dead after this time without a heartbeat",
        default: || 500.into(),
    },
    ParamSpec {
        name: "request-timeout-ms",
        about: "time limit for a request",
        default: || 2_000.into(),
    },
];

/// Checked options.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Settings {
    pub(super) bug: Option<Bug>,
    pub(super) fsync: bool,
    pub(super) replication: Replication,
    /// Whether replicas answer reads.
    pub(super) replicas_read: bool,
    /// Whether they do so without contacting the primary.
    pub(super) local_reads: bool,
    /// In ns, like the others.
    pub(super) ping: u64,
    pub(super) dead: u64,
    pub(super) request_timeout: u64,
}

impl Settings {
    /// The given options, completed by defaults: the settings, and all options; the error is one
    /// line.
    pub(super) fn new(given: &BTreeMap<String, Value>) -> Result<(Settings, Options), String> {
        let options = Options::new(OPTIONS, given)?;
        let modes = [
            ("sync", Replication::Sync),
            ("semi-sync", Replication::SemiSync),
            ("async", Replication::Async),
        ];
        let reads = [("any", (true, false)), ("primary", (false, false)), ("local", (true, true))];
        let (replicas_read, local_reads) = options.word("reads", &reads)?;
        let settings = Settings {
            bug: options.bug(&PLANTED_BUGS)?,
            fsync: options.flag("fsync")?,
            replication: options.word("replication", &modes)?,
            replicas_read,
            local_reads,
            ping: options.ms("ping-ms", 1, 60_000)?,
            dead: options.ms("dead-ms", 1, 600_000)?,
            request_timeout: options.ms("request-timeout-ms", 1, 600_000)?,
        };
        if settings.dead < settings.ping * 3 {
            return Err("option `dead-ms` must be at least three times `ping-ms`".to_owned());
        }
        Ok((settings, options))
    }
}
