//! The options of `shard-kv`, the same for the target and on a node's command line, and its bugs.

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use super::range::Range;
use crate::BugSpec;
use crate::kit::options::{Options, specs};
use crate::mode::Mode;
use crate::raft::{self, settings};

/// Strictly serializable transactions.
const SERIALIZABLE: Mode = Mode::new("serializable", "txn-list-append");
/// The default mode with clock faults, which must not matter.
const CLOCKS: Mode = Mode { name: "clocks", faults: &["clock"], ..SERIALIZABLE };
/// Strict serializability, for transactions that read what others change.
const SKEW: Mode = Mode::new("write-skew", "write-skew");
/// Strict serializability, for transactions that only read.
const FORKS: Mode = Mode::new("long-fork", "long-fork");
/// Snapshot isolation.
const SNAPSHOT: Mode = Mode {
    name: "snapshot",
    options: &[("level", || "snapshot".into())],
    params: &[("consistency", || "strong-snapshot-isolation".into())],
    ..SERIALIZABLE
};
/// Transactions read only what is committed.
const READ_COMMITTED: Mode = Mode {
    name: "read-committed",
    options: &[("level", || "read-committed".into())],
    params: &[("consistency", || "read-committed".into())],
    ..SERIALIZABLE
};
/// The ways to use it, the default first.
pub(crate) const MODES: &[Mode] = &[SERIALIZABLE, CLOCKS, SKEW, FORKS, SNAPSHOT, READ_COMMITTED];

/// The options, as `danso list targets` shows them.
pub(super) const OPTIONS: &[ParamSpec] = &settings::options::<{ settings::COUNT + 4 }>(&[
    ParamSpec {
        name: "level",
        about: "the isolation level: serializable, snapshot or read-committed",
        default: || "serializable".into(),
    },
    ParamSpec {
        name: "shards",
        about: "initial number of key ranges; each can split once",
        default: || 2.into(),
    },
    ParamSpec {
        name: "split-after",
        about: "number of prepared transactions after which a shard splits; 0 for never",
        default: || 300.into(),
    },
    ParamSpec {
        name: "lock-timeout-ms",
        about: "time after which a shard asks for the outcome of a prepared transaction; one that is not committed is aborted",
        default: || 500.into(),
    },
]);

/// An isolation level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Level {
    /// Strictly serializable: nothing that a transaction reads or changes may change before it
    /// commits.
    Serializable,
    /// Snapshot isolation: nothing that a transaction changes may be changed by others before it
    /// commits.
    Snapshot,
    /// Transactions read only what is committed; what they change themselves, they read as it is when
    /// they change it, so no update is lost.
    ReadCommitted,
}

const LEVELS: &[(&str, Level)] = &[
    ("serializable", Level::Serializable),
    ("snapshot", Level::Snapshot),
    ("read-committed", Level::ReadCommitted),
];

/// A deliberate bug. Each is one branch in the code: search for its variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bug {
    WriteSkew,
    StaleSnapshot,
    LostUpdate,
    PartialRead,
    LostCommit,
    LaggingReplica,
    StaleSplit,
    ClockSkew,
}

const PLANTED_BUGS: [(BugSpec, Bug); 8] = [
    BugSpec {
        name: "write-skew",
        about: "serializable transactions may change what others have read (PostgreSQL 12.3: two could each miss the other's insert)",
        mode: SKEW,
    }
    .means(Bug::WriteSkew),
    BugSpec {
        name: "stale-snapshot",
        about: "a snapshot may be older than acknowledged commits (YDB, 2024: reads right after a table split missed acknowledged writes)",
        mode: Mode { params: &[("length", || 2.into())], ..SERIALIZABLE },
    }
    .means(Bug::StaleSnapshot),
    BugSpec {
        name: "lost-update",
        about: "changes are applied although the value is newer than the one read (TiDB 2.1.7 retried conflicting writes this way by default)",
        mode: SERIALIZABLE,
    }
    .means(Bug::LostUpdate),
    BugSpec {
        name: "partial-read",
        about: "reads do not wait for commits that have not reached every shard (YugaByte DB 1.1.9: transactions saw a part of another one)",
        mode: SERIALIZABLE,
    }
    .means(Bug::PartialRead),
    BugSpec {
        name: "lost-commit",
        about: "a shard drops old prepared transactions without asking whether they are committed (YugabyteDB, 2026: a restarted tablet dropped the writes of a live transaction, whose commit then succeeded)",
        mode: Mode {
            options: &[("lock-timeout-ms", || 200.into())],
            params: &[("keys", || 6.into()), ("length", || 6.into())],
            ..SERIALIZABLE
        },
    }
    .means(Bug::LostCommit),
    BugSpec {
        name: "lagging-replica",
        about: "a node reads its own replica of a shard (VoltDB 6.3 read any replica, and so returned stale data)",
        mode: Mode { params: &[("length", || 2.into())], ..SERIALIZABLE },
    }
    .means(Bug::LaggingReplica),
    BugSpec {
        name: "stale-split",
        about: "after a split, the old shard still answers reads of the keys that moved (TiKV 7.0: reads did not check whether their region had been split)",
        mode: Mode { options: &[("split-after", || 10.into())], ..FORKS },
    }
    .means(Bug::StaleSplit),
    BugSpec {
        name: "clock-skew",
        about: "timestamps are the leader's wall clock (CockroachDB beta-20160829: anomalies when clocks differ by more than its limit)",
        mode: Mode { params: &[("keys", || 6.into())], ..CLOCKS },
    }
    .means(Bug::ClockSkew),
];

