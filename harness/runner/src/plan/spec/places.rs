//! [`Places`]: the positions of settings in a test file, to report errors at the right line.

use std::cmp::Reverse;
use std::ops::Range;

use danso_config::{ConfigError, ConfigErrorKind};
use serde::de::DeserializeOwned;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::tables::TestFile;
use crate::common::error::usage;

/// Where the settings of a test were written.
#[derive(Clone, Debug, Default)]
pub(super) struct Origins {
    pub(super) file: Option<Places>,
    /// The paths of the settings from the command line, with the text that was typed.
    typed: Vec<(Vec<String>, Places)>,
}

impl Origins {
    pub(super) fn from_file(file: Places) -> Origins {
        Origins { file: Some(file), typed: Vec::new() }
    }

    /// Records that the command line gave this setting.
    pub(super) fn add(&mut self, path: &[&str], places: Places) {
        self.typed.push((path.iter().map(ToString::to_string).collect(), places));
    }

    /// Whether the command line gave this setting, or a part of it.
    pub(super) fn is_typed(&self, path: &[&str]) -> bool {
        self.typed.iter().any(|(typed, _)| typed.get(..path.len()).is_some_and(|it| it == path))
    }

    /// The file that has this setting, unless the command line gave it.
    pub(super) fn file_with(&self, path: &[String]) -> Option<&str> {
        if self.typed.iter().any(|(typed, _)| path.starts_with(typed)) {
            return None;
        }
        let path: Vec<&str> = path.iter().map(String::as_str).collect();
        Some(&self.file.as_ref()?.nearest(&path)?.0.file)
    }

    /// The error for the user, at its position in the text that was typed, or else in the file.
    pub(super) fn report(&self, error: &ConfigError) -> anyhow::Error {
        let at = &error.at;
        // A typed key causes a mistake in its whole table only if that has no other keys.
        let has_others = match &at[..] {
            [] => true,
            [table] if error.kind == ConfigErrorKind::InvalidValue => {
                self.typed.iter().filter(|(path, _)| path.starts_with(at)).count() > 1
                    || self.file.as_ref().is_some_and(|file| file.nearest(&[table]).is_some())
            }
            _ => false,
        };
        let covers = |path: &[String]| at.starts_with(path) || !has_others && path.starts_with(at);
        match (self.typed.iter().rev().find(|(path, _)| covers(path)), &self.file) {
            (Some((_, typed)), _) => typed.report(error),
            (None, Some(file)) if at.is_empty() => usage(format!("{}: {}", file.file, error.why)),
            (None, Some(file)) => file.report(error),
            (None, None) => usage(error.why.as_str()),
        }
    }
}

/// The text of a test file, or of a setting typed on the command line.
#[derive(Clone, Debug)]
pub struct Places {
    /// The file's name, or the option: `--set fault`.
    pub file: String,
    /// The content of the file.
    pub text: String,
    typed: bool,
    /// The file that it extends.
    base: Option<Box<Places>>,
}

impl Places {
    /// The text of this file.
    pub fn new(file: &str, text: String) -> Places {
        Places { file: file.to_owned(), text, typed: false, base: None }
    }

    /// The text typed for this option.
    pub fn typed(option: &str, text: &str) -> Places {
        Places { file: option.to_owned(), text: text.to_owned(), typed: true, base: None }
    }

    /// This file, which takes over the settings of `base`.
    pub(super) fn extending(self, base: Option<Places>) -> Places {
        Places { base: base.map(Box::new), ..self }
    }

    /// This file, and then those that it extends.
    pub(super) fn chain(&self) -> impl Iterator<Item = &Places> {
        std::iter::successors(Some(self), |file| file.base.as_deref())
    }

    /// The error for the user, with `file:line:column`.
    pub fn report(&self, error: &ConfigError) -> anyhow::Error {
        self.report_as::<TestFile>(error)
    }

    /// As [`Places::report`], for a file whose top level has the keys of `T`.
    pub(super) fn report_as<T: DeserializeOwned>(&self, error: &ConfigError) -> anyhow::Error {
        let misplaced = misplaced_key::<T>(error).filter(|_| !self.typed);
        let hint = misplaced.map(|key| {
            format!(" (if you mean the top-level key `{key}`, move it above the first [table])")
        });
        usage(format!("{}: {}{}", self.position(error), error.why, hint.unwrap_or_default()))
    }

    /// The place of a key, or of the nearest table around it.
    pub(super) fn of_key(&self, path: &[&str]) -> Option<String> {
        self.nearest(path).map(|(file, found)| file.at(found.key.start))
    }

