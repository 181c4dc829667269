//! Bad usage: one clear line, exit 254; and commands that need no cluster.

use crate::harness::{DANSO, danso, project, shell};

#[track_caller]
fn refused(args: &[&str], say: &[&str]) {
    let dir = tempfile::tempdir().unwrap();
    let said = danso(dir.path(), args);
    said.exits(254);
    for text in say {
        said.says(text);
    }
    assert!(!said.err.contains("panicked"), "{}", said.err);
    assert!(!dir.path().join("danso-runs").exists(), "nothing has started");
}

#[test]
fn unknown_names_are_refused_with_the_nearest() {
    refused(&["run", "raft-vk"], &["no target `raft-vk`", "raft-kv"]);
    refused(&["run", "raft-kv", "--workload", "registre"], &["no workload", "register"]);
    refused(&["run", "raft-kv", "--faults", "partitoin"], &["no fault", "partition"]);
    refused(&["run", "raft-kv", "--bug", "stale-raed"], &["stale-read"]);
    refused(&["run", "raft-kv", "--network", "wifi"], &["wifi", "switch"]);
    refused(&["check", "x.jsonl", "--model", "registr"], &["no model", "register"]);
    refused(&["node", "mysql"], &["no target"]);
}

#[test]
fn bad_flags_are_254_not_2() {
    refused(&["run", "raft-kv", "--frobnicate"], &["--frobnicate"]);
    refused(&["frobnicate"], &["frobnicate"]);
    refused(&[], &["Usage"]);
    refused(&["run"], &["Usage"]);
    refused(&["run", "raft-kv", "--seed", "x"], &["--seed"]);
    refused(&["run", "raft-kv", "--time", "20"], &["write 30s"]);
    refused(&["run", "raft-kv", "--time", "0s"], &["tests nothing"]);
    refused(&["run", "raft-kv", "--set", "params.kesy=4"], &["kesy", "keys"]);
    refused(&["run", "raft-kv", "--set", "options.hartbeat=4"], &["hartbeat"]);
    refused(&["run", "raft-kv", "--timeout", "soon"], &["--timeout"]);
    refused(&["run", "raft-kv", "--memory", "much"], &["--memory"]);
    refused(&["node", "raft-kv"], &["--id is missing"]);
    refused(&["node", "probe", "--id", "n1"], &["is missing"]);
    refused(&["node", "maelstrom"], &["is missing"]);
}

#[test]
fn impossible_sizes_are_refused() {
    refused(&["run", "raft-kv", "--nodes", "4"], &["3, 5, 7", "not with 4"]);
    refused(&["run", "raft-kv", "--nodes", "0"], &["not with 0"]);
    refused(&["run", "raft-kv", "--processes", "0"], &["0 processes"]);
    refused(&["run", "raft-kv", "--time", "100ms", "--faults", "kill"], &["too short"]);
    refused(
        &["run", "raft-kv", "--network", "none", "--faults", "partition"],
        &["`cut`", "switch"],
    );
}

#[test]
fn an_unwritable_folder_is_refused_before_anything_starts() {
    let dir = tempfile::tempdir().unwrap();
    let said = danso(dir.path(), &["run", "raft-kv", "--out", "/dev/null/here"]);
    said.exits(254).says("--out /dev/null/here");
}

#[test]
fn help_and_version_are_success() {
    let dir = tempfile::tempdir().unwrap();
    for args in [&["--help"][..], &["--version"], &["run", "--help"], &["help", "check"]] {
        danso(dir.path(), args).exits(0);
    }
    danso(dir.path(), &["run", "--help"]).says("Examples:").says("danso run raft-kv --bug");
    danso(dir.path(), &["--help"]).says("254 bad usage");
}

