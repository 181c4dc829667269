//! `danso schema`, and the reference of the test file that is generated from it.

mod reference;

use std::path::{Path, PathBuf};

use boon::{Compiler, SchemaIndex, Schemas};
use serde_json::{Value as Json, json};

use crate::harness::{danso, project};

fn schema() -> Json {
    serde_json::from_str(&danso(Path::new("/"), &["schema"]).exits(0).out).unwrap()
}

struct Validator(Schemas, SchemaIndex);

impl Validator {
    /// Compiling also validates the schema against the schema of its draft.
    fn new(schema: &Json, pointer: &str) -> Validator {
        let (mut schemas, mut compiler) = (Schemas::new(), Compiler::new());
        compiler.add_resource("urn:danso", schema.clone()).unwrap();
        let index = compiler.compile(&format!("urn:danso#{pointer}"), &mut schemas);
        let index = index.unwrap_or_else(|error| panic!("{error:#}"));
        Validator(schemas, index)
    }

    fn validate(&self, value: &Json) -> Result<(), String> {
        self.0.validate(value, self.1).map_err(|error| format!("{error:#}"))
    }
}

fn json_of_toml(text: &str) -> Json {
    json!(text.parse::<toml::Table>().unwrap())
}

/// The tables of the schema, each with its JSON pointer.
fn tables(schema: &Json) -> Vec<(String, &Json)> {
    let definitions = schema["definitions"].as_object().unwrap().iter();
    let definitions = definitions.map(|(name, table)| (format!("/definitions/{name}"), table));
    [(String::new(), schema)].into_iter().chain(definitions).collect()
}

/// The keys that a table describes itself.
fn own_keys(table: &Json) -> impl Iterator<Item = (&String, &Json)> {
    let is_shared = |key: &Json| key["$ref"].as_str().is_some_and(|to| to.contains("/properties/"));
    table["properties"].as_object().into_iter().flatten().filter(move |(_, key)| !is_shared(key))
}

/// All TOML files of the repository that describe a target.
fn test_files() -> Vec<PathBuf> {
    let folders = ["ci", "docs", "harness", "targets"];
    let patterns = folders.map(|folder| format!("{}/{folder}/**/*.toml", project().display()));
    let files = patterns.iter().flat_map(|pattern| glob::glob(pattern).unwrap()).flatten();
    let is_of_a_test = |line: &str| line == "[target]" || line.starts_with("extends ");
    let is_test = |path: &PathBuf| {
        // Those with former names are errors until they are migrated.
        !path
            .components()
            .any(|part| part.as_os_str() == "target" || part.as_os_str() == "former-names")
            && std::fs::read_to_string(path).unwrap().lines().any(is_of_a_test)
    };
    files.filter(is_test).collect()
}

#[test]
fn every_test_file_of_the_repository_is_valid() {
    let validator = Validator::new(&schema(), "");
    let files = test_files();
    assert!(files.len() > 150, "{}", files.len());
    for path in files {
        let valid = validator.validate(&json_of_toml(&std::fs::read_to_string(&path).unwrap()));
        assert_eq!(valid, Ok(()), "{}", path.display());
    }
}

#[test]
fn what_danso_rejects_for_a_key_or_a_type_is_invalid() {
    let validator = Validator::new(&schema(), "");
    let dir = tempfile::tempdir().unwrap();
    let target = "\n[target]\nkind = 'raft-kv'\n";
    for text in [
        "seed = 1".to_owned(),
        format!("sede = 1{target}"),
        format!("load.time = true{target}"),
        format!("load.client.retry = 1{target}"),
        format!("workload = 'register'\nparams.kesy = 1{target}"),
        format!("workload = 'register'\nparams.keys = 'many'{target}"),
        format!("workload.pairs.times = 3{target}"),
        format!("schedule.at-one = 1{target}"),
        format!("expect.verdict = 'good'{target}"),
        format!("fault = [{{ kind = 'kil' }}]{target}"),
        format!("fault = [{{ kind = 'kill', args.evry = '1s' }}]{target}"),
        format!("faults.mine.inject = 'true'{target}"),
        format!("{target}bug = 'no-such'"),
        format!("{target}options.no-such = 1"),
        "[target]\nkind = 'process'\ncomand = ['x']".to_owned(),
        "[target]\ncommand = ['x']".to_owned(),
    ] {
        assert!(validator.validate(&json_of_toml(&text)).is_err(), "{text}");
        std::fs::write(dir.path().join("t.toml"), &text).unwrap();
        danso(dir.path(), &["plan", "t.toml"]).exits(254);
    }
}

