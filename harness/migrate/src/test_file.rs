//! Finds the former names in the text of a test file or a suite, and replaces them. No other byte
//! changes, so comments, order and layout stay.

use std::ops::Range;

use serde_json::Value as Json;
use toml_edit::{Document, Item};

use crate::names::{self, FormerName, Kinds};

/// A former name at its place in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rename {
    /// Its position, in bytes.
    pub at: usize,
    /// The name.
    pub name: FormerName,
    /// The bytes that `text` replaces.
    span: Range<usize>,
    text: String,
}

/// Why a file cannot be migrated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The position, in bytes.
    pub at: usize,
    /// One line, with the fix.
    pub why: String,
}

/// The former names in a test file, in its order. `base` are the kinds of the files that it extends.
///
/// # Errors
/// If it is not TOML, or has a key under both names.
pub fn in_test(text: &str, base: &Kinds) -> Result<Vec<Rename>, Refusal> {
    let document = parse(text)?;
    let test = to_json(document.as_item());
    let mut renames = Vec::new();
    for name in names::find(&test, &Kinds::from_test(&test).or(base)) {
        let Some((last, table)) = name.path.split_last() else { continue };
        let table = table.iter().try_fold(document.as_item(), |item, key| child(item, key));
        let span = table.and_then(|table| match name.is_key {
            true => table.as_table_like()?.key(last)?.span(),
            false => child(table, last)?.span(),
        });
        let span = span.expect("a document has the positions of the keys that it was read from");
        if name.is_key && table.is_some_and(|table| child(table, &name.new).is_some()) {
            let why = format!("{name}, and the table has both: remove one");
            return Err(Refusal { at: span.start, why });
        }
        let text = respelled(&text[span.clone()], &name.old, &name.new);
        renames.push(Rename { at: span.start, name, span, text });
    }
    renames.sort_by_key(|rename| rename.at);
    Ok(renames)
}

/// The former names in the lists `set` of a suite, in its order. `tests` has, for each `[[test]]`,
/// the kinds of all tests that it stands for.
///
/// # Errors
/// If it is not TOML, or one setting would have to change differently for two tests.
pub fn in_suite(text: &str, tests: &[Vec<Kinds>]) -> Result<Vec<Rename>, Refusal> {
    let document = parse(text)?;
    let root = document.as_item();
    let mut tables = vec![(root.get("defaults"), tests.concat())];
    let entry = |i: usize| root.get("test").and_then(|entries| entries.get(i));
    tables.extend(tests.iter().enumerate().map(|(i, kinds)| (entry(i), kinds.clone())));
    let mut renames = Vec::new();
    for (table, kinds) in tables {
        let settings = table.and_then(|table| table.get("set")?.as_array());
        for setting in settings.into_iter().flatten() {
            if let (Some(typed), Some(span)) = (setting.as_str(), setting.span()) {
                renames.extend(in_setting(typed, span.clone(), &text[span], &kinds)?);
            }
        }
    }
    renames.sort_by_key(|rename| rename.at);
    Ok(renames)
}

/// The text with today's names.
pub fn apply(text: &str, renames: &[Rename]) -> String {
    let mut renames = renames.to_vec();
    // The names in one setting of a suite share its replacement.
    renames.dedup_by_key(|rename| rename.span.clone());
    let mut text = text.to_owned();
    for rename in renames.into_iter().rev() {
        text.replace_range(rename.span, &rename.text);
    }
    text
}

/// The former names in `PATH=VALUE`, which a suite has `written` at `span` for these tests.
fn in_setting(
    typed: &str,
    span: Range<usize>,
    written: &str,
    tests: &[Kinds],
) -> Result<Vec<Rename>, Refusal> {
    let Some((path, value)) = typed.split_once('=') else { return Ok(Vec::new()) };
    // A setting is a line of TOML in which quotes are optional.
    let is_bare = parse(typed).is_err();
    let quoted = toml_edit::Value::from(value).to_string();
    let line = if is_bare { format!("{path}={quoted}") } else { typed.to_owned() };
    if parse(&line).is_err() {
        return Ok(Vec::new());
    }
    let refusal = |why| Refusal { at: span.start, why };
    let mut found = Vec::new();
    for kinds in tests {
        let renames = in_test(&line, kinds).map_err(|it| refusal(it.why))?;
        if found.is_empty() {
            found = renames;
        } else if !renames.is_empty() && renames != found {
            return Err(refusal(format!(
                "{}, but not in all of these tests: give each its own `set`",
                found[0].name
            )));
        }
    }
    let mut new = apply(&line, &found);
    if is_bare && let Some((path, quoted)) = new.split_once('=') {
        let bare = quoted.parse::<toml_edit::Value>().ok();
        new = format!("{path}={}", bare.as_ref().and_then(|it| it.as_str()).unwrap_or(value));
    }
    let text = respelled(written, typed, &new);
    let in_suite =
        |it: Rename| Rename { at: span.start, span: span.clone(), text: text.clone(), ..it };
    Ok(found.into_iter().map(in_suite).collect())
}

/// The key or string `new`, with the quotes with which `old` is `written` unless that has escapes.
fn respelled(written: &str, old: &str, new: &str) -> String {
    match written.contains(old) {
        true => written.replacen(old, new, 1),
        false => toml_edit::Value::from(new).to_string(),
    }
}

fn parse(text: &str) -> Result<Document<&str>, Refusal> {
    Document::parse(text).map_err(|error| Refusal {
        at: error.span().map_or(0, |span| span.start),
        why: error.message().lines().collect::<Vec<_>>().join("; "),
    })
}

/// The entry of a table, or of a list if `key` is its index.
fn child<'d>(item: &'d Item, key: &str) -> Option<&'d Item> {
    match item.as_table_like() {
        Some(table) => table.get(key),
        None => item.get(key.parse::<usize>().ok()?),
    }
}

/// The tables, lists and strings of a document. No name is in any other value.
fn to_json(item: &Item) -> Json {
    if let Some(table) = item.as_table_like() {
        table.iter().map(|(key, entry)| (key, to_json(entry))).collect()
    } else if item.is_array() || item.is_array_of_tables() {
        (0_usize..).map_while(|i| item.get(i)).map(to_json).collect()
    } else {
        item.as_str().into()
    }
}

#[cfg(test)]
mod tests;
