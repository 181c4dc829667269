//! The options of `quorum-kv` and the deliberate bugs it can be configured to contain. Each bug is
//! one branch in the code: search for its variant.

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use super::detector::Method;
use crate::BugSpec;
use crate::kit::options::{BUG, FSYNC, Options, specs};
use crate::mode::{self, mix};

/// Linearizable registers.
const REGISTERS: mode::Mode = mode::Mode::new("registers", "register");
/// The default mode with clock faults, which must not matter.
const CLOCKS: mode::Mode = mode::Mode { name: "clocks", faults: &["clock"], ..REGISTERS };
/// Any node answers alone. Replicas converge to the last write.
const LAST_WRITE: mode::Mode = mode::Mode {
    name: "last-write",
    options: &[
        ("mode", || "lww".into()),
        ("read-quorum", || 1.into()),
        ("write-quorum", || 1.into()),
    ],
    params: &[("keys", || 20.into()), ("consistency", || "last-write".into())],
    ..REGISTERS
};
/// Last-write-wins with wrong clocks: replicas converge to some write.
const EVENTUAL: mode::Mode = mode::Mode {
    name: "eventual",
    params: &[("keys", || 20.into()), ("consistency", || "eventual".into())],
    faults: &["clock"],
    ..LAST_WRITE
};
/// Last-write-wins with clients that change nodes: they remember what their reads must include.
const SESSIONS: mode::Mode = mode::Mode {
    name: "sessions",
    options: &[
        ("mode", || "lww".into()),
        ("read-quorum", || 1.into()),
        ("write-quorum", || 1.into()),
        ("sessions", || true.into()),
    ],
    params: &[
        ("keys", || 4.into()),
        ("mix", || mix([("read", 2), ("write", 1)])),
        ("consistency", || Value::from(SESSION_GUARANTEES)),
    ],
    ..REGISTERS
};
const SESSIONS_ON_MANY_KEYS: mode::Mode = mode::Mode {
    params: &[("keys", || 32.into()), SESSIONS.params[1], SESSIONS.params[2]],
    ..SESSIONS
};
/// What every client observes in that mode.
pub(super) const SESSION_GUARANTEES: [&str; 4] =
    ["read-your-writes", "monotonic-reads", "monotonic-writes", "writes-follow-reads"];
/// Sets whose concurrent versions are merged.
const SETS: mode::Mode = mode::Mode::new("sets", "set");
/// The ways to use it, the default first.
pub(crate) const MODES: &[mode::Mode] = &[REGISTERS, CLOCKS, LAST_WRITE, EVENTUAL, SESSIONS, SETS];

/// How writes are ordered and reads are answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// Stamps come from a quorum, and a read writes back the value it returns: with R + W > N
    /// registers are linearizable.
    Abd,
    /// Stamps come from the coordinator's clock, and the last one wins: with R + W > N a later read
    /// may still miss a value that an earlier read returned, and a clock that is ahead hides the
    /// writes of other coordinators.
    Lww,
    /// Concurrent writes are kept side by side.
    Siblings,
}

/// A deliberate bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    NoReadRepair,
    ClockWins,
    HintLost,
    SiblingDrop,
    RingOffByOne,
    AckBeforeWrite,
    IgnoreOwnWrites,
    IgnoreOwnReads,
    IgnoreEarlierWrites,
    IgnoreCauses,
}

