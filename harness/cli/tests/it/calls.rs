//! Calls between services as points: what each fault does to both ends, the log of calls, and hunts.

use std::path::Path;

use danso_testing::require;
use serde_json::Value;

use crate::harness::{danso, latest, project, turn};

/// How long each fault lasts, in seconds.
const LASTS: f64 = 0.5;

/// A fault at a call of `exchange.py`, and what the nodes observe of the call that it affects.
struct Case {
    /// The path of the call.
    name: &'static str,
    kind: &'static str,
    args: &'static str,
    shows: fn(&Observed) -> bool,
}

const AT_MESSAGES: &[Case] = &[
    Case {
        name: "request",
        kind: "lose-request",
        args: "",
        shows: |call| call.outcome == "reset" && call.received.is_none(),
    },
    Case {
        name: "reset",
        kind: "lose-reply",
        args: "",
        shows: |call| call.outcome == "reset" && call.received.is_some(),
    },
    Case {
        name: "close",
        kind: "lose-reply",
        args: "close = 'fin',",
        shows: |call| call.outcome == "closed" && call.received.is_some(),
    },
    Case {
        name: "silence",
        kind: "lose-reply",
        args: "close = 'none',",
        shows: |call| call.outcome == "reset" && call.is_reply_late(),
    },
    Case {
        name: "late",
        kind: "deliver-late",
        args: "",
        shows: |call| {
            call.outcome == "reset" && call.is_request_late() && call.ended < call.received
        },
    },
    Case {
        name: "question",
        kind: "stall",
        args: "",
        shows: |call| call.outcome == "replied" && call.is_request_late(),
    },
    Case {
        name: "answer",
        kind: "stall",
        args: "message = 'reply',",
        shows: |call| call.outcome == "replied" && call.is_reply_late(),
    },
];

/// The caller sends again after 3 s.
const AFTER_TIMEOUTS: &[Case] = &[
    Case {
        name: "impatient/late",
        kind: "stall",
        args: "message = 'reply', outlast = true,",
        shows: |call| call.outcome == "replied" && call.ended >= Some(call.sent + 3.0),
    },
    Case {
        name: "impatient/rebooted",
        kind: "lose-reply",
        args: "close = 'half-open',",
        shows: |call| call.outcome == "reset" && call.ended >= Some(call.sent + 3.0),
    },
    Case {
        name: "idle",
        kind: "close-after-reply",
        args: "",
        shows: |call| call.outcome == "replied, closed",
    },
];

const KILLS: &[Case] = &[
    Case {
        name: "caller/before",
        kind: "kill",
        args: "",
        shows: |call| call.ended.is_none() && call.received.is_none(),
    },
    Case {
        name: "caller/after",
        kind: "kill",
        args: "message = 'reply',",
        shows: |call| call.ended.is_none() && call.received.is_some(),
    },
    Case {
        name: "callee/before",
        kind: "kill",
        args: "nodes = 'callee',",
        shows: |call| call.is_cut() && call.received.is_none(),
    },
    Case {
        name: "callee/after",
        kind: "kill",
        args: "nodes = 'callee', message = 'reply',",
        shows: |call| call.is_cut() && call.received.is_some(),
    },
];

/// The faults whose effect this module verifies from inside the nodes.
pub(crate) fn kinds() -> impl Iterator<Item = &'static str> {
    AT_MESSAGES.iter().chain(AFTER_TIMEOUTS).chain(KILLS).map(|case| case.kind)
}

/// Whether runs on this machine use the network `switch`, which sees calls.
pub(crate) fn has_switch() -> bool {
    danso(&project(), &["doctor"]).out.contains("\nyes  switch")
}

/// One call, as both nodes printed it. Times are in seconds.
#[derive(Debug)]
struct Observed {
    sent: f64,
    /// When the callee had the request.
    received: Option<f64>,
    /// When the caller had the outcome.
    ended: Option<f64>,
    /// `replied`, `closed`, `reset` or `timeout`; empty if the caller was killed.
    outcome: String,
}

