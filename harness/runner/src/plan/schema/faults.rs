//! The schemas of `[[fault]]`, `faults` and `[schedule]`, from the registry of faults.

use danso_engine::nemesis::{Arg, ArgDefault, ArgKind, NEMESES, SETTINGS, TIMING};
use schemars::SchemaGenerator;
use serde_json::{Map, Value as Json, json};

use super::{define, kind, sentence, table, titled, upper_camel_case};

/// The definition of the arguments that every fault has.
const COMMON: &str = "CommonArgs";

/// The schema of `[schedule]`.
pub(super) fn schedule(generator: &mut SchemaGenerator) -> Json {
    let about = "How the faults of a run are arranged.";
    let schedule = titled("`[schedule]`", table(about, properties(SETTINGS), &[]));
    json!({ "allOf": [define(generator, "Schedule", schedule)] })
}

/// The schema of one `[[fault]]`.
pub(super) fn scheduled(generator: &mut SchemaGenerator) -> Json {
    let about = "The `args` that every fault accepts: when it happens, and what must still work.";
    define(generator, COMMON, titled("Common arguments", table(about, properties(TIMING), &[])));
    let faults = NEMESES.iter().map(|nemesis| {
        let mut all = properties(nemesis.args());
        for name in TIMING.iter().map(|arg| arg.name) {
            let common = json!({ "$ref": format!("#/definitions/{COMMON}/properties/{name}") });
            all.entry(name).or_insert(common);
        }
        let required = nemesis.args().iter().filter(|arg| arg.default == ArgDefault::Required);
        let required: Vec<_> = required.map(|arg| arg.name).collect();
        let name = upper_camel_case(nemesis.kind()) + "Args";
        let args = table(&sentence(nemesis.about()), all, &required);
        let args = titled(&format!("Fault `{}`", nemesis.kind()), args);
        let args = ("args".to_owned(), define(generator, &name, args));
        let keys = [kind("The kind of fault.", nemesis.kind()), args].into_iter().collect();
        table(&sentence(nemesis.about()), keys, &["kind"])
    });
    json!({ "oneOf": faults.collect::<Vec<_>>() })
}

/// The schema of `faults`: kinds of faults, or the user's own, whose arguments [`scheduled`] defines.
pub(super) fn chosen() -> Json {
    let own = json!({ "$ref": "#/definitions/CustomArgs" });
    json!({ "anyOf": [{ "type": "string" }, { "type": "object", "additionalProperties": own }] })
}

/// The keys of these arguments.
fn properties(args: &[Arg]) -> Map<String, Json> {
    let mut properties = Map::new();
    for arg in args {
        let mut schema = value(arg.kind);
        schema["examples"] = json!([toml_value(arg.example)]);
        let mut description = sentence(arg.about);
        match arg.default {
            ArgDefault::Value(text) => schema["default"] = toml_value(text),
            ArgDefault::Computed(text) => description += &format!(" Default: {text}."),
            ArgDefault::Required | ArgDefault::Absent => {}
        }
        schema["description"] = description.into();
        properties.insert(arg.name.to_owned(), schema);
    }
    properties
}

/// The values of an argument. The title names a type that JSON Schema does not have.
fn value(kind: ArgKind) -> Json {
    let text = json!({ "type": "string" });
    let list = |items: &Json| json!({ "type": "array", "items": items });
    let one_or_list = |one: &Json| json!({ "anyOf": [one, list(one)] });
    let mut schema = match kind {
        ArgKind::Boolean => return json!({ "type": "boolean" }),
        ArgKind::SignedInteger => return json!({ "type": "integer" }),
        ArgKind::Text => return text,
        ArgKind::Word(words) => return json!({ "enum": words }),
        ArgKind::Words(words) => return one_or_list(&json!({ "enum": words })),
        ArgKind::Integer { min, max } => {
            json!({ "type": "integer", "minimum": min, "maximum": max })
        }
        ArgKind::Duration
        | ArgKind::SignedDuration
        | ArgKind::Percent
        | ArgKind::Bandwidth
        | ArgKind::Node => text,
        ArgKind::Durations
        | ArgKind::DurationRange
        | ArgKind::Patterns
        | ArgKind::Selector
        | ArgKind::Names
        | ArgKind::WordOrNames(_) => one_or_list(&text),
        ArgKind::Factor | ArgKind::NumberOrRandom => json!({ "type": ["integer", "string"] }),
        ArgKind::NodeLists => list(&list(&text)),
        ArgKind::KindSets => json!({ "anyOf": [{ "type": "boolean" }, list(&list(&text))] }),
        ArgKind::Weights => {
            json!({ "type": "object", "additionalProperties": { "type": "integer", "minimum": 0 } })
        }
    };
    schema["title"] = kind.to_string().into();
    schema
}

/// A value that the registry has in TOML's notation.
fn toml_value(text: &str) -> Json {
    let value: toml::Value = text.parse().expect("the registry has valid TOML");
    json!(value)
}
