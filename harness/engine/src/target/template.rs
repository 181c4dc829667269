//! [`Template`]: text with names in braces, which are filled in later.
//!
//! `{key}` is a name, `{key|base64|json}` one with filters. A brace begins a name only if a letter
//! follows it and no `$` precedes it, so JSON and `${shell}` are unchanged. `{open-brace}` is a brace
//! that begins no name.
//!
//! No template crate is used, because templates are JSON, shell and configuration files whose own
//! braces must not need escaping.

use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use danso_vocab::Value;
use danso_vocab::codec::json;
use danso_vocab::suggest::no_such;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// Checks that a name exists.
pub type Known<'a> = &'a dyn Fn(&str) -> Result<(), String>;
/// Returns the value of a name.
pub type Values<'a> = &'a dyn Fn(&str) -> Result<Value, String>;

/// Text with names to be filled in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Template {
    /// Its parts, in order.
    pub parts: Vec<Part>,
}

/// A part of a template.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Part {
    /// Literal text.
    Text(String),
    /// A name, and the filters for its value.
    Name(String, Vec<Filter>),
}

/// A conversion of a value before it is filled in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Filter {
    /// Base64 of the text.
    Base64,
    /// JSON: text in quotes.
    Json,
    /// Percent-encoded, for URLs.
    Url,
    /// As text, even where names are encoded by default.
    Raw,
}

const FILTERS: &[(&str, Filter)] = &[
    ("base64", Filter::Base64),
    ("json", Filter::Json),
    ("url", Filter::Url),
    ("raw", Filter::Raw),
];

/// The name that stands for `{`.
pub(crate) const OPEN_BRACE: &str = "open-brace";

/// The maximum number of filters of a placeholder. Each `json` can double the length of a value.
const MAX_FILTERS: usize = 8;

/// The characters that are not encoded in a URL.
const URL: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

impl Part {
    /// Parses what is between the braces of a placeholder.
    pub(crate) fn new(inner: &str, known: Known<'_>) -> Result<Part, String> {
        if inner == OPEN_BRACE {
            return Ok(Part::Text("{".to_owned()));
        }
        let mut words = inner.split('|');
        let name = words.next().unwrap_or_default();
        known(name)?;
        let filters: Vec<_> = words.map(filter).collect::<Result<_, _>>()?;
        if filters.len() > MAX_FILTERS {
            return Err(format!("`{{{inner}}}` has more than {MAX_FILTERS} filters"));
        }
        Ok(Part::Name(name.to_owned(), filters))
    }
}

impl Template {
    /// Parses a template; `known` returns whether a name is valid.
    ///
    /// # Errors
    /// If a name or a filter is unknown: the known ones.
    pub fn new(text: &str, known: Known<'_>) -> Result<Template, String> {
        let (mut template, mut end) = (Template::default(), 0);
        for (range, inner) in braces(text).filter(|(_, inner)| is_name(inner)) {
            template.push(Part::Text(text[end..range.start].to_owned()));
            template.push(Part::new(inner, known)?);
            end = range.end;
        }
        template.push(Part::Text(text[end..].to_owned()));
        Ok(template)
    }

    /// Appends a part. Adjacent texts become one.
    pub(crate) fn push(&mut self, part: Part) {
        match (self.parts.last_mut(), part) {
            (_, Part::Text(text)) if text.is_empty() => {}
            (Some(Part::Text(last)), Part::Text(text)) => *last += &text,
            (_, part) => self.parts.push(part),
        }
    }

    /// The names in it.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().filter_map(|part| match part {
            Part::Text(_) => None,
            Part::Name(name, _) => Some(name.as_str()),
        })
    }

    /// Fills in the values. `usual` is the filter for values without one.
    ///
    /// # Errors
    /// The errors of `value`.
    pub fn fill(&self, usual: Option<Filter>, value: Values<'_>) -> Result<String, String> {
        let mut text = String::new();
        for part in &self.parts {
            match part {
                Part::Text(plain) => text += plain,
                Part::Name(name, filters) => {
                    let value = value(name)?;
                    text += &match filters.as_slice() {
                        [] => apply(value, usual.as_slice()),
                        filters => apply(value, filters),
                    };
                }
            }
        }
        Ok(text)
    }
}

/// The content of the braces at the beginning of this text, if it is a name.
pub fn name(text: &str) -> Option<&str> {
    Some(text[1..].split_once('}')?.0).filter(|inner| is_name(inner))
}

/// Whether the content of braces has the form of a name, with or without filters.
pub(crate) fn is_name(inner: &str) -> bool {
    let fits = |c: char| c.is_ascii_alphanumeric() || "_-.:|".contains(c);
    inner.starts_with(|c: char| c.is_ascii_lowercase()) && inner.chars().all(fits)
}