impl Observed {
    /// The calls with this name in a run.
    fn from_run(run: &Path, name: &str) -> Vec<Observed> {
        let [callee, caller] = ["n1", "n2"].map(|node| -> Vec<Value> {
            let path = run.join("nodes").join(node).join("stdout.log");
            let text = std::fs::read_to_string(path).unwrap();
            let lines = text.lines().map(|line| serde_json::from_str::<Value>(line).expect(line));
            lines.filter(|line| line["name"] == name).collect()
        });
        let (sent, outcomes): (Vec<Value>, Vec<Value>) =
            caller.into_iter().partition(|line| line["event"] == "sent");
        let observed = |sent: &Value| {
            let received: Vec<&Value> = callee.iter().filter(|it| it["op"] == sent["op"]).collect();
            assert!(received.len() <= 1, "a request was duplicated: {received:?}");
            let outcome = outcomes.iter().find(|it| it["op"] == sent["op"]);
            Observed {
                sent: sent["time"].as_f64().unwrap(),
                received: received.first().and_then(|it| it["time"].as_f64()),
                ended: outcome.and_then(|it| it["time"].as_f64()),
                outcome: outcome.and_then(|it| it["event"].as_str()).unwrap_or_default().to_owned(),
            }
        };
        sent.iter().map(observed).collect()
    }

    fn is_cut(&self) -> bool {
        self.outcome == "reset" || self.outcome == "closed"
    }

    fn is_request_late(&self) -> bool {
        self.received.is_some_and(|received| received - self.sent >= LASTS)
    }

    fn is_reply_late(&self) -> bool {
        self.received.zip(self.ended).is_some_and(|(received, ended)| ended - received >= LASTS)
    }
}

/// Writes `t.toml`: a test of `exchange.py` with the calls of `cases`, and these faults.
fn write(dir: &Path, cases: &[Case], faults: &str) {
    let program = project().join("harness/cli/tests/it/programs/exchange.py");
    let command = format!("'python3', '{}', '{{role}}', '{{ip}}', '{{port}}'", program.display());
    let names: Vec<String> = cases.iter().map(|case| format!("'{}'", case.name)).collect();
    let names = names.join(", ");
    let test = format!(
        "load = {{ processes = 1, rate = 20, time = '120s', timeout = '30s' }}\n\
         workload.ops.work = {{ value = {{ id = {{ unique = 'job-' }} }} }}\n\
         check = [{{ name = 'nothing', run = 'true' }}]\n\
         [target]\nkind = 'process'\nports = [8080]\nready = 'tcp {{addr}}'\nstart = 'by-role'\n\
         [[target.role]]\nname = 'callee'\nnodes = 1\ncommand = [{command}]\n\
         [[target.role]]\nname = 'caller'\nnodes = 1\n\
         command = [{command}, '{{callee:1.ip}}', {names}]\n\
         [client]\nkind = 'http'\nrole = 'caller'\n\
         ops.work = {{ send = 'POST /', body = '{{value|json}}', ok = {{ 204 = 'nil' }} }}\n\
         {faults}"
    );
    std::fs::write(dir.join("t.toml"), test).unwrap();
}

fn fault(kind: &str, args: &str) -> String {
    format!("[[fault]]\nkind = '{kind}'\nargs = {{ {args} }}\n")
}

/// Injects the faults one after the other in one run, and verifies their effects.
fn observe(cases: &[Case]) {
    require!(has_switch(), "the network switch: `danso doctor` says how to enable it");
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let mut faults = String::new();
    for (nth, Case { name, kind, args, .. }) in cases.iter().enumerate() {
        let mut args = format!(
            "{args} point = 'caller -> callee POST /{name}', for = '{LASTS}s', label = 'f{nth}'"
        );
        if nth > 0 {
            args += &format!(", after = 'f{}', when = 'ready', armed-for = '60s'", nth - 1);
        }
        if nth + 1 == cases.len() {
            args += ", ends-load = true";
        }
        faults += &fault(kind, &args);
    }
    write(dir.path(), cases, &faults);
    let ran = danso(dir.path(), &["run", "t.toml", "--seed", "1"]);
    ran.exits(0).says(&format!("{0} of {0} faults took effect", cases.len()));
    for case in cases {
        let calls = Observed::from_run(&latest(dir.path()), case.name);
        let shown = format!("{} at /{}: {calls:#?}\n{}", case.kind, case.name, ran.out);
        assert!(calls.iter().any(case.shows), "{shown}");
        // The end of the run may interrupt the last call.
        let mut unaffected = calls.iter().rev().skip(1).filter(|call| !(case.shows)(call));
        assert!(unaffected.all(|call| call.outcome == "replied"), "{shown}");
    }
}

