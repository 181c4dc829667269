//! The results of an inspection as notes of the history.
//!
//! The recorder replaces secrets in every text of a note. So whatever decides a verdict is a number
//! or a boolean: checks and patterns are identified by their position in the plan.

use danso_vocab::codec::json;
use danso_vocab::{History, NodeId, Note, Time, Value};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A result that is stored as a note.
pub trait Recorded: Serialize + DeserializeOwned {
    /// The name of its notes.
    const NOTE: &str;

    /// Its note.
    fn note(&self) -> Note {
        let json = serde_json::to_value(self).expect("a result has only texts and integers");
        Note::new(Self::NOTE, value(json))
    }

    /// All in this history, each with its time and its node.
    ///
    /// # Errors
    /// If a note of this name has other content.
    fn all(history: &History) -> Result<Vec<(Time, Option<NodeId>, Self)>, DamagedNote> {
        let read = |(index, time, note): (u32, Time, &Note)| {
            let read = serde_json::from_str(&json::to_string(&note.value));
            let read = read.map_err(|error| DamagedNote { index, why: error.to_string() })?;
            Ok((time, note.nodes.first().copied(), read))
        };
        history.notes().filter(|(_, _, note)| note.f == Self::NOTE).map(read).collect()
    }
}

/// A note that danso has not written in this form.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("event {index} of the history cannot be read: {why}")]
pub struct DamagedNote {
    index: u32,
    why: String,
}

fn value(json: serde_json::Value) -> Value {
    use serde_json::Value as Json;
    match json {
        Json::Null => Value::Nil,
        Json::Bool(flag) => Value::Bool(flag),
        Json::Number(number) => Value::Int(number.as_i64().unwrap_or(i64::MAX)),
        Json::String(text) => Value::Str(text),
        Json::Array(list) => Value::List(list.into_iter().map(value).collect()),
        Json::Object(map) => Value::Map(map.into_iter().map(|(k, v)| (k, value(v))).collect()),
    }
}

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
    /// How far its output is from the expected one. Only the rounds of a repeated check record it.
    #[serde(skip)]
    pub distance: u64,
    /// A hash of the lines of its output, in any order. It shows whether pending work has changed.
    #[serde(skip)]
    pub digest: u64,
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

/// The maximum number of bytes of a recorded line.
const MAX_LINE_BYTES: usize = 400;

/// The beginning of a line, for a note.
pub(super) fn clipped(line: &str) -> String {
    match line.floor_char_boundary(MAX_LINE_BYTES) {
        end if end == line.len() => line.to_owned(),
        end => format!("{}…", &line[..end]),
    }
}

/// The notes that `work` records, for tests.
#[cfg(test)]
pub(super) fn recorded(
    work: impl FnOnce(std::sync::Arc<crate::record::recorder::Recorder>),
) -> History {
    use danso_vocab::codec::jsonl::{Tail, read};
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("history.jsonl");
    let recorder = crate::record::recorder::Recorder::create(&path, Default::default()).unwrap();
    work(recorder.clone());
    recorder.finish().unwrap();
    read(&std::fs::read(&path).unwrap(), Tail::Strict).unwrap().history
}
