//! One screen says what happened: the end of the output on a terminal, and the top of a report.

use std::path::Path;

use danso_browser::Browser;

use crate::harness::{Ran, briefly, conclusive, danso, finds_bug, latest, project, results, turn};

/// Runs the rest of its command line on a pseudo-terminal.
const ON_TERMINAL: &str = "TERM=xterm python3 -c 'import os, pty, sys
sys.exit(os.WEXITSTATUS(pty.spawn(sys.argv[1:])))'";

fn on_terminal(dir: &Path, variables: &str, args: &str) -> Ran {
    briefly(dir, &format!("{variables} {ON_TERMINAL} sh -c \"$DANSO {args} 2> stderr.txt\""))
}

/// Fails unless the output from the line that begins with `first` fits into so many rows of 80
/// columns, and one more for each further kind of anomaly.
#[track_caller]
fn assert_fits(ran: &Ran, first: &str, rows: usize) {
    let lines: Vec<_> = ran.out.lines().skip_while(|line| !line.starts_with(first)).collect();
    let used: usize = lines.iter().map(|line| line.chars().count().div_ceil(80).max(1)).sum();
    let further = lines.iter().filter(|line| line.starts_with("anomaly ")).skip(1).count();
    assert!((1..=rows + further).contains(&used), "{used} rows:\n{}", ran.out);
    for name in ["verdict ", "reason ", "reproduce ", "report "] {
        assert!(lines.iter().any(|line| line.starts_with(name)), "no {name}:\n{}", ran.out);
    }
}

/// Fails unless the first proof of a page is on its first screen, and within the width of a phone.
#[track_caller]
fn assert_visible(browser: &Browser, report: &Path) {
    let mut page = browser.open(&format!("file://{}", report.display()));
    for (width, height) in [(1366, 768), (390, 9000)] {
        page.size(width, height);
        let hidden = "[...document.querySelector('.proof').querySelectorAll('label time, label .event, .node-lanes:first-child')]
            .filter(e => (r => !r.width || r.left < 0 || r.right > innerWidth || r.bottom > innerHeight)(e.getBoundingClientRect())
                || e.scrollWidth > e.clientWidth + 4).map(e => e.textContent)";
        assert_eq!(page.eval(hidden), serde_json::json!([]), "{} at {width}", report.display());
    }
    assert_eq!(page.console(), [""; 0]);
}

/// Runs a canary, tests both screens, and returns its explanation.
fn explained(canary: &str) -> serde_json::Value {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    std::os::unix::fs::symlink(project().join("targets"), dir.path().join("targets")).unwrap();
    let ran = finds_bug(5, |seed| {
        on_terminal(
            dir.path(),
            "NO_COLOR=1",
            &format!("run targets/bundled/{canary}.toml --seed {seed}"),
        )
    });
    assert_fits(&ran, "✗", 24);
    let run = latest(dir.path());
    Browser::start().iter().for_each(|it| assert_visible(it, &run.join("report.html")));
    results(&run)["explanations"][0].take()
}

#[test]
fn a_stale_read_is_shown_with_its_partition_and_the_nodes_that_answered() {
    let explanation = explained("raft-kv/stale-read");
    assert!(
        explanation["headline"].as_str().unwrap().contains("a partition of n"),
        "{explanation}"
    );
    let steps = explanation["steps"].as_array().unwrap();
    let wrong = steps.iter().find(|step| step["wrong"] == true).unwrap();
    let is_elsewhere =
        |it: &serde_json::Value| it["kind"] == "operation" && it["node"] != wrong["node"];
    assert!(steps.iter().any(is_elsewhere), "{explanation}");
}

#[test]
#[ignore = "nightly"]
fn proofs_of_all_kinds_fit_one_screen() {
    for canary in [
        "cache/sliding-ttl",
        "crdt/merge-drops",
        "lock/no-fencing",
        "primary-kv/split-brain",
        "queue/ack-early",
        "quorum-kv/clock-wins",
        "raft-kv/commit-minority",
        "raft-kv/no-fsync-log",
        "saga/charge-on-retry",
        "saga/skip-compensation",
        "shard-kv/write-skew",
        "two-phase/forget-prepared",
    ] {
        let explanation = explained(canary);
        assert_ne!(explanation["timing"], "", "{explanation}");
    }
}