#[test]
fn what_there_is_can_be_listed() {
    let dir = tempfile::tempdir().unwrap();
    let list = |what| danso(dir.path(), &["list", what, "--details"]);
    list("targets").exits(0).says("raft-kv").says("--bug stale-read");
    list("workloads").exits(0).says("register").says("params.keys");
    list("faults").exits(0).says("partition").says("majorities-ring").says("on");
    list("checkers").exits(0).says("linearizable").says("coverage").says("recovery");
    let checkers = list("checkers");
    checkers.exits(0).says("the same total, and no account is overdrawn");
    let workloads = list("workloads");
    workloads.says("targets: raft-kv").says("targets: your own").says("anomalies: stale-read");
    let models = list("models");
    models.exits(0);
    // Long lines are wrapped.
    let unwrapped = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let text = unwrapped(&models.out);
    for spec in danso_checkers::CHECKERS {
        assert!(models.out.lines().any(|line| line.starts_with(&format!("{} ", spec.name))));
        assert!(
            text.contains(&unwrapped(&format!("{} {}", spec.name, spec.about))),
            "{}",
            spec.name
        );
        for param in spec.params {
            models.says(&format!("--param {}=", param.name));
            assert!(text.contains(&unwrapped(param.about)), "{} {}", spec.name, param.name);
        }
    }
    let targets = danso(dir.path(), &["list", "targets"]);
    let lines = targets.exits(0).out.lines().filter(|line| line.starts_with("raft-kv "));
    assert_eq!(lines.count(), 1);
    assert!(!targets.out.contains("--bug"), "one line for each");
    let one = danso(dir.path(), &["list", "raft-kv"]);
    one.exits(0).says("target raft-kv: ").says("--bug stale-read");
    assert!(!one.out.contains("quorum-kv"));
    danso(dir.path(), &["list", "register"])
        .exits(0)
        .says("workload register")
        .says("model register");
    danso(dir.path(), &["list"]).exits(0).says("danso list targets").says("danso list models");
    refused(&["list", "raft-vk"], &["did you mean `raft-kv`"]);
    refused(&["list", "faults", "kil"], &["no fault `kil`", "kill"]);
    danso(dir.path(), &["doctor"]).exits(0).says("proxy");
    danso(dir.path(), &["doctor", "--clean"]).exits(0);
}

#[test]
fn lists_fit_100_columns() {
    let lists =
        ["targets", "workloads", "faults", "checkers", "models"].map(|list| [list, "--details"]);
    for args in lists.iter().chain(&[["raft-kv", "postgres-txn"], ["register", "kill"]]) {
        let listed = danso(&project(), &[&["list"], &args[..]].concat());
        for line in listed.exits(0).out.lines() {
            assert!(line.chars().count() <= 100, "{args:?}: {line}");
        }
    }
}

#[test]
fn tests_are_listed_by_system_with_their_verdict_and_what_they_check() {
    let listed = danso(&project(), &["list", "targets"]).out;
    let mut abouts = std::collections::BTreeSet::new();
    for file in std::fs::read_dir(project().join("targets/external")).unwrap() {
        let file = file.unwrap().file_name().into_string().unwrap();
        let Some(name) = file.strip_suffix(".toml") else { continue };
        let system = name.split('-').next().unwrap();
        let group = listed.split("\n\n").find(|group| group.starts_with(&format!("{system}, ")));
        let row = group.unwrap().lines().find_map(|line| line.strip_prefix(&format!("{name} ")));
        let (verdict, about) = row.unwrap().trim().split_once(' ').unwrap();
        let text = std::fs::read_to_string(project().join("targets/external").join(&file)).unwrap();
        let test: toml::Table = toml::from_str(&text).unwrap();
        let expected = test.get("expect").and_then(|expect| expect.get("verdict")?.as_str());
        assert_eq!(verdict, expected.unwrap_or("valid"), "{name}");
        assert!(
            text.starts_with(&format!("# {}\n", about.trim())),
            "{name}: shorten its first line"
        );
        assert!(abouts.insert((system.to_owned(), about.trim())), "{name} repeats `{about}`");
    }
    assert!(abouts.len() > 30, "{abouts:?}");
}

#[test]
fn the_help_groups_options_by_subject() {
    let help = |command| danso(&project(), &[command, "--help"]).out;
    let check = help("check");
    let (options, _) = check.split_once("\nExamples:\n").unwrap();
    let (general, transactions) = options.split_once("\nTransactions:\n").unwrap();
    assert!(transactions.contains("--consistency") && transactions.contains("--wfr-keys"));
    for option in ["--model", "--format", "--merge", "--json", "--timeout"] {
        assert!(general.contains(option) && !transactions.contains(option), "{option}");
    }
    // `danso shrink` rejects transactions.
    assert!(!help("shrink").contains("Transactions:"));
}

#[test]
fn errors_name_the_option_that_was_typed() {
    let plan = ["plan", "raft-kv"];
    refused(&[&plan[..], &["--param", "keys=x"]].concat(), &["--param keys: register: "]);
    refused(&[&plan[..], &["--param", "kesy"]].concat(), &["--param kesy: write name=value"]);
    refused(&[&plan[..], &["--set", "params.keys=x"]].concat(), &["--set params.keys: register"]);
    refused(&[&plan[..], &["--set", "keys=4"]].concat(), &["--set keys=4: write params.keys=4"]);
    refused(&[&plan[..], &["--set", "reads=lease"]].concat(), &["write options.reads=lease"]);
    let txns = ["plan", "shard-kv", "--consistency"];
    refused(&[&txns[..], &["serialisable"]].concat(), &["--consistency: ", "`serializable`?"]);
    danso(&project(), &[&txns[..], &["snapshot isolation"]].concat()).exits(0);
}

