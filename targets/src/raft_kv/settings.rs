//! The options of `raft-kv`, the same for the target and on a node's command line, and its bugs.

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use crate::BugSpec;
use crate::kit::options::{Options, specs};
use crate::mode::{Mode, mix};
use crate::raft::{Bug, Settings, settings};

/// Linearizable registers.
const REGISTERS: Mode = Mode::new("registers", "register");
/// A leader answers reads alone while its lease lasts; wall clocks do not matter.
const LEASES: Mode = Mode {
    name: "leases",
    options: &[("reads", || "lease".into())],
    faults: &["clock"],
    ..REGISTERS
};
/// Strictly serializable transactions.
const TRANSACTIONS: Mode = Mode::new("transactions", "txn-list-append");
/// The ways to use it, the default first.
pub(crate) const MODES: &[Mode] = &[REGISTERS, LEASES, TRANSACTIONS];

/// The options, as `danso list targets` shows them.
pub(crate) const OPTIONS: &[ParamSpec] = &settings::options::<{ settings::COUNT }>(&[]);

/// The deliberate bugs it can be configured to contain, as `danso list targets` shows them.
const PLANTED_BUGS: [(BugSpec, Option<Bug>); 10] = [
    BugSpec {
        name: "stale-read",
        about: "a leader answers reads from its own state without confirming that it still leads",
        mode: Mode { params: &[("keys", || 6.into())], ..REGISTERS },
    }
    .means(Some(Bug::StaleRead)),
    BugSpec {
        name: "forget-vote",
        about: "the vote is not persisted: a restarted node can vote twice in one term",
        mode: Mode { params: &[("keys", || 6.into())], ..REGISTERS },
    }
    .means(Some(Bug::ForgetVote)),
    BugSpec {
        name: "commit-minority",
        about: "a leader acknowledges a write before a majority has it",
        mode: Mode { params: &[("keys", || 6.into())], ..REGISTERS },
    }
    .means(Some(Bug::CommitMinority)),
    BugSpec {
        name: "no-fsync-log",
        about: "the log is kept in memory only and is gone after a kill",
        mode: Mode {
            params: &[
                ("keys", || 6.into()),
                ("mix", || mix([("read", 2), ("write", 3), ("cas", 1)])),
            ],
            ..REGISTERS
        },
    }
    .means(Some(Bug::NoFsyncLog)),
    BugSpec {
        name: "commit-old-term",
        about: "a leader commits entries of earlier terms by counting replicas (Raft, figure 8)",
        mode: Mode {
            options: &[
                ("max-entries", || 1.into()),
                ("attempt-timeout-ms", || 10_000.into()),
                ("request-timeout-ms", || 10_000.into()),
            ],
            params: &[
                ("keys", || 16.into()),
                ("mix", || mix([("read", 1), ("write", 1), ("cas", 0)])),
            ],
            ..REGISTERS
        },
    }
    .means(Some(Bug::CommitOldTerm)),
    BugSpec {
        name: "dup-apply",
        about: "a retried request is applied again: sessions do not deduplicate",
        mode: Mode {
            params: &[
                ("keys", || 6.into()),
                ("mix", || mix([("read", 2), ("write", 2), ("cas", 1)])),
            ],
            ..REGISTERS
        },
    }
    .means(Some(Bug::DupApply)),
    BugSpec {
        name: "lease-no-skew",
        about: "with reads = lease: a leader measures its lease by its wall clock",
        mode: Mode { params: &[("keys", || 6.into())], ..LEASES },
    }
    .means(Some(Bug::LeaseNoSkew)),
    BugSpec {
        name: "joint-skip",
        about: "a change of the membership does not wait until the last one is committed",
        mode: Mode { params: &[("keys", || 6.into())], ..REGISTERS },
    }
    .means(Some(Bug::JointSkip)),
    BugSpec {
        name: "snapshot-loses-tail",
        about: "a snapshot replaces the whole log, including entries that are not applied yet",
        mode: Mode {
            options: &[("snapshot-every", || 20.into())],
            params: &[
                ("keys", || 24.into()),
                ("mix", || mix([("read", 2), ("write", 1), ("cas", 0)])),
            ],
            ..REGISTERS
        },
    }
    .means(Some(Bug::SnapshotLosesTail)),
    BugSpec {
        name: "txn-split",
        about: "a transaction is applied as two log entries, so others can read one half of it",
        mode: Mode { params: &[("keys", || 3.into()), ("length", || 6.into())], ..TRANSACTIONS },
    }
    .means(None),
];

/// For the registry.
pub(crate) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);

/// The configuration of the state machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Rules {
    /// The bug `txn-split`.
    pub(crate) split_txn: bool,
}

/// The settings for Raft, and for the state machine; the error is one line.
pub(crate) fn checked(given: &BTreeMap<String, Value>) -> Result<(Settings, Rules), String> {
    let options = Options::new(OPTIONS, given)?;
    let bug = options.bug(&PLANTED_BUGS)?;
    let settings = Settings { bug: bug.flatten(), ..Settings::new(&options)? };
    Ok((settings, Rules { split_txn: bug == Some(None) }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bug_is_meant() {
        for (bug, meant) in PLANTED_BUGS {
            let given = [("bug".to_owned(), Value::from(bug.name))].into();
            let (settings, rules) = checked(&given).unwrap();
            assert_eq!((settings.bug, rules.split_txn), (meant, meant.is_none()));
        }
        let (settings, rules) = checked(&BTreeMap::new()).unwrap();
        assert_eq!((settings.bug, rules), (None, Rules::default()));
    }
}
