//! Keys of test files that have a former name. Plans keep keys as they were written, so both names
//! are read: each field has a serde `alias`, and its struct the schemars `transform` defined here.

use danso_vocab::Value;
use schemars::Schema;
use schemars::transform::Transform;
use serde_json::{Value as Json, json};

use crate::Settings;

/// A key and its former name.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RenamedKey {
    pub(crate) new: &'static str,
    pub(crate) old: &'static str,
}

pub(crate) const READY_TIMEOUT: RenamedKey = RenamedKey { new: "ready-timeout", old: "patience" };
pub(crate) const LIST_NODES: RenamedKey = RenamedKey { new: "nodes", old: "of" };
pub(crate) const FIRST_ID: RenamedKey = RenamedKey { new: "first-id", old: "first" };
pub(crate) const DEFINITE_ERRORS: RenamedKey =
    RenamedKey { new: "definite-errors", old: "definite" };
pub(crate) const RESPONSE_TIMEOUT: RenamedKey =
    RenamedKey { new: "response-timeout", old: "patience" };
pub(crate) const DRAIN_IDLE_TIMEOUT: RenamedKey =
    RenamedKey { new: "drain-idle-timeout", old: "quiet" };
pub(crate) const LINE_ENDING: RenamedKey = RenamedKey { new: "line-ending", old: "end" };

impl RenamedKey {
    /// The name under which this table has the key.
    pub(crate) fn spelling(self, table: &Settings) -> &'static str {
        if table.contains_key(self.old) { self.old } else { self.new }
    }

    /// The other name of the key, if `name` is one of its two.
    fn other(self, name: &str) -> Option<&'static str> {
        if name == self.new { Some(self.old) } else { (name == self.old).then_some(self.new) }
    }

    /// The transform that adds the former name to the schema of a table, as a deprecated property.
    /// Like serde, the schema then rejects a table with both names.
    pub(crate) fn alias(self) -> impl Transform {
        move |schema: &mut Schema| self.add_alias(schema)
    }

    fn add_alias(self, schema: &mut Schema) {
        let RenamedKey { new, old } = self;
        let Some(Json::Object(properties)) = schema.get_mut("properties") else { return };
        let Some(Json::Object(mut former)) = properties.get(new).cloned() else { return };
        former.remove("default");
        former.insert("description".to_owned(), format!("The former name of `{new}`.").into());
        former.insert("deprecated".to_owned(), true.into());
        properties.insert(old.to_owned(), former.into());
        let rules = schema.ensure_object().entry("allOf").or_insert_with(|| json!([]));
        if let Json::Array(rules) = rules {
            rules.push(json!({ "not": { "required": [new, old] } }));
        }
    }
}

/// Prepares the override of the setting at `path`, such as `["role", "0", "patience"]`: removes the
/// same setting under its other name, so that the override replaces it.
pub fn remove_other_spelling(settings: &mut Settings, path: &[&str]) {
    let Some((name, parents)) = path.split_last() else { return };
    let keys: &[RenamedKey] = match parents {
        [] => &[READY_TIMEOUT, FIRST_ID, DEFINITE_ERRORS],
        ["role", _] => &[READY_TIMEOUT],
        ["lists", _] => &[LIST_NODES],
        ["client"] => &[RESPONSE_TIMEOUT, DRAIN_IDLE_TIMEOUT, LINE_ENDING],
        _ => &[],
    };
    let other = keys.iter().find_map(|key| key.other(name));
    if let (Some(other), Some(table)) = (other, table_at(settings, parents)) {
        table.remove(other);
    }
}

fn table_at<'a>(settings: &'a mut Settings, path: &[&str]) -> Option<&'a mut Settings> {
    let Some((first, rest)) = path.split_first() else { return Some(settings) };
    let value = rest.iter().try_fold(settings.get_mut(*first)?, |value, name| match value {
        Value::Map(table) => table.get_mut(*name),
        Value::List(list) => list.get_mut(name.parse::<usize>().ok()?),
        _ => None,
    });
    match value? {
        Value::Map(table) => Some(table),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use danso_vocab::NodeId;
    use danso_vocab::codec::json;

    use super::*;

    fn settings(text: &str) -> Settings {
        json::from_str(text).unwrap().map().unwrap().clone()
    }

    #[test]
    fn both_names_of_a_key_have_the_same_effect() {
        for key in ["ready-timeout", "patience"] {
            let build = |kind: &str, keys: &str, timeout: &str| {
                let text =
                    format!(r#"{{{keys}, "{key}": "{timeout}", "client": {{"kind": "rust"}}}}"#);
                (crate::find(kind).unwrap().build)(&settings(&text), Some(1))
            };
            for (kind, keys) in [
                ("process", r#""command": ["x"]"#),
                ("external", r#""addresses": ["127.0.0.1:1"]"#),
                ("kubernetes", r#""statefulset": "db", "address": "127.0.0.1:1""#),
            ] {
                let target = build(kind, keys, "7s").unwrap().target;
                assert_eq!(target.node_ready_timeout(NodeId(1)), Duration::from_secs(7), "{kind}");
                // An error points to the key as it is written.
                assert_eq!(build(kind, keys, "soon").err().unwrap().at, ["target", key]);
            }
        }
    }

    #[test]
    fn an_override_replaces_the_other_spelling_and_nothing_else() {
        let mut all = settings(
            r#"{"ready-timeout": 1, "role": [{"patience": 1}], "lists": {"l": {"nodes": 1}},
                "client": {"response-timeout": 1, "quiet": 1}, "env": {"patience": 1}}"#,
        );
        for path in [
            "patience",
            "role.0.ready-timeout",
            "role.7.ready-timeout",
            "lists.l.of",
            "client.patience",
            "client.quiet",
            "env.ready-timeout",
        ] {
            remove_other_spelling(&mut all, &path.split('.').collect::<Vec<_>>());
        }
        let left = r#"{"role": [{}], "lists": {"l": {}}, "client": {"quiet": 1},
            "env": {"patience": 1}}"#;
        assert_eq!(all, settings(left));
    }
}