#[test]
fn kinds_of_targets_need_a_test_file() {
    for (kind, page) in [
        ("process", "testing-your-system"),
        ("compose", "compose"),
        ("ssh", "ssh"),
        ("kubernetes", "kubernetes"),
        ("maelstrom", "maelstrom"),
    ] {
        let help = format!("danso help {page}");
        refused(&["plan", kind], &["needs a test file", "danso new target", &help]);
        danso(&project(), &["help", page]).exits(0);
    }
}

#[test]
fn expected_anomalies_must_be_known() {
    let plan = |workload: &str, anomaly: &str| {
        let anomaly = format!("expect.anomaly={anomaly}");
        let set = ["--set", "expect.verdict=invalid", "--set", &anomaly];
        danso(
            &project(),
            &[&["plan", "raft-kv", "--json", "--workload", workload], &set[..]].concat(),
        )
    };
    let place =
        "--set expect.anomaly: there is no anomaly `stale-raed`; did you mean `stale-read`?";
    plan("register", "stale-raed").exits(254).says(place);
    plan("register", "lost-message").exits(254).says("no checker of register reports");
    // A suite has one list for all of its workloads.
    plan("register", "lost-message,stale-read").exits(0);
    plan("register", "node-crashed").exits(0);
    // Other tools have other names.
    plan("txn-list-append", "g-single-item").exits(0).says("\"G-single\"");
    let file =
        "[target]\nkind = \"raft-kv\"\n[expect]\nanomaly = [\"lost-write\", \"stael-read\"]\n";
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("t.toml"), file).unwrap();
    danso(dir.path(), &["plan", "t.toml"]).exits(254).says("t.toml:4:26: ").says("`stale-read`");
}

#[test]
fn isolation_levels_are_required_by_flag_or_parameter() {
    let check = |more: &[&str]| {
        let usual = ["check", "docs/examples/histories/write-skew.edn", "--model", "list-append"];
        danso(&project(), &[&usual, more].concat())
    };
    let border = "Ruled out: repeatable-read (G2-item), and every stronger level.";
    check(&[]).exits(1).says("G2-item").says(border).says("Strongest possible: ");
    for flag in ["--consistency", "--consistency-models"] {
        check(&[flag, "snapshot-isolation"]).exits(0).says(border);
    }
    check(&["--param", "consistency=snapshot-isolation"]).exits(0);
    check(&["--consistency", "none", "--anomalies", "G2-item"]).exits(1);
    check(&["--consistency", "snapshot"]).exits(0);
    check(&["--consistency", "snap"]).exits(254).says("snapshot-isolation");
    let run = |level| {
        let param = format!("consistency={level}");
        let usual = ["plan", "raft-kv", "--workload", "txn-list-append", "--param"];
        danso(&project(), &[&usual[..], &[&param]].concat())
    };
    run("snapshot-isolation").exits(0);
    run("snap").exits(254).says("snapshot-isolation");
}

#[test]
fn the_same_seed_gives_the_same_plan() {
    let dir = tempfile::tempdir().unwrap();
    let plan = |seed| danso(dir.path(), &["plan", "raft-kv", "--seed", seed, "--json"]);
    let (a, b, c) = (plan("7"), plan("7"), plan("8"));
    a.exits(0);
    assert_eq!(a.out, b.out);
    assert_ne!(a.out, c.out);
    assert!(a.out.starts_with("{\n  \"format\": 2"));
    let drawn = danso(dir.path(), &["plan", "raft-kv"]);
    drawn.exits(0).says("seed ");
}

#[test]
fn mistakes_in_a_test_file_name_their_place() {
    let dir = tempfile::tempdir().unwrap();
    let refused = |text: &str, say: &[&str]| {
        std::fs::write(dir.path().join("t.toml"), text).unwrap();
        let said = danso(dir.path(), &["run", "t.toml"]);
        said.exits(254);
        for text in say {
            said.says(text);
        }
    };
    let target = "[target]\nkind = \"raft-kv\"\n";
    refused(&format!("{target}nods = 3\n"), &["t.toml:3:1", "nods"]);
    refused("[target]\nkind = \"raft\"\n", &["t.toml:2:8", "raft-kv"]);
    refused(&format!("workload = \"x\"\n{target}"), &["t.toml:1:12", "register"]);
    refused(&format!("{target}[[fault]]\nkind = \"kil\"\n"), &["t.toml:3:1", "kill"]);
    refused(
        &format!("{target}[[fault]]\nkind = \"kill\"\nargs = {{ evry = \"3s\" }}\n"),
        &["t.toml:3:1", "no argument `evry`", "every"],
    );
    refused(
        &format!("{target}[[fault]]\nkind = \"kill\"\nargs = {{ every = \"300s\" }}\n"),
        &["t.toml:3:1", "no window"],
    );
    let said = danso(dir.path(), &["run", "missing.toml"]);
    said.exits(254).says("missing.toml");
}

