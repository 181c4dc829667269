//! Nodes that use Maelstrom's protocol: those of `docs/examples/maelstrom`, and hostile ones.

use std::path::Path;

use crate::harness::{Ran, danso, install, latest, project, results, turn};

/// Runs the test file of an example; `command` instead of its own, if one is given.
fn example(name: &str, command: Option<&str>, more: &[&str]) -> (Ran, serde_json::Value) {
    let dir = tempfile::tempdir().unwrap();
    let file = project().join(format!("docs/examples/maelstrom/{name}.toml"));
    let file = file.to_string_lossy().into_owned();
    let command = command.map(|command| format!("target.command={command}"));
    let mut args = vec!["run", &file, "--seed", "1"];
    args.extend(command.iter().flat_map(|command| ["--set", command]));
    args.extend(more);
    let said = danso(dir.path(), &args);
    println!("{}{}", said.out, said.err);
    let results = results(&latest(dir.path()));
    (said, results)
}

/// Whether there is an anomaly of one of these names.
fn found(results: &serde_json::Value, names: &[&str]) -> bool {
    let text = results.to_string();
    names.iter().any(|name| text.contains(&format!("\"name\":\"{name}\"")))
}

/// The example is valid, with its faults; with this command it is not.
fn holds_but_not(name: &str, command: Option<&str>, names: &[&str]) {
    let _turn = turn();
    example(name, None, &[]).0.exits(0);
    let Some(command) = command else { return };
    let (said, results) = example(name, Some(command), &[]);
    said.exits(1);
    assert!(found(&results, names), "{}", said.out);
}

#[test]
fn echo() {
    holds_but_not("echo", None, &[]);
}

