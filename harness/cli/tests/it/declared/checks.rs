//! `[[check]]`, `expect.logs-lack` and `expect.assertions`.

use danso_testing::wait::until;

use super::{read, scripted};
use crate::harness::{danso, latest, results, shell, start, turn};
use crate::killed::processes;
use crate::lab::{Lab, hosts_turn};

/// A node that writes an assertion as the SDKs do, with `$KIND` and `$HOLDS`, and logs `$LINE`
/// after `$PADDING` bytes.
const NODE: &str = r#"
    [target]
    kind = "process"
    nodes = 1
    ready = "run test -e {data}/ready"
    ready-timeout = "100s"
    logs = ["{data}/app.log"]
    env = { KIND = "sometimes", HOLDS = "false", LINE = "fine", PADDING = 0 }
    command = ["sh", "-c", """
        printf '{"antithesis_assert": {"hit": true, "must_hit": true, "condition": %s,
            "assert_type": "%s", "message": "a <b>claim</b>"}}' $HOLDS $KIND |
            tr -d '\\n' >$ANTITHESIS_SDK_LOCAL_OUTPUT
        yes $(printf %04000d 0) | head -c $PADDING
        echo; echo "$LINE"; echo "in a file: $LINE" >app.log.1
        echo "thread 'main' panicked at lib.rs:1:1:" >&2
        touch ready; exec sleep 600"""]
    [expect]
    logs-lack = ["cor+upt"]
    assertions = true
"#;

#[test]
fn a_system_that_reports_nothing_wrong_is_valid() {
    let _turn = turn();
    let checks = r#"
        [[check]]
        name = "history"
        run = "grep -c '\"f\":\"phase\",\"value\":\"end\"' $DANSO_HISTORY; setsid sleep 600 &"
        want = 1
        [[check]]
        run = "test -e ids.sh && test -e {data}/ready && test {node:1.id} = 1"
    "#;
    let dir = scripted(&format!("{NODE}{checks}"));
    danso(dir.path(), &["run", "t.toml"]).exits(2).says("add waive = [\"panics\"] to [expect]");
    let said = danso(dir.path(), &["run", "t.toml", "--set", "expect.waive=panics"]);
    said.exits(0).says("the checks `history`, `check 2` hold").says("waived: panics");
    said.says("never held: `a <b>claim</b>`");
    assert_eq!(processes(dir.path().to_str().unwrap()), [] as [std::path::PathBuf; 0]);
    let report = read(latest(dir.path()).join("report.html"));
    for text in ["Panics and failures of sanitizers", "that never held", "<h3>Checks</h3>"] {
        assert!(report.contains(text), "{text}");
    }
    assert!(!report.contains("<b>claim"));
}

#[test]
fn what_a_system_reports_is_an_anomaly_also_in_the_stored_run() {
    let _turn = turn();
    let checks = r#"
        [[check]]
        name = "no rows"
        run = "touch ran; echo row of {env:DANSO_TEST_SECRET}"
        want = ""
        [[check]]
        name = "fails"
        run = "exit 2"
        [[check]]
        name = "hangs"
        run = "sleep 600 | cat"
        timeout = "10ms"
    "#;
    let dir = scripted(&format!("{NODE}{checks}"));
    let said = shell(
        dir.path(),
        "DANSO_TEST_SECRET=hunter2-hunter2 $DANSO run t.toml --set target.env.KIND=always \
         --set target.env.LINE=corrupt",
    );
    said.exits(1).says("it printed `row of {env:DANSO_TEST_SECRET}`, but should print nothing");
    said.says("n1 wrote `corrupt` to stdout at").says("(2 lines of all nodes match)");
    said.says("the assertion `a <b>claim</b>` (always) was false on n1");
    let run = latest(dir.path());
    let findings = results(&run)["checkers"].clone();
    for text in ["`fails` could not run: it failed with exit status 2", "did not end within 10"] {
        assert!(findings.to_string().contains(text), "{findings}");
    }
    shell(&run, "grep -r hunter2 .").exits(1);
    std::fs::remove_file(dir.path().join("ran")).unwrap();
    let again = danso(dir.path(), &["check", run.to_str().unwrap(), "--json"]);
    let again: serde_json::Value = serde_json::from_str(&again.exits(1).out).unwrap();
    assert_eq!(again["checkers"], findings);
    assert!(!dir.path().join("ran").exists());
}

