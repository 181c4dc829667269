//! Clock faults in whole runs: nodes that repeatedly print the time, with a program that is started
//! anew each time.

use std::time::{Duration, UNIX_EPOCH};

use danso_engine::record::run_dir::RunDir;
use danso_engine::run;
use danso_engine::target::{Client, Fut, Member, NodeCommand, Target};
use danso_sandbox::clock::ClockMethod;
use danso_testing::skip;
use danso_vocab::event::note;
use danso_vocab::{Call, History, NodeId, Outcome, Process, Value};

use crate::common;

const SECOND: i64 = 1_000_000_000;

/// The machine's time, in nanoseconds.
fn true_time() -> i64 {
    UNIX_EPOCH.elapsed().unwrap().as_nanos().try_into().unwrap()
}

/// Whether nodes can have clocks at all; prints how.
fn can_somehow() -> bool {
    let way = danso_sandbox::clock::way();
    let denied = std::env::var_os(super::denied::DENIED).is_some();
    assert!(
        !denied || !matches!(way, Ok(ClockMethod::Relocated | ClockMethod::InPlace)),
        "ptrace is forbidden"
    );
    match way {
        Ok(way) => println!("clocks by {way:?}"),
        Err(unavailable) => {
            skip(&format!("clock faults: {unavailable}"));
            return false;
        }
    }
    true
}

struct Ticker;

const TICK: &str = "echo started; while true; do date +%s%N; sleep 0.02; done";

impl Target for Ticker {
    fn name(&self) -> &str {
        "ticker"
    }

    fn ports(&self) -> &[u16] {
        &[7000]
    }

    fn command(&self, _: &Member) -> Result<Option<NodeCommand>, String> {
        Ok(Some(common::shell(TICK, Vec::new())))
    }

    fn ready<'a>(&'a self, _: &'a Member) -> Fut<'a, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }

    fn primaries<'a>(&'a self, _: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
        Box::pin(async { vec![NodeId(1)] })
    }

    fn connect(&self, _: &[Member], _: NodeId, _: Process) -> Box<dyn Client> {
        Box::new(Idle)
    }
}

struct Idle;

impl Client for Idle {
    fn invoke<'a>(&'a mut self, _: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async { Outcome::Ok(Value::Nil) })
    }
}

fn go(
    faults: &[(&str, Vec<(&str, Value)>)],
    time: Duration,
) -> (History, RunDir, tempfile::TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let run_dir = common::run_dir(dir.path(), "ticker");
    let asked = common::Run {
        name: "ticker",
        faults,
        seed: 1,
        time,
        timeout: Duration::from_millis(200),
        workers: 1,
        load: ("none", 0),
        closing: ("none", 0),
    };
    run(&asked.plan(), asked.setup(&run_dir, Ticker)).unwrap();
    (common::recorded(&run_dir), run_dir, dir)
}

/// The output of each start of a node.
fn lives(run_dir: &RunDir, node: u16) -> Vec<Vec<i64>> {
    let log = std::fs::read_to_string(run_dir.node(NodeId(node)).join("stdout.log")).unwrap();
    let lives = log.split("started\n").skip(1);
    lives.map(|life| life.lines().filter_map(|l| l.parse().ok()).collect()).collect()
}

/// Whether each fault took effect, and the description, in order of the faults.
fn effects(history: &History) -> Vec<(bool, String)> {
    let mut heals: Vec<_> =
        history.notes().map(|(_, _, n)| n).filter(|n| n.f == note::HEAL).collect();
    heals.sort_by_key(|n| n.fault);
    let bit = |n: &&danso_vocab::Note| n.value.get("bit").and_then(Value::bool).unwrap();
    let words = |n: &&danso_vocab::Note| n.value.get("effect").unwrap().to_string();
    heals.iter().map(|n| (bit(n), words(n))).collect()
}