#[test]
fn lost_held_and_late_messages_show_inside_the_nodes() {
    observe(AT_MESSAGES);
}

#[test]
fn outlasted_timeouts_and_half_open_connections_show_inside_the_nodes() {
    observe(AFTER_TIMEOUTS);
}

#[test]
fn a_kill_of_either_end_drops_the_held_message() {
    observe(KILLS);
}

#[test]
fn a_hang_names_who_waits_for_what() {
    require!(has_switch(), "the network switch: `danso doctor` says how to enable it");
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let args =
        "at = ['1s'], point = 'caller -> callee POST /serial', close = 'half-open', for = '100ms'";
    write(dir.path(), &[Case { name: "serial", ..AT_MESSAGES[0] }], &fault("lose-reply", args));
    let words = "run t.toml --time 3s --set load.timeout=1s --set expect.deadline=2s";
    let ran = danso(dir.path(), &Vec::from_iter(words.split(' ')));
    ran.exits(1).says("caller/n2 has had no reply to `caller -> callee POST /serial` for ");
}

#[test]
fn calls_are_listed_and_logged_without_their_values() {
    require!(has_switch(), "the network switch: `danso doctor` says how to enable it");
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    write(dir.path(), &AT_MESSAGES[..1], "");
    let args = ["run", "t.toml", "--time", "1s", "--points"];
    let ran = crate::harness::counted(dir.path(), 5, &args);
    ran.exits(0).says("caller -> callee POST /begin").says("caller -> callee POST /request");
    let read = |name: &str| std::fs::read_to_string(latest(dir.path()).join(name)).unwrap();
    let log = read("calls.jsonl");
    let first: Value = serde_json::from_str(log.lines().nth(1).unwrap()).unwrap();
    assert_eq!(first["point"], "caller -> callee POST /begin");
    assert_eq!(first["status"], "204");
    assert_eq!(first["ops"].as_array().map(Vec::len), Some(1), "{first}");
    for value in ["private", "Authorization", "Bearer", "card", "job-"] {
        assert!(!log.contains(value), "`{value}` is in\n{log}");
    }
    for text in [read("history.jsonl"), read("report.html"), ran.out] {
        for value in ["private-header", "private-query"] {
            assert!(!text.contains(value), "`{value}` is in\n{text}");
        }
    }
}

/// A copy of `docs/examples/calls`: a hunt writes the test that it finds beside its own.
fn shop() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    for name in ["shop.py", "payments.py", "shop.toml", "fixed.toml", "lost-reply.toml"] {
        let example = project().join("docs/examples/calls").join(name);
        std::fs::copy(example, dir.path().join(name)).unwrap();
    }
    dir
}

#[test]
fn a_lost_reply_repeats_a_charge_unless_the_shop_is_correct() {
    require!(has_switch(), "the network switch: `danso doctor` says how to enable it");
    let (_turn, dir) = (turn(), shop());
    let ran = danso(dir.path(), &["run", "lost-reply.toml"]);
    ran.exits(1).says("check-violated");
    let is_row = |line: &&str| line.contains("POST /charges") && !line.contains('`');
    assert!(ran.out.lines().filter(is_row).count() >= 2, "the diagram has both: {}", ran.out);
    let page = std::fs::read_to_string(latest(dir.path()).join("report.html")).unwrap();
    assert!(page.contains("Calls between services"));

    let fixed = danso(dir.path(), &["run", "lost-reply.toml", "--set", "target.env.FIXED=1"]);
    fixed.exits(0).says("1 of 1 faults took effect");
}

#[test]
fn a_hunt_finds_the_repeated_charge() {
    require!(has_switch(), "the network switch: `danso doctor` says how to enable it");
    let (_turn, dir) = (turn(), shop());
    let words = "hunt shop.toml --until-found --budget 10m --shrink 0s --jobs 1 --seed 1 --json";
    let ran = danso(dir.path(), &words.split(' ').collect::<Vec<_>>());
    ran.exits(1).says("check-violated").says("shop -> payments: ");
    let hunt: Value = serde_json::from_str(&ran.out).unwrap();
    assert!(hunt["calls"]["points"].to_string().contains("POST /charges"), "{hunt:#}");
    assert!(hunt["found"][0]["diagram"].to_string().contains("POST /charges"), "{hunt:#}");
}

