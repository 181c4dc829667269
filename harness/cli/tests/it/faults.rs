//! Injects every fault into `probe`, or into the bundled target that its row names, and verifies its
//! effect from inside a node: with the readings that `probe` prints.

mod readings;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Mutex;

use danso_engine::nemesis::{NEMESES, Nemesis};
use danso_testing::wait::until;
use danso_testing::{retry, skip};
use serde_json::Value;

use self::readings::{
    Seen, again, gap, late, one_connection, resets, restart, silence, stalled, tomorrow,
};
use crate::harness::{DANSO, Ran, alone, danso, latest, nightly, results};

/// A fault of the matrix: kind, arguments besides `at` and `for`, and its effect as seen from
/// inside.
#[derive(Clone, Copy)]
struct Row {
    kind: &'static str,
    args: &'static str,
    network: &'static str,
    /// The only target that has it, if it is not one of the others.
    target: Option<&'static str>,
    /// The exit codes of a run of `probe` and one of `raft-kv` with it.
    exits: [i32; 2],
    shows: fn(&Seen<'_>) -> Result<(), String>,
}

const fn row(kind: &'static str, args: &'static str) -> Row {
    Row { kind, args, network: "auto", target: None, exits: HARMLESS, shows: |_| Ok(()) }
}

/// All faults `danso list faults` knows, each at least once, except those that need a call between
/// services: `probe` makes none, so [`crate::calls`] observes them.
const MATRIX: &[&[Row]] = &[
    &[
        Row { shows: silence, ..row("partition", "nodes = 'n1'") },
        Row { shows: silence, ..row("flap", "nodes = 'n1', down = '300ms', up = '100ms'") },
        Row { shows: late, ..row("delay", "nodes = 'n1', by = '40ms', jitter = '1ms'") },
        Row { shows: silence, ..row("loss", "nodes = 'n1', share = '60%'") },
        row("duplicate", "nodes = 'n1', share = '50%'"),
        row("reorder", "nodes = 'n1', share = '30%'"),
    ],
    &[
        Row { shows: silence, ..row("corrupt", "nodes = 'n1', share = '60%'") },
        row("bandwidth", "nodes = 'n1', rate = '256kbit'"),
        Row { shows: silence, ..row("blackhole", "nodes = 'n1', mtu = 80") },
        Row { shows: resets, ..row("reset", "nodes = 'n1', share = '30%'") },
        Row { shows: silence, ..row("hold", "nodes = 'n1'") },
        row("slow-close", "nodes = 'n1', by = '400ms', with = 'all'"),
    ],
    &[Row {
        network: "proxy",
        ..row("http", "nodes = 'n2', with = 'clients', share = '20%', mode = 'delay', by = '20ms'")
    }],
    &[
        Row { shows: restart, ..row("kill", "nodes = 'n1'") },
        Row { shows: gap, ..row("pause", "nodes = 'n1'") },
        Row { shows: tomorrow, ..row("clock", "nodes = 'n1', mode = 'bump', by = '1d'") },
        row("membership", "nodes = 'n1', mode = 'leave'"),
        row("custom", "inject = 'true', heal = 'true', check = 'echo seen'"),
    ],
    &[
        Row { shows: restart, ..row("stop", "nodes = 'n1'") },
        row("restart-rolling", "nodes = ['n1', 'n2']"),
        row("crash-loop", "nodes = 'n1', period = '300ms'"),
        Row { shows: again, ..row("kill-on-start", "nodes = 'n1', count = 2, within = '100ms'") },
        Row { shows: again, ..row("slow-start", "nodes = 'n1', restart-delay = '400ms'") },
        row("cpu", "nodes = 'n1', percent = 1"),
        row("limit-files", "nodes = 'n1', max = 5"),
    ],
    &[
        Row { shows: restart, ..row("power-failure", "nodes = 'n1'") },
        row("disk-slow", "nodes = 'n1', by = '50ms'"),
        row("disk-error", "nodes = 'n1', op = 'fsync'"),
        row("disk-full", "nodes = 'n1'"),
        row("read-only", "nodes = 'n1'"),
        row("limit-file-size", "nodes = 'n1', max = 10"),
    ],
    &[
        Row { shows: stalled, ..row("stall", "nodes = 'n1', point = 'fsync *'") },
        // A node whose `fsync` fails exits.
        Row { shows: again, ..row("fail-call", "nodes = 'n1', point = 'fsync *'") },
    ],
    // Half of what a node uses may all be page cache, which it does not miss.
    &[row("memory", "nodes = 'n1', max = 1")],
    &[Row { target: Some("ledger"), ..row("byzantine", "mode = 'equivocate'") }],
    &[
        Row {
            target: Some(DECLARED),
            shows: one_connection,
            ..row("hold", "nodes = 'n1', port = 7501, connection = 1")
        },
        Row { shows: again, ..row("upgrade", "nodes = 'n1'") },
        row("action", "nodes = 'n1'"),
    ],
    &[Row { exits: LOSES, ..row("fsync-lie", "nodes = 'n1'") }],
    &[Row { exits: LOSES, ..row("snapshot-restore", "nodes = 'n1'") }],
    // The node keeps running, so it never reads what was damaged.
    &[row("disk-corruption", "nodes = 'n1', op = 'write'")],
    &[Row { exits: STAYS_DOWN, ..row("bit-flip", "nodes = 'n1'") }],
    &[Row { exits: LOSES, ..row("truncate", "nodes = 'n1', bytes = 2000") }],
];

/// `probe` as a test file describes it. Only n1 sends echoes, and only it has clients.
const DECLARED: &str = r#"
name = "matrix"
workload = "register"
params = { mix = { read = 1, write = 1 } }
actions.health.run = "GET http://{addr}/health"
[target]
kind = "process"
ports = [7500, 7501]
command = ["DANSO", "node", "probe", "--id", "{name}", "--listen", "{addr}", "--echo", "{addr:7501}",
           "--peers", "{echoes}", "--data", "{data}", "--fsync", "true", "--tick-ms", "50"]
ready = "GET http://{addr}/health"
lists.echoes = { each = "{name}={addr:7501}", nodes = "others", role = "other" }
role = [{ name = "first", nodes = 1 }, { name = "other", nodes = 1 }]
upgrade = [{ version = "second", program = "DANSO" }]
[client]
kind = "http"
role = "first"
ops.read = { send = "GET /kv/{key}", ok = { 200 = "json | at /value" } }
ops.write = { send = "PUT /kv/{key}", body = '{"value": {value|json}}', ok = { 200 = "nil" } }
"#;

const HARMLESS: [i32; 2] = [0, 0];
/// A store on one disk loses writes with its disk; three copies survive the loss of one disk.
const LOSES: [i32; 2] = [1, 0];
/// A store on one disk detects the damage and does not start, so nothing can be read back.
const STAYS_DOWN: [i32; 2] = [2, 0];

/// The faults that are available for nodes on other machines (`kind = "ssh"`).
const ON_HOSTS: &[&str] = &[
    "partition",
    "flap",
    "delay",
    "loss",
    "duplicate",
    "reorder",
    "corrupt",
    "bandwidth",
    "kill",
    "pause",
    "clock",
    "custom",
    "membership",
    "byzantine",
    "upgrade",
    "action",
    "stop",
    "restart-rolling",
    "crash-loop",
    "kill-on-start",
    "slow-start",
    "power-failure",
    "disk-slow",
    "disk-error",
    "disk-full",
    "read-only",
    "fsync-lie",
    "disk-corruption",
];

/// Runs at a time: they mostly wait.
const RUNS: usize = 3;
/// Requests per second, and enough of them to keep a node on a fast machine busy when its CPU time
/// is limited.
const RATE: u32 = 300;
const RATE_FOR_CPU: u32 = 1_500;
/// Time between two faults of a row, and how long each lasts.
const EVERY: f64 = 2.2;
const LASTS: f64 = 0.8;

#[test]
fn every_fault_meets_every_target() {
    let _turn = alone();
    let known = danso(Path::new("."), &["list", "faults"]);
    let listed = known.out.split("\n\n").next().unwrap_or_default();
    let known: BTreeSet<&str> = listed
        .lines()
        .filter(|l| !l.starts_with(' '))
        .filter_map(|l| l.split_whitespace().next())
        .collect();
    let here: BTreeSet<&str> =
        MATRIX.iter().copied().flatten().map(|r| r.kind).chain(crate::calls::kinds()).collect();
    assert_eq!(known, here, "the matrix has every fault there is");
    let doctor = danso(Path::new("."), &["doctor"]);
    let targets = if nightly() { &["probe", "raft-kv"][..] } else { &["probe"] };
    let tests = targets.iter().flat_map(|target| MATRIX.iter().map(move |rows| (*target, *rows)));
    let tests = Mutex::new(tests);
    std::thread::scope(|scope| {
        for _ in 0..RUNS {
            scope.spawn(|| {
                let next = || tests.lock().unwrap().next();
                while let Some((target, rows)) = next() {
                    meet_available(rows[0].target.unwrap_or(target), rows, &doctor);
                }
            });
        }
    });
}

fn meet_available(target: &str, rows: &[Row], doctor: &Ran) {
    let dir = tempfile::tempdir().unwrap();
    let available = |row: &&Row| match unavailable(doctor, row) {
        None => true,
        Some(reason) => {
            skip(&format!("the fault {} on {target}: {reason}", row.kind));
            false
        }
    };
    let rows: Vec<&Row> = rows.iter().filter(available).collect();
    if !rows.is_empty() {
        meet(dir.path(), target, &rows);
    }
}

/// Why a fault is not available here.
fn unavailable(doctor: &Ran, row: &Row) -> Option<String> {
    let line = doctor.out.lines().find(|l| l.split_whitespace().nth(1) == Some(row.kind))?;
    (line.starts_with("no") && row.network == "auto").then(|| line.to_owned())
}

/// Runs all of these against a target, one after the other.
fn meet(dir: &Path, target: &str, rows: &[&Row]) {
    let head =
        format!("name = 'matrix'\nnetwork = '{}'\n[target]\nkind = '{target}'\n", rows[0].network);
    let (head, target) = match target {
        DECLARED => (DECLARED.replace("DANSO", DANSO), "probe"),
        _ => (head, target),
    };
    observe(dir, &head, target, (rows, 1.0), |test, seed| {
        danso(dir, &["run", test, "--seed", seed])
    });
}

/// Runs all faults that are available for nodes on other machines against nodes of `probe` there,
/// as the test that begins with `head` starts them. Returns their kinds.
pub(crate) fn on_hosts(
    dir: &Path,
    head: &str,
    run: impl Fn(&str, &str) -> Ran,
) -> &'static [&'static str] {
    for rows in MATRIX {
        let rows =
            rows.iter().filter(|row| ON_HOSTS.contains(&row.kind)).map(|row| match row.kind {
                // There, packets over the limit are dropped and not queued: the limit must be
                // reached.
                "bandwidth" => Row { args: "nodes = 'n1', with = 'all', rate = '16kbit'", ..*row },
                _ => *row,
            });
        let rows: Vec<Row> = rows.collect();
        if !rows.is_empty() {
            // Nodes on other machines take longer to end and to start.
            observe(dir, head, "probe", (&rows.iter().collect::<Vec<_>>(), 2.0), &run);
        }
    }
    ON_HOSTS
}

