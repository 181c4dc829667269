//! Values reach the models of all languages as they were written, and states return unchanged.

use std::path::Path;

use danso_vocab::Rng;
use serde_json::json;

use super::{build_java, fixture, new_app};
use crate::harness::{danso, shell, turn};
use crate::models::check_with;

/// The command of the model in `values/`. The value of its `get` names the type of the result.
fn types_model(language: &str, dir: &Path) -> String {
    let source = |name: &str| fixture(&format!("values/{name}"));
    match language {
        "go" => {
            shell(dir, &format!("rm *.go; cp '{}' .; go build", source("types.go"))).exits(0);
            json!([dir.join("app")])
        }
        "typescript" => {
            shell(dir, &format!("cp '{}' .; node_modules/.bin/tsc", source("types.ts"))).exits(0);
            json!(["node", dir.join("dist/types.js")])
        }
        _ => {
            shell(dir, &format!("cp '{}' src", source("Types.java"))).exits(0);
            build_java(dir);
            json!(["java", format!("@{}/target/danso.args", dir.display()), "Types"])
        }
    }
    .to_string()
}

/// A value as JSON, and the word for its type.
fn random_value(rng: &mut Rng, number: u64) -> (String, &'static str) {
    let fraction = format!("{number}.{}", rng.between(1, 99));
    match rng.below(6) {
        0 => (fraction, "number"),
        1 => (format!("\"{fraction}\""), "text"),
        2 => (format!("\"{number}\""), "text"),
        3 => (format!("\"1844674407370955161{number}\""), "text"),
        4 => ("\"a\u{2028}b\"".to_owned(), "text"),
        _ => ("[]".to_owned(), "list"),
    }
}

fn values_keep_their_types(language: &str) {
    let Some(dir) = new_app(language) else { return };
    let (dir, rng) = (dir.path(), &mut Rng::new(danso_testing::random::seed(1)));
    let model = &types_model(language, dir);
    let step = |number| {
        let (value, word) = random_value(rng, number);
        format!("get \"{word}\" -> {value}")
    };
    let steps = Vec::from_iter((0..100).map(step).chain(["tags -> []".to_owned()]));
    check_with(model, &Vec::from_iter(steps.iter().map(String::as_str)), &[]).exits(0);
    check_with(model, &["get \"number\" -> \"19.99\""], &[]).exits(1);
    check_with(model, &["get \"text\" -> \"1.5\"", "get \"number\" -> 1.5"], &[])
        .exits(2)
        .says("1.5 occurs both as a number and as text");

    let tags = ["tags -> []", "tag \"red\"", "tag \"blue\""];
    check_with(model, &[&tags[..], &["tags -> [\"red\",\"blue\"]"]].concat(), &[]).exits(0);
    check_with(model, &[&tags[..], &["tags -> [\"blue\",\"red\"]"]].concat(), &[]).exits(1);

    let large = |next: &str| check_with(model, &[&format!("next 9007199254740992 -> {next}")], &[]);
    if language == "typescript" {
        large("9007199254740993").exits(2).says("too large");
    } else {
        large("9007199254740993").exits(0);
        large("9007199254740992").exits(1);
    }
}

#[test]
fn values_keep_their_types_in_go() {
    values_keep_their_types("go");
}

#[test]
fn values_keep_their_types_in_typescript() {
    values_keep_their_types("typescript");
}

#[test]
fn values_keep_their_types_in_java() {
    values_keep_their_types("java");
}

#[test]
fn a_run_and_its_shrunk_history_keep_the_types_of_results() {
    let Some(dir) = new_app("go") else { return };
    let (dir, model) = (dir.path(), types_model("go", dir.path()));
    let test = format!(
        r#"load = {{ processes = 2, rate = 40, time = "1s" }}
        faults = "none"
        target = {{ kind = "process", nodes = 1, command = ["sh", "-c", "echo up; exec sleep 600"], ready = "log up" }}
        client = {{ kind = "command", command = ["python3", "{}"] }}
        workload.model = {model}
        workload.ops.tags.reads = true
        workload.ops.get.value = {{ one-of = ["text", "number"] }}"#,
        fixture("values/client.py")
    );
    std::fs::write(dir.join("t.toml"), test).unwrap();
    let _turn = turn();
    danso(dir, &["run", "t.toml"]).exits(0);
    danso(dir, &["check", "danso-runs/latest", "--trust"]).exits(0);
    shell(dir, "ONLY_TEXT=yes $DANSO run t.toml").exits(1);
    danso(dir, &["shrink", "danso-runs/latest", "--out", "small.jsonl"]).exits(1);
    danso(dir, &["check", "small.jsonl", "--model", &model]).exits(1);
}
