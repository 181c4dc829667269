//! Compares the schemas with what serde reads.

use std::collections::BTreeSet;

use danso_vocab::codec::json as codec;

use super::*;
use crate::{ConfigError, Settings};

/// All definitions, by name.
fn definitions() -> Map<String, Json> {
    let mut generator = SchemaGenerator::default();
    assert_eq!(target(&mut generator).get("oneOf").unwrap().as_array().unwrap().len(), KINDS.len());
    client(&mut generator);
    generator.take_definitions(true)
}

fn properties(definition: &Json) -> &Map<String, Json> {
    definition["properties"].as_object().unwrap()
}

/// A table with the required keys of a definition, each with its example.
fn smallest(definition: &Json) -> Json {
    let required = definition["required"].as_array().unwrap().iter().map(|k| k.as_str().unwrap());
    let example =
        |key: &str| (key.to_owned(), definition["properties"][key]["examples"][0].clone());
    Json::Object(required.map(example).collect())
}

/// Builds the target that has this table as its `[target]` or `[client]`.
fn build(definition: &str, mut table: Json) -> Result<(), ConfigError> {
    if definition.ends_with("Client") {
        table = json!({ "kind": "external", "addresses": ["127.0.0.1:1"], "client": table });
    } else if table["kind"] == "maelstrom" {
        table["workload"] = "echo".into();
    } else {
        table["client"] = json!({ "kind": "rust" });
    }
    if table["kind"] == "kubernetes" && table.get("port").is_none() {
        table["address"] = "127.0.0.1:1".into();
        table["statefulset"] = "db".into();
    }
    let mut settings: Settings =
        codec::from_str(&table.to_string()).unwrap().map().unwrap().clone();
    let kind = crate::find(settings.remove("kind").unwrap().str().unwrap()).unwrap();
    // With a number of nodes, nothing is asked of a cluster.
    let nodes = (kind.name == "kubernetes").then_some(1);
    (kind.build)(&settings, nodes).map(drop)
}

fn kinds(definitions: &Map<String, Json>) -> impl Iterator<Item = (&String, &Json)> {
    definitions.iter().filter(|(name, _)| name.ends_with("Target") || name.ends_with("Client"))
}

#[test]
fn every_key_has_a_description_and_an_example() {
    let definitions = definitions();
    assert_eq!(kinds(&definitions).count(), KINDS.len() + CLIENTS.len());
    for (name, definition) in &definitions {
        assert!(!name.ends_with(char::is_numeric), "two types have the name of {name}");
        assert!(definition["description"].is_string(), "{name}");
        assert!(!definition.to_string().contains("null"), "{name}: {definition}");
        for (key, property) in properties(definition) {
            let description = property["description"].as_str().unwrap_or_default();
            assert!(description.ends_with('.') && !description.contains("[`"), "{name}.{key}");
            assert!(!property["examples"][0].is_null(), "{name}.{key}");
        }
    }
}

#[test]
fn serde_reads_the_example_of_every_key() {
    let definitions = definitions();
    for (name, definition) in kinds(&definitions) {
        for (key, property) in properties(definition) {
            let mut table = smallest(definition);
            table[key] = property["examples"][0].clone();
            // A key may need another one, or a file.
            let Err(error) = build(name, table) else { continue };
            let of_serde = ["unknown ", "invalid type", "invalid value", "duplicate field"];
            let words = &error.why;
            let is_serde = of_serde.iter().any(|start| words.starts_with(start));
            assert!(!is_serde || words.starts_with("unknown placeholder"), "{name}.{key}: {error}");
        }
    }
}

#[test]
fn the_schema_has_every_key_that_serde_reads() {
    let definitions = definitions();
    for (name, definition) in kinds(&definitions).filter(|(name, _)| *name != "RustClient") {
        assert_eq!(definition["additionalProperties"], false, "{name}");
        let mut table = smallest(definition);
        table["zzzzzzzzzzzz"] = 1.into();
        let error = build(name, table).unwrap_err();
        assert!(error.why.starts_with("unknown field `zzzzzzzzzzzz`"), "{name}: {error}");
        let read: BTreeSet<&str> = error.why.split('`').skip(3).step_by(2).collect();
        // These kinds pass their other keys on to a kind that has one more.
        let rejected = match name.as_str() {
            "SshTarget" => "user",
            "KubernetesTarget" => "addresses",
            _ => "",
        };
        for key in read.into_iter().filter(|key| *key != rejected) {
            assert!(properties(definition).contains_key(key), "{name} lacks {key}");
        }
    }
}

#[test]
fn a_kind_has_its_own_defaults_and_words() {
    let definitions = definitions();
    assert_eq!(definitions["KubernetesTarget"]["properties"]["ready-timeout"]["default"], "60s");
    let topologies = &definitions["MaelstromTarget"]["properties"]["topology"]["enum"];
    assert_eq!(*topologies, json!(["grid", "line", "total", "tree", "tree3", "tree4", "tree2"]));
}