#[test]
fn a_valid_run_ends_in_ten_rows() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let variables = "NO_COLOR=1 DANSO_LOAD_OPS=100";
    let ran =
        conclusive(|| on_terminal(dir.path(), variables, "run raft-kv --time 3s --faults kill"));
    assert_fits(ran.exits(0), "tested", 10);
    assert_fits(ran.says("✓ linearizable  ").says("✓ recovery  "), "✓ raft-kv withstood ", 23);
    for browser in Browser::start().iter() {
        let report = latest(dir.path()).join("report.html");
        let mut page = browser.open(&format!("file://{}", report.display()));
        for (width, height) in [(1366, 768), (390, 9000)] {
            page.size(width, height);
            let outside = "[...document.querySelectorAll('.properties li > *, .whole-run > *')].map(e =>
                (r => !r.width || r.right > innerWidth || r.bottom > innerHeight)(e.getBoundingClientRect()))";
            let outside: Vec<bool> = serde_json::from_value(page.eval(outside)).unwrap();
            assert!(outside.len() > 10 && !outside.contains(&true), "at {width}: {outside:?}");
        }
    }
    assert!(!ran.out.contains("median"), "{}", ran.out);
    briefly(dir.path(), "$DANSO check danso-runs/latest --verbose").exits(0).says("median");
}

#[test]
fn a_missed_bug_is_named_and_the_next_command_tests_the_same_system() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let test = "raft-kv --nodes 3 --bug forget-vote --set params.keys=2";
    let run = format!("DANSO_LOAD_OPS=100 $DANSO run {test} --time 1s --faults none");
    let ran = conclusive(|| briefly(dir.path(), &run));
    ran.exits(0).says("This run missed the bug forget-vote that is planted in raft-kv.");
    ran.says(&format!("next        danso hunt {test}  # tries other faults"));
}

#[test]
fn the_short_help_and_the_list_of_targets_fit_one_screen() {
    let dir = tempfile::tempdir().unwrap();
    for (args, rest) in [("-h", "--help"), ("run -h", "run --help"), ("list targets", "| less")] {
        let ran = on_terminal(dir.path(), "NO_COLOR=1", args);
        let lines = || ran.exits(0).says(rest).out.lines();
        let is_narrow = lines().all(|line| line.chars().count() <= 80);
        assert!(lines().count() < 24 && is_narrow, "{}", ran.out);
    }
    danso(dir.path(), &["list", "targets"]).says("etcd-delete");
}

#[test]
fn a_missing_fsync_is_a_lost_write_after_a_power_failure() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    danso(dir.path(), &["new", "store", "db"]).exits(0);
    if danso(dir.path(), &["plan", "db.toml"]).lacks_fault() {
        return;
    }
    let hunt = "hunt db.toml --set target.env.BUG=no-sync --faults power-failure --until-found --shrink 0s";
    let ran = on_terminal(dir.path(), "NO_COLOR=1", hunt);
    ran.exits(1).says("power failure of n1").says("not synced, and lost").says("\nfound ");
    assert_fits(&ran, "✗", 24);
    let report = dir.path().join("danso-hunts/latest/report.html");
    Browser::start().iter().for_each(|it| assert_visible(it, &report));
}

#[test]
fn only_a_terminal_gets_colours() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::copy(
        project().join("docs/examples/histories/stale-read.edn"),
        dir.path().join("h.edn"),
    )
    .unwrap();
    let check = "check h.edn --model cas-register";
    let has_colour = |ran: Ran| ran.exits(1).says("Stale read").out.contains('\x1b');
    assert!(has_colour(on_terminal(dir.path(), "", check)));
    assert!(!has_colour(on_terminal(dir.path(), "NO_COLOR=1", check)));
    assert!(!has_colour(briefly(dir.path(), &format!("$DANSO {check}"))));
}

