//! The options of `queue`, the same for the target and on a node's command line, and its bugs.

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use crate::BugSpec;
use crate::kit::options::{Options, specs};
use crate::mode::{Mode, mix};
use crate::raft::{self, Settings, settings};

/// Every message is delivered, some more than once.
const AT_LEAST_ONCE: Mode = Mode::new("at-least-once", "queue");
/// Some messages are lost, none is delivered twice.
const AT_MOST_ONCE: Mode = Mode {
    name: "at-most-once",
    params: &[("guarantee", || "at-most-once".into())],
    ..AT_LEAST_ONCE
};
/// Requests have numbers, so that the broker recognises repeated ones.
const EXACTLY_ONCE: Mode = Mode {
    name: "exactly-once",
    params: &[("guarantee", || "exactly-once".into())],
    ..AT_LEAST_ONCE
};
/// The ways to use it, the default first.
pub(crate) const MODES: &[Mode] = &[AT_LEAST_ONCE, AT_MOST_ONCE, EXACTLY_ONCE];

/// The options, as `danso list targets` shows them.
pub(crate) const OPTIONS: &[ParamSpec] = &settings::options::<{ settings::COUNT + 3 }>(&[
    ParamSpec {
        name: "visibility-ms",
        about: "visibility timeout: a message that is not acknowledged is delivered again after this",
        default: || 1_000.into(),
    },
    ParamSpec {
        name: "max-attempts",
        about: "a message becomes a dead letter after this many deliveries without an acknowledgement",
        default: || 10.into(),
    },
    ParamSpec {
        name: "max-length",
        about: "maximum number of messages in a partition, dead letters included; more are refused",
        default: || 100_000.into(),
    },
]);

/// A bug of the broker itself. Each is one branch in the code: search for its variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    DoubleDeliver,
    Reorder,
    Phantom,
    RedeliverNever,
}

/// The meaning of a bug's name: a bug of the broker, or of the underlying Raft.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BugLayer {
    Broker(Bug),
    Raft(raft::Bug),
}

/// The deliberate bugs it can be configured to contain, as `danso list targets` shows them.
const PLANTED_BUGS: [(BugSpec, BugLayer); 6] = [
    BugSpec {
        name: "ack-lost",
        about: "a leader acknowledges messages that no other node has, and a failover loses them",
        mode: AT_LEAST_ONCE,
    }
    .means(BugLayer::Raft(raft::Bug::CommitMinority)),
    BugSpec {
        name: "double-deliver",
        about: "an acknowledgement does not end the visibility timeout, so the message is delivered again",
        mode: AT_LEAST_ONCE,
    }
    .means(BugLayer::Broker(Bug::DoubleDeliver)),
    BugSpec {
        name: "reorder",
        about: "a backlog is delivered newest first",
        mode: Mode {
            params: &[("mix", || mix([("enqueue", 2), ("dequeue", 1)]))],
            ..AT_LEAST_ONCE
        },
    }
    .means(BugLayer::Broker(Bug::Reorder)),
    BugSpec {
        name: "phantom",
        about: "a redelivery contains the header of the message in place of its value",
        mode: Mode { params: &[("ack", || 70.into()), ("nack", || 15.into())], ..AT_LEAST_ONCE },
    }
    .means(BugLayer::Broker(Bug::Phantom)),
    BugSpec {
        name: "ack-early",
        about: "messages are acknowledged while they are in memory only, and lost if all nodes are killed",
        mode: AT_LEAST_ONCE,
    }
    .means(BugLayer::Raft(raft::Bug::NoFsyncLog)),
    BugSpec {
        name: "redeliver-never",
        about: "visibility timeouts never end, so the messages of a consumer that dies are never delivered again",
        mode: AT_LEAST_ONCE,
    }
    .means(BugLayer::Broker(Bug::RedeliverNever)),
];

/// For the registry.
pub(crate) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);

/// The configuration of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Rules {
    pub(crate) bug: Option<Bug>,
    /// The visibility timeout, in ns of the log's time.
    pub(crate) visibility: u64,
    pub(crate) max_attempts: u32,
    pub(crate) max_length: usize,
}

/// The settings for Raft, and for the state machine; the error is one line.
pub(crate) fn checked(given: &BTreeMap<String, Value>) -> Result<(Settings, Rules), String> {
    let options = Options::new(OPTIONS, given)?;
    let (bug, of_raft) = match options.bug(&PLANTED_BUGS)? {
        Some(BugLayer::Broker(bug)) => (Some(bug), None),
        Some(BugLayer::Raft(bug)) => (None, Some(bug)),
        None => (None, None),
    };
    let settings = Settings { bug: of_raft, ..Settings::new(&options)? };
    let rules = Rules {
        bug,
        visibility: options.ms("visibility-ms", 1, 3_600_000)?,
        max_attempts: options.int("max-attempts", 1, 1_000_000)? as u32,
        max_length: options.int("max-length", 1, 10_000_000)? as usize,
    };
    Ok((settings, rules))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bug_is_meant() {
        for (bug, meant) in PLANTED_BUGS {
            let given = [("bug".to_owned(), Value::from(bug.name))].into();
            let (settings, rules) = checked(&given).unwrap();
            let found = match (rules.bug, settings.bug) {
                (Some(bug), None) => BugLayer::Broker(bug),
                (None, Some(bug)) => BugLayer::Raft(bug),
                other => panic!("{other:?}"),
            };
            assert_eq!(found, meant);
        }
        let (settings, rules) = checked(&BTreeMap::new()).unwrap();
        assert_eq!((settings.bug, rules.bug), (None, None));
        let given = [("max-attempts".to_owned(), Value::from(0))].into();
        assert!(checked(&given).unwrap_err().contains("from 1"));
    }
}
