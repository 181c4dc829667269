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
use strum::IntoStaticStr;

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
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub(super) enum AssertionKind {
    Always,
    AlwaysOrUnreachable,
    Sometimes,
    Reachable,
    Unreachable,
}

impl AssertionKind {
    pub(super) fn word(self) -> &'static str {
        self.into()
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
    /// The message and the condition of a record, as JSON. Python's SDK writes any value that it is
    /// given, and whether that was true depends on its type in the program.
    NotBoolean {
        message: String,
        condition: String,
    },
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
    let first = |part| match object(part).or_else(|| lenient_object(part)) {
        Some(json) => assertion(json, part),
        None => Some(damaged(part)),
    };
    parts.filter_map(first).collect()
}

/// The object at the beginning of `text`.
fn object(text: &str) -> Option<Json> {
    serde_json::Deserializer::from_str(text).into_iter().next()?.ok().filter(Json::is_object)
}

/// Reads a complete record with what Python writes and `serde_json` rejects: details with `NaN` or
/// deep nesting, which become a string, and the lone surrogates of undecodable file names.
fn lenient_object(text: &str) -> Option<Json> {
    const DETAILS: &str = "\"details\":";
    let (before, rest) = text.split_once(DETAILS)?;
    let (details, after) = rest.split_at(value_length(rest)?);
    let details = Json::from(details.trim());
    let record = |before: &str, after: &str| object(&format!("{before}{DETAILS}{details}{after}"));
    // The escape sequence of a surrogate becomes literal text.
    let literal = |text: &str| text.replace(r"\ud", r"\u005cud");
    record(before, after).or_else(|| record(&literal(before), &literal(after)))
}

/// The number of bytes before the comma or brace that ends the value of a member.
fn value_length(text: &str) -> Option<usize> {
    let (mut depth, mut in_string) = (0_usize, false);
    let mut bytes = text.bytes().enumerate();
    while let Some((at, byte)) = bytes.next() {
        match byte {
            b'\\' => _ = bytes.next(),
            b'"' => in_string = !in_string,
            _ if in_string => {}
            b',' | b'}' if depth == 0 => return Some(at),
            b'{' | b'[' => depth += 1,
            b'}' | b']' => depth = depth.checked_sub(1)?,
            _ => {}
        }
    }
    None
}

fn assertion(mut json: Json, text: &str) -> Option<Parsed<'_>> {
    let record = json.get_mut(ASSERT).filter(|record| record["message"] != WITHOUT_CGO)?;
    if let Some(condition) = record.get("condition").filter(|it| !it.is_boolean()) {
        let (message, condition) = (record["message"].to_string(), condition.to_string());
        return Some(Parsed::NotBoolean { message, condition });
    }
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
