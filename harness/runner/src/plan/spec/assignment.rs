//! [`Assignment`]: the `PATH=VALUE` of `--set`. It is a line of TOML in which quotes are optional.

use serde_json::Value as Json;
use toml::de::DeTable;

use super::places::Places;
use super::text;
use crate::common::toml::as_toml;

/// The tables in which no text contains a placeholder.
const PLAIN_TABLES: [&str; 3] = ["load", "expect", "hunt"];

/// A setting from the command line.
pub(super) struct Assignment {
    pub(super) path: Vec<String>,
    pub(super) value: Json,
    pub(super) places: Places,
}

impl Assignment {
    /// Reads both sides. `option` is how the user named the setting.
    ///
    /// # Errors
    /// If the value begins like a list, a table or a string, but is none: its position.
    pub(super) fn parse(option: &str, key: &str, text: &str) -> anyhow::Result<Assignment> {
        let path = parse_key(key).unwrap_or_else(|| key.split('.').map(str::to_owned).collect());
        let keys: Vec<&str> = path.iter().map(String::as_str).collect();
        let line = |value: &str| Places::typed(option, &format!("{key}={value}"));
        let parsed = parse_value(text);
        let places = if parsed.is_some() { line(text) } else { line(&as_toml(&text.into())) };
        let is_quoted = text.trim_start().starts_with(['"', '\'']);
        let value = match (&keys[..], parsed) {
            // These get the text as it was typed: 1.10 is not 1.1 there.
            ([.., "env", _], _) if !is_quoted => text.into(),
            (["settings", _], Some(value)) if value.is_f64() => text.into(),
            (_, Some(value)) => value,
            // Names of anomalies can be given in the same notation as those of faults.
            (["expect", "anomaly"], None) => text.split(',').map(str::trim).collect(),
            // Text such as `{dir}/server` only looks like TOML.
            ([table, _, ..], None) if !PLAIN_TABLES.contains(table) => text.into(),
            (_, None) => {
                if text.trim_start().starts_with(['[', '{', '"', '\'']) {
                    text::tree(&line(text))?;
                }
                text.into()
            }
        };
        Ok(Assignment { path, value, places })
    }
}

/// The parts of a dotted key, such as `target.files."my.conf"`.
fn parse_key(key: &str) -> Option<Vec<String>> {
    let line = format!("{key} = 0");
    let root = DeTable::parse(&line).ok()?;
    let entries = std::iter::successors(root.get_ref().iter().next(), |(_, value)| {
        value.get_ref().as_table()?.iter().next()
    });
    let path: Vec<String> = entries.map(|(key, _)| key.get_ref().to_string()).collect();
    (!path.is_empty()).then_some(path)
}

fn parse_value(text: &str) -> Option<Json> {
    let mut line = text::tree(&Places::typed("", &format!("value = {text}"))).ok()?;
    line.as_object_mut().filter(|keys| keys.len() == 1)?.remove("value")
}