#[test]
fn a_skewed_node_stays_skewed_when_it_starts_again_until_it_is_healed() {
    if !can_somehow() {
        return;
    }
    let begun = true_time();
    let hour = 3_600 * SECOND;
    let clock = vec![
        ("nodes", "n1".into()),
        ("mode", "bump".into()),
        ("by", "1h".into()),
        ("at", ["300ms"].into()),
        ("for", "2700ms".into()),
    ];
    let kill = vec![("nodes", "n1".into()), ("at", ["1500ms"].into()), ("for", "100ms".into())];
    let (history, run_dir, _dir) =
        go(&[("clock", clock), ("kill", kill)], Duration::from_millis(3500));
    let ended = true_time();
    let right = |t: &i64| (begun..=ended).contains(t);
    let wrong = |t: &i64| (begun + hour..=ended + hour).contains(t);
    let lives_1 = lives(&run_dir, 1);
    assert_eq!(lives_1.len(), 2);
    assert!(lives_1.iter().flatten().all(|t| right(t) || wrong(t)));
    assert!(lives_1[0].first().is_none_or(right), "it was right at first");
    assert!(lives_1[0].iter().any(wrong), "it was wrong before it was killed");
    assert!(lives_1[1].first().is_some_and(wrong), "it began wrong");
    assert!(lives_1[1].last().is_some_and(right), "it was healed");
    assert!(lives(&run_dir, 2).iter().flatten().all(right), "n2 was left alone");
    let (bit, words) = &effects(&history)[0];
    assert!(bit, "{words}");
    assert!(words.contains("+3600.000 s in") && words.contains("+0.000000 s in"), "{words}");
    assert!(words.contains("a new one"), "{words}");
}

#[test]
fn every_mode_is_seen_and_healed() {
    if !can_somehow() {
        return;
    }
    let at =
        |at: &str| -> [(&'static str, Value); 2] { [("at", [at].into()), ("for", "500ms".into())] };
    let of = |mode: &str, node: &str, start: &str, more: &[(&'static str, Value)]| {
        let mut args = vec![("mode", mode.into()), ("nodes", node.into())];
        args.extend(at(start));
        args.extend_from_slice(more);
        args
    };
    // Each node has one fault in a run: on a busy machine a second one could begin before the
    // first is healed, and their effects would add up.
    let observe = |cases: [Vec<(&'static str, Value)>; 3]| {
        let faults = cases.map(|args| ("clock", args));
        let (history, run_dir, _dir) = go(&faults, Duration::from_millis(1700));
        let effects = effects(&history);
        assert_eq!(effects.len(), faults.len());
        for ((bit, words), (_, args)) in effects.iter().zip(&faults) {
            assert!(bit, "{args:?}: {words}");
        }
        // Processes started after the last change show the true time again.
        let now = true_time();
        for node in 1..=3 {
            let last = *lives(&run_dir, node)[0].last().unwrap();
            assert!((now - 60 * SECOND..=now).contains(&last), "n{node}: {}", last - now);
        }
        effects
    };
    let effects = observe([
        of("jump-back", "n1", "100ms", &[("by", "1d".into())]),
        of("strobe", "n2", "110ms", &[("by", "5s".into()), ("period", "10ms".into())]),
        of("drift", "n3", "120ms", &[("rate", "1.5".into()), ("monotonic", true.into())]),
    ]);
    assert!(effects[0].1.contains("-86400.000 s in"), "{}", effects[0].1);
    assert!(effects[2].1.contains("(monotonic +0."), "{}", effects[2].1);
    observe([
        of("freeze", "n1", "100ms", &[]),
        of("slew", "n2", "110ms", &[("by", "-300ms".into()), ("over", "400ms".into())]),
        of("reset", "n3", "120ms", &[]),
    ]);
}

#[test]
fn a_run_without_clock_faults_traces_no_process() {
    let kill = vec![("nodes", "n1".into()), ("at", ["100ms"].into()), ("for", "100ms".into())];
    let (_, run_dir, _dir) = go(&[("kill", kill)], Duration::from_millis(300));
    assert!(!run_dir.node(NodeId(1)).join("clock").exists());
}
