//! [`Hunt`]: a search for anomalies, with its results so far. It is the source of its report.html and
//! hunt.json.

mod page;
mod points;
mod stored;

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::Verdict;

pub use page::html;
pub use points::{CrashPoint, CrashPoints, PointTrials};
pub use stored::write;

/// A hunt with its results so far.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Hunt {
    /// The system.
    pub name: String,
    /// The seed of its random choices.
    pub seed: u64,
    /// The command that repeats it.
    pub reproduce: String,
    /// When it began: RFC 3339, UTC.
    pub started: String,
    /// How long it has been running.
    pub took: Duration,
    /// Whether it has ended, for whatever reason.
    pub over: bool,
    /// The verdict so far.
    pub verdict: Verdict,
    /// One sentence: the reason.
    pub reason: String,
    /// The number of lifetimes by result.
    pub lifetimes: Lifetimes,
    /// The behaviours known before, from earlier hunts.
    pub known: usize,
    /// The number of all known behaviours, after each lifetime that showed a new one.
    pub growth: Vec<Growth>,
    /// The parts of a cluster that a fault can affect.
    pub roles: Vec<String>,
    /// The kinds of faults.
    pub faults: Vec<FaultCoverage>,
    /// The points that nodes reached, and what was tried at them.
    pub crash_points: CrashPoints,
    /// The administrative actions that succeeded in no run, each with its last error.
    pub failed_actions: BTreeMap<String, String>,
    /// Why runs were `unknown` or failed.
    pub undecided: Vec<Undecided>,
    /// The anomalies.
    pub found: Vec<Found>,
}

/// Lifetimes of clusters, by result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lifetimes {
    /// Nothing was wrong.
    pub valid: u32,
    /// The history could not be decided, or too little was tested.
    pub unknown: u32,
    /// They showed an anomaly.
    pub invalid: u32,
    /// There was no history.
    pub failed: u32,
}

impl Lifetimes {
    /// All of them.
    pub fn total(self) -> u32 {
        self.valid + self.unknown + self.invalid + self.failed
    }
}

/// Runs that were `unknown`, or failed, for one kind of reason.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct Undecided {
    /// The reason of the first one.
    pub reason: String,
    /// Their number.
    pub times: u32,
    /// The run folder of the first one, relative to that of the hunt, if it was kept.
    pub folder: Option<String>,
}

/// The number of known behaviours at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Growth {
    /// Time since the start of the hunt.
    pub after: Duration,
    /// The number of behaviours.
    pub behaviours: usize,
}

/// A kind of fault, and how often it took effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultCoverage {
    /// The kind.
    pub kind: String,
    /// The number of lifetimes in which it affected each of [`Hunt::roles`].
    pub lifetimes: Vec<u32>,
}

/// An anomaly, and how to reproduce it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Found {
    /// The names of all anomalies that were new in this lifetime.
    pub anomalies: Vec<String>,
    /// One sentence: the evidence.
    pub reason: String,
    /// The settings of its run that differ from their defaults, or those that its test needs.
    pub settings: Option<String>,
    /// The fault at a point that it followed, in words.
    pub trigger: Option<String>,
    /// Time since the start of the hunt.
    pub after: Duration,
    /// The number of the lifetime, from 1.
    pub lifetime: u32,
    /// The number of lifetimes that showed one of them.
    pub times: u32,
    /// The run folder, relative to that of the hunt.
    pub folder: Option<String>,
    /// The few operations that prove it, relative to the folder of the hunt.
    pub history: Option<String>,
    /// The smallest test that shows it.
    pub test: Option<String>,
    /// How often it recurred with this test, or why there is none.
    pub recurs: String,
    /// The command that reproduces it.
    pub reproduce: String,
}

impl Hunt {
    /// When the last new behaviour was seen, since the start.
    pub fn last_new(&self) -> Option<Duration> {
        self.growth.last().map(|growth| growth.after)
    }

    /// The number of known behaviours.
    pub fn behaviours(&self) -> usize {
        self.growth.last().map_or(self.known, |growth| growth.behaviours)
    }

    /// Combinations of a kind of fault and a role: the number of those that took effect at least
    /// once, and of all.
    pub fn combinations(&self) -> (usize, usize) {
        let all = || self.faults.iter().flat_map(|fault| &fault.lifetimes);
        (all().filter(|lifetimes| **lifetimes > 0).count(), all().count())
    }
}
