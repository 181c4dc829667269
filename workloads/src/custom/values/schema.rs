//! The schema of the notation of values. No type can give it: any key may be the name of a field.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::{Value as Json, json};

/// The definition `Value`. It has no `type`, since every constant is a value.
pub(in crate::custom) struct Notation;

impl JsonSchema for Notation {
    fn schema_name() -> Cow<'static, str> {
        "Value".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        // With a table, a word is the name of a field.
        let word = |about: &str, types: Json, example: Json| {
            let examples = [example];
            json!({ "description": about, "type": types, "examples": examples })
        };
        let any = || json!(["string", "integer", "boolean", "array", "object"]);
        json_schema!({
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
        })
    }
}
