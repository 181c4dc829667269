//! Numbers and values as text.

use danso_vocab::Value;
use danso_vocab::codec::json;

/// A number of things: `1 node`, `3 nodes`.
pub(crate) fn count(number: usize, thing: &str) -> String {
    if number == 1 { format!("1 {thing}") } else { format!("{number} {thing}s") }
}

/// A value in the notation of a test file, in one line.
pub(crate) fn as_toml(value: &Value) -> String {
    let bare = |c: char| c.is_ascii_alphanumeric() || "_-".contains(c);
    match value {
        Value::Map(map) => {
            let entries = map.iter().map(|(name, value)| {
                let bare = !name.is_empty() && name.chars().all(bare);
                let name = if bare { name.clone() } else { as_toml(&name.as_str().into()) };
                format!("{name} = {}", as_toml(value))
            });
            format!("{{ {} }}", entries.collect::<Vec<_>>().join(", "))
        }
        Value::List(list) => {
            format!("[{}]", list.iter().map(as_toml).collect::<Vec<_>>().join(", "))
        }
        other => json::to_string(other),
    }
}
