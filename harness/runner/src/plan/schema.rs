//! The JSON Schema of test files, for editors and for the reference in the manual.
//!
//! It is derived from the types that read a test file, and from the registries of workloads, targets
//! and faults. It describes keys and types; rules that involve several keys are checked when a test
//! is planned.

mod faults;
mod parameters;

use danso_checkers::saga::SagaTable;
use danso_workloads::custom;
use schemars::generate::SchemaSettings;
use schemars::{Schema, SchemaGenerator, json_schema};
use serde_json::{Map, Value as Json, json};

use super::spec::tables::TestFile;

/// The schema of a test file. It follows draft 7, which editors of TOML support best.
pub fn test_file() -> Schema {
    let mut generator = SchemaSettings::draft07().into_generator();
    let generator = &mut generator;
    let declared = danso_adapters::schema::target(generator);
    let mut targets = declared.get("oneOf").and_then(Json::as_array).cloned().unwrap_or_default();
    targets.extend(parameters::bundled_targets(generator));
    let names = parameters::workload_names();
    // The types of these keys say only that they are tables.
    let details = [
        ("target", json!({ "oneOf": targets })),
        ("client", danso_adapters::schema::client(generator).into()),
        ("workload", json!({ "anyOf": [{ "enum": names }, custom::schema(generator)] })),
        ("saga", json!({ "allOf": [SagaTable::schema(generator)] })),
        ("schedule", faults::schedule(generator)),
        ("fault", json!({ "items": faults::scheduled(generator) })),
        ("faults", faults::chosen()),
    ];
    let params = parameters::by_workload(generator);
    let mut json = Json::from(generator.root_schema_for::<TestFile>());
    for (key, mut detail) in details {
        let property = json["properties"][key].as_object_mut().expect("a test file has this key");
        property.append(detail.as_object_mut().expect("a detail is an object"));
    }
    json["allOf"] = params.into();
    allow_partial_tables(&mut json);
    let mut schema: Schema = json.try_into().expect("a schema is an object");
    danso_adapters::schema::simplify(&mut schema);
    let definitions = schema.get_mut("definitions").and_then(Json::as_object_mut);
    for (name, table) in definitions.into_iter().flatten() {
        if ["Target", "Role", "Client", "Params"].iter().any(|kind| name.ends_with(kind)) {
            allow_settings(table);
        }
    }
    schema
}

/// A file with `extends` may state only some keys of its target, client and workload, or none.
fn allow_partial_tables(file: &mut Json) {
    let has_kind = json!({ "required": ["kind"] });
    for key in ["target", "client"] {
        let kinds = file["properties"][key]["oneOf"].as_array_mut().expect("it has several kinds");
        kinds.push(json!({ "not": has_kind }));
    }
    let has_ops = json!({ "required": ["ops"] });
    let forms = file["properties"]["workload"]["anyOf"].as_array_mut().expect("it has two forms");
    forms.push(json!({ "not": has_ops }));
    let whole = json!({ "target": has_kind, "client": has_kind, "workload": has_ops });
    file["if"] = json!({ "required": ["extends"] });
    file["else"] = json!({ "required": ["target"], "properties": whole });
}

/// Allows the placeholder of a setting, such as `"{size}"`, for every integer and boolean.
fn allow_settings(part: &mut Json) {
    let kind = part["type"].clone();
    match part {
        Json::Object(key) if kind == "integer" || kind == "boolean" => {
            key.insert("type".to_owned(), json!([kind, "string"]));
            key.insert("pattern".to_owned(), r"^\{.+\}$".into());
        }
        Json::Object(parts) => parts.values_mut().for_each(allow_settings),
        Json::Array(parts) => parts.iter_mut().for_each(allow_settings),
        _ => {}
    }
}

/// Adds a definition, and returns a reference to it.
fn define(generator: &mut SchemaGenerator, name: &str, definition: Schema) -> Json {
    generator.definitions_mut().insert(name.to_owned(), definition.into());
    json!({ "$ref": format!("#/definitions/{name}") })
}

/// The schema of a table that has no other keys than these.
fn table(description: &str, properties: Map<String, Json>, required: &[&str]) -> Schema {
    json_schema!({
        "description": description,
        "type": "object",
        "properties": properties,
        "required": required,
        "additionalProperties": false,
    })
}

/// A table with the heading that it has in the reference.
fn titled(title: &str, mut table: Schema) -> Schema {
    table.insert("title".to_owned(), title.into());
    table
}

/// The schema of the key `kind`, which selects one of several tables.
fn kind(description: &str, name: &str) -> (String, Json) {
    let schema = json!({ "description": description, "const": name, "examples": [name] });
    ("kind".to_owned(), schema)
}

/// `raft-kv` as `RaftKv`.
fn upper_camel_case(name: &str) -> String {
    name.split('-').map(capitalized).collect()
}

/// A description from a registry, as a sentence.
fn sentence(about: &str) -> String {
    // A description may begin with a value, as in "index: the leader …".
    let is_value = about.split(' ').next().is_some_and(|word| word.ends_with(':'));
    format!("{}.", if is_value { about.to_owned() } else { capitalized(about) })
}

fn capitalized(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().into_iter().flat_map(char::to_uppercase).chain(chars).collect()
}