#[test]
fn every_key_has_a_description_a_type_and_a_valid_example() {
    let schema = schema();
    // One schema with a table of each kind, so that it is compiled only once.
    let mut checks = json!({ "definitions": schema["definitions"], "properties": {} });
    checks["definitions"]["File"] = json!({ "properties": schema["properties"] });
    let mut values = json!({});
    for (pointer, table) in tables(&schema) {
        let pointer = if pointer.is_empty() { "/definitions/File" } else { &pointer };
        for (name, key) in own_keys(table) {
            let place = format!("#{pointer}/properties/{name}");
            assert!(key["description"].as_str().is_some_and(|it| it.ends_with('.')), "{place}");
            assert_ne!(reference::type_name(&schema, key), "", "{place}");
            let examples = key["examples"].as_array().unwrap_or_else(|| panic!("{place}"));
            values[&place] = examples.iter().chain(key.get("default")).cloned().collect();
            checks["properties"][&place] = json!({ "items": { "$ref": place } });
        }
    }
    assert_eq!(Validator::new(&checks, "").validate(&values), Ok(()));
}

#[test]
fn the_defaults_of_the_file_are_those_that_apply() {
    let schema = schema();
    let dir = tempfile::tempdir().unwrap();
    let plan = |keys: &str| {
        let text = format!("seed = 1\n{keys}\n[target]\nkind = 'raft-kv'\n");
        std::fs::write(dir.path().join("t.toml"), text).unwrap();
        danso(dir.path(), &["plan", "t.toml", "--json"]).exits(0).out.clone()
    };
    let mut defaults = String::new();
    let definitions = [("Load", "load."), ("Resilience", "load.client."), ("Expect", "expect.")];
    let tables = definitions.map(|(name, path)| (&schema["definitions"][name], path));
    for (table, path) in tables.into_iter().chain([(&schema, "")]) {
        for (name, key) in own_keys(table).filter(|(_, key)| key.get("default").is_some()) {
            defaults += &format!("{path}{name} = {}\n", reference::toml(&key["default"]));
        }
    }
    assert!(defaults.lines().count() >= 15, "{defaults}");
    assert_eq!(plan(&defaults), plan(""));
}

#[test]
fn the_reference_has_every_key_of_the_schema() {
    let schema = schema();
    let generated = reference::markdown(&schema);
    for (pointer, table) in tables(&schema) {
        let title = pointer.strip_prefix("/definitions/").map(|it| reference::title(&schema, it));
        let title = title.as_deref().unwrap_or("Top level");
        let section = generated.split_once(&format!("# {title}\n"));
        let (_, section) = section.unwrap_or_else(|| panic!("{title} is in no chapter"));
        let section = section.split("\n#").next().unwrap();
        for (name, _) in own_keys(table) {
            assert_eq!(section.matches(&format!("**`{name}`**")).count(), 1, "{name} in {title}");
        }
    }
    let path = project().join("docs/reference/test-file.md");
    if std::env::var_os("DANSO_UPDATE_DOCS").is_some() {
        std::fs::write(&path, &generated).unwrap();
    }
    assert!(
        std::fs::read_to_string(&path).unwrap() == generated,
        "docs/reference/test-file.md is out of date: run this test with DANSO_UPDATE_DOCS=1"
    );
}
