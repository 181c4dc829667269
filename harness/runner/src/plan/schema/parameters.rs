//! The schemas of the parameters of workloads and of the options of bundled targets.

use danso_adapters::{KINDS, WorkloadAlias, workload_aliases};
use danso_targets::{TARGETS, TargetSpec};
use danso_vocab::codec::json::AsJson;
use danso_vocab::{ParamSpec, Value, Workload};
use danso_workloads::WORKLOADS;
use schemars::SchemaGenerator;
use serde_json::{Map, Value as Json, json};

use super::{define, kind, sentence, table, titled, upper_camel_case};

/// The names that kinds of targets have for workloads, such as Maelstrom's, each with its kind.
fn aliases() -> impl Iterator<Item = (&'static str, &'static WorkloadAlias)> {
    KINDS.iter().flat_map(|kind| workload_aliases(kind.name).iter().map(|alias| (kind.name, alias)))
}

/// The values of the key `workload`.
pub(super) fn workload_names() -> Vec<&'static str> {
    let mut names: Vec<_> = WORKLOADS.iter().map(|workload| workload.name).collect();
    for (_, alias) in aliases() {
        if !names.contains(&alias.name) {
            names.push(alias.name);
        }
    }
    names
}

/// For each workload, the rule that `params` has its parameters if `workload` names it.
pub(super) fn by_workload(generator: &mut SchemaGenerator) -> Vec<Json> {
    let has = |key: &str, value: Json| json!({ "properties": { key: value }, "required": [key] });
    let is_named = |name: &str| has("workload", json!({ "const": name }));
    let is_alias = |(kind, alias): (&str, &WorkloadAlias)| {
        let is_kind = has("target", has("kind", json!({ "const": kind })));
        json!({ "allOf": [is_kind, is_named(alias.name)] })
    };
    let rules = WORKLOADS.iter().map(|workload| {
        let name = workload.name;
        let about = format!("Finds {}.", workload.about);
        let params = table(&about, workload_properties(workload), &[]);
        let params = titled(&format!("Workload `{name}`"), params);
        let params = define(generator, &(upper_camel_case(name) + "Params"), params);
        // An alias takes precedence over a workload of the same name.
        let renamed = || aliases().filter(|(_, alias)| alias.name != alias.workload);
        let hidden = renamed().filter(|(_, alias)| alias.name == name);
        let mut own = vec![is_named(name)];
        own.extend(hidden.map(|alias| json!({ "not": is_alias(alias) })));
        let mut cases = vec![json!({ "allOf": own })];
        cases.extend(renamed().filter(|(_, alias)| alias.workload == name).map(is_alias));
        json!({ "if": { "anyOf": cases }, "then": { "properties": { "params": params } } })
    });
    rules.collect()
}

/// The schemas of `[target]` for the bundled targets.
pub(super) fn bundled_targets(generator: &mut SchemaGenerator) -> Vec<Json> {
    TARGETS.iter().map(|target| bundled_target(generator, target)).collect()
}

fn bundled_target(generator: &mut SchemaGenerator, target: &TargetSpec) -> Json {
    let name = upper_camel_case(target.name);
    let mut options = properties(target.options);
    let mut keys = Map::from_iter([kind("The name of a bundled target.", target.name)]);
    let nodes = json!({
        "description": "The number of nodes.",
        "enum": target.nodes,
        "default": target.nodes.first(),
        "examples": [target.nodes.last()],
    });
    keys.insert("nodes".to_owned(), nodes);
    if let Some(example) = target.bugs.first() {
        let names: Vec<_> = target.bugs.iter().map(|bug| bug.name).collect();
        let about = format!("A planted bug; `danso list {}` describes them.", target.name);
        let bug = json!({ "description": about, "enum": names, "examples": [example.name] });
        keys.insert("bug".to_owned(), bug);
        let same = json!({ "$ref": format!("#/definitions/{name}Bundled/properties/bug") });
        options.insert("bug".to_owned(), same);
    }
    let options = table("The keys of `[target.options]`.", options, &[]);
    let options = titled(&format!("Options of `{}`", target.name), options);
    let options = json!({
        "description": "Settings of the nodes.",
        "allOf": [define(generator, &format!("{name}Options"), options)],
        "examples": [{}],
    });
    keys.insert("options".to_owned(), options);
    let schema = table(&sentence(target.about), keys, &["kind"]);
    let schema = titled(&format!("Bundled target `{}`", target.name), schema);
    define(generator, &format!("{name}Bundled"), schema)
}

fn workload_properties(workload: &Workload) -> Map<String, Json> {
    let mut keys = properties(workload.params);
    // Only the workloads of programs use the default of a bound.
    if let Some(bound) = danso_workloads::end_of_run(workload.name, &Default::default()).bound
        && let Some(Json::Object(key)) = keys.get_mut(bound.name)
    {
        key.remove("default");
    }
    keys
}

fn properties(specs: &[ParamSpec]) -> Map<String, Json> {
    specs.iter().map(|spec| (spec.name.to_owned(), property(spec))).collect()
}

/// A parameter has the type of its default, except for those that accept several types.
fn property(spec: &ParamSpec) -> Json {
    let default = (spec.default)();
    let names = json!([{ "type": "string" }, { "type": "array", "items": { "type": "string" } }]);
    let duration =
        |example: String| json!({ "type": ["string", "integer"], "examples": [example] });
    let mut schema = match (spec.name, &default) {
        ("consistency", Value::Nil) => json!({ "anyOf": names, "examples": ["causal"] }),
        ("consistency", _) => json!({ "anyOf": names }),
        ("anomalies", _) => json!({ "anyOf": names, "examples": [["G-single"]] }),
        ("values", _) => json!({ "type": ["string", "integer"], "examples": [5] }),
        ("staleness", _) => json!({ "type": ["string", "integer"], "examples": ["500ms"] }),
        ("drain-timeout", Value::Int(seconds)) => duration(format!("{seconds}s")),
        (name, Value::Int(ms))
            if name.ends_with("-ms") || matches!(name, "settle" | "recovery") =>
        {
            duration(format!("{ms}ms"))
        }
        (_, Value::Bool(default)) => json!({ "type": "boolean", "examples": [!default] }),
        (_, Value::Int(_)) => json!({ "type": "integer" }),
        (_, Value::Str(_)) => json!({ "type": "string" }),
        (_, Value::List(_)) => json!({ "type": "array" }),
        (_, Value::Map(_)) => {
            json!({ "type": "object", "additionalProperties": { "type": "integer" } })
        }
        (_, Value::Nil) => json!({}),
    };
    schema["description"] = sentence(spec.about).into();
    if default != Value::Nil {
        schema["default"] = json!(AsJson(&default));
        if schema.get("examples").is_none() {
            schema["examples"] = json!([AsJson(&default)]);
        }
    }
    schema
}