/// Like [`on_hosts`], for all faults of the switch but `others` against nodes with an image.
pub(crate) fn in_images(dir: &Path, head: &str, others: &[&str], run: impl Fn(&str, &str) -> Ran) {
    for rows in MATRIX {
        let rows = rows.iter().filter(|row| row.network == "auto" && !others.contains(&row.kind));
        let rows: Vec<&Row> = rows.collect();
        if !rows.is_empty() {
            observe(dir, head, "probe", (&rows, 1.0), &run);
        }
    }
}

/// Runs all of these, one after the other, and verifies their effects. Everything takes `pace`
/// times as long as usual.
fn observe(
    dir: &Path,
    head: &str,
    target: &str,
    (rows, pace): (&[&Row], f64),
    run: impl Fn(&str, &str) -> Ran,
) {
    // A node that gets little processor time may print no reading during a short fault.
    retry(3, |attempt| observe_once(dir, head, target, (rows, pace * f64::from(attempt)), &run));
}

/// The error says what was not observed.
fn observe_once(
    dir: &Path,
    head: &str,
    target: &str,
    (rows, pace): (&[&Row], f64),
    run: impl Fn(&str, &str) -> Ran,
) -> Result<(), String> {
    let rate = if rows.iter().any(|row| row.kind == "cpu") { RATE_FOR_CPU } else { RATE };
    let (every, lasts) = (EVERY * pace, LASTS * pace);
    let time = every * rows.len() as f64 + 1.0;
    let load = format!("load = {{ processes = 6, rate = {rate}, time = '{time:.1}s' }}\n");
    let mut test = load + head;
    let due = |nth: usize| 0.7 + every * nth as f64;
    for (nth, row) in rows.iter().enumerate() {
        let at = due(nth);
        test += &format!(
            "[[fault]]\nkind = '{}'\nargs = {{ {}, at = ['{at:.1}s'], for = '{lasts:.1}s' }}\n",
            row.kind, row.args
        );
        let kill = match row.kind {
            // Connections must close during the fault for it to take effect.
            "slow-close" => Some((at + 0.3, 200)),
            // A running node may need no more memory than it has. One that starts does.
            "memory" => Some((at - 0.4, 700)),
            _ => None,
        };
        if let Some((at, ms)) = kill {
            test += &format!(
                "[[fault]]\nkind = 'kill'\nargs = {{ nodes = 'n1', at = ['{at:.1}s'], for = '{ms}ms' }}\n"
            );
        }
    }
    std::fs::write(dir.join("matrix.toml"), &test).unwrap();
    let expected = rows[0].exits[usize::from(target != "probe")];
    let said = run("matrix.toml", "9");
    let shown = format!("{} on {target}: {}\n{test}", rows[0].kind, said.describe());
    match said.code {
        Some(code) if code == expected => {}
        // A short fault may meet no request.
        Some(2) => return Err(shown),
        // The effect of damage depends on what was written last, and is read first.
        Some(0 | 1) if rows[0].exits != HARMLESS => return Err(shown),
        _ => panic!("{shown}"),
    }
    let run = latest(dir);
    let results = results(&run);
    let faults = results["faults"].as_array().unwrap();
    if let Some(fault) = faults.iter().find(|fault| fault["bit"] != true) {
        return Err(format!("no effect: {fault}\n{shown}"));
    }
    if target != "probe" {
        return Ok(());
    }
    // The results name an action as in `action compact`.
    let kind =
        |fault: &Value| fault["kind"].as_str().unwrap().split(' ').next().unwrap().to_owned();
    for (nth, row) in rows.iter().enumerate() {
        let fault = faults.iter().find(|f| kind(f) == row.kind).unwrap();
        (row.shows)(&Seen::new(&run, fault, due(nth), every - lasts))
            .map_err(|why| format!("{} does not show from inside: {why}\n{shown}", row.kind))?;
    }
    Ok(())
}

