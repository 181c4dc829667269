//! [`Hunt`]: a search for anomalies, with its results so far. It is the source of its report.html and
//! hunt.json.

mod calls;
mod outages;
mod points;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::evidence::CallRow;
use danso_vocab::{Property, Unchecked, Verdict, Waiver};

use crate::explanation::Explanation;
use crate::{Symptom, inert};
pub use outages::{OutageTarget, SingleOutage, SingleOutages};
pub use points::{CrashPoint, CrashPoints, PointExperiments};

/// The folder in which a hunt, or a merged report, keeps copies of the new tests.
pub const NEW_TESTS: &str = "tests";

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
    /// Why the system first failed in a run without faults, if it did.
    pub without_faults: Option<String>,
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
    /// How many faults of each kind took effect in this hunt, by the names in its test.
    pub tried_faults: BTreeMap<String, u32>,
    /// The allowed kinds of which none did.
    pub untried_faults: Vec<String>,
    /// The strategies for replicas that had no run, although the test allows one.
    pub untried_strategies: Vec<String>,
    /// The operations of weight 0, which pairs leave out.
    pub unpaired: Vec<String>,
    /// About how long it would take to try everything else once.
    pub rest: Duration,
    /// The points that nodes reached, and what was tried at them.
    pub crash_points: CrashPoints,
    /// The same for the calls between services.
    pub calls: CrashPoints,
    /// The outages that get a run without other faults.
    pub outages: SingleOutages,
    /// The pairs of operations.
    pub pairs: Vec<PairRuns>,
    /// The values of `hunt.exclude` in its tests.
    pub excluded: Vec<String>,
    /// The values of `expect.waive` in the tests that have run.
    pub waivers: BTreeSet<Waiver>,
    /// The administrative actions that succeeded in no run, each with its last error.
    pub failed_actions: BTreeMap<String, String>,
    /// The time of the runs of each strategy.
    pub strategies: BTreeMap<String, Duration>,
    /// Why runs were `unknown` or failed.
    pub undecided: Vec<Undecided>,
    /// The command that repeats the smallest run with the doubt that rules out `valid`.
    pub reproduce_doubt: Option<String>,
    /// The anomalies.
    pub found: Vec<Found>,
    /// The bugs that it tolerates.
    pub known_bugs: Vec<KnownBug>,
    /// Which part of the hunt it is, if not the whole.
    pub shard: Option<crate::shard::Shard>,
}

/// Says that a hunt which `took` so long has tried none of its crash points, or none of its calls.
pub fn untried_points(property: Property, took: Duration) -> Unchecked {
    let what = if property == Property::Calls { "calls" } else { "crash points" };
    let needed = (took.as_secs().max(20) * 3).next_multiple_of(10);
    property.unchecked(format!(
        "the hunt has tried none of its {what}: that needs about --budget {needed}s"
    ))
}

/// A bug that a team tolerates, and whether it is still there.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct KnownBug {
    /// Its regression test.
    pub test: String,
    /// The `expect.finding` of that test.
    pub anomalies: Vec<Symptom>,
    /// Its cause, in words.
    pub cause: String,
    /// The number of runs that showed it, including those of its test.
    pub times: u32,
    /// What its test showed instead.
    pub reason: String,
}

impl KnownBug {
    /// `known` or `no longer reproduced`.
    pub fn status(&self) -> &'static str {
        if self.times > 0 { "known" } else { "no longer reproduced" }
    }

    /// What it is, or else what became of its test.
    pub fn described(&self) -> String {
        match self.times {
            0 => format!("{}: {}", self.status(), self.reason),
            _ => format!("{}, {}", Symptom::join(&self.anomalies), self.cause),
        }
    }
}

/// What became of a pair of operations.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct PairRuns {
    /// The name of its test.
    pub test: String,
    /// Its operations.
    pub pair: danso_vocab::scenario::Pair,
    /// The number of runs that completed it.
    pub completed: u32,
    /// The messages that no run has held yet.
    pub holds_left: u64,
    /// The name of its anomaly.
    pub anomaly: Option<String>,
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
    /// Whether it can affect each of them.
    pub possible: Vec<bool>,
}

