//! Every key in the schema of every kind of target changes what the engine gets, or causes a warning.
//!
//! `cases` has a value for each key, `observe` calls all parts of a target, and `world` replaces the
//! network, the hosts, the images and other programs.

mod cases;
mod observe;
mod world;

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::codec::json as codec;
use schemars::SchemaGenerator;
use serde_json::{Map, Value as Json};

use self::world::World;
use crate::{ConfigError, DeclaredTarget, KINDS};

/// The keys that cause a warning in place of an effect, by kind.
const IGNORED: &[(&str, &str)] = &[
    ("compose", "image private-tmp"),
    (
        "ssh",
        "requires job private-tmp image args volumes mounts tmpfs unset-env healthcheck publish \
         hostname aliases",
    ),
];

/// The keys that a kind has always rejected, or that only confirm what the Compose file says.
const REJECTED: &[(&str, &str)] = &[
    ("compose", "nodes role.0.name role.0.nodes"),
    ("external", "nodes"),
    ("maelstrom", "role.0.ports role.0.use"),
    ("ssh", "nodes role.0.nodes role.0.user role.0.use"),
];

/// These are not settings of the target: one selects it, and the judge of a run reads the other.
const READ_ELSEWHERE: [&str; 2] = ["kind", "availability"];

/// The paths of all keys below a schema. `0` is an element of a list, `a` a name that users choose.
fn paths(schema: &Json, definitions: &Map<String, Json>) -> Vec<String> {
    if let Some(reference) = schema["$ref"].as_str() {
        return paths(&definitions[reference.rsplit('/').next().unwrap()], definitions);
    }
    let below = |key: &str, schema: &Json| -> Vec<_> {
        paths(schema, definitions).iter().map(|path| format!("{key}.{path}")).collect()
    };
    let mut all = Vec::new();
    for (key, schema) in schema["properties"].as_object().into_iter().flatten() {
        let nested = below(key, schema);
        all.extend(if nested.is_empty() { vec![key.clone()] } else { nested });
    }
    for (key, keyword) in [("0", "items"), ("a", "additionalProperties")] {
        all.extend(schema.get(keyword).into_iter().flat_map(|schema| below(key, schema)));
    }
    let choices = ["anyOf", "oneOf", "allOf"].into_iter().filter_map(|it| schema[it].as_array());
    all.extend(choices.flatten().flat_map(|choice| paths(choice, definitions)));
    all
}

fn build(kind: &str, table: &Json) -> Result<DeclaredTarget, ConfigError> {
    let mut settings = codec::from_str(&table.to_string()).unwrap().map().unwrap().clone();
    let nodes = settings.remove("nodes").map(|nodes| nodes.int().unwrap() as u16);
    (crate::find(kind).unwrap().build)(&settings, nodes)
}

fn is_listed(list: &[(&str, &str)], kind: &str, key: &str) -> bool {
    list.iter().any(|(name, keys)| *name == kind && keys.split(' ').any(|it| it == key))
}

/// Compares a target with and without a key. `seen` has the observations so far, by table.
async fn check(
    world: &World,
    seen: &mut BTreeMap<String, String>,
    kind: &str,
    path: &str,
) -> Result<(), String> {
    let tables = cases::pair(kind, path).ok_or("add a value for this key to `cases`")?;
    let [without, with] = tables.each_ref().map(|table| build(kind, table));
    if is_listed(REJECTED, kind, path) {
        without.map_err(|error| error.to_string())?;
        return with.err().map(drop).ok_or_else(|| "it is not rejected".to_owned());
    }
    let (without, with) = (without.map_err(|e| e.to_string())?, with.map_err(|e| e.to_string())?);
    let warnings = with.target.warnings.clone();
    let is_replaced = kind == "compose" && path.contains('.');
    if let Some(key) = path.split('.').find(|key| is_listed(IGNORED, kind, key) && !is_replaced) {
        let warns = warnings.iter().any(|text| text.contains(&format!(".{key} has no effect")));
        return if warns { Ok(()) } else { Err(format!("no warning among {warnings:?}")) };
    }
    if !warnings.is_empty() {
        return Err(format!("unexpected warnings: {warnings:?}"));
    }
    let names = tables.map(|table| table.to_string());
    for (name, target) in names.iter().zip([without, with]) {
        if !seen.contains_key(name) {
            seen.insert(name.clone(), observe::all(world, kind, &target).await);
        }
    }
    if seen[&names[0]] == seen[&names[1]] { Err("it has no effect".to_owned()) } else { Ok(()) }
}

#[tokio::test]
async fn every_key_has_an_effect_or_a_warning() {
    let Some(world) = World::enter("tests::every_key_has_an_effect_or_a_warning").await else {
        return;
    };
    let mut generator = SchemaGenerator::default();
    let schema = crate::schema::target(&mut generator).to_value();
    let action = generator.subschema_for::<crate::actions::ActionConfig>().to_value();
    let mut problems = Vec::new();
    for (kind, schema) in KINDS.iter().zip(schema["oneOf"].as_array().unwrap()) {
        let mut keys = BTreeSet::from_iter(paths(schema, generator.definitions()));
        assert!(keys.contains("setup"), "{keys:?}");
        let of_action = paths(&action, generator.definitions());
        keys.extend(of_action.iter().map(|key| format!("actions.a.{key}")));
        let (kind, mut seen) = (kind.name, BTreeMap::new());
        // If observations varied, every key would seem to have an effect.
        let table = cases::base(kind);
        let observed = async || observe::all(&world, kind, &build(kind, &table).unwrap()).await;
        assert_eq!(observed().await, observed().await, "{kind}");
        for path in keys.iter().filter(|path| !READ_ELSEWHERE.contains(&path.as_str())) {
            let checked = check(&world, &mut seen, kind, path).await;
            problems.extend(checked.err().map(|why| format!("{kind}: {path}: {why}")));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn a_key_that_depends_on_another_warns_without_it() {
    let cases = [
        ("process", "restart-delay", r#"{"restart-delay": "1s"}"#),
        ("process", "start", r#"{"start": "by-role"}"#),
        ("process", "tmpfs", r#"{"tmpfs": ["/x"], "role": [{"name": "a", "nodes": 1}]}"#),
        ("process", "healthcheck", r#"{"image": "i", "healthcheck": ["x"], "ready": "log x"}"#),
        (
            "process",
            "role.a.restart-delay",
            r#"{"role": [{"name": "a", "nodes": 1, "restart-delay": "1s"}]}"#,
        ),
        (
            "process",
            "upgrade.0.program",
            r#"{"image": "i", "command": [], "upgrade": [{"version": "2", "program": "x"}]}"#,
        ),
        ("maelstrom", "topology", r#"{"workload": "echo", "topology": "line"}"#),
        ("maelstrom", "ready-timeout", r#"{"ready-timeout": "5s"}"#),
    ];
    for (kind, key, more) in cases {
        let mut table = cases::base(kind);
        table.as_object_mut().unwrap().extend(serde_json::from_str::<Map<_, _>>(more).unwrap());
        let warnings = &build(kind, &table).unwrap().target.warnings;
        let expected = format!("target.{key} has no effect: ");
        assert!(matches!(&warnings[..], [only] if only.starts_with(&expected)), "{warnings:?}");
    }
}

#[test]
fn the_record_lists_each_kind() {
    let kinds: Vec<&str> = KINDS.iter().map(|kind| kind.name).collect();
    assert_eq!(kinds, danso_record::planned::TARGET_KINDS);
}