/// The table of `docs/reference/faults.md` is what the code says about its faults.
#[test]
fn the_manual_lists_every_fault() {
    let row = |nemesis: &&Nemesis| {
        let own = nemesis.args().iter().filter(|arg| arg.name != "nodes");
        let own: Vec<_> = own.map(|arg| format!("`{}`", arg.name)).collect();
        format!("| `{}` | {} | {} |", nemesis.kind(), nemesis.about(), own.join(", "))
    };
    let expected: Vec<String> = NEMESES.iter().map(row).collect();
    let manual =
        std::fs::read_to_string(danso_testing::root().join("docs/reference/faults.md")).unwrap();
    let table = manual.split("| fault | effect | arguments |").nth(1).unwrap();
    let found: Vec<&str> = table.lines().skip(2).take_while(|l| l.starts_with('|')).collect();
    let missing = expected.iter().filter(|row| !found.contains(&row.as_str()));
    let missing: Vec<_> = missing.map(|row| format!("+{row}")).collect();
    let outdated = found.iter().filter(|row| expected.iter().all(|known| known != *row));
    let outdated: Vec<_> = outdated.map(|row| format!("-{row}")).collect();
    let difference = [outdated, missing].concat().join("\n");
    assert!(difference.is_empty(), "docs/reference/faults.md needs these changes:\n{difference}");
    assert_eq!(found, expected, "in the order of `danso list faults`");
}