/// Something that an anomaly needs, and that not every system promises to tolerate.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Condition {
    /// What it is, in words.
    pub what: String,
    /// The value of `hunt.exclude` that leaves it out; empty if there is none.
    pub exclude: String,
    /// How to hunt without it, in words.
    pub remedy: String,
}

/// The writes that were not synced when the power failed, one line for each.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct UnsyncedWrites {
    /// Those that had reached the disk.
    pub survived: Vec<String>,
    /// The others.
    pub lost: Vec<String>,
}

/// An anomaly, and how to reproduce it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Found {
    /// The names of all anomalies that were new in this lifetime, and of the related ones.
    pub anomalies: Vec<Symptom>,
    /// One sentence: the evidence.
    pub reason: String,
    /// The settings of its run that differ from their defaults, or those that its test needs.
    pub settings: Option<String>,
    /// The fault at a point that caused it, in words, if there is evidence for one.
    pub trigger: Option<String>,
    /// The point of that fault, or the pair of operations. With its anomalies, it identifies the finding.
    pub cause: Option<String>,
    /// Without a trigger, the fault that is closest in time.
    pub suspect: Option<String>,
    /// The conditions without which no run has shown it.
    pub needs: Vec<Condition>,
    /// The state of the disk after the closest power failure.
    pub writes: Option<UnsyncedWrites>,
    /// What happened in its run.
    pub explanation: Option<Explanation>,
    /// The calls behind it.
    pub diagram: Vec<CallRow>,
    /// Other anomalies with the same cause.
    pub related: Vec<Found>,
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

impl Found {
    /// The pair of operations whose trial showed it.
    pub fn pair(&self) -> Option<&danso_vocab::scenario::Pair> {
        self.explanation.as_ref()?.pair.as_ref()
    }

    /// Why its suspect is one.
    fn guess(&self) -> &'static str {
        if self.diagram.iter().any(|row| row.fault.is_some()) {
            "most likely"
        } else {
            "closest in time"
        }
    }

    /// What is known about its cause: lines, each with a title.
    pub fn circumstances(&self) -> Vec<(&'static str, String)> {
        let timing = self.explanation.as_ref().map(|it| &it.timing).filter(|it| !it.is_empty());
        let mut lines = vec![match (&self.trigger, &self.suspect) {
            (Some(trigger), _) => ("after", trigger.clone()),
            (None, Some(guess)) => ("cause", format!("unknown; {}: {guess}", self.guess())),
            (None, None) if let Some(timing) = timing => ("occurred", timing.clone()),
            (None, None) if self.test.is_some() => ("cause", "see the test".to_owned()),
            (None, None) => ("cause", "unknown; the report lists the faults of the run".to_owned()),
        }];
        if let Some(UnsyncedWrites { survived, lost }) = &self.writes {
            lines.extend(survived.is_empty().then(|| ("survived", "no unsynced write".to_owned())));
            lines.extend(survived.iter().map(|line| ("survived", line.clone())));
            lines.extend(lost.iter().map(|line| ("lost", line.clone())));
        }
        lines.extend(self.needs.iter().map(|Condition { what, remedy, .. }| {
            let advice = format!("if that need not be tolerated, {remedy}");
            (
                if self.times > 1 || self.test.is_some() && !self.recurs.is_empty() {
                    "needs"
                } else {
                    "seen with"
                },
                format!("{what}, in all runs so far; {advice}"),
            )
        }));
        lines.extend(self.settings.clone().map(|settings| ("settings", settings)));
        lines
    }
}

impl Hunt {
    /// That the system fails without faults, unless its first finding says so.
    pub fn first_remark(&self) -> Option<String> {
        let explanation = self.found.first().and_then(|found| found.explanation.as_ref());
        let why = self
            .without_faults
            .as_ref()
            .filter(|_| explanation.is_none_or(|it| !it.candidates.is_empty()))?;
        Some(format!("the system also fails without faults: {}", inert::brief(why, 160)))
    }

