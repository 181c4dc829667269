//! Keys of test files that have a former name. Plans keep keys as they were written, so both names
//! are read: each field has a serde `alias`, and its struct the schemars `transform` defined here.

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

/// The other name of the key at `path`, such as `["target", "role", "0", "patience"]`.
pub fn other_spelling(path: &[&str]) -> Option<&'static str> {
    let (name, table) = path.split_last()?;
    let keys: &[RenamedKey] = match table {
        ["target"] => &[READY_TIMEOUT, FIRST_ID, DEFINITE_ERRORS],
        ["target", "role" | "services", _] => &[READY_TIMEOUT],
        ["target", "lists", _] => &[LIST_NODES],
        ["client"] => &[RESPONSE_TIMEOUT, DRAIN_IDLE_TIMEOUT, LINE_ENDING],
        _ => &[],
    };
    keys.iter().find_map(|key| key.other(name))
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
                assert_eq!(
                    target.timeouts.node_ready_timeout(NodeId(1)),
                    Duration::from_secs(7),
                    "{kind}"
                );
                // An error points to the key as it is written.
                assert_eq!(build(kind, keys, "soon").err().unwrap().at, ["target", key]);
            }
        }
    }

    #[test]
    fn the_other_spelling_depends_on_the_table() {
        for (path, other) in [
            ("target.patience", Some("ready-timeout")),
            ("target.role.0.ready-timeout", Some("patience")),
            ("target.lists.l.of", Some("nodes")),
            ("client.patience", Some("response-timeout")),
            ("client.quiet", Some("drain-idle-timeout")),
            ("target.env.ready-timeout", None),
        ] {
            assert_eq!(other_spelling(&path.split('.').collect::<Vec<_>>()), other, "{path}");
        }
    }
}
