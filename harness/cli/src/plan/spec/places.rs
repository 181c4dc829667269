//! [`Places`]: the positions of settings in a test file, to report errors at the right line.

use std::cmp::Reverse;
use std::ops::Range;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// The text of a test file, or of a setting typed on the command line.
#[derive(Clone, Debug)]
pub(crate) struct Places {
    /// The file's name, or the option: `--set fault`.
    pub(crate) file: String,
    pub(crate) text: String,
    typed: bool,
    /// The file that it extends.
    base: Option<Box<Places>>,
}

impl Places {
    /// The text of this file.
    pub(crate) fn new(file: &str, text: String) -> Places {
        Places { file: file.to_owned(), text, typed: false, base: None }
    }

    /// The text typed for this option.
    pub(crate) fn typed(option: &str, text: &str) -> Places {
        Places { file: option.to_owned(), text: text.to_owned(), typed: true, base: None }
    }

    /// This file, which takes over the settings of `base`.
    pub(super) fn extending(self, base: Places) -> Places {
        Places { base: Some(Box::new(base)), ..self }
    }

    /// `file:line:column` of a setting that this message is about. If it is not in the file, that
    /// of the nearest enclosing one, or else the start of the file. The column is that of the name
    /// if the name is unknown, otherwise that of the value.
    pub(crate) fn blame(&self, path: &[&str], message: &str) -> String {
        let unknown = message.strip_prefix("unknown field `").and_then(|m| m.split('`').next());
        let mut path = path.to_vec();
        if let Some(name) = unknown.filter(|name| path.last() != Some(name)) {
            path.push(name);
        }
        // Of the files that have the longest part of the path, the first overrides the others.
        let files = std::iter::successors(Some(self), |file| file.base.as_deref());
        let found = files.filter_map(|file| Some((file, find(&file.text, &path)?)));
        match found.min_by_key(|(_, found)| Reverse(found.depth)) {
            Some((file, found)) if unknown.is_some() => file.at(found.key.start),
            Some((file, found)) => file.at(found.value.start),
            None => self.at(0),
        }
    }

    /// `file:line:column` of a byte; for typed text only the column, if it contains more than one
    /// item.
    pub(crate) fn at(&self, byte: usize) -> String {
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
pub(crate) fn place(text: &str, at: usize) -> (usize, usize) {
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
        assert_eq!(places.blame(&["workload"], ""), "t:1:12");
        assert_eq!(places.blame(&["client", "ops", "read", "ok"], ""), "t:4:8");
        assert_eq!(places.blame(&["client", "ops", "read", "fail"], ""), "t:3:1");
        assert_eq!(places.blame(&["fault", "1", "kind"], ""), "t:8:8");
        assert_eq!(places.blame(&["none"], ""), "t:1:1");
        assert_eq!(places.blame(&["client", "ops"], "unknown field `read`, …"), "t:3:1");
    }
}
