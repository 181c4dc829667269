//! `--shard`, and `danso report` of many folders.

use serde_json::{Value, json};

use crate::harness::{project, shell, turn};

const TESTS: &str = r#"mkdir t; for name in a b c; do
    printf 'load = { time = "1s", rate = 50 }\nparams.mix = { read = 1, write = 1 }\n[target]\nkind = "noop"\n' > t/$name.toml
done"#;

#[test]
fn a_hunt_must_have_tried_a_crash_point_in_some_shard() {
    let dir = tempfile::tempdir().unwrap();
    for (is_tried, code) in [(false, 2), (true, 0)] {
        for index in [1, 2] {
            let hunt = serde_json::json!({
                "format": 1, "name": "db", "seed": index, "reproduce": "", "started": "", "took_ms": 30_000,
                "over": true, "verdict": "valid", "reason": "", "found": [],
                "shard": {"index": index, "count": 2, "fingerprint": 7},
                "tried_points": {"crash-points": is_tried && index == 2},
            });
            let folder = dir.path().join(index.to_string());
            std::fs::create_dir_all(&folder).unwrap();
            std::fs::write(folder.join("hunt.json"), hunt.to_string()).unwrap();
        }
        let merged = shell(dir.path(), "$DANSO report 1 2");
        assert_eq!(merged.exits(code).out.contains("--budget 90s"), !is_tried);
    }
}

#[test]
fn only_a_whole_suite_passes() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let run = |script: &str| shell(dir.path(), script);
    run(TESTS).exits(0);
    run("$DANSO suite t --shard 1/2 --out 1").exits(0).says("2 passed");
    run("mkdir other; cp -r t other/u; cd other; $DANSO suite u --shard 2/2 --out ../2")
        .exits(0)
        .says("1 passed");
    run("$DANSO report 1 2/latest --junit junit.xml").exits(0).says("3 passed");
    assert_eq!(run("grep -c '<testcase' junit.xml").out, "3\n");
    let links = r#"cd danso-report; ls $(grep -o '[^"]*/report.html' index.html | sort -u)"#;
    assert_eq!(run(links).exits(0).out.lines().count(), 3);
    run("$DANSO report .").exits(0).says("3 passed");
    run("$DANSO report 1 2 --out t").exits(254).says("it has other files");

    run("$DANSO report 1").exits(2).says("missing: `2/2`");
    run("grep '<error' danso-report/junit.xml").exits(0);
    run("$DANSO report 1 2 lost").exits(2).says("is a shard missing");
    run("cp -rL 2/latest copy; $DANSO report 1 2 copy").exits(2).says("more than once");
    run(r#"cp -r copy old; sed -i 's/"started": *"..../"started": "2020/' old/suite.json; $DANSO report 1 old"#).exits(2).says("they began at 2020");
    run(r#"sed -i 's/"ended"/"running"/' copy/suite.json; $DANSO report 1 copy"#)
        .exits(2)
        .says("did not finish");
    run("truncate -s 50 copy/suite.json; $DANSO report 1 copy")
        .exits(2)
        .says("run that shard again");
    run("sed -i s/50/60/ t/a.toml; $DANSO suite t --shard 2/2 --out changed").exits(0);
    run("$DANSO report 1 changed").exits(2).says("do not match");
    run("$DANSO suite t --shard 0/2").exits(254).says("from 1 to N");
}

#[test]
fn each_finding_of_the_shards_is_reported_once() {
    let dir = tempfile::tempdir().unwrap();
    let shard = |index: u32, causes: &[Option<&str>], over: bool| {
        let folder = dir.path().join(index.to_string());
        std::fs::create_dir_all(folder.join("tests")).unwrap();
        let found = |cause: &Option<&str>| -> Value {
            let test = format!("{}-{index}.toml", cause.unwrap_or("any"));
            std::fs::write(folder.join("tests").join(&test), "").unwrap();
            json!({"anomalies": ["lost-write"], "cause": cause, "reason": "<b>lost", "recurs": "", "reproduce": "", "test": format!("t/{test}")})
        };
        let hunt = json!({
            "format": 1, "name": "db", "seed": index, "reproduce": "", "started": "", "took_ms": 1,
            "over": over, "verdict": if causes.is_empty() { "valid" } else { "invalid" }, "reason": "",
            "shard": {"index": index, "count": 2, "fingerprint": 7},
            "found": Vec::from_iter(causes.iter().map(found)),
        });
        std::fs::write(folder.join("hunt.json"), hunt.to_string()).unwrap();
    };
    let run = |script: &str| shell(dir.path(), script);
    shard(1, &[None, Some("a")], true);
    shard(2, &[Some("a"), Some("b")], true);
    run("$DANSO report 1 2").exits(1).says("2 failed");
    assert_eq!(run("ls danso-report/tests/t").out, "a-1.toml\nb-2.toml\n");
    run("grep -F '<b>lost' danso-report/index.html").exits(1);
    shard(1, &[], true);
    for (over, code) in [(false, 2), (true, 0)] {
        shard(2, &[], over);
        run("$DANSO report 1 2").exits(code);
    }
    assert!(!dir.path().join("danso-report/tests").exists());

    shard(2, &[Some("a"), Some("b")], true);
    run("$DANSO report 1 2").exits(1);
    run("cd danso-report/tests; echo mine > own.toml; echo '# changed' >> t/b-2.toml").exits(0);
    run("$DANSO report 1 2").says("b-2.toml is in the way");
    shard(2, &[], true);
    run("$DANSO report 1 2").exits(0);
    assert_eq!(run("cd danso-report/tests; ls own.toml t/*").out, "own.toml\nt/b-2.toml\n");
}

#[test]
fn nothing_is_started_for_a_test_that_does_not_run() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let run = |script: &str| shell(dir.path(), &format!("PATH=$PWD:$PATH; {script}"));
    run(TESTS).exits(0);
    run(&format!("cp -r '{}/docs/examples/ssh' t/ssh", project().display())).exits(0);
    run(r#"printf '#!/bin/sh\ntouch %s/started; exit 255\n' "$PWD" > ssh; chmod +x ssh"#).exits(0);
    run("$DANSO suite t --list").exits(0).says("ssh/hosts");
    run("mv t/a.toml t/a1.toml; $DANSO suite t --filter a1").exits(0).says("1 passed");
    run("$DANSO suite t --shard 2/100").exits(0).says("1 passed");
    assert!(!dir.path().join("started").exists());
    run("$DANSO suite t --filter hosts").exits(254);
    assert!(dir.path().join("started").exists());
}