#[test]
fn a_check_ends_with_a_killed_controller_and_counts_as_never_run() {
    let _turn = turn();
    let check = "[[check]]\nrun = 'setsid sleep 600 & touch began; sleep 600 | cat'";
    let dir = scripted(&format!("{NODE}{check}"));
    let mut controller = start(dir.path(), &["run", "t.toml"]);
    until("the check begins", || dir.path().join("began").exists());
    controller.kill().unwrap();
    controller.wait().unwrap();
    until("all processes end", || processes(dir.path().to_str().unwrap()).is_empty());
    let said = danso(dir.path(), &["check", "danso-runs/latest"]);
    said.exits(2).says("the check `check 1` never ran").says("before its logs were searched");
}

#[test]
fn mistakes_name_their_line() {
    let external = "[target]\nkind = 'external'\naddresses = ['127.0.0.1:1']\n";
    let bundled = "[target]\nkind = 'raft-kv'\n";
    for (text, place, fix) in [
        (format!("{bundled}[[check]]\nrun = 'x'\nwnat = ''"), ":5:1", "`want`"),
        (format!("{bundled}[[check]]\nrun = 'x {{db:1.ip}}'"), ":4:7", "no `{db:1.ip}`"),
        (format!("{bundled}[[check]]\nsql = 'select 1'"), ":4:7", "add client ="),
        (format!("{bundled}[expect]\nlogs-lack = ['a', 'b(']"), ":4:19", r"write 'b\('"),
        (
            format!(
                "workload = 'unique-ids'\nexpect.assertions = true\n{external}\
                     [client]\nkind = 'command'\ncommand = ['cat']"
            ),
            ":2:21",
            "only of nodes that it starts",
        ),
    ] {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("t.toml"), text).unwrap();
        danso(dir.path(), &["plan", "t.toml"]).exits(254).says(&format!("t.toml{place}")).says(fix);
    }
}

#[test]
#[ignore = "nightly"]
fn a_sometimes_that_held_in_no_run_makes_a_hunt_unknown() {
    let _turn = turn();
    let dir = scripted(NODE);
    let hunt = ["hunt", "t.toml", "--budget", "1s", "--faults", "pause", "--time", "6s"];
    danso(dir.path(), &hunt).exits(2).says("held in no run: `a <b>claim</b>`");
    danso(dir.path(), &[&hunt[..], &["--set", "target.env.HOLDS=true"]].concat()).exits(0);
}

#[test]
#[ignore = "nightly"]
fn the_smallest_test_keeps_the_checks() {
    let _turn = turn();
    let dir = scripted(&format!("{NODE}[[check]]\nname = 'never'\nrun = 'exit 1'"));
    danso(dir.path(), &["run", "t.toml"]).exits(1);
    let flags = ["--schedule", "--tries", "1", "--confirm", "1", "--test", "small.toml"];
    danso(dir.path(), &[&["shrink", "danso-runs/latest"], &flags[..]].concat())
        .exits(1)
        .says("test file");
    let violations = ["--set=target.env.KIND=always", "--set=target.env.LINE=corrupt"];
    danso(dir.path(), &[&["run", "small.toml"], &violations[..]].concat())
        .exits(1)
        .says("log-matched")
        .says("assertion-violated");
    danso(dir.path(), &["run", "small.toml"]).exits(1).says("the check `never` is violated");
}

#[test]
#[ignore = "nightly"]
fn a_line_beyond_the_stored_output_is_found() {
    let _turn = turn();
    let dir =
        scripted(&NODE.replace("app.log.1", "other").replace("PADDING = 0", "PADDING = 17000000"));
    // A shorter line could still fit below the limit.
    let line = format!("target.env.LINE=corrupt{}", "!".repeat(5_000));
    let said = danso(dir.path(), &["run", "t.toml", "--set", &line]);
    said.exits(1).says("n1 wrote `corrupt!").says("to stdout at");
    assert!(!read(latest(dir.path()).join("nodes/n1/stdout.log")).contains("corrupt"));
}

#[test]
#[ignore = "nightly"]
fn the_logs_and_assertions_of_other_hosts_are_read() {
    let _turn = hosts_turn();
    let Some(lab) = Lab::new(1) else { return };
    let target = "kind = 'ssh'\nhosts = ['root@10.0.0.1']\nssh = ['-F', 'ssh_config']";
    let node = NODE.replace("kind = \"process\"", target).replace("echo; echo \"$LINE\";", "");
    let dir = scripted(&format!("{node}[[check]]\nrun = 'echo {{ip}}'\nwant = '10.0.0.1'"));
    let run = format!("danso run {}", dir.path().join("t.toml").display());
    lab.here(&run).exits(0).says("`check 1` holds").says("1 log file").says("never held");
    let said =
        lab.here(&format!("{run} --set target.env.KIND=always --set target.env.LINE=corrupt"));
    said.exits(1)
        .says("wrote `in a file: corrupt` to\n      app.log.1:1")
        .says("(always) was false on n1");
    lab.is_clean();
}