#[test]
fn a_write_is_lost_if_the_old_value_remains() {
    for (reads, name) in [([3, 1, 1, 1], "lost-write"), ([1, 3, 1, 3], "stale-read")] {
        let ops = [("write", 1), ("write", 2), ("read", 1), ("write", 3)]
            .into_iter()
            .chain(reads.map(|it| ("read", it)));
        let events = |(f, value)| {
            ["invoke", "ok"]
                .map(|kind| format!("{{:process 1 :type :{kind} :f :{f} :value {value}}}\n"))
        };
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("h.edn"), ops.flat_map(events).collect::<String>()).unwrap();
        briefly(dir.path(), "$DANSO check h.edn --model register")
            .exits(1)
            .says(&format!("anomaly     {name}"));
    }
}

#[test]
fn no_value_removes_the_advice_on_the_initial_value() {
    let dir = tempfile::tempdir().unwrap();
    for value in ["red", "#f00", "#0", "a->b", "a → b"] {
        let invoke = serde_json::json!({"process": 0, "type": "invoke", "f": "read"});
        let ok = serde_json::json!({"process": 0, "type": "ok", "f": "read", "value": value});
        std::fs::write(dir.path().join("h.jsonl"), format!("{invoke}\n{ok}\n")).unwrap();
        let check = "$DANSO check h.jsonl --model register";
        briefly(dir.path(), check)
            .exits(1)
            .says("was there before the first operation")
            .says("--initial");
        briefly(dir.path(), &format!("{check} --initial '\"{value}\"'")).exits(0);
    }
}

/// A server that does not start a second time, for a reason that depends on its name.
const FAILS_TO_START: &str = r#"
import http.server, os, sys, time, urllib.parse
name, ip, port, ending = sys.argv[1:]
if os.path.exists("used"):
    print("error: connection refused")
    print("FATAL: the log is torn" if name == "n2" else "Segmentation fault")
    print("  a frame\n" * 60 + "core dumped")
    time.sleep(0.8 if ending == "exit" else 600)
    sys.exit(3)
open("used", "w").close()
class Echo(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = urllib.parse.unquote(self.path[1:]).encode()
        self.send_response(200)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)
    def log_message(*_): pass
http.server.HTTPServer((ip, int(port)), Echo).serve_forever()
"#;

fn run_failing_starts(ending: &str) -> (Ran, serde_json::Value) {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let test = r#"
workload = "echo"
load = { time = "2s", rate = 50, processes = 3 }
expect.deadline = "1s"
fault = [
  { kind = "kill", args = { nodes = ["n2", "n3"], at = "500ms", for = "100ms" } },
  { kind = "pause", args = { nodes = "all", at = "1100ms", for = "100ms", effect = "optional" } },
]
client = { kind = "http", ops.echo = { send = "POST /{value}", ok = { 200 = "text" } } }
[target]
kind = "process"
command = ["python3", "-u", "{dir}/s.py", "{name}", "{ip}", "{port}", "ENDING"]
ready = "tcp {addr}"
ready-timeout = "8s"
"#;
    std::fs::write(dir.path().join("t.toml"), test.replace("ENDING", ending)).unwrap();
    std::fs::write(dir.path().join("s.py"), FAILS_TO_START).unwrap();
    let ran = briefly(dir.path(), "$DANSO run t.toml");
    ran.says("did not start again, ")
        .says("a kill of n2 and n3")
        .says("← its first fatal line")
        .says("core dumped  ← its last line");
    (ran, results(&latest(dir.path()))["explanations"].take())
}

#[test]
fn each_failed_start_is_shown_with_its_kill_and_its_fatal_line() {
    let (ran, explanations) = run_failing_starts("exit");
    ran.exits(1);
    for fatal in ["FATAL: the log is torn", "Segmentation fault"] {
        let own = explanations
            .as_array()
            .unwrap()
            .iter()
            .filter(|it| it["lines"].to_string().contains(fatal));
        assert_eq!(own.count(), 1, "{explanations}");
    }
}

#[test]
fn several_nodes_that_do_not_serve_are_unknown_with_a_fatal_line() {
    run_failing_starts("hang").0.exits(2).says("FATAL: the log is torn");
}