#[test]
fn what_cannot_be_had_is_refused_when_planning() {
    let dir = tempfile::tempdir().unwrap();
    let cases: BTreeMap<&str, [&str; 2]> = [
        (
            "--network proxy|partition|shape = 'one-way'",
            ["`proxy` cannot do `one-way cut`", "--network switch"],
        ),
        ("--network proxy|loss|share = '5%'", ["`proxy` cannot do `loss`", "--network switch"]),
        (
            "--network switch|http|mode = 'status'",
            ["`switch` cannot do `HTTP faults`", "--network proxy"],
        ),
        ("--network none|partition|shape = 'one'", ["`none` cannot do `cut`", "--network switch"]),
        ("--network auto|membership|mode = 'leave'", ["no `leave`", "choose another fault"]),
        ("--network auto|byzantine|mode = 'replay'", ["no `replay`", "it has: leave, join"]),
        ("--network auto|partiton|shape = 'one'", ["did you mean `partition`", ":5:"]),
        ("--network auto|delay|by = '5'", ["write 30s", ":5:"]),
    ]
    .into();
    for (case, [what, fix]) in cases {
        let mut parts = case.split('|');
        let (network, kind, args) =
            (parts.next().unwrap(), parts.next().unwrap(), parts.next().unwrap());
        // The members of Raft clusters change.
        let target = if kind == "membership" { "paxos-register" } else { "raft-kv" };
        let test = format!(
            "name = 'x'\n[target]\nkind = '{target}'\n\n[[fault]]\nkind = '{kind}'\nargs = {{ {args} }}\n"
        );
        std::fs::write(dir.path().join("x.toml"), test).unwrap();
        let word = network.split_whitespace().nth(1).unwrap();
        let said = danso(dir.path(), &["plan", "x.toml", "--seed", "1", "--network", word]);
        said.exits(254).says(what).says(fix).says("x.toml");
    }
    let said = danso(dir.path(), &["plan", "noop", "--faults", "kill", "--seed", "1"]);
    said.exits(254).says("no").says("choose a target whose nodes danso starts");
    let said =
        danso(dir.path(), &["plan", "raft-kv", "--set", "schedule.at-most=2", "--seed", "1"]);
    said.exits(254).says("keep-quorum");
}

