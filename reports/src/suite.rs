//! [`Suite`]: many tests with their results so far. It is the source of junit.xml, index.html,
//! suite.json and a build's summary.

mod stored;

use std::time::Duration;

use danso_record::explanation::Explanation;
use danso_vocab::Verdict;
use strum::{EnumString, IntoStaticStr};

pub use stored::{read, write};

/// A suite with its results so far.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Suite {
    /// Its name.
    pub name: String,
    /// The file it was read from, if it came from one.
    pub file: Option<String>,
    /// The seed of its random choices.
    pub seed: u64,
    /// The command that reproduces it.
    pub reproduce: String,
    /// When it began: RFC 3339, UTC. Empty if that is unknown.
    pub started: String,
    /// How long it has been running.
    pub took: Duration,
    /// Whether it is complete.
    pub state: State,
    /// Whether an unknown counts as a success.
    pub unknown_passes: bool,
    /// Which part of the suite it is, if not the whole.
    pub shard: Option<danso_record::shard::Shard>,
    /// Its tests, in the order of the file.
    pub tests: Vec<Test>,
}

/// The progress of a suite.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum State {
    /// It is running, or was killed.
    #[default]
    Running,
    /// It ended regularly.
    Ended,
    /// It was interrupted: the reason.
    CutShort(String),
}

/// A test and its result.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Test {
    /// Its name, unique in the suite.
    pub name: String,
    /// The target, or the test file.
    pub target: String,
    /// What clients do.
    pub workload: String,
    /// The kinds of faults, as in `partition+kill`.
    pub faults: String,
    /// Its seed.
    pub seed: u64,
    /// The test file, if it comes from one.
    pub file: Option<String>,
    /// The command that runs it alone.
    pub reproduce: String,
    /// The expected result, as in `valid` or `invalid with stale-read`.
    pub expected: String,
    /// Why it was chosen, if time is limited.
    pub chosen: Option<String>,
    /// Its outcome: the worst of its tries.
    pub outcome: Outcome,
    /// One sentence: the reason.
    pub reason: String,
    /// All its runs.
    pub tries: Vec<Try>,
}

/// One run of a test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Try {
    /// What happened, if it found an anomaly.
    pub explanation: Option<Box<Explanation>>,
    /// Its outcome.
    pub outcome: Outcome,
    /// One sentence: the reason.
    pub reason: String,
    /// The run's verdict, if it has one.
    pub verdict: Option<Verdict>,
    /// The anomalies found, by name.
    pub anomalies: Vec<String>,
    /// How long it took.
    pub took: Duration,
    /// Its run folder, relative to the folder of the suite.
    pub folder: Option<String>,
}

/// The outcome of a test. Ordered: of several tries the worst counts.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord, EnumString, IntoStaticStr,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Outcome {
    /// It has not been run, or this machine cannot run it.
    #[default]
    #[strum(serialize = "not run")]
    NotRun,
    /// Its target cannot run it.
    Skipped,
    /// It is running, or the suite was killed during the run.
    Running,
    /// The result is the expected one.
    Passed,
    /// It has no definite verdict.
    Unknown,
    /// The result differs from the expected one.
    Failed,
    /// There was no run to judge.
    Error,
}

impl Outcome {
    /// All outcomes.
    pub const ALL: [Outcome; 7] = [
        Outcome::NotRun,
        Outcome::Skipped,
        Outcome::Running,
        Outcome::Passed,
        Outcome::Unknown,
        Outcome::Failed,
        Outcome::Error,
    ];

    /// The word in files and on screen.
    pub fn word(self) -> &'static str {
        self.into()
    }

    /// Whether it has finished.
    pub fn is_over(self) -> bool {
        self >= Outcome::Passed
    }
}

/// The name of a test without its seed: the name of its combination.
pub fn without_seed(name: &str, seed: u64) -> &str {
    name.strip_suffix(&format!("/seed-{seed}")).unwrap_or(name)
}

impl Test {
    /// That of the run which decides its outcome.
    pub fn explanation(&self) -> Option<&Explanation> {
        self.decisive()?.explanation.as_deref()
    }

    /// Why it cannot be run, if it cannot.
    pub fn obstacle(&self) -> Option<&str> {
        let is_left_out = self.outcome <= Outcome::Skipped && !self.reason.is_empty();
        is_left_out.then_some(&self.reason)
    }

    /// The total duration of its tries.
    pub fn took(&self) -> Duration {
        self.tries.iter().map(|t| t.took).sum()
    }

    /// The decisive try: the first of the worst.
    pub fn decisive(&self) -> Option<&Try> {
        self.tries.iter().find(|t| t.outcome == self.outcome)
    }

    /// How often it did not pass, if it was run several times: `3 of 4 runs failed`.
    pub fn flakiness(&self) -> Option<String> {
        let runs = self.tries.len();
        let bad = self.tries.iter().filter(|t| t.outcome > Outcome::Passed).count();
        let word = match self.outcome {
            Outcome::Unknown => "were unknown",
            _ => "failed",
        };
        (runs > 1).then(|| format!("{bad} of {runs} runs {word}"))
    }

    /// The report of its decisive try.
    pub fn report(&self) -> Option<String> {
        self.decisive().or(self.tries.last())?.report()
    }
}

impl Try {
    /// Its report, relative to the folder of the suite. Without a verdict there is none.
    pub fn report(&self) -> Option<String> {
        self.verdict?;
        Some(format!("{}/report.html", self.folder.as_ref()?))
    }
}

impl Suite {
    /// The number of tests with this outcome.
    pub fn count(&self, outcome: Outcome) -> usize {
        self.tests.iter().filter(|t| t.outcome == outcome).count()
    }

    /// Whether this outcome makes the suite fail.
    pub fn is_bad(&self, outcome: Outcome) -> bool {
        match outcome {
            Outcome::Failed | Outcome::Error => true,
            Outcome::Unknown => !self.unknown_passes,
            _ => false,
        }
    }

    /// The tests that make the suite fail, worst first.
    pub fn bad(&self) -> Vec<&Test> {
        let mut bad: Vec<_> = self.tests.iter().filter(|t| self.is_bad(t.outcome)).collect();
        bad.sort_by_key(|t| std::cmp::Reverse(t.outcome));
        bad
    }

    /// The counts as text: `11 passed, 1 failed`.
    pub fn counts(&self) -> String {
        let mut words = Vec::new();
        for outcome in Outcome::ALL.into_iter().rev() {
            match self.count(outcome) {
                0 => {}
                n => words.push(format!("{n} {}", outcome.word())),
            }
        }
        if words.is_empty() { "no tests".to_owned() } else { words.join(", ") }
    }
}
