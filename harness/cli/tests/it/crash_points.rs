//! Faults that begin at a point, and the sequences that follow them.

use std::path::Path;

use serde_json::Value;

use crate::harness::{Ran, danso, latest, project, results, turn};

/// Writes a test that extends one of the example store, with these faults.
fn store(dir: &Path, base: &str, faults: &[(&str, &str)]) {
    for name in ["store.py", "store.toml", "fixed.toml"] {
        std::fs::copy(project().join("docs/examples/crash").join(name), dir.join(name)).unwrap();
    }
    write(dir, &format!("extends = '{base}'\nload = {{ time = '120s' }}\n"), faults);
}

fn write(dir: &Path, head: &str, faults: &[(&str, &str)]) {
    let fault =
        |(kind, args): &(&str, &str)| format!("[[fault]]\nkind = '{kind}'\nargs = {{ {args} }}\n");
    let faults: String = faults.iter().map(fault).collect();
    std::fs::write(dir.join("t.toml"), format!("{head}{faults}")).unwrap();
}

fn run(dir: &Path) -> Ran {
    danso(dir, &["run", "t.toml", "--seed", "1"])
}

const AT_RENAME: (&str, &str) =
    ("kill", "point = 'rename snapshot.new', for = '100ms', ends-load = true");

#[test]
fn a_kill_between_two_calls_loses_data_unless_the_store_is_correct() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    store(dir.path(), "store.toml", &[AT_RENAME]);
    let lost = run(dir.path());
    lost.exits(1).says("lost-element");
    let results = results(&latest(dir.path()));
    let words = "n1 killed before `rename snapshot.new`, after `unlink log`";
    assert!(results["faults"][0]["effect"].as_str().unwrap().starts_with(words), "{results}");
    assert_eq!(lost.out.matches(words).count(), 2, "the anomaly and the fault: {}", lost.out);
    let page = std::fs::read_to_string(latest(dir.path()).join("report.html")).unwrap();
    assert!(page.contains(words));

    let missed = ("kill", "point = 'rename snapshot.tmp', armed-for = '10ms'");
    store(dir.path(), "fixed.toml", &[missed, AT_RENAME]);
    run(dir.path())
        .exits(2)
        .says("the closest name is `rename snapshot.new`")
        .says("recorded: `rename snapshot.new`, ");
    // One occurrence of a point is enough.
    let missed = ("kill", "point = 'rename snapshot.new', nth = 1000, armed-for = '10ms'");
    store(dir.path(), "fixed.toml", &[missed, AT_RENAME]);
    run(dir.path()).exits(0).says("not reached");
}

/// What a node of `calls.py` printed.
fn printed(run: &Path, node: &str) -> Vec<Value> {
    let text = std::fs::read_to_string(run.join("nodes").join(node).join("stdout.log")).unwrap();
    text.lines().map(|line| serde_json::from_str(line).expect(line)).collect()
}

#[test]
fn a_sequence_shows_inside_the_nodes() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let program = project().join("harness/cli/tests/it/programs/calls.py");
    let head = format!(
        "workload = 'unique-ids'\nload = {{ processes = 3, rate = 20, time = '120s' }}\n\
         [target]\nkind = 'process'\nnodes = 3\nready = 'GET http://{{addr}}/'\n\
         command = ['python3', '{}', '{{addr}}', '{{data}}', '{{id}}']\n\
         [client]\nkind = 'http'\nops.generate = {{ send = 'GET /', ok = {{ 200 = 'int' }} }}\n",
        program.display()
    );
    let faults = [
        ("stall", "point = 'fsync log', nodes = 'n1', hold = '1s', label = 'stall'"),
        (
            "fail-call",
            "after = 'stall', point = 'fsync log', nth = 2, errno = 'ENOSPC', for = '1ms', label = 'fail'",
        ),
        (
            "kill",
            "after = 'fail', when = 'finished', nodes = 'n2', for = '1ms', label = 'down', ends-load = true",
        ),
        (
            "kill",
            "after = 'down', when = 'injected', point = 'create opened', armed-for = '60s', for = '1ms', label = 'crash'",
        ),
        (
            "kill",
            "after = 'crash', when = 'injected', nodes = 'outside-quorum', until = 'crash', for = '1ms'",
        ),
    ];
    write(dir.path(), &head, &faults);
    run(dir.path()).exits(0).says("5 of 5 faults took effect");
    let run = latest(dir.path());
    let [n1, n2, n3] = ["n1", "n2", "n3"].map(|node| printed(&run, node));
    let is_stalled = |call: &&Value| call["took"].as_f64() >= Some(1.0) && call["errno"] == 0;
    let stalled = n1.iter().find(is_stalled).expect("a call was held, and then succeeded");
    assert!(stalled["beats"].as_u64() > Some(0), "the other thread continued: {stalled}");
    let errors = |lines: &[Value]| -> Vec<u64> {
        lines.iter().filter_map(|call| call["errno"].as_u64()).filter(|it| *it != 0).collect()
    };
    assert_eq!([&n1, &n2, &n3].map(|lines| errors(lines)), [vec![28], vec![], vec![]]);
    let times = |lines: &[Value], what: &str| -> Vec<f64> {
        lines
            .iter()
            .filter(|line| line[what] == true)
            .filter_map(|it| it["time"].as_f64())
            .collect()
    };
    let starts = [&n1, &n2, &n3].map(|lines| times(lines, "started").len());
    assert_eq!(starts, [2, 3, 1], "n3 is the quorum peer of n2");
    assert_eq!(times(&n2, "opened").len(), 2, "the call of its second start never returned");
    assert!(times(&n2, "opened")[1] < times(&n1, "started")[1], "n1 waited for n2");
}