/// For the registry.
pub(super) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);

/// The group of the timestamp oracle. The others are shards.
pub(super) const ORACLE: usize = 0;

/// Checked options. Times in ns.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(super) raft: raft::Settings,
    pub(super) level: Level,
    pub(super) bug: Option<Bug>,
    pub(super) shards: usize,
    pub(super) split_after: u64,
    pub(super) lock_timeout: u64,
}

/// The configuration of one group.
#[derive(Clone, Debug)]
pub(crate) struct Rules {
    pub(super) level: Level,
    pub(super) bug: Option<Bug>,
    /// The number of this group.
    pub(super) group: usize,
    /// Its keys in the beginning; `None` for a group that gets them by a split.
    pub(super) range: Option<Range>,
    /// The group that gets one half of its keys when it splits.
    pub(super) sibling: usize,
    pub(super) split_after: u64,
}

impl Settings {
    /// The given options, completed by defaults: the settings, and all options; the error is one
    /// line.
    pub(super) fn new(given: &BTreeMap<String, Value>) -> Result<(Settings, Options), String> {
        let options = Options::new(OPTIONS, given)?;
        let bug = options.bug(&PLANTED_BUGS)?;
        let of_raft = (bug == Some(Bug::ClockSkew)).then_some(raft::Bug::WallTime);
        let settings = Settings {
            raft: raft::Settings { bug: of_raft, ..raft::Settings::new(&options)? },
            level: options.word("level", LEVELS)?,
            bug,
            shards: options.int("shards", 1, 5)? as usize,
            split_after: options.int("split-after", 0, 1_000_000_000)?,
            lock_timeout: options.ms("lock-timeout-ms", 1, 600_000)?,
        };
        Ok((settings, options))
    }

    /// The configuration of every group: the oracle, the shards, and a sibling for each shard.
    pub(super) fn rules(&self) -> Vec<Rules> {
        // Keys begin with their last digit: see `shard`.
        let start = |shard: usize| match shard {
            1 => String::new(),
            _ => ((shard - 1) * 10 / self.shards).to_string(),
        };
        let range = |shard: usize| Range {
            start: start(shard),
            end: (shard < self.shards).then(|| (start(shard + 1), shard + 1)),
        };
        let rules = |group: usize| Rules {
            level: self.level,
            bug: self.bug,
            group,
            range: (group != ORACLE && group <= self.shards).then(|| range(group)),
            sibling: group + self.shards,
            split_after: self.split_after,
        };
        (0..=2 * self.shards).map(rules).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_are_checked() {
        for (spec, bug) in PLANTED_BUGS {
            let given = [("bug".to_owned(), Value::from(spec.name))].into();
            assert_eq!(Settings::new(&given).unwrap().0.bug, Some(bug));
        }
        let given = [("level".to_owned(), Value::from("snapshto"))].into();
        let error = Settings::new(&given).unwrap_err();
        assert!(error.contains("serializable, snapshot, read-committed"), "{error}");
    }

    #[test]
    fn the_shards_have_all_keys() {
        for shards in 1..=5 {
            let (settings, _) = Settings::new(&BTreeMap::new()).unwrap();
            let rules = Settings { shards, ..settings }.rules();
            assert_eq!(rules.len(), 1 + 2 * shards);
            let ranges: Vec<&Range> = rules.iter().filter_map(|r| r.range.as_ref()).collect();
            assert!(ranges.len() == shards && ranges[0].start.is_empty());
            for (i, pair) in ranges.windows(2).enumerate() {
                assert_eq!(pair[0].end, Some((pair[1].start.clone(), i + 2)));
                assert!(pair[0].start < pair[1].start);
            }
            assert_eq!(ranges[shards - 1].end, None);
        }
    }
}
