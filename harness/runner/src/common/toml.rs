//! Writes values and tables in the notation of test files.

use danso_vocab::Value;
use toml_edit::{Array, InlineTable, Item, Table};
use toml_writer::{ToTomlValue, TomlStringBuilder};

/// A value in one line.
pub fn as_toml(value: &Value) -> String {
    inline(value).to_string()
}

/// A value that is written in one line. TOML has no nil: such an entry is left out of its table, and
/// any other nil is empty text.
pub fn inline(value: &Value) -> toml_edit::Value {
    match value {
        Value::Nil => "".into(),
        Value::Bool(flag) => (*flag).into(),
        Value::Int(number) => (*number).into(),
        // By default, text with line breaks would take several lines.
        Value::Str(text) => {
            let quoted = TomlStringBuilder::new(text).as_basic().to_toml_value();
            quoted.parse().expect("a quoted string is a value")
        }
        Value::List(list) => list.iter().map(inline).collect::<Array>().into(),
        Value::Map(map) => {
            let given = map.iter().filter(|(_, value)| !value.is_nil());
            given.map(|(key, value)| (key, inline(value))).collect::<InlineTable>().into()
        }
    }
}

/// A table with one line for each entry that is not nil. It is not written if it has none.
pub fn table<'v>(entries: impl IntoIterator<Item = (impl AsRef<str>, &'v Value)>) -> Table {
    let mut table = Table::new();
    table.set_implicit(true);
    for (key, value) in entries.into_iter().filter(|(_, value)| !value.is_nil()) {
        table.insert(key.as_ref(), inline(value).into());
    }
    table
}

/// The tables `[[fault]]` with these kinds and arguments.
pub fn fault_tables(faults: impl IntoIterator<Item = (String, Value)>) -> Item {
    let fault = |(kind, args): (String, Value)| table([("kind", &kind.into()), ("args", &args)]);
    Item::ArrayOfTables(faults.into_iter().map(fault).collect())
}

#[cfg(test)]
mod tests {
    use danso_vocab::codec::json::FromJson;

    use super::*;

    #[test]
    fn any_text_is_read_back_from_one_line() {
        let ascii: String = ('\0'..='\u{a0}').collect();
        for text in ["", "a.b", "'''", "\"\"\"", "a\r\nb\\", "é\u{2028}😀", &ascii] {
            let value = Value::from_entries([(text, [text].into())]);
            let line = table([(text, &value)]).to_string();
            assert_eq!(line.lines().count(), 1, "{line}");
            let read: FromJson = toml::from_str(&line).unwrap();
            assert_eq!(read.0, Value::from_entries([(text, value)]));
        }
    }
}