#[test]
fn mistakes_name_their_line_and_their_fix() {
    let dir = tempfile::tempdir().unwrap();
    let head = "[target]\nkind = 'raft-kv'\n";
    for (kind, args, fix) in [
        ("kill", "point = 'fsnc log'", "did you mean `fsync`"),
        ("kill", "point = 7", "is not a point"),
        ("stal", "point = 'fsync log'", "did you mean `stall`"),
        ("stall", "for = '1s'", "needs a point"),
        ("fail-call", "point = 'fsync log', errno = 'EFUN'", "EIO, ENOSPC"),
        ("kill", "first-start = 'db *'", "needs a point on a file"),
        ("pause", "first-start = '*', point = 'write log'", "only with kill and power-failure"),
        ("kill", "first-start = '*', point = 'write log', every = '1s'", "remove every"),
        ("kill", "first-start = '*', point = 'write log', nodes = 'primaries'", "name nodes"),
        ("kill", "hold = '1s'", "hold needs a point"),
        ("kill", "point = 'fsync log', nth = 0", "from 1"),
        ("kill", "point = 'fsync log', on = 'leader'", "either on or point"),
        ("kill", "point = 'fsync log', delay = '1s'", "use hold"),
        ("kill", "point = 'fsync log', reached-by = 'n9'", "no n9"),
        ("kill", "nodes = 'others'", "needs a point"),
        ("kill", "after = 'crash'", "add label = \"crash\""),
        ("kill", "after = 'a', label = 'a'", "follows itself"),
        ("kill", "until = 'a', label = 'a'", "waits for this one"),
    ] {
        write(dir.path(), head, &[(kind, args)]);
        let said = danso(dir.path(), &["plan", "t.toml"]);
        said.exits(254).says(fix).says("t.toml:3");
    }
    danso(dir.path(), &["plan", "raft-kv", "--faults", "stall"]).exits(254).says("needs a point");
}

#[test]
fn a_plan_shows_points_and_repeats_follow_ups() {
    let dir = tempfile::tempdir().unwrap();
    let faults = [
        (
            "kill",
            "point = 'fdatasync wal/12.wal', nth = 2, hold = '50ms', at = ['1s', '4s'], label = 'a'",
        ),
        ("pause", "after = 'a', nodes = 'others', delay = '1s'"),
    ];
    write(dir.path(), "[target]\nkind = 'raft-kv'\n", &faults);
    danso(dir.path(), &["plan", "t.toml"])
        .exits(0)
        .says("F0 kill the node that reaches the point from 1.000 s, before `fsync wal/#.wal` (occurrence 2, armed for 3s, held for 50ms), for 2s [a#1]")
        .says("F3 pause all peers of the source of `a#2` from 4.000 s, 1s after `a#2` is ready,");
}

#[test]
#[ignore = "nightly"]
fn other_faults_begin_at_a_point() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    for (kind, args, code) in [
        // With this test's seed, the removal of the log reaches the disk.
        ("power-failure", "keep = '100%'", 1),
        ("crash-loop", "period = '10s'", 1),
        ("pause", "hold = '50ms'", 0),
        ("clock", "mode = 'bump', by = '1d'", 0),
        ("fail-call", "errno = 'EIO'", 1),
    ] {
        let args = format!("point = 'rename snapshot.new', for = '1s', ends-load = true, {args}");
        store(dir.path(), "store.toml", &[(kind, &args)]);
        run(dir.path()).exits(code).says("`rename snapshot.new`, after `unlink log`");
        store(dir.path(), "fixed.toml", &[(kind, &args)]);
        run(dir.path()).exits(0).says("1 of 1 faults took effect");
    }
}

#[test]
#[ignore = "nightly"]
fn shrinking_keeps_the_point() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let faults = [
        ("kill", "point = 'fsync log', for = '100ms', label = 'a'"),
        (
            "kill",
            "after = 'a', when = 'finished', point = 'rename snapshot.new', nth = 3, hold = '20ms', for = '100ms', label = 'b', ends-load = true",
        ),
        ("kill", "after = 'b', for = '100ms'"),
    ];
    store(dir.path(), "store.toml", &faults);
    run(dir.path()).exits(1);
    let folder = latest(dir.path());
    let args = ["shrink", folder.to_str().unwrap(), "--schedule", "--test", "small.toml"];
    danso(dir.path(), &[&args[..], &["--tries", "1", "--confirm", "1"]].concat()).exits(1);
    let small = std::fs::read_to_string(dir.path().join("small.toml")).unwrap();
    let faults: Vec<_> = small.lines().filter(|line| line.starts_with("args")).collect();
    assert_eq!(
        faults,
        ["args = { ends-load = true, for = \"100ms\", point = \"rename snapshot.new\" }"]
    );
    danso(dir.path(), &["run", "small.toml"]).exits(1).says("lost-element");
}