#[test]
#[ignore = "nightly"]
fn the_corrected_shop_is_valid_at_every_call() {
    require!(has_switch(), "the network switch: `danso doctor` says how to enable it");
    let (_turn, dir) = (turn(), shop());
    let ran = danso(dir.path(), &["hunt", "fixed.toml", "--budget", "1m"]);
    ran.exits(0).says("shop -> payments: 1 of 1 call tried");
}

#[test]
fn mistakes_name_their_line_and_their_fix() {
    require!(has_switch(), "the network switch: `danso doctor` says how to enable it");
    let dir = tempfile::tempdir().unwrap();
    for (kind, args, fix) in [
        ("lose-request", "for = '1s'", "needs a call"),
        ("lose-reply", "point = 'fsync log'", "needs a call"),
        ("deliver-late", "point = 'send callee:8080'", "needs a call"),
        ("lose-reply", "point = 'caller -> callee'", "names no call"),
        ("lose-reply", "point = 'caller -> callee *', close = 'rst'", "reset, fin, none"),
        ("stall", "point = 'caller -> callee *', message = 'answer'", "request, reply"),
        ("stall", "point = 'fsync log', message = 'reply'", "only to calls between services"),
        ("kill", "point = 'fsync log', once-per-op = true", "only to calls between services"),
        ("stall", "point = 'fsync log', outlast = true", "only to calls between services"),
        ("kill", "message = 'reply'", "needs a point"),
        ("kill", "point = '* -> * *', preceded-by = 'fsync log'", "only to system calls"),
        ("kill", "point = '* -> * *', first-start = '*'", "point on a file"),
        ("fail-call", "point = '* -> * *'", "only system calls"),
    ] {
        write(dir.path(), KILLS, &fault(kind, args));
        danso(dir.path(), &["plan", "t.toml"]).exits(254).says(fix).says("t.toml:");
    }
}

#[test]
fn proxies_do_not_see_calls() {
    let dir = shop();
    for kind in ["lose-request", "lose-reply", "deliver-late", "stall", "kill"] {
        write(dir.path(), KILLS, &fault(kind, "point = 'caller -> callee *'"));
        let ran = danso(dir.path(), &["plan", "t.toml", "--network", "proxy"]);
        ran.exits(254).says("use --network switch");
    }
    let _turn = turn();
    let words = "hunt fixed.toml --network proxy --budget 1s --time 3s --jobs 1";
    danso(dir.path(), &words.split(' ').collect::<Vec<_>>())
        .exits(2)
        .says("left out: calls between services")
        .says("hunt.exclude = [\"calls\"]");
    let words = format!(
        "{words} --faults kill --set hunt.exclude=['calls'] --set expect.waive=crash-points"
    );
    danso(dir.path(), &words.split(' ').collect::<Vec<_>>()).exits(0).says("excluded: calls");
}

#[test]
#[ignore = "nightly"]
fn the_test_of_a_hunt_has_faults_at_one_call() {
    require!(has_switch(), "the network switch: `danso doctor` says how to enable it");
    let (_turn, dir) = (turn(), shop());
    let words = "hunt shop.toml --until-found --faults reset --jobs 1 --seed 1 --json";
    let ran = danso(dir.path(), &words.split(' ').collect::<Vec<_>>());
    let hunt: Value = serde_json::from_str(&ran.exits(1).out).unwrap();
    let found = &hunt["found"][0];
    assert!(found["trigger"].to_string().contains("POST /charges"), "{hunt:#}");
    danso(dir.path(), &["run", found["test"].as_str().unwrap()]).exits(1).says("lose-reply");
}

#[test]
fn a_relay_does_not_make_its_node_ready() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let test = "workload = 'register'\nfaults = 'none'\n\
        client = { kind = 'command', command = ['true'] }\n\
        [target]\nkind = 'process'\nnodes = 1\ncommand = ['sleep', '600']\nports = [8080]\n\
        ready = 'tcp {addr}'\nready-timeout = '1s'\n";
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    danso(dir.path(), &["run", "t.toml", "--network", "proxy"]).says("Connection refused");
}
