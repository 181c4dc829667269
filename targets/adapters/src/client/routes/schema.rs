//! The schema of `role` and `client` of single operations.

use schemars::SchemaGenerator;
use serde_json::{Map, Value as Json, json};

use crate::client::{CLIENTS, RUST};

/// The definition of an operation that has a role and nothing else.
const WITH_ROLE: &str = "OperationOfARole";
/// The definition of an operation that has its own client.
const WITH_CLIENT: &str = "OperationWithOtherProtocol";

/// Adds both keys to the operations of the clients that have these definitions.
pub(crate) fn add_to_schema(clients: &[String], generator: &mut SchemaGenerator) {
    let path = generator.settings().definitions_path.trim_matches(['#', '/']).to_owned();
    let reference = |name: &str| json!({ "$ref": format!("#/{path}/{name}") });
    let definitions = generator.definitions_mut();
    let mut forms = Vec::new();
    for client in clients {
        let Some(keys) = definitions.get_mut(client).map(|client| &mut client["properties"]) else {
            continue;
        };
        if keys["kind"]["const"] == RUST {
            continue;
        }
        if keys.get("ops").is_none() {
            keys["ops"] = json!({
                "description": "Operations that go to another role or use another client, by name.",
                "type": "object",
                "additionalProperties": reference(WITH_ROLE),
                "examples": [{ "read": { "role": "replica" } }],
            });
        }
        referred(&keys["ops"], &mut forms);
        let each = &mut keys["ops"]["additionalProperties"];
        let mut choices = each["anyOf"].as_array().cloned().unwrap_or_else(|| vec![each.clone()]);
        choices.push(reference(WITH_CLIENT));
        *each = json!({ "anyOf": choices });
    }
    define(definitions);
    for form in forms.iter().map(String::as_str).chain([WITH_CLIENT]) {
        let Some(form) = definitions.get_mut(form) else { continue };
        form["properties"]["role"] = json!({
            "description": "The role whose nodes receive this operation, in place of `role` of \
                `[client]`. It can contain placeholders, such as `{service}` or `{value.shop}`. \
                In a list of steps, write it beside `steps`.",
            "type": "string",
            "examples": ["hotel"],
        });
    }
}

fn define(definitions: &mut Map<String, Json>) {
    let kinds: Vec<_> = CLIENTS.iter().map(|kind| kind.name).filter(|name| *name != RUST).collect();
    let with_role = json!({
        "title": "Operation of another role",
        "description": "An operation of a client that defines its own requests.",
        "type": "object",
        "properties": {},
        "additionalProperties": false,
    });
    let with_client = json!({
        "title": "Operation of another client",
        "description": "An operation that uses another client than `[client]`. Its other keys are \
            those of an operation of that client. An operation with `run` uses the client `shell`.",
        "type": "object",
        "properties": {
            "client": {
                "description": "The client of this operation: a table like `[client]`, without \
                    `ops`. Operations with equal tables share their connections.",
                "type": "object",
                "properties": { "kind": { "enum": kinds } },
                "required": ["kind"],
                "examples": [{ "kind": "postgres", "user": "postgres" }],
            },
        },
        "anyOf": [{ "required": ["client"] }, { "required": ["run"] }],
    });
    definitions.extend([(WITH_ROLE.to_owned(), with_role), (WITH_CLIENT.to_owned(), with_client)]);
}

/// Collects the names of the definitions to which this part of a schema refers.
fn referred(part: &Json, names: &mut Vec<String>) {
    names.extend(part["$ref"].as_str().and_then(|to| to.rsplit('/').next()).map(str::to_owned));
    match part {
        Json::Array(parts) => parts.iter().for_each(|part| referred(part, names)),
        Json::Object(parts) => parts.values().for_each(|part| referred(part, names)),
        _ => {}
    }
}