/// All of them.
const PLANTED_BUGS: [(BugSpec, Bug); 10] = [
    BugSpec {
        name: "no-read-repair",
        about: "a read does not update replicas with old values (ABD: no write-back)",
        mode: mode::Mode {
            options: &[("hinted-handoff", || false.into()), ("anti-entropy-ms", || 0.into())],
            params: &[("keys", || 100.into()), ("mix", || mix([("read", 4), ("write", 1)]))],
            ..REGISTERS
        },
    }
    .means(Bug::NoReadRepair),
    BugSpec {
        name: "clock-wins",
        about: "a write gets its timestamp from the coordinator's wall clock, even if replicas have later ones",
        mode: mode::Mode {
            params: &[("keys", || 8.into()), ("mix", || mix([("read", 2), ("write", 1)]))],
            ..CLOCKS
        },
    }
    .means(Bug::ClockWins),
    BugSpec {
        name: "hint-lost",
        about: "hints for nodes that are down are kept in memory only, and lost in a restart",
        mode: mode::Mode {
            options: &[
                ("mode", || "lww".into()),
                ("replicas", || 1.into()),
                ("read-quorum", || 1.into()),
                ("write-quorum", || 1.into()),
                ("sloppy", || true.into()),
            ],
            params: &[
                ("keys", || 200.into()),
                ("mix", || mix([("read", 1), ("write", 2)])),
                ("consistency", || "last-write".into()),
            ],
            ..LAST_WRITE
        },
    }
    .means(Bug::HintLost),
    BugSpec {
        name: "sibling-drop",
        about: "a write replaces all siblings that its coordinator has written, even those the client has not read",
        mode: mode::Mode {
            options: &[("mode", || "siblings".into())],
            params: &[("mix", || mix([("add", 8), ("read", 1)]))],
            ..SETS
        },
    }
    .means(Bug::SiblingDrop),
    BugSpec {
        name: "ring-off-by-one",
        about: "the other nodes number the tokens of a joining node from 1, the node itself from 0",
        mode: mode::Mode {
            options: &[
                ("mode", || "lww".into()),
                ("replicas", || 1.into()),
                ("read-quorum", || 1.into()),
                ("write-quorum", || 1.into()),
                ("virtual-nodes", || 4.into()),
            ],
            params: &[
                ("keys", || 60.into()),
                ("mix", || mix([("read", 1), ("write", 2)])),
                ("consistency", || "eventual".into()),
            ],
            ..LAST_WRITE
        },
    }
    .means(Bug::RingOffByOne),
    BugSpec {
        name: "ack-before-write",
        about: "a replica acknowledges a write immediately and stores it up to 2 s later",
        mode: mode::Mode {
            params: &[("keys", || 8.into()), ("mix", || mix([("read", 2), ("write", 1)]))],
            ..REGISTERS
        },
    }
    .means(Bug::AckBeforeWrite),
    BugSpec {
        name: "ignore-own-writes",
        about: "a client reads from replicas that lack what it has written",
        mode: SESSIONS,
    }
    .means(Bug::IgnoreOwnWrites),
    BugSpec {
        name: "ignore-own-reads",
        about: "a client reads from replicas that lack what it has read before",
        mode: SESSIONS,
    }
    .means(Bug::IgnoreOwnReads),
    BugSpec {
        name: "ignore-earlier-writes",
        about: "a client that has read a value may miss what the writer had written before",
        mode: SESSIONS_ON_MANY_KEYS,
    }
    .means(Bug::IgnoreEarlierWrites),
    BugSpec {
        name: "ignore-causes",
        about: "a client that has read a value may miss what the writer had read before",
        mode: SESSIONS,
    }
    .means(Bug::IgnoreCauses),
];

/// For the registry.
pub(crate) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);

/// The options, as `danso list targets` shows them.
pub(crate) const OPTIONS: &[ParamSpec] = &[
    BUG,
    FSYNC,
    ParamSpec {
        name: "mode",
        about: "abd (linearizable registers), lww (the last write wins) or siblings",
        default: || "abd".into(),
    },
    ParamSpec { name: "replicas", about: "N: replicas of each key", default: || 3.into() },
    ParamSpec {
        name: "read-quorum",
        about: "R: replicas that must answer a read",
        default: || 2.into(),
    },
    ParamSpec {
        name: "write-quorum",
        about: "W: replicas that must acknowledge a write",
        default: || 2.into(),
    },
    ParamSpec {
        name: "sessions",
        about: "with mode = lww: clients use all nodes in turn, and none that lacks what they must observe",
        default: || false.into(),
    },
    ParamSpec {
        name: "virtual-nodes",
        about: "tokens of each node on the ring",
        default: || 16.into(),
    },
    ParamSpec {
        name: "sloppy",
        about: "sloppy quorums: the next nodes on the ring replace those that are suspected",
        default: || false.into(),
    },
    ParamSpec {
        name: "hinted-handoff",
        about: "other nodes store the writes that a replica missed and deliver them later",
        default: || true.into(),
    },
    ParamSpec {
        name: "read-repair",
        about: "reads update replicas with old values; always true for abd",
        default: || true.into(),
    },
    ParamSpec {
        name: "anti-entropy-ms",
        about: "time between comparisons of hash trees with a peer; 0 for never",
        default: || 250.into(),
    },
    ParamSpec {
        name: "detector",
        about: "failure detector: timeout (since the last heartbeat) or phi (accrual)",
        default: || "timeout".into(),
    },
    ParamSpec { name: "heartbeat-ms", about: "time between heartbeats", default: || 100.into() },
    ParamSpec {
        name: "suspect-ms",
        about: "time without a heartbeat after which a node is suspected",
        default: || 500.into(),
    },
    ParamSpec {
        name: "phi",
        about: "with detector = phi: the value of phi at which a node is suspected",
        default: || 8.into(),
    },
    ParamSpec {
        name: "request-timeout-ms",
        about: "time limit for reaching a quorum",
        default: || 1_500.into(),
    },
];

