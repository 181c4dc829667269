//! The results of an inspection as notes of the history.
//!
//! The recorder replaces secrets in every text of a note. So whatever decides a verdict is a number
//! or a boolean: checks and patterns are identified by their position in the plan.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::recorded::{Noted, Recorded};

/// The result of one check.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckResult {
    /// The position of the check in the plan, from 0.
    pub check: usize,
    /// Its name.
    pub name: String,
    /// Whether it holds; `None` if it could not run.
    pub holds: Option<bool>,
    /// Whether it cannot tell yet, because the system has work left.
    #[serde(default, rename = "pending", skip_serializing_if = "std::ops::Not::not")]
    pub is_pending: bool,
    /// The reason, as in `it exited with status 1`.
    pub why: String,
    /// The first lines of its standard output, or its first rows.
    pub output: Vec<String>,
    /// The last lines of its standard error.
    pub errors: Vec<String>,
    /// Whether it printed more lines, or longer ones, than these.
    #[serde(default, rename = "cut", skip_serializing_if = "std::ops::Not::not")]
    pub is_cut: bool,
    /// How far its output is from the expected one. Only the rounds of a repeated check record it.
    #[serde(skip)]
    pub distance: u64,
    /// A hash of the lines of its output, in any order. It shows whether pending work has changed.
    #[serde(skip)]
    pub digest: u64,
}

impl CheckResult {
    /// The most lines of its output that are recorded. One more counts the others.
    pub const MAX_OUTPUT_LINES: usize = 40;

    /// The last result of each check among these, in the order of the checks. One that has held runs
    /// again if the load resumes.
    pub fn latest(all: Vec<Noted<CheckResult>>) -> Vec<Noted<CheckResult>> {
        let by_check = all.into_iter().map(|noted| (noted.2.check, noted));
        by_check.collect::<BTreeMap<_, _>>().into_values().collect()
    }

    /// Whether some of what it printed is missing. Earlier releases only counted further lines.
    pub fn lacks_output(&self) -> bool {
        self.is_cut || self.output.len() > Self::MAX_OUTPUT_LINES
    }
}

impl Recorded for CheckResult {
    const NOTE: &str = "check";
}

/// A line of a log that matches a pattern, or begins the report of a panic or a sanitizer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogExcerpt {
    /// The position of the pattern in the plan, from 0.
    pub pattern: Option<usize>,
    /// Without a pattern: what the line reports, as in `a Rust panic`.
    pub report: Option<String>,
    /// Whether that report proves a defect, as those of sanitizers and race detectors do.
    #[serde(default, rename = "defect", skip_serializing_if = "std::ops::Not::not")]
    pub is_defect: bool,
    /// `stdout`, `stderr`, or the name of a file and the number of the line.
    pub log: String,
    /// When it was printed, in ns since time 0; `None` for a line of a file.
    pub at: Option<u64>,
    /// The lines before it.
    pub before: Vec<String>,
    /// The line.
    pub line: String,
    /// The lines after it.
    pub after: Vec<String>,
}

impl Recorded for LogExcerpt {
    const NOTE: &str = "log-excerpt";
}

/// The panics that a node has logged, and that no pattern matches.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoggedPanics {
    /// The first line of the first one.
    pub line: String,
    /// When it printed them, in ns since time 0. Of those in quick succession, only the first is here.
    pub times: Vec<u64>,
    /// Whether there are others, as in a log file, whose times are not known.
    pub has_untimed: bool,
}

impl Recorded for LoggedPanics {
    const NOTE: &str = "panics";
}

/// The end of the search for patterns.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogsSearched {
    /// The number of lines that were searched.
    pub lines: u64,
    /// The number of log files among their sources.
    pub files: u64,
    /// For each pattern, the number of lines that match.
    pub matches: Vec<u64>,
    /// What exists and could not be searched.
    pub gaps: Vec<String>,
    /// What else a reader must know about the extent of the search.
    pub remarks: Vec<String>,
}

impl Recorded for LogsSearched {
    const NOTE: &str = "logs-searched";
}

/// The first violation of an assertion on a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssertionViolated {
    /// The message of the assertion.
    pub message: String,
    /// Its function in the SDK: `always`, `always_or_unreachable` or `unreachable`.
    pub kind: String,
    /// Its place in the source code, if the SDK knows it.
    pub location: Option<String>,
    /// Its details, as JSON.
    pub details: Option<String>,
    /// Whether it was read as it was written, so that the time of the note is its time.
    pub live: bool,
}

impl Recorded for AssertionViolated {
    const NOTE: &str = "assertion-violated";
}

/// The end of the reading of assertions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssertionsRead {
    /// The number of assertions that the nodes declared or evaluated.
    pub known: u64,
    /// The number of those that were evaluated.
    pub evaluated: u64,
    /// The messages of `sometimes` and `reachable` assertions that held.
    pub held: Vec<String>,
    /// The messages of those that never held.
    pub never_held: Vec<String>,
    /// The messages of `always` assertions that were declared and never reached.
    pub never_reached: Vec<String>,
    /// What may have been a violation and could not be read.
    pub gaps: Vec<String>,
    /// What else a reader must know about the extent of the reading.
    pub remarks: Vec<String>,
}

impl Recorded for AssertionsRead {
    const NOTE: &str = "assertions-read";
}