#[test]
fn a_parameter_of_target_and_workload_has_one_value() {
    let dir = tempfile::tempdir().unwrap();
    let plan = |sets: &[&str]| {
        let sets = sets.iter().flat_map(|set| ["--set", set]);
        let args: Vec<&str> =
            ["plan", "two-phase", "--faults", "none"].into_iter().chain(sets).collect();
        danso(dir.path(), &args)
    };
    plan(&["params.accounts=5"]).exits(0);
    plan(&["params.total=90", "options.total=90"]).exits(0);
    plan(&["params.total=90", "options.total=80"]).exits(254).says("give one of them");
}

#[test]
fn every_shipped_test_file_can_be_planned() {
    for path in crate::canaries::files().into_iter().map(|canary| canary.path) {
        danso(&project(), &["plan", path.to_str().unwrap(), "--seed", "1"]).exits(0);
    }
}

#[test]
fn histories_from_anywhere_are_judged_or_refused_with_their_place() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("h.jsonl");
    let line = |process: u32, kind: &str, f: &str, value: &str, time: u32| {
        format!(
            "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value},\"time\":{time}}}\n"
        )
    };
    let write = line(0, "invoke", "write", "1", 1) + &line(0, "ok", "write", "null", 2);
    let good =
        write.clone() + &line(1, "invoke", "read", "null", 3) + &line(1, "ok", "read", "1", 4);
    let bad = write + &line(1, "invoke", "read", "null", 3) + &line(1, "ok", "read", "null", 4);
    let check = |text: &str, more: &[&str]| {
        std::fs::write(&path, text).unwrap();
        let mut args = vec!["check", "h.jsonl", "--model", "register"];
        args.extend(more);
        danso(dir.path(), &args)
    };
    check(&good, &[]).exits(0);
    check(&bad, &[]).exits(1).says("stale-read");
    check(&bad, &["--report", "r.html"]).exits(1);
    assert!(std::fs::read_to_string(dir.path().join("r.html")).unwrap().contains("stale-read"));
    let json = check(&bad, &["--json"]);
    let json: serde_json::Value = serde_json::from_str(&json.out).unwrap();
    assert_eq!(json["verdict"], "invalid");
    check(&line(1, "invoke", "read", "null", 3).repeat(2), &[])
        .exits(254)
        .says("h.jsonl:2:")
        .says("still open");
    check("{\"process\":0,", &[]).exits(254).says("h.jsonl:1:");
    check("", &[]).exits(2).says("no operation");
    std::fs::write(&path, &good).unwrap();
    danso(dir.path(), &["check", "h.jsonl"]).exits(254).says("--model");
    danso(dir.path(), &["check", "none.jsonl", "--model", "register"])
        .exits(254)
        .says("none.jsonl");
    std::fs::write(dir.path().join("b.jsonl"), &bad).unwrap();
    let many = ["check", "h.jsonl", "none.jsonl", "b.jsonl", "--model", "register"];
    danso(dir.path(), &many).exits(254).says("stale-read").says("none.jsonl");
    let two = ["h.jsonl", "b.jsonl", "--model", "register"];
    danso(dir.path(), &[&["check"], &two[..]].concat()).exits(1).says("--merge reads the files");
    danso(dir.path(), &[&["shrink"], &two[..]].concat()).exits(254).says("add --merge");
}

