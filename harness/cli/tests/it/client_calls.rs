//! Faults at the connections of client programs.

use std::path::Path;

use danso_testing::{require, retry};
use serde_json::Value;
use tempfile::TempDir;

use crate::calls::has_switch;
use crate::harness::{Ran, briefly, danso, latest, project, shell, turn};

const SWITCH: &str = "the network switch: `danso doctor` says how to enable it";
const ADD: &str = "clients -> db POST /add*";

fn counter() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let files = project().join("harness/cli/tests/it/client_calls");
    shell(dir.path(), &format!("cp '{}'/*.* .", files.display())).exits(0);
    dir
}

/// Writes `t.toml`, which has this fault.
fn write(dir: &Path, kind: &str, args: &str) {
    let fault = format!("fault = [{{ kind = '{kind}', args = {{ {args} }} }}]");
    std::fs::write(dir.join("t.toml"), format!("extends = 'counter.toml'\n{fault}")).unwrap();
}

fn with_library(dir: &Path, words: &str, library: &str) -> Ran {
    let words = format!("{words} --set client.env.LIBRARY={library}");
    danso(dir, &words.split(' ').collect::<Vec<_>>())
}

/// The output without its line breaks.
fn sentences(ran: &Ran) -> String {
    ran.out.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_lost_reply_shows_what_the_library_does() {
    require!(has_switch(), "{SWITCH}");
    let (_turn, dir) = (turn(), counter());
    write(dir.path(), "lose-reply", &format!("point = '{ADD}', nth = 5"));
    with_library(dir.path(), "run t.toml", "correct").exits(0).says("1 of 1 faults took effect");

    let repeats = with_library(dir.path(), "run t.toml --processes 1", "repeats");
    assert!(sentences(repeats.exits(1)).contains("The client then wrote again"), "{}", repeats.out);
    let is_row = |line: &&str| line.contains("POST /add") && !line.contains('`');
    assert!(repeats.out.lines().filter(is_row).count() >= 2, "{}", repeats.out);

    let fails = with_library(dir.path(), "run t.toml --processes 1", "fails");
    assert!(sentences(fails.exits(1)).contains("The client reported `fail`"), "{}", fails.out);
}

#[test]
fn a_broken_client_is_recorded_and_then_reopened_for_the_final_reads() {
    require!(has_switch(), "{SWITCH}");
    let (_turn, dir) = (turn(), counter());
    write(dir.path(), "lose-reply", &format!("point = '{ADD}', nth = 20, ends-load = true"));
    let ran = with_library(dir.path(), "run t.toml --verbose", "breaks");
    ran.exits(1).says("no-recovery");
    assert!(sentences(&ran).contains("but a new client got an answer"), "{}", ran.out);
    let history = std::fs::read_to_string(latest(dir.path()).join("history.jsonl")).unwrap();
    let (_, closing) = history.split_once("\"closing\"").unwrap();
    assert!(closing.contains("the pool is closed") && closing.contains("\"ok\""), "{closing}");
}

#[test]
fn generated_resets_reach_the_clients_of_a_single_node() {
    require!(has_switch(), "{SWITCH}");
    let (_turn, dir) = (turn(), counter());
    for (library, code) in [("correct", 0), ("repeats", 1)] {
        retry(6, |seed| {
            let ran = with_library(
                dir.path(),
                &format!("run counter.toml --time 5s --rate 200 --seed {seed}"),
                library,
            );
            assert!(library == "repeats" || ran.code != Some(1), "{}", ran.describe());
            if ran.code == Some(code) { Ok(()) } else { Err(ran.describe()) }
        });
    }
}

#[test]
fn a_hunt_finds_the_repeated_write() {
    require!(has_switch(), "{SWITCH}");
    let (_turn, dir) = (turn(), counter());
    let words = "hunt counter.toml --until-found --budget 10m --shrink 0s --jobs 1 --seed 1 --json";
    let ran = with_library(dir.path(), words, "repeats");
    let hunt: Value = serde_json::from_str(&ran.exits(1).out).unwrap();
    assert!(hunt["found"][0]["diagram"].to_string().contains("POST /add"), "{hunt:#}");
}

#[test]
fn a_wildcard_spares_the_clients() {
    require!(has_switch(), "{SWITCH}");
    let (_turn, dir) = (turn(), counter());
    std::fs::write(dir.path().join("t.toml"), "extends = 'counter.toml'\nfaults = 'none'").unwrap();
    with_library(dir.path(), "run t.toml --points", "repeats")
        .exits(0)
        .says("clients -> db POST /add");
    shell(dir.path(), "sed -i 's/nodes = 1/nodes = 2/' counter.toml").exits(0);
    write(dir.path(), "lose-reply", "point = '* -> db *'");
    with_library(dir.path(), "run t.toml --points --processes 1", "repeats")
        .exits(2)
        .says("never reached");
}

#[test]
fn resets_are_planned_for_clients_unless_the_test_keeps_its_targets() {
    let dir = counter();
    let ends = |words: &str| {
        let words = format!("plan {words} --json --network proxy --seed 1");
        let ran = danso(dir.path(), &words.split(' ').collect::<Vec<_>>());
        let named = ["all", "clients", "peers"].into_iter();
        let plan = ran.exits(0).out.replace(' ', "");
        Vec::from_iter(named.filter(|with| plan.contains(&format!("\"with\":\"{with}\""))))
    };
    assert_eq!(ends("counter.toml"), ["all"]);
    write(dir.path(), "reset", "at = '1s', for = '500ms'");
    assert_eq!(ends("t.toml"), ["clients"]);
    danso(dir.path(), &["plan", "counter.toml", "--set", "hunt.exclude=['clients']"])
        .exits(254)
        .says("needs at least 2 nodes");

    shell(dir.path(), "sed -i 's/nodes = 1/nodes = 2/' counter.toml").exits(0);
    assert_eq!(ends("t.toml"), ["peers"]);
    assert_eq!(ends("counter.toml --set hunt.exclude=['clients']"), ["peers"]);
    shell(dir.path(), "sed -i 's/\"db\"/\"clients\"/' counter.toml").exits(0);
    assert_eq!(ends("counter.toml"), ["peers"]);
}

#[test]
fn the_output_of_a_program_that_dies_is_shown() {
    let (_turn, dir) = (turn(), counter());
    shell(
        dir.path(),
        "sed -i 's/^    is_broken = False/    sys.exit(\"no such class\")/' counter.py",
    )
    .exits(0);
    let ran = briefly(dir.path(), "$DANSO run counter.toml --faults none");
    assert!(sentences(ran.exits(2)).contains("no such class"), "{}", ran.describe());
    assert!(!sentences(&ran).contains("the model has none"), "{}", ran.out);
}

#[test]
fn tested_says_if_the_network_cannot_reach_the_clients() {
    let (_turn, dir) = (turn(), counter());
    let words = "run counter.toml --faults auto --network none --time 400ms --rate 200";
    let ran = with_library(dir.path(), words, "correct");
    assert!(sentences(&ran).contains("no faults at the connections of clients"), "{}", ran.out);
    let hunt = "$DANSO hunt counter.toml --faults pause --network proxy --budget 1s --jobs 1";
    let ran = briefly(dir.path(), hunt);
    assert!(
        sentences(&ran).contains("no faults at calls: the network `proxy`"),
        "{}",
        ran.describe()
    );
}
