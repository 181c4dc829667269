//! Workloads that a test file describes: `[workload]`.

mod created;

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value as Json, json};
use tempfile::TempDir;

use crate::harness::{danso, latest, project, results, turn};

const WALLET: &str = include_str!("custom/wallet.toml");

/// A folder with the payment service and this test file, `t.toml`.
fn folder(test: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("wallet.py"), include_str!("custom/wallet.py")).unwrap();
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    dir
}

/// The workload in the plan of these arguments.
fn planned(dir: &Path, args: &[&str]) -> Json {
    let plan = danso(dir, &[&["plan", "--json", "--seed", "1"], args].concat());
    serde_json::from_str::<Json>(&plan.exits(0).out).unwrap()["workload"].clone()
}

#[test]
fn a_repeated_charge_is_found_and_the_correct_service_is_valid() {
    let _turn = turn();
    let dir = folder(WALLET);
    let file = dir.path().join("t.toml");
    let report = danso::Test::from_file(&file).out(dir.path().join("danso-runs")).run().unwrap();
    let history = std::fs::read_to_string(report.assert_valid().path().join("history.jsonl"));
    let events: Vec<Json> =
        history.unwrap().lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let closing = events.iter().position(|event| event["value"] == "closing").unwrap();
    let keys = |events: &[Json]| -> BTreeSet<String> {
        events.iter().filter_map(|event| Some(event["key"].as_str()?.to_owned())).collect()
    };
    let (used, read) = (keys(&events[..closing]), keys(&events[closing..]));
    assert!(!used.is_empty() && used.is_subset(&read), "{used:?}, {read:?}");

    danso(dir.path(), &["run", "t.toml", "--set", "target.env.BUG=charge-twice"]).exits(1);
    danso(dir.path(), &["check", "danso-runs/latest", "--trust"]).exits(1);
}

#[test]
fn the_command_line_changes_the_table() {
    let dir = folder(WALLET);
    let sets =
        ["workload.ops.pay.value.again=0.25", "workload.ops.refund.weight=0", "params.keys=5"];
    let sets = sets.into_iter().flat_map(|set| ["--set", set]);
    let workload = planned(dir.path(), &["t.toml"].into_iter().chain(sets).collect::<Vec<_>>());
    let params = &workload["params"];
    assert_eq!((&workload["name"], &params["keys"]), (&json!("custom"), &json!(5)));
    assert_eq!(params["ops"]["pay"]["value"]["again"], "0.25");
    assert_eq!(params["ops"]["refund"]["weight"], 0);
    danso(dir.path(), &["plan", "t.toml"]).exits(0).says("workload.ops.spent = { reads = true }");
    let wrong = danso(dir.path(), &["plan", "t.toml", "--set", "workload.ops.pay.weight=x"]);
    wrong
        .exits(254)
        .says("--set workload.ops.pay.weight: invalid type: string \"x\", expected an integer");
    let named = danso(dir.path(), &["plan", "raft-kv", "--set", "workload.keys=2"]);
    named.exits(254).says("the test has no table [workload]");
}

#[test]
fn a_built_in_model_works_with_a_bundled_target() {
    let dir = folder(
        "[target]\nkind = 'raft-kv'\n[workload]\nmodel = 'register'\nkeys = 2\n\
         ops = { read = { reads = true }, write = { value = { unique = true } } }\n",
    );
    let causal = planned(dir.path(), &["t.toml", "--consistency", "causal"]);
    assert_eq!(causal["params"]["params"], json!({ "consistency": "causal" }));
    let replaced = planned(dir.path(), &["t.toml", "--workload", "register"]);
    assert_eq!(replaced, planned(dir.path(), &["raft-kv", "--workload", "register"]));
    let other = danso(dir.path(), &["plan", "t.toml", "--set", "workload.ops.book={}"]);
    other.exits(254).says("its client does not have these operations; it has read, write, cas");
}

#[test]
fn mistakes_name_the_line_and_the_fix() {
    for (right, wrong, place, fix) in [
        ("weight = 3", "wieght = 3", "t.toml:9:", "did you mean `weight`?"),
        ("[1, 9]", "[9, 1]", "t.toml:9:74", "must be [least, greatest]"),
        ("\"pay.receipt\"", "\"pya.receipt\"", "t.toml:10:29", "did you mean `pay`?"),
        ("keys        = 1\n", "", "t.toml:4:", "add keys = 2 to [workload]"),
        ("/{key}/", "/k/", "t.toml:6:", "add {key} to the requests, or remove keys"),
        ("refund = { send", "refnud = { send", "t.toml:24:", "did you mean `refund`?"),
        ("refund = { send", "# ", "t.toml:10:", "[client.ops] has no `refund`: add it there"),
        (
            "= \"wallet.py\"",
            "= \"counter\"",
            "t.toml:9:",
            "the model counter has no operation `pay",
        ),
        ("= \"wallet.py\"", "= \"walet.py\"", "t.toml:5:", "walet.py"),
        ("seed = 1", "params = { keys = 2 }", "t.toml:1:", "move params into it"),
    ] {
        assert!(WALLET.contains(right), "{right}");
        let dir = folder(&WALLET.replace(right, wrong));
        danso(dir.path(), &["plan", "t.toml"]).exits(254).says(place).says(fix);
    }
}

#[test]
fn the_command_line_overrides_the_drain_timeout() {
    let dir = folder("params = { drain-timeout = 5 }\n[target]\nkind = 'queue'\n");
    let typed = planned(dir.path(), &["t.toml", "--set", "params.drain-timeout=3"]);
    assert_eq!(typed, planned(dir.path(), &["queue", "--set", "params.drain-timeout=3"]));
    assert_eq!(typed["params"]["drain-timeout"], 3);
    assert_eq!(planned(dir.path(), &["t.toml"])["params"]["drain-timeout"], 5);
    let wrong = danso(dir.path(), &["plan", "queue", "--set", "params.drain-timeout=-1"]);
    wrong.exits(254).says("--set params.drain-timeout: queue: parameter `drain-timeout` is -1");
    let list = danso(dir.path(), &["list", "workloads", "--json"]);
    assert!(list.out.contains("\"drain-timeout\"") && !list.out.contains("\"patience\""));
}

#[test]
#[ignore = "nightly"]
fn the_seat_race_is_explained_and_the_correct_service_is_valid_for_ten_seeds() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let test = project().join("docs/examples/seats/seats.toml");
    let run = |seed: u32, bug: &str| {
        let (seed, bug) = (seed.to_string(), format!("target.env.BUG={bug}"));
        danso(dir.path(), &["run", test.to_str().unwrap(), "--seed", &seed, "--set", &bug])
    };
    run(1, "race").exits(1);
    let results = results(&latest(dir.path()));
    let ops = results["checkers"][0]["anomalies"][0]["ops"].as_array().unwrap();
    assert!((2..=6).contains(&ops.len()), "{results}");
    for seed in 1..=10 {
        run(seed, "none").exits(0);
    }
}