#[test]
fn a_swarm_is_a_swarm() {
    let dir = tempfile::tempdir().unwrap();
    let plan = |seed: &str| {
        danso(
            dir.path(),
            &["plan", "raft-kv", "--faults", "swarm", "--time", "20s", "--seed", seed],
        )
        .out
    };
    let plans: BTreeSet<String> = ["1", "2", "3", "4"].map(plan).into();
    assert_eq!(plans.len(), 4);
    assert_eq!(plan("1"), plan("1"));
}

#[test]
fn what_a_killed_run_left_is_cleaned_and_a_running_one_left_alone() {
    let _turn = alone();
    let dir = tempfile::tempdir().unwrap();
    let flag = dir.path().join("flag");
    let test = format!(
        "name = 'x'\nload = {{ rate = 20, time = '10m' }}\n[target]\nkind = 'probe'\n[[fault]]\nkind = 'custom'\nargs = {{ inject = 'touch {0}', heal = 'rm {0}', at = ['100ms'], for = '9m' }}\n",
        flag.display()
    );
    std::fs::write(dir.path().join("x.toml"), test).unwrap();
    let mut child = crate::harness::start(dir.path(), &["run", "x.toml", "--seed", "1"]);
    until("the fault begins", || flag.exists());
    let said = danso(dir.path(), &["doctor", "--clean"]);
    said.exits(0).says("goes on, left alone");
    assert!(flag.exists());
    child.kill().unwrap();
    child.wait().unwrap();
    danso(dir.path(), &["doctor", "--clean"]).exits(0).says("F0 custom: healed by");
    assert!(!flag.exists());
    danso(dir.path(), &["doctor", "--clean"]).exits(0).says("nothing to clean");
}