/// The innermost pairs of braces that do not follow a `$`, each with its content.
pub(crate) fn braces(text: &str) -> impl Iterator<Item = (Range<usize>, &str)> {
    text.match_indices('{').filter_map(|(start, _)| {
        let end = start + 1 + text[start + 1..].find(['{', '}'])?;
        let is_pair = text[end..].starts_with('}') && !text[..start].ends_with('$');
        is_pair.then(|| (start..end + 1, &text[start + 1..end]))
    })
}

/// A text with those placeholders replaced that have a `value`. All other braces remain, as do those
/// of `%{name}`. Nothing is escaped: commands use [`crate::target::script`].
pub fn replace(text: &str, value: impl Fn(&str) -> Option<String>) -> String {
    let (mut replaced, mut end) = (String::new(), 0);
    for (range, inner) in braces(text).filter(|(range, _)| !text[..range.start].ends_with('%')) {
        if let Some(value) = value(inner) {
            replaced.extend([&text[end..range.start], &value]);
            end = range.end;
        }
    }
    replaced + &text[end..]
}

/// The template that has no names and is filled in as this text.
pub fn escape(text: &str) -> String {
    let mut escaped = String::new();
    for (at, c) in text.char_indices() {
        if c == '{' && !escaped.ends_with('$') && name(&text[at..]).is_some() {
            escaped.extend(["{", OPEN_BRACE, "}"]);
        } else {
            escaped.push(c);
        }
    }
    escaped
}

fn filter(word: &str) -> Result<Filter, String> {
    FILTERS.iter().find(|(name, _)| *name == word).map(|(_, filter)| *filter).ok_or_else(|| {
        let known: Vec<_> = FILTERS.iter().map(|(name, _)| *name).collect();
        no_such("filter", word, &known)
    })
}

/// The text that these filters make of a value.
pub fn apply(value: Value, filters: &[Filter]) -> String {
    let text = filters.iter().fold(value, |value, filter| {
        Value::Str(match filter {
            Filter::Json => json::to_string(&value),
            Filter::Base64 => STANDARD.encode(plain(&value)),
            Filter::Url => utf8_percent_encode(&plain(&value), URL).to_string(),
            Filter::Raw => plain(&value),
        })
    });
    plain(&text)
}

/// A value as text: text unchanged, nil as an empty text, everything else as JSON.
pub fn plain(value: &Value) -> String {
    match value {
        Value::Nil => String::new(),
        Value::Str(text) => text.clone(),
        value => json::to_string(value),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filled(text: &str) -> Result<String, String> {
        let known = |name: &str| match name {
            "key" | "value" | "node:1.ip" => Ok(()),
            _ => Err(format!("no {name}")),
        };
        Template::new(text, &known)?.fill(None, &|name| {
            Ok(match name {
                "key" => "k 1".into(),
                "value" => Value::from([1, 2]),
                _ => "10.0.0.1".into(),
            })
        })
    }

    #[test]
    fn only_names_with_a_value_are_filled_in() {
        let filled = |command| replace(command, |name| (name == "ip").then(|| "{1}".to_owned()));
        assert_eq!(filled("ping {ip}{ip} {{ip}}"), "ping {1}{1} {{1}}");
        assert_eq!(filled(r#"{"to":"{ip}"}"#), r#"{"to":"{1}"}"#);
        for command in ["${ip} %{ip} { ip } {ip", "awk '{print}' {a,b} {} }{", "f() { :; }", ""] {
            assert_eq!(filled(command), command);
        }
    }

    #[test]
    fn an_escaped_text_is_unchanged() {
        for text in ["{key}", "{{key}}", "${key}{a|b}", "{open-brace}", "{a{b}ä{", "$${x} {}"] {
            assert_eq!(filled(&escape(text)).unwrap(), text);
        }
    }

    #[test]
    fn names_are_filled_in_and_nothing_else() {
        assert_eq!(filled("{key}={value}").unwrap(), "k 1=[1,2]");
        assert_eq!(
            filled(r#"{"k":"{key|base64}","v":{value}}"#).unwrap(),
            r#"{"k":"ayAx","v":[1,2]}"#
        );
        assert_eq!(filled("{key|json} {key|url} {{key}").unwrap(), "\"k 1\" k%201 {k 1");
        assert_eq!(filled("${key} {} { key} {K}").unwrap(), "${key} {} { key} {K}");
        assert_eq!(filled("{node:1.ip}").unwrap(), "10.0.0.1");
        assert_eq!(filled("{kye}").unwrap_err(), "no kye");
        assert!(filled("{key|bse64}").unwrap_err().contains("base64"));
        assert!(filled(&format!("{{key{}}}", "|json".repeat(64))).unwrap_err().contains("filters"));
    }
}
