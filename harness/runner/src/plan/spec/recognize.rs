//! Distinguishes test files from other TOML files. A test file with a mistake is still recognized,
//! so that the mistake is reported.

use std::path::PathBuf;

use toml::{Table, Value};

use super::extends::{MAX_FILES, identity, locate};
use super::tables::TestFile;
use super::text;
use super::tree::Tree;

/// Keys of test files of which the file of another program rarely has two.
const TYPICAL_KEYS: [&str; 8] =
    ["target", "workload", "saga", "load", "client", "fault", "faults", "expect"];

/// What a TOML file contains.
pub enum Content {
    /// A test.
    Test {
        /// The identity of the file that it extends.
        base: Option<PathBuf>,
    },
    /// A suite file.
    Suite,
    /// Something else, with a description.
    Other(&'static str),
}

/// Reads the file at `path`.
///
/// # Errors
/// If it cannot be read.
pub fn content(path: &str) -> anyhow::Result<Content> {
    content_within(path, MAX_FILES)
}

/// Whether the file at `path` can be read, and is meant as a test.
pub fn is_test(path: &str) -> bool {
    matches!(content(path), Ok(Content::Test { .. }))
}

/// Follows `extends` through at most `depth` files.
fn content_within(path: &str, depth: usize) -> anyhow::Result<Content> {
    let text = text::read(path).map(|places| places.text).or_else(|error| {
        let bytes = std::fs::read(path).map_err(|_| error)?;
        // A test that danso cannot read must not be skipped, whatever stands between its keys.
        anyhow::Ok(String::from_utf8_lossy(&bytes).replace('\0', "").replace('\r', "\n"))
    })?;
    let Ok(table) = toml::from_str::<Table>(&text) else {
        return Ok(if text.lines().any(begins_with_typical_key) {
            Content::Test { base: None }
        } else {
            Content::Other("not valid TOML, and without the keys of a test")
        });
    };
    let base = table.get("extends").and_then(Value::as_str).and_then(|it| locate(it, path).ok());
    let is_test = |base: &String| {
        depth == 0 || matches!(content_within(base, depth - 1), Ok(Content::Test { .. }))
    };
    let is_entry = |test: &Value| {
        ["target", "targets", "file", "files"].iter().any(|key| test.get(key).is_some())
    };
    Ok(if has_keys_of_a_test(&table) || base.as_ref().is_some_and(is_test) {
        Content::Test { base: base.as_deref().map(identity) }
    } else if table.get("test").and_then(|tests| tests.get(0)).is_some_and(is_entry) {
        Content::Suite
    } else {
        Content::Other("not a test file")
    })
}

/// Whether the file at `path` could be the base of a test, however few keys it has.
pub fn has_only_keys_of_a_test(path: &str) -> bool {
    let table = text::read(path).ok().and_then(|file| toml::from_str::<Table>(&file.text).ok());
    table.is_some_and(|table| known_keys(&table) == table.len())
}

/// How many keys of a table are those of a test file.
fn known_keys(table: &Table) -> usize {
    let schema = schemars::schema_for!(TestFile);
    table.keys().filter(|key| schema.as_value()["properties"].get(key.as_str()).is_some()).count()
}

fn has_keys_of_a_test(table: &Table) -> bool {
    let is_mostly_known = 2 * known_keys(table) > table.len();
    let target = table.get("target").and_then(Value::as_table);
    // Cargo's `[target]` contains only tables.
    let has_target = target.is_some_and(|keys| !keys.values().all(Value::is_table));
    let typical = TYPICAL_KEYS.iter().filter(|key| table.contains_key(**key)).count();
    target.and_then(|keys| keys.get("kind")).is_some_and(Value::is_str)
        || is_mostly_known && (has_target || typical >= 2 || table.contains_key("extends"))
}

fn begins_with_typical_key(line: &str) -> bool {
    let key = line.split(['=', ']']).next().unwrap_or_default().trim_matches(['[', ' ', '\t']);
    TYPICAL_KEYS.contains(&key) || ["extends", "target.kind"].contains(&key)
}

/// Whether a test file leaves its target, client or workload to the files that extend it.
pub(crate) fn is_partial(path: &str) -> bool {
    let Ok(file) = Tree::read(path).and_then(|tree| tree.tables()) else { return false };
    let kind = file.target.as_ref().and_then(|target| target.kind.as_deref());
    let is_whole = file.client.is_some() && (file.workload.is_some() || file.saga.is_some());
    kind.is_none_or(|kind| danso_adapters::find(kind).is_some() && !is_whole)
}
