//! The records that the Antithesis SDKs write, one JSON object a line.
//!
//! | function | `assert_type` | `must_hit` |
//! | --- | --- | --- |
//! | `always` | `always` | true |
//! | `always_or_unreachable` | `always` | false |
//! | `sometimes` | `sometimes` | true |
//! | `reachable` | `reachability` | true |
//! | `unreachable` | `reachability` | false |
//!
//! A record with `hit` false only declares its assertion. A process writes at most one record for
//! the first true and one for the first false evaluation.

use serde::Deserialize;
use serde_json::Value as Json;

/// The beginning of every record.
const START: &str = "{\"antithesis_";
/// The name of the records of assertions.
const ASSERT: &str = "antithesis_assert";
/// An `always` of the Go SDK itself. It is false in every program that is built without cgo, and
/// concerns only Antithesis' own instrumentation.
const WITHOUT_CGO: &str = "Go application under test compiled with CGO enabled";

/// The record of an assertion.
#[derive(Clone, Debug, Deserialize)]
pub(super) struct AssertionRecord {
    assert_type: AssertType,
    must_hit: bool,
    pub(super) hit: bool,
    pub(super) condition: bool,
    pub(super) message: String,
    #[serde(default)]
    location: Json,
    #[serde(default)]
    details: Json,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
enum AssertType {
    Always,
    Sometimes,
    Reachability,
}

/// The function of the SDK.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum AssertionKind {
    Always,
    AlwaysOrUnreachable,
    Sometimes,
    Reachable,
    Unreachable,
}

impl AssertionKind {
    pub(super) fn word(self) -> &'static str {
        match self {
            AssertionKind::Always => "always",
            AssertionKind::AlwaysOrUnreachable => "always_or_unreachable",
            AssertionKind::Sometimes => "sometimes",
            AssertionKind::Reachable => "reachable",
            AssertionKind::Unreachable => "unreachable",
        }
    }
}

impl AssertionRecord {
    pub(super) fn kind(&self) -> AssertionKind {
        match (self.assert_type, self.must_hit) {
            (AssertType::Always, true) => AssertionKind::Always,
            (AssertType::Always, false) => AssertionKind::AlwaysOrUnreachable,
            (AssertType::Sometimes, _) => AssertionKind::Sometimes,
            (AssertType::Reachability, true) => AssertionKind::Reachable,
            (AssertType::Reachability, false) => AssertionKind::Unreachable,
        }
    }

    pub(super) fn is_violation(&self) -> bool {
        self.hit
            && match self.kind() {
                AssertionKind::Always | AssertionKind::AlwaysOrUnreachable => !self.condition,
                AssertionKind::Unreachable => true,
                AssertionKind::Sometimes | AssertionKind::Reachable => false,
            }
    }

    /// `file:line in function`, as far as it is known.
    pub(super) fn location(&self) -> Option<String> {
        let text = |name: &str| self.location[name].as_str().filter(|text| !text.is_empty());
        let line = self.location["begin_line"].as_u64().map(|line| format!(":{line}"));
        let function = text("function").map(|function| format!(" in {function}"));
        Some(format!(
            "{}{}{}",
            text("file")?,
            line.unwrap_or_default(),
            function.unwrap_or_default()
        ))
    }

    /// The details as JSON, unless they are empty.
    pub(super) fn details(&self) -> Option<String> {
        Some(self.details.to_string()).filter(|text| text != "null" && text != "{}")
    }
}

/// What a line contains.
#[derive(Clone, Debug)]
pub(super) enum Parsed<'a> {
    Assertion(Box<AssertionRecord>),
    /// A part of a record, and whether it looks like a violation.
    Damaged(&'a str, bool),
}

/// The assertions in a line. It has several records if a process was killed within one, and the next
/// process has appended to it.
pub(super) fn parse(line: &str) -> Vec<Parsed<'_>> {
    let line = line.trim_matches(|c: char| c.is_whitespace() || c == '\0');
    if line.is_empty() {
        return Vec::new();
    }
    if let Ok(json) = serde_json::from_str(line) {
        return assertion(json, line).into_iter().collect();
    }
    let mut borders: Vec<usize> = line.match_indices(START).map(|(at, _)| at).collect();
    borders.insert(0, 0);
    borders.push(line.len());
    borders.dedup();
    let parts = borders.windows(2).map(|ends| &line[ends[0]..ends[1]]);
    let first = |part| match serde_json::Deserializer::from_str(part).into_iter().next() {
        Some(Ok(json @ Json::Object(_))) => assertion(json, part),
        _ => Some(damaged(part)),
    };
    parts.filter_map(first).collect()
}

fn assertion(mut json: Json, text: &str) -> Option<Parsed<'_>> {
    let record = json.get_mut(ASSERT).filter(|record| record["message"] != WITHOUT_CGO)?;
    let record = serde_json::from_value(record.take());
    // A complete record of an unknown form may mean anything.
    Some(record.map_or(Parsed::Damaged(text, true), Parsed::Assertion))
}

fn damaged(text: &str) -> Parsed<'_> {
    let compact = text.replace(' ', "");
    let has = |parts: &[&str]| parts.iter().any(|part| compact.contains(part));
    let is_harmless =
        has(&["\"hit\":false", "\"assert_type\":\"sometimes\"", "antithesis_guidance"]);
    Parsed::Damaged(text, !is_harmless && has(&["\"condition\":false", "\"Unreachable\""]))
}
