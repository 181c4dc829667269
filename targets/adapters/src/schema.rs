//! JSON Schemas of the tables `[target]` and `[client]`, derived from the types that read them.
//!
//! Each row of [`KINDS`] and [`CLIENTS`] becomes a definition with a name such as `ProcessTarget` or
//! `TcpLineClient`. The doc comments of the fields are the descriptions that users read. A schema
//! describes keys and types; rules that involve values or several keys are checked when the target
//! is built.

#[cfg(test)]
mod tests;

use schemars::transform::transform_subschemas;
use schemars::{Schema, SchemaGenerator, json_schema};
use serde_json::{Map, Value as Json, json};

use crate::KINDS;
use crate::client::{CLIENTS, routes};

/// The schema of `[target]` for all [`KINDS`]: a `oneOf` of references to definitions, which it
/// adds to the generator.
pub fn target(generator: &mut SchemaGenerator) -> Schema {
    let common = json_schema!({
        "properties": {
            "nodes": {
                "description": "The number of nodes. The default is the number of addresses, \
                    hosts, pods or nodes of all roles, and otherwise 3.",
                "type": "integer",
                "minimum": 1,
                "maximum": 100,
                "examples": [5],
            },
        },
    });
    let kinds = KINDS.iter().map(|kind| (kind.name, kind.about, kind.schema));
    one_of(kinds, "Target", &common, generator)
}

/// The schema of `[client]` for all [`CLIENTS`], in the same form as [`target`].
pub fn client(generator: &mut SchemaGenerator) -> Schema {
    let common = json_schema!({
        "properties": {
            "role": {
                "description": "The role whose nodes receive the requests, if the target has \
                    roles. The default is all nodes.",
                "type": "string",
                "examples": ["front"],
            },
            "prefix": {
                "description": "Whether keys begin with an id of the run, so that data of earlier \
                    runs does not interfere. Only for targets of kind `external` and `kubernetes`.",
                "type": "boolean",
                "default": true,
                "examples": [false],
            },
        },
    });
    let kinds = CLIENTS.iter().map(|kind| (kind.name, kind.about, kind.schema));
    let choice = one_of(kinds, "Client", &common, generator);
    let names: Vec<_> = CLIENTS.iter().map(|kind| upper_camel_case(kind.name) + "Client").collect();
    routes::add_to_schema(&names, generator);
    choice
}

/// The name, the description and the keys of a kind.
type KindRow = (&'static str, &'static str, fn(&mut SchemaGenerator) -> Schema);

/// Defines each kind with the `common` keys, and returns the choice between them.
fn one_of(
    kinds: impl Iterator<Item = KindRow>,
    suffix: &str,
    common: &Schema,
    generator: &mut SchemaGenerator,
) -> Schema {
    let foreign: Vec<String> = generator.definitions().keys().cloned().collect();
    let path = generator.settings().definitions_path.trim_matches(['#', '/']).to_owned();
    let mut references = Vec::new();
    for (name, about, keys) in kinds {
        let kind = json_schema!({
            "properties": {
                "kind": {
                    "description": format!("The kind of {}.", suffix.to_lowercase()),
                    "type": "string",
                    "const": name,
                    "examples": [name],
                },
            },
            "required": ["kind"],
        });
        let mut schema = merge(merge(keys(generator), common.clone()), kind);
        schema.insert("description".to_owned(), format!("`{name}`: {about}.").into());
        let definition = upper_camel_case(name) + suffix;
        references.push(Schema::new_ref(format!("#/{path}/{definition}")));
        generator.definitions_mut().insert(definition, schema.into());
    }
    let added = generator.definitions_mut().iter_mut().filter(|(name, _)| !foreign.contains(name));
    added.filter_map(|(_, json)| json.try_into().ok()).for_each(simplify);
    json_schema!({ "oneOf": references })
}

fn upper_camel_case(name: &str) -> String {
    name.split('-').map(|word| word[..1].to_uppercase() + &word[1..]).collect()
}

/// Rewrites what schemars derives into the simplest form for TOML, which has no null.
pub fn simplify(schema: &mut Schema) {
    transform_subschemas(&mut simplify, schema);
    let Some(object) = schema.as_object_mut() else { return };
    remove_null(object);
    // The description of a key explains its values, so a plain list of them is enough.
    let variants = object.get("oneOf").and_then(Json::as_array);
    let constant = |variant: &Json| variant.get("const").cloned();
    if let Some(values) = variants.and_then(|all| all.iter().map(constant).collect::<Option<_>>()) {
        object.remove("oneOf");
        object.extend([
            ("type".to_owned(), json!("string")),
            ("enum".to_owned(), Json::Array(values)),
        ]);
    }
    // Doc comments are wrapped for the source file.
    if let Some(Json::String(text)) = object.get_mut("description") {
        *text = text.replace('\n', " ");
    }
}

/// Removes the null that an `Option` allows.
fn remove_null(object: &mut Map<String, Json>) {
    if let Some(Json::Array(values)) = object.get_mut("enum") {
        values.retain(|value| !value.is_null());
    }
    if let Some(Json::Array(types)) = object.get_mut("type") {
        types.retain(|name| name != "null");
        if let [only] = &types[..] {
            object["type"] = only.clone();
        }
    }
    let Some(Json::Array(choices)) = object.get_mut("anyOf") else { return };
    choices.retain(|choice| choice.get("type").is_none_or(|name| name != "null"));
    if let [Json::Object(only)] = &choices[..] {
        let only = only.clone();
        object.remove("anyOf");
        for (keyword, value) in only {
            object.entry(keyword).or_insert(value);
        }
    }
}

/// The schema of a table with the keys of both.
pub(crate) fn merge(mut table: Schema, more: Schema) -> Schema {
    for keyword in ["properties", "required", "allOf"] {
        let Some(added) = more.get(keyword).cloned() else { continue };
        match (table.get_mut(keyword), added) {
            (Some(Json::Object(known)), Json::Object(added)) => known.extend(added),
            (Some(Json::Array(known)), Json::Array(added)) => known.extend(added),
            (_, added) => drop(table.insert(keyword.to_owned(), added)),
        }
    }
    table
}

/// The schema of a table without this key.
pub(crate) fn without(mut table: Schema, key: &str) -> Schema {
    if let Some(Json::Object(properties)) = table.get_mut("properties") {
        properties.remove(key);
    }
    if let Some(Json::Array(required)) = table.get_mut("required") {
        required.retain(|name| name != key);
    }
    table
}

/// The schema of a table in which this key has another default.
pub(crate) fn with_default(mut table: Schema, key: &str, default: &str) -> Schema {
    if let Some(property) = table.get_mut("properties").and_then(|all| all.get_mut(key)) {
        property["default"] = default.into();
    }
    table
}
