//! Reads TOML files, and reports errors with their positions.

use serde::de::DeserializeOwned;
use serde_json::{Number, Value as Json};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::one_line;
use super::places::Places;
use crate::common::error::usage;

/// Reads a text file.
///
/// # Errors
/// If it cannot be read or is not text.
pub fn read(path: &str) -> anyhow::Result<Places> {
    let bytes = std::fs::read(path).map_err(|e| usage(format!("{path}: {e}")))?;
    let text = danso_import::text::decode(&bytes)
        .map_err(|e| usage(format!("{path}:{}:{}: {}", e.line, e.column, e.message)))?;
    Ok(Places::new(path, text))
}

/// Reads TOML into a type.
///
/// # Errors
/// The first error with its position.
pub fn parse<T: DeserializeOwned>(places: &Places) -> anyhow::Result<T> {
    danso_config::parse_tree(&tree(places)?).map_err(|error| places.report_as::<T>(&error))
}

/// Reads TOML.
///
/// # Errors
/// The first syntax error with its position.
pub(super) fn tree(places: &Places) -> anyhow::Result<Json> {
    let table = DeTable::parse(&places.text).map_err(|error| {
        let at = error.span().map_or(0, |span| span.start);
        let (at, why) = typographic(&places.text, at).unwrap_or((at, one_line(error.message())));
        usage(format!("{}: {why}", places.at(at)))
    })?;
    Ok(entries(table.get_ref(), &places.text))
}

fn entries(table: &DeTable<'_>, text: &str) -> Json {
    table.iter().map(|(key, entry)| (key.get_ref().to_string(), value(entry, text))).collect()
}

/// A value of `text`. Dates, and numbers that are too large or not finite, become strings.
fn value(written: &Spanned<DeValue<'_>>, text: &str) -> Json {
    let as_written = || Json::from(&text[written.span()]);
    match written.get_ref() {
        DeValue::String(string) => string.to_string().into(),
        DeValue::Boolean(flag) => (*flag).into(),
        DeValue::Datetime(date) => date.to_string().into(),
        DeValue::Integer(number) => {
            let number = i128::from_str_radix(number.as_str(), number.radix()).ok();
            number.and_then(Number::from_i128).map_or_else(as_written, Json::Number)
        }
        DeValue::Float(number) => {
            let number = number.as_str().parse().ok();
            number.and_then(Number::from_f64).map_or_else(as_written, Json::Number)
        }
        DeValue::Array(list) => list.iter().map(|item| value(item, text)).collect(),
        DeValue::Table(table) => entries(table, text),
    }
}

/// The first character outside of quotes, in the line of this byte, that word processors and web
/// pages use in place of a character of TOML's syntax.
fn typographic(text: &str, at: usize) -> Option<(usize, String)> {
    let start = text[..at.min(text.len())].rfind('\n').map_or(0, |end| end + 1);
    let mut quote = None;
    for (i, c) in text[start..].char_indices().take_while(|(_, c)| *c != '\n') {
        let plain = match c {
            '#' if quote.is_none() => return None,
            '"' | '\'' if quote.is_none() => {
                quote = Some(c);
                continue;
            }
            _ if quote.is_some() => {
                quote = quote.filter(|open| *open != c);
                continue;
            }
            '“' | '”' | '„' | '‟' | '«' | '»' | '″' => "a plain \"",
            '‘' | '’' | '‚' | '‛' | '‹' | '›' | '′' => "a plain '",
            '–' | '—' | '−' => "a plain -",
            '\u{a0}' | '\u{2000}'..='\u{200b}' | '\u{202f}' | '\u{3000}' | '\u{feff}' => {
                "a plain space"
            }
            _ => continue,
        };
        let shown = if c.is_whitespace() || "\u{200b}\u{feff}".contains(c) {
            format!("the invisible character U+{:04X}", u32::from(c))
        } else {
            format!("`{c}`")
        };
        return Some((start + i, format!("{shown} is not part of TOML: write {plain}")));
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typographic_characters_are_named_where_they_stand() {
        let error = |text: &str| {
            let places = Places::new("t", text.to_owned());
            tree(&places).unwrap_err().to_string()
        };
        assert_eq!(error("a = 1\nb = “x”"), "t:2:5: `“` is not part of TOML: write a plain \"");
        assert_eq!(error("a = ’x’"), "t:1:5: `’` is not part of TOML: write a plain '");
        let space =
            "t:1:2: the invisible character U+00A0 is not part of TOML: write a plain space";
        assert_eq!(error("a\u{a0}= 1"), space);
        let other = error("a = \"it’s\" x");
        assert!(!other.contains('’'), "{other}");
    }
}