    /// The position of the setting of an error. If it is not in the file, that of the nearest
    /// enclosing one, or else the start of the file. The column is that of the name if the name is
    /// unknown, otherwise that of the value.
    fn position(&self, error: &ConfigError) -> String {
        let path: Vec<&str> = error.at.iter().map(String::as_str).collect();
        match self.nearest(&path) {
            Some((file, found)) if error.kind == ConfigErrorKind::UnknownKey => {
                file.at(found.key.start)
            }
            Some((file, found)) => file.at(found.value.start),
            None => self.at(0),
        }
    }

    /// Of the files that have the longest part of a path, the first, which overrides the others.
    fn nearest(&self, path: &[&str]) -> Option<(&Places, Found)> {
        let found = self.chain().filter_map(|file| Some((file, find(&file.text, path)?)));
        found.min_by_key(|(_, found)| Reverse(found.depth))
    }

    /// `file:line:column` of a byte; for typed text only the column, if it contains more than one
    /// item.
    pub fn at(&self, byte: usize) -> String {
        let (line, column) = place(&self.text, byte);
        if self.typed {
            let name = &self.file;
            return match self.text.contains(['[', '{']) {
                true if self.text.contains('\n') => format!("{name}, line {line}, column {column}"),
                true => format!("{name}, column {column}"),
                false => name.clone(),
            };
        }
        format!("{}:{line}:{column}", self.file)
    }
}

/// The key of an error in a table, if the top level has one of that name. In TOML, a line that is
/// appended to a file belongs to its last table.
fn misplaced_key<T: DeserializeOwned>(error: &ConfigError) -> Option<&str> {
    let [.., table, key] = &error.at[..] else { return None };
    let is_foreign = error.kind == ConfigErrorKind::UnknownKey || table == "ops";
    let alone = danso_config::parse_tree::<T>(&serde_json::json!({ key: 0 }));
    let is_known = !alone.is_err_and(|error| error.kind == ConfigErrorKind::UnknownKey);
    (is_foreign && is_known).then_some(key)
}

/// The position of a setting.
struct Found {
    key: Range<usize>,
    /// The position of its key, if the value is a table of several lines.
    value: Range<usize>,
    /// How many keys of its path exist.
    depth: usize,
}

impl Found {
    fn new(key: Range<usize>, value: &Spanned<DeValue<'_>>, depth: usize) -> Found {
        let at = match value.get_ref() {
            DeValue::Table(_) => key.clone(),
            _ => value.span(),
        };
        Found { key, value: at, depth }
    }
}

/// The position of a setting, or of the part of its path that exists.
fn find(text: &str, path: &[&str]) -> Option<Found> {
    let table = DeTable::parse(text).ok()?.into_inner();
    let (first, rest) = path.split_first()?;
    let (key, mut value) = table.get_key_value(*first)?;
    let mut found = Found::new(key.span(), value, 1);
    for name in rest {
        let (key, next) = match value.get_ref() {
            DeValue::Table(table) => match table.get_key_value(*name) {
                Some((key, value)) => (key.span(), value),
                // The only item of a list may be written without brackets.
                None if *name == "0" => continue,
                None => break,
            },
            DeValue::Array(list) => match name.parse().ok().and_then(|i: usize| list.get(i)) {
                Some(value) => (value.span(), value),
                None => break,
            },
            _ => break,
        };
        found = Found::new(key, next, found.depth + 1);
        value = next;
    }
    Some(found)
}

/// Line and column, from 1, of a byte in a text.
fn place(text: &str, at: usize) -> (usize, usize) {
    let before = &text[..at.min(text.len())];
    let line = before.matches('\n').count() + 1;
    let column = before.rsplit('\n').next().map_or(0, |l| l.chars().count()) + 1;
    (line, column)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_found_where_they_stand() {
        let text = "workload = \"x\"\n[client.ops]\nread = { send = \"GET\",\n  ok = 3 }\n\
                    [[fault]]\nkind = \"a\"\n[[fault]]\nkind = \"b\"\n";
        let places = Places::new("t", text.to_owned());
        let unknown = ConfigError::unknown_key("read", &[]).within(&["client", "ops"]);
        let at = |path: &[&str]| places.position(&ConfigError::new("").within(path));
        assert_eq!(at(&["workload"]), "t:1:12");
        assert_eq!(at(&["client", "ops", "read", "ok"]), "t:4:8");
        assert_eq!(at(&["client", "ops", "read", "fail"]), "t:3:1");
        assert_eq!(at(&["fault", "1", "kind"]), "t:8:8");
        assert_eq!(at(&["none"]), "t:1:1");
        assert_eq!(places.position(&unknown), "t:3:1");
    }
}
