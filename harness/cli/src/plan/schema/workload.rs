//! The schema of the key `workload`: a name, or the table that describes the user's own operations.

use danso_workloads::custom;
use schemars::{SchemaGenerator, json_schema};
use serde_json::{Map, Value as Json, json};

use super::{define, parameters, table, titled};

/// The schema of the key.
pub(super) fn workload(generator: &mut SchemaGenerator) -> Json {
    let operation = operation(generator);
    let mut keys = parameters::properties(custom::WORKLOAD.params);
    let key = json!({ "type": ["string", "integer"] });
    let command = json!({ "type": "array", "items": { "type": "string" } });
    let details = json!({
        "model": {
            "anyOf": [{ "type": "string" }, command, { "type": "object" }],
            "examples": ["seat.py"],
        },
        "params": { "type": "object", "examples": [{ "initial": 0 }] },
        "keys": {
            "anyOf": [{ "type": "integer", "minimum": 1 }, { "type": "array", "items": key }],
            "examples": [2],
        },
        "key-type": { "enum": ["string", "integer"], "examples": ["integer"] },
        "ops-per-key": { "minimum": 0, "examples": [50] },
        "settle": { "examples": ["2s"] },
        "ops": {
            "type": "object",
            "additionalProperties": operation,
            "examples": [{ "look": { "reads": true } }],
        },
    });
    for (name, detail) in object(details) {
        keys[&name].as_object_mut().expect("a key is an object").extend(object(detail));
    }
    keys["settle"].as_object_mut().and_then(|key| key.remove("default"));
    let own =
        table("Your own operations, and the model that checks their results.", keys, &["ops"]);
    let own = define(generator, "Workload", titled("`[workload]`", own));
    json!({ "anyOf": [{ "enum": parameters::workload_names() }, own] })
}

fn operation(generator: &mut SchemaGenerator) -> Json {
    let keys = json!({
        "weight": {
            "description": "How often the load calls it, relative to the others; 0 for never.",
            "type": "integer",
            "minimum": 0,
            "default": 1,
            "examples": [3],
        },
        "value": {
            "description": "Its argument: `{value}` in `[client.ops]`.",
            "allOf": [value(generator)],
            "examples": [{ "int": [0, 2] }],
        },
        "reads": {
            "description": "Whether it has no effect. If its outcome is unknown, it is then recorded \
                as failed.",
            "type": "boolean",
            "default": false,
            "examples": [true],
        },
        "closing": {
            "description": "Whether it is called after healing, for each key at each node. Default: \
                the value of `reads`.",
            "type": "boolean",
            "examples": [false],
        },
    });
    let operation = table("An entry of `[workload.ops]`.", object(keys), &[]);
    define(generator, "Operation", titled("Operation", operation))
}

/// Defines `Value`. It has no `type`, since every constant is a value.
pub(super) fn value(generator: &mut SchemaGenerator) -> Json {
    // With a table, a word is the name of a field.
    let word = |description: &str, types: Json, example: Json| json!({ "description": description, "type": types, "examples": [example] });
    let any = || json!(["string", "integer", "boolean", "array", "object"]);
    let value = json_schema!({
        "title": "Value",
        "description": "A constant, a table with one of these keys, or a list or table of values.",
        "properties": {
            "int": word(
                "An integer between these two, both included.",
                json!(["array", "object"]),
                json!([1, 100]),
            ),
            "one-of": word(
                "One of these values, each equally likely.",
                json!(["array", "object"]),
                json!(["card", "cash"]),
            ),
            "unique": word(
                "A value that no client has used: an integer with `true`, or text with this prefix.",
                json!(["boolean", "string", "object"]),
                json!("order-"),
            ),
            "again": word(
                "Beside another key or fields: the probability of repeating an earlier value of this \
                 operation on the same key. Alone, with `\"OP\"` or `\"OP.FIELD\"`: an earlier \
                 argument of that operation.",
                json!(["number", "boolean", "string", "object"]),
                json!(0.3),
            ),
            "from": word(
                "With `\"OP\"` or `\"OP.FIELD\"`: an earlier result of that operation on the same key.",
                any(),
                json!("hold.id"),
            ),
            "except": word("With `from`: results that are never taken.", any(), json!(["taken"])),
            "const": word("This value, even if it has one of these keys.", any(), json!("unique")),
        },
    });
    define(generator, "Value", value)
}

fn object(json: Json) -> Map<String, Json> {
    match json {
        Json::Object(object) => object,
        _ => unreachable!("the caller wrote an object"),
    }
}