#[test]
#[ignore = "nightly"]
fn ids_without_the_name_of_their_node_are_not_unique() {
    holds_but_not("unique_ids", Some(r#"["./unique_ids.py","--forget"]"#), &["duplicate-id"]);
}

#[test]
#[ignore = "nightly"]
fn a_broadcast_that_does_not_try_again_is_lost() {
    let command = r#"["./broadcast.py","--once"]"#;
    holds_but_not("broadcast", Some(command), &["lost-element", "divergence"]);
}

#[test]
fn a_set_that_tells_everybody_converges() {
    holds_but_not("g_set", None, &[]);
}

#[test]
#[ignore = "nightly"]
fn a_counter_that_overwrites_what_others_added_is_wrong() {
    holds_but_not(
        "counter",
        Some(r#"["./counter.py","--shared"]"#),
        &["wrong-sum", "divergence", "lost-increment"],
    );
}

#[test]
#[ignore = "nightly"]
fn a_store_that_answers_from_a_cache_is_stale() {
    holds_but_not("lin_kv", Some(r#"["./lin_kv.py","--cache"]"#), &["stale-read", "lost-write"]);
}

#[test]
#[ignore = "nightly"]
fn a_log_that_forgets_messages_loses_writes() {
    holds_but_not("kafka", Some(r#"["./kafka.py","--lossy"]"#), &["lost-write"]);
}

#[test]
#[ignore = "nightly"]
fn transactions_are_isolated_and_dirty_ones_are_found() {
    let _turn = turn();
    example("txn", None, &[]).0.exits(0);
    let (said, results) = example("txn", Some(r#"["./txn.py","--dirty"]"#), &[]);
    said.exits(1);
    assert!(found(&results, &["G1a"]), "{}", said.out);
}

/// A program for a test, as an executable file.
fn program(dir: &Path, text: &str) -> String {
    let (source, path) = (dir.join("node.source"), dir.join("node"));
    std::fs::write(&source, text).unwrap();
    install(&source, &path);
    path.to_string_lossy().into_owned()
}

/// Runs a program as three nodes of `echo`.
fn nodes(dir: &Path, text: &str, more: &[&str]) -> Ran {
    let bin = program(dir, text);
    let mut args = vec!["maelstrom", "test", "-w", "echo", "--bin", &bin, "--node-count", "3"];
    args.extend(["--time-limit", "3", "--rate", "30", "--concurrency", "3"]);
    args.extend(more);
    danso(dir, &args)
}

#[test]
fn a_program_that_does_not_come_up_is_named() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let fails = |text: &str, why: &str| {
        nodes(dir.path(), text, &[]).exits(255).says(why);
    };
    fails("#!/bin/sh\necho hello world\nexec cat\n", "printed \"hello world\"");
    fails("#!/bin/sh\nexit 3\n", "ended with exit status: 3");
    fails("#!/no/such/shell\n", "cannot start");
    fails("#!/bin/sh\nexec cat /dev/zero\n", "longer than 16 MiB");
    fails("#!/bin/sh\nprintf '\\377\\376\\n'\nexec cat\n", "is not a message");
    fails(
        "#!/bin/sh\necho '{\"src\":\"n1\",\"dest\":\"n7\",\"body\":{}}'\nexec cat\n",
        "to the unknown receiver `n7`",
    );
}

/// A node that counts the messages it receives, and misbehaves in one way.
const ECHO: &str = r#"#!/usr/bin/env python3
import json, sys
n = 0
for line in sys.stdin:
    m = json.loads(line); b = m["body"]; n += 1
    r = {"type": b["type"] + "_ok", "in_reply_to": b["msg_id"], "echo": b.get("echo")}
    ODD
    print(json.dumps({"src": m["dest"], "dest": m["src"], "body": r}), flush=True)
"#;

#[test]
fn odd_answers_have_the_outcome_they_should() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let run = |odd: &str| {
        let said = nodes(dir.path(), &ECHO.replace("ODD", odd), &[]);
        let results = results(&latest(dir.path()));
        (said, results["counts"]["echo"].clone())
    };
    // An error with code 13: the outcome is unknown. With 11: the operation did not happen.
    let sometimes =
        |body: &str| format!(r#"if n in (5, 9, 13): r = {{"in_reply_to": b["msg_id"], {body}}}"#);
    let (said, counts) = run(&sometimes(r#""type": "error", "code": 13"#));
    said.exits(0);
    assert!(counts["info"].as_u64() > Some(0) && counts["fail"] == 0, "{counts}");
    let (said, counts) = run(&sometimes(r#""type": "error", "code": 11"#));
    said.exits(0);
    assert!(counts["fail"].as_u64() > Some(0) && counts["info"] == 0, "{counts}");
    let (said, counts) = run(&sometimes(r#""type": "ecoh_ok""#));
    said.exits(2).says("`ecoh_ok`, not `echo_ok`");
    assert!(counts["info"].as_u64() > Some(0) && counts["fail"] == 0, "{counts}");
    let (said, _) = run(r#"if "echo" in b: r["echo"] = b["echo"][:-1]"#);
    said.exits(1).says("was sent, but");
    // A program that prints a line that is not a message ends the node, during the run.
    let (said, _) = run(r#"if b["msg_id"] == 12: print("hm")"#);
    said.exits(1).says("node-crashed").says("printed \"hm\"");
}

#[test]
#[ignore = "nightly"]
fn no_message_is_lost_where_no_fault_is_at_work() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    // A node learns a value only after receiving it 300 times from the node that a client sent it
    // to.
    let bin = program(
        dir.path(),
        r#"#!/usr/bin/env python3
import json, sys
seen, heard, me, ids = set(), {}, None, []
def out(dest, body): sys.stdout.write(json.dumps({"src": me, "dest": dest, "body": body}) + "\n")
for line in sys.stdin:
    m = json.loads(line); b = m["body"]; t = b["type"]
    r = {"type": t + "_ok", "in_reply_to": b.get("msg_id")}
    if t == "init": me, ids = b["node_id"], b["node_ids"]
    elif t == "broadcast":
        seen.add(b["message"])
        for i in range(300):
            for other in ids:
                if other != me: out(other, {"type": "part", "value": b["message"], "pad": "x" * 100})
    elif t == "read": r["messages"] = sorted(seen)
    elif t == "part":
        heard[b["value"]] = heard.get(b["value"], 0) + 1
        if heard[b["value"]] == 300: seen.add(b["value"])
        continue
    out(m["src"], r)
    sys.stdout.flush()
"#,
    );
    let args = ["maelstrom", "test", "-w", "broadcast", "--bin", &bin, "--node-count", "4"];
    let said = danso(dir.path(), &[&args[..], &["--time-limit", "4", "--rate", "10"]].concat());
    said.exits(0);
}

#[test]
fn an_invalid_test_file_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let refused = |workload: &str, target: &str, more: &str, why: &str| {
        let text = format!(
            "workload = \"{workload}\"\n[target]\nkind = \"maelstrom\"\ncommand = [\"cat\"]\n{target}\n{more}\n"
        );
        std::fs::write(dir.path().join("t.toml"), text).unwrap();
        danso(dir.path(), &["plan", "t.toml"]).exits(254).says(why);
    };
    refused("brodcast", "", "", "did you mean `broadcast`?");
    refused("broadcast", "topology = \"ring\"", "", "ring");
    refused("broadcast", "definite-errors = [13]", "", "the meaning of 13 is fixed");
    refused("broadcast", "first-id = 2", "", "the first node is n2");
    refused("g-counter", "", "[params]\nkeys = 4", "leave it out");
    refused("broadcast", "", "[client]\nkind = \"http\"", "leave [client] out");
}

/// `danso maelstrom test` of a program in the folder `programs`.
fn flags(program: &str, flags: &str) -> (Ran, serde_json::Value) {
    let dir = tempfile::tempdir().unwrap();
    let bin = project().join("harness/cli/tests/it/programs").join(program);
    let bin = bin.to_string_lossy().into_owned();
    let mut args = vec!["maelstrom", "test", "--bin", &bin];
    args.extend(flags.split_whitespace());
    let said = danso(dir.path(), &args);
    println!("{}{}", said.out, said.err);
    let stored = dir.path().join("danso-runs/latest/results.json").exists();
    let results = if stored { results(&latest(dir.path())) } else { Default::default() };
    (said, results)
}

#[test]
#[ignore = "nightly"]
fn with_a_node_count_the_first_node_is_n0() {
    let _turn = turn();
    flags("ids-of-a-leader.py", "-w unique-ids --node-count 3 --time-limit 2 --rate 50").0.exits(0);
    flags("hub.py", "-w broadcast --node-count 3 --time-limit 2 --rate 20").0.exits(0);
}

#[test]
#[ignore = "nightly"]
fn nodes_that_never_contact_each_other_stand_partitions() {
    let _turn = turn();
    let usual = "-w unique-ids --time-limit 3 --rate 200 --nemesis partition --availability total";
    for (kind, network) in [("uuid", "auto"), ("fraction", "proxy"), ("list", "auto")] {
        let more = format!("{usual} --node-count 3 --network {network} -- {kind}");
        let (said, results) = flags("ids.py", &more);
        said.exits(0).says("never contact each other").says(" -- ");
        assert!(said.out.trim_end().lines().any(|line| line.ends_with(&format!(" -- {kind}"))));
        let counts = &results["counts"]["generate"];
        assert!(counts["ok"].as_u64() > Some(100) && counts["info"] == 0, "{counts}");
    }
}

#[test]
fn logs_are_called_and_committed_as_there() {
    let _turn = turn();
    let usual = "-w kafka --node-count 1 --time-limit 2 --rate 300 --concurrency 2n";
    flags("log.py", usual).0.exits(0);
}

#[test]
fn an_answer_without_a_line_end_is_named() {
    let _turn = turn();
    let (said, _) = flags("no-newline.py", "-w echo --nodes n1 --time-limit 1");
    said.exits(255).says("text without a line end").says("init_ok");
}

#[test]
fn operations_that_fail_cost_availability() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let busy =
        r#"if n in (4, 8, 12, 16): r = {"type": "error", "code": 11, "in_reply_to": b["msg_id"]}"#;
    let run =
        |share: &str| nodes(dir.path(), &ECHO.replace("ODD", busy), &["--availability", share]);
    run("total").exits(1).says("unavailable").says("all must");
    run("0.5").exits(0);
    danso(dir.path(), &["check", "danso-runs/latest"]).exits(0);
}

#[test]
fn a_test_is_repeated_until_it_fails() {
    let _turn = turn();
    let usual = "-w unique-ids --nodes a,b --time-limit 1 --test-count 2 --log-stderr";
    let (said, _) = flags("ids.py", &format!("{usual} text"));
    said.exits(0).says("2 of 2 tests are valid").says("note: --log-stderr has no effect");
    let (said, _) = flags("ids.py", &format!("{usual} --seed 7 same"));
    said.exits(1).says("test 1 of 2, seed 7");
    assert!(!said.out.contains("test 2 of 2"), "{}", said.out);
}

#[test]
fn missing_software_is_reported_before_the_run() {
    let dir = tempfile::tempdir().unwrap();
    let file = project().join("docs/examples/maelstrom/echo.toml");
    let run = |set: &str| danso(dir.path(), &["run", file.to_str().unwrap(), "--set", set]);
    let requires = r#"target.requires=[{what="Ruby", check="false", install="get ruby"}]"#;
    run(requires).exits(254).says("Ruby is not installed");
    run("target.image=none.tar").exits(254).says("none.tar");
}

#[test]
#[ignore = "nightly"]
fn nodes_have_upgrades_hooks_and_actions() {
    let _turn = turn();
    let settings = [
        r#"target.upgrade=[{version="2", env={NEW="1"}}]"#,
        r#"target.hooks={leave="true", join="true"}"#,
        r#"actions={compact={run="run true"}}"#,
        r#"fault=[{kind="action", args={at=["200ms"], for="200ms"}},
            {kind="membership", args={mode="leave", at=["500ms"], for="300ms"}},
            {kind="upgrade", args={nodes="n1", at=["1s"], for="1s"}}]"#,
    ];
    let (said, results) = example("echo", None, &settings.map(|set| ["--set", set]).concat());
    said.exits(0);
    let faults = results["faults"].as_array().unwrap();
    assert_eq!(faults.iter().filter(|fault| fault["bit"] == true).count(), 3, "{faults:?}");
}