/// Checked options. Times are ns.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) bug: Option<Bug>,
    pub(crate) fsync: bool,
    pub(crate) mode: Mode,
    pub(crate) replicas: usize,
    pub(crate) read_quorum: usize,
    pub(crate) write_quorum: usize,
    pub(crate) sessions: bool,
    pub(crate) virtual_nodes: u32,
    pub(crate) sloppy: bool,
    pub(crate) hinted_handoff: bool,
    pub(crate) read_repair: bool,
    /// `None` for never.
    pub(crate) anti_entropy: Option<u64>,
    pub(crate) detector: Method,
    pub(crate) heartbeat: u64,
    pub(crate) request_timeout: u64,
    /// All options with their values, to pass on to the nodes.
    pub(crate) all: BTreeMap<String, Value>,
}

impl Settings {
    /// The given options, completed by defaults; the error is one line.
    pub(crate) fn new(given: &BTreeMap<String, Value>) -> Result<Settings, String> {
        let options = Options::new(OPTIONS, given)?;
        let timeout = options.ms("suspect-ms", 10, 600_000)?;
        let threshold = options.int("phi", 1, 300)? as f64;
        let phi = Method::Phi { threshold, timeout };
        let detectors = [("timeout", Method::Timeout(timeout)), ("phi", phi)];
        let modes = [("abd", Mode::Abd), ("lww", Mode::Lww), ("siblings", Mode::Siblings)];
        let anti_entropy = options.ms("anti-entropy-ms", 0, 3_600_000)?;
        let settings = Settings {
            bug: options.bug(&PLANTED_BUGS)?,
            fsync: options.flag("fsync")?,
            mode: options.word("mode", &modes)?,
            replicas: options.int("replicas", 1, 100)? as usize,
            read_quorum: options.int("read-quorum", 1, 100)? as usize,
            write_quorum: options.int("write-quorum", 1, 100)? as usize,
            sessions: options.flag("sessions")?,
            virtual_nodes: options.int("virtual-nodes", 1, 1_024)? as u32,
            sloppy: options.flag("sloppy")?,
            hinted_handoff: options.flag("hinted-handoff")?,
            read_repair: options.flag("read-repair")?,
            anti_entropy: (anti_entropy > 0).then_some(anti_entropy),
            detector: options.word("detector", &detectors)?,
            heartbeat: options.ms("heartbeat-ms", 1, 60_000)?,
            request_timeout: options.ms("request-timeout-ms", 1, 600_000)?,
            all: options.all().clone(),
        };
        if settings.sessions && settings.mode != Mode::Lww {
            return Err("option `sessions` needs `mode` = lww".to_owned());
        }
        for (name, quorum) in
            [("read-quorum", settings.read_quorum), ("write-quorum", settings.write_quorum)]
        {
            if quorum > settings.replicas {
                return Err(format!(
                    "option `{name}` is {quorum}, more than the {} `replicas`",
                    settings.replicas
                ));
            }
        }
        Ok(settings)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(options: &[(&str, Value)]) -> Result<Settings, String> {
        let given = options.iter().map(|(n, v)| ((*n).to_owned(), v.clone()));
        Settings::new(&given.collect())
    }

    #[test]
    fn options_are_checked() {
        let settings = with(&[]).unwrap();
        assert_eq!((settings.bug, settings.mode), (None, Mode::Abd));
        assert!(settings.read_quorum + settings.write_quorum > settings.replicas);
        for (spec, bug) in PLANTED_BUGS {
            assert_eq!(with(&[("bug", spec.name.into())]).unwrap().bug, Some(bug));
        }
        assert_eq!(with(&[("anti-entropy-ms", 0.into())]).unwrap().anti_entropy, None);
        let refused = [
            (vec![("mode", Value::from("adb"))], "abd, lww, siblings"),
            (vec![("read-quorum", 4.into())], "more than the 3"),
            (vec![("replicas", 2.into()), ("write-quorum", 3.into())], "more than the 2"),
            (vec![("sloppy", 1.into())], "true or false"),
            (vec![("sessions", true.into())], "needs `mode` = lww"),
            (vec![("slopy", true.into())], "did you mean `sloppy`?"),
            (vec![("bug", "hint-lots".into())], "did you mean `hint-lost`?"),
        ];
        for (options, want) in refused {
            let error = with(&options).unwrap_err();
            assert!(error.contains(want), "{error}");
        }
    }
}
