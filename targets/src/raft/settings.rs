//! The options that all targets on Raft share.

use std::collections::BTreeMap;

use danso_vocab::{NodeId, ParamSpec, Value};

use super::bug::Bug;
use super::core::Config;
use crate::BugSpec;
use crate::kit::options::{BUG, FSYNC, Options};

/// The configuration of a node besides the protocol's [`Config`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// Entries between snapshots; 0 for none.
    pub(crate) snapshot_every: u64,
    /// In ns.
    pub(crate) request_timeout: u64,
    /// The number of times this node was started. The numbers of forwarded requests begin with it,
    /// so that an answer to a request from before a restart is not mistaken for an answer to a
    /// current one.
    pub(crate) boot: u32,
}

/// The options, as `danso list targets` shows them.
const OPTIONS: [ParamSpec; 12] = [
    BUG,
    ParamSpec {
        name: "election-timeout-min-ms",
        about: "the shortest election timeout",
        default: || 200.into(),
    },
    ParamSpec {
        name: "election-timeout-max-ms",
        about: "the longest election timeout",
        default: || 400.into(),
    },
    ParamSpec {
        name: "heartbeat-ms",
        about: "time between heartbeats of a leader, and between repeated requests for votes",
        default: || 50.into(),
    },
    ParamSpec {
        name: "pre-vote",
        about: "pre-vote: start an election only if a majority would vote for this node (Raft thesis, 9.6)",
        default: || true.into(),
    },
    ParamSpec {
        name: "max-entries",
        about: "maximum number of log entries in one AppendEntries",
        default: || 256.into(),
    },
    ParamSpec {
        name: "snapshot-every",
        about: "log entries between snapshots; 0 for no snapshots",
        default: || 10_000.into(),
    },
    FSYNC,
    ParamSpec {
        name: "reads",
        about: "index: the leader contacts a majority for each read; lease: it relies on clocks that run equally fast (Raft thesis, 6.4.1)",
        default: || "index".into(),
    },
    ParamSpec {
        name: "clock-drift",
        about: "for leases: the maximum difference in speed between monotonic clocks, in percent",
        default: || 10.into(),
    },
    ParamSpec {
        name: "request-timeout-ms",
        about: "time limit for a request, until its log entry is committed",
        default: || 2_000.into(),
    },
    ParamSpec {
        name: "attempt-timeout-ms",
        about: "time after which a client sends its request to another node; later attempts wait longer",
        default: || 300.into(),
    },
];

/// The number of Raft's options.
pub(crate) const COUNT: usize = OPTIONS.len();

/// Raft's options and `more`; `N` is [`COUNT`] plus the length of `more`.
pub(crate) const fn options<const N: usize>(more: &[ParamSpec]) -> [ParamSpec; N] {
    assert!(N == COUNT + more.len(), "N is COUNT and how many more there are");
    let mut all = [BUG; N];
    let mut i = 0;
    while i < N {
        all[i] = if i < COUNT { OPTIONS[i] } else { more[i - COUNT] };
        i += 1;
    }
    all
}

/// Checked options. Times in ns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Settings {
    /// Set by the target: the bug of Raft that its own bug corresponds to, if any.
    pub(crate) bug: Option<Bug>,
    pub(crate) election_min: u64,
    pub(crate) election_max: u64,
    pub(crate) heartbeat: u64,
    pub(crate) pre_vote: bool,
    pub(crate) max_entries: usize,
    pub(crate) snapshot_every: u64,
    pub(crate) fsync: bool,
    /// How long a leader's lease is; `None` without leases.
    pub(crate) lease: Option<u64>,
    pub(crate) request_timeout: u64,
    pub(crate) attempt_timeout: u64,
}

impl Settings {
    /// Raft's settings and the target's bug from the given options, completed by defaults; the error is
    /// one line.
    pub(crate) fn with_bug<B: Copy>(
        options: &[ParamSpec],
        bugs: &[(BugSpec, B)],
        given: &BTreeMap<String, Value>,
    ) -> Result<(Settings, Option<B>), String> {
        let options = Options::new(options, given)?;
        Ok((Settings::new(&options)?, options.bug(bugs)?))
    }

    /// Raft's settings from these options; the error is one line.
    pub(crate) fn new(options: &Options) -> Result<Settings, String> {
        let election_min = options.ms("election-timeout-min-ms", 10, 60_000)?;
        let drift = options.int("clock-drift", 0, 1_000)?;
        let leases = options.word("reads", &[("index", false), ("lease", true)])?;
        let settings = Settings {
            bug: None,
            election_min,
            lease: leases.then_some(election_min * 100 / (100 + drift)),
            election_max: options.ms("election-timeout-max-ms", 10, 60_000)?,
            heartbeat: options.ms("heartbeat-ms", 1, 10_000)?,
            pre_vote: options.flag("pre-vote")?,
            max_entries: options.int("max-entries", 1, 100_000)? as usize,
            snapshot_every: options.int("snapshot-every", 0, 1_000_000_000)?,
            fsync: options.flag("fsync")?,
            request_timeout: options.ms("request-timeout-ms", 1, 600_000)?,
            attempt_timeout: options.ms("attempt-timeout-ms", 1, 600_000)?,
        };
        if settings.election_max < settings.election_min {
            return Err("option `election-timeout-max-ms` is below the minimum".to_owned());
        }
        if settings.heartbeat * 2 > settings.election_min {
            return Err("option `heartbeat-ms` must be at most half of `election-timeout-min-ms`"
                .to_owned());
        }
        Ok(settings)
    }

    /// The settings of the protocol, for one node.
    pub(crate) fn config(&self, id: NodeId, peers: Vec<NodeId>) -> Config {
        Config {
            id,
            peers,
            election_min: self.election_min,
            election_max: self.election_max,
            heartbeat: self.heartbeat,
            max_entries: self.max_entries,
            pre_vote: self.pre_vote,
            lease: self.lease,
            bug: self.bug,
        }
    }

    /// The settings of the node around the protocol.
    pub(crate) fn limits(&self, boot: u32) -> Limits {
        Limits { snapshot_every: self.snapshot_every, request_timeout: self.request_timeout, boot }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(name: &str, value: impl Into<Value>) -> Result<Settings, String> {
        Settings::new(&Options::new(&OPTIONS, &[(name.to_owned(), value.into())].into())?)
    }

    #[test]
    fn options_are_checked() {
        assert!(with("heartbeat-ms", 150).unwrap_err().contains("half"));
        assert!(with("election-timeout-max-ms", 100).unwrap_err().contains("below"));
        assert!(with("fsync", "yes").unwrap_err().contains("true or false"));
        assert!(with("max-entries", 0).unwrap_err().contains("from 1"));
        assert!(with("fsnyc", true).unwrap_err().contains("did you mean `fsync`?"));
    }

    #[test]
    fn more_options_follow() {
        const MORE: [ParamSpec; COUNT + 1] =
            options(&[ParamSpec { name: "x", about: "x", default: || 1.into() }]);
        assert_eq!(MORE[COUNT].name, "x");
        assert!(Options::new(&MORE, &BTreeMap::new()).is_ok());
    }
}