    /// `kill 4×, pause 3×`
    pub fn fault_counts(&self) -> String {
        Vec::from_iter(self.tried_faults.iter().map(|(kind, count)| format!("{kind} {count}×")))
            .join(", ")
    }

    /// What it has not tried, each with a title.
    pub fn untried(&self) -> Vec<(&'static str, String)> {
        let rest = match self.rest.as_secs() {
            0 => String::new(),
            seconds @ 1..90 => format!("about {} s", seconds.next_multiple_of(10)),
            seconds => format!("about {} min", seconds.div_ceil(60)),
        };
        let count = |count: usize| if count > 0 { count.to_string() } else { String::new() };
        let mut lists = vec![
            ("pairs not completed", count(self.pairs.len() - self.completed_pairs())),
            (
                "holds of pairs not tried yet",
                count(self.pairs.iter().map(|it| it.holds_left as usize).sum()),
            ),
            ("in no pair, since their weight is 0", self.unpaired.join(", ")),
            ("crash points not tried yet", count(self.crash_points.pending())),
            ("not tried at any crash point", self.crash_points.untried_actions().join(", ")),
            ("actions at calls not tried yet", count(self.calls.untried_pairs())),
            ("not seen", self.calls.unavailable.iter().map(|_| "calls between services").collect()),
            ("faults not tried", self.untried_faults.join(", ")),
            ("single outages not tried yet", self.outages.untried()),
            ("experiments not tried", self.untried_strategies.join(", ")),
            ("time for the rest", rest),
            ("excluded", self.excluded.join(", ")),
            ("waived", Vec::from_iter(self.waivers.iter().map(Waiver::to_string)).join(", ")),
        ];
        lists.retain(|(_, names)| !names.is_empty());
        lists
    }

    /// Whether it has tried a crash point, and a call. What it has not found or has waived is left out.
    pub fn tried_points(&self) -> BTreeMap<Property, bool> {
        let (points, calls) = (&self.crash_points, &self.calls);
        let kinds = [
            (Property::CrashPoints, points.tried(), points.pending()),
            (Property::Calls, calls.tried(), calls.untried_pairs()),
        ];
        let applying = kinds.into_iter().filter(|(property, tried, pending)| {
            tried + pending > 0 && !self.waives(&untried_points(*property, self.took))
        });
        applying.map(|(property, tried, _)| (property, tried > 0)).collect()
    }

    /// What no run has checked, and no test waives. Points are judged only for all shards together.
    pub fn unchecked(&self) -> Vec<Unchecked> {
        let mut all: Vec<_> = crate::actions::unchecked(&self.failed_actions).collect();
        all.retain(|unchecked| !self.waives(unchecked));
        if self.shard.is_none() {
            let untried = self.tried_points().into_iter().filter(|(_, is_tried)| !is_tried);
            all.extend(untried.map(|(property, _)| untried_points(property, self.took)));
        }
        all
    }

    fn waives(&self, unchecked: &Unchecked) -> bool {
        self.waivers.iter().any(|waiver| waiver.covers(unchecked))
    }

    /// The number of pairs that a run has completed.
    pub fn completed_pairs(&self) -> usize {
        self.pairs.iter().filter(|it| it.completed > 0).count()
    }

    /// When the last new behaviour was seen, since the start.
    pub fn last_new(&self) -> Option<Duration> {
        self.growth.last().map(|growth| growth.after)
    }

    /// The number of known behaviours.
    pub fn behaviours(&self) -> usize {
        self.growth.last().map_or(self.known, |growth| growth.behaviours)
    }

    /// Combinations of a kind of fault and a role: the number of those that took effect at least
    /// once, and of all that are possible.
    pub fn combinations(&self) -> (usize, usize) {
        let runs = self.faults.iter().flat_map(|fault| &fault.lifetimes);
        let possible = self.faults.iter().flat_map(|fault| &fault.possible);
        (runs.filter(|runs| **runs > 0).count(), possible.filter(|is| **is).count())
    }
}