#[test]
fn histories_of_transactions_lead_to_their_model() {
    let check = |args: &[&str]| danso(&project(), &[&["check"], args].concat());
    let txns = "docs/examples/histories/write-skew.edn";
    check(&[txns]).exits(254).says("--model is missing: add --model list-append");
    check(&["docs/examples/histories/stale-read.edn"]).exits(254).says("register, cas-register");
    // The command line of elle-cli.
    let elle = ["--consistency-models", "snapshot-isolation", "--cycle-search-timeout", "1000"];
    let elle = [&[txns, "--model", "list-append", "--verbose", "--directory", "out"], &elle[..]];
    let checked = check(&elle.concat());
    checked.exits(0).says("--directory has no effect; --report FILE.html");
    assert!(!checked.err.contains("--verbose has no effect"), "{}", checked.err);
    check(&[txns, "--model", "list-append", "--consistency", "Repeatable Read"]).exits(1);
    // A folder of Jepsen's store, and any other one.
    let store = tempfile::tempdir().unwrap();
    std::fs::copy(project().join(txns), store.path().join("history.edn")).unwrap();
    let folder = store.path().to_string_lossy().into_owned();
    let report = |path| danso(&project(), &["report", path]);
    report("nowhere").exits(254).says("No such file");
    report(txns).exits(254).says("danso check docs/examples/histories/write-skew.edn --report");
    check(&[&folder, "--model", "list-append"]).exits(1).says("history.edn");
    report(&folder).exits(254).says("not a run folder").says("did you mean").says("history.edn");
    check(&["docs/examples/histories", "--model", "list-append"]).exits(254).says("--merge");
}

#[test]
fn an_initial_value_that_would_be_ignored_is_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let txn = |kind: &str, read: &str| {
        format!(
            "{{\"process\":0,\"type\":\"{kind}\",\"f\":\"txn\",\"value\":[[\"r\",\"x\",{read}],[\"append\",\"x\",2]]}}\n"
        )
    };
    std::fs::write(dir.path().join("h.jsonl"), txn("invoke", "null") + &txn("ok", "[1]")).unwrap();
    let check = ["check", "h.jsonl", "--model", "list-append"];
    danso(dir.path(), &check).exits(1).says("invented-value");
    danso(dir.path(), &[&check[..], &["--initial", "{\"x\":[1]}"]].concat())
        .exits(254)
        .says("reads return nil or an empty list before the first write");
}

#[test]
fn accounts_are_checked_by_name() {
    let check = |file: &str, args: &[&str]| {
        let mut all = vec!["check", file];
        all.extend(args);
        danso(&project(), &all)
    };
    check("docs/examples/histories/set-replicas.jsonl", &["--model", "set"])
        .exits(1)
        .says("the final read of n3")
        .says("lost-element")
        .says("divergence");
    check("docs/examples/histories/set-full.edn", &["--model", "set-full"])
        .exits(1)
        .says("duplicate-element")
        .says("add of 3 (#6) was acknowledged");
    // The initial balance is unknown, and two snapshots disagree.
    check("docs/examples/histories/bank.edn", &["--model", "bank"]).exits(1).says("wrong-total");
    let total = ["--model", "bank", "--initial", r#"{"0": 10, "1": 10}"#];
    check("docs/examples/histories/bank.edn", &total)
        .exits(1)
        .says("p1's read (#1)")
        .says("add up to 16");
    check(
        "docs/examples/histories/bank.edn",
        &["--model", "lin-bank", "--initial", r#"{"0": 10, "1": 10}"#],
    )
    .exits(1);
    check("docs/examples/histories/long-fork.edn", &["--model", "long-fork"])
        .exits(1)
        .says("long-fork");
    let leased = |lease| {
        check("docs/examples/histories/lock.jsonl", &["--model", "lock", "--initial", lease])
    };
    leased("10000000").exits(1).says("stale-holder-accepted");
    leased("12000000").exits(1).says("two-holders").says("stale-holder-accepted");
    check("docs/examples/histories/queue.jsonl", &["--model", "set"])
        .exits(2)
        .says("unknown operations");
}

#[test]
fn a_closed_pipe_is_not_a_defect() {
    let dir = tempfile::tempdir().unwrap();
    let check = format!(
        "{DANSO} check {}",
        project().join("docs/examples/histories/queue.jsonl").display()
    );
    // The reader has ended before danso starts.
    let said =
        shell(dir.path(), &format!("exec 3> >(true); wait $!; {check} --model queue >&3 || exit"));
    said.exits(141);
    assert!(!said.err.contains("panicked"), "{}", said.err);
}

#[test]
fn output_that_cannot_be_written_is_reported_and_not_a_verdict() {
    let dir = tempfile::tempdir().unwrap();
    let check = format!(
        "{DANSO} check {}",
        project().join("docs/examples/histories/queue.jsonl").display()
    );
    let said = shell(dir.path(), &format!("{check} --model queue > /dev/full"));
    assert_eq!(said.code, Some(255), "{}", said.err);
    assert!(said.err.contains("free some space"), "{}", said.err);
    assert!(!said.err.contains("panicked"), "{}", said.err);
}
