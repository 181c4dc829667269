//! Kill and pause, observed inside a node: a script that repeatedly prints the time.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::path::Path;
use std::time::Duration;

use danso_engine::record::progress::Interrupt;
use danso_engine::record::recorder::Observer;
use danso_engine::record::run_dir::RunDir;
use danso_engine::target::{Client, Destination, Fut, Member, NodeCommand, Target};
use danso_engine::{RunError, RunStats, Setup, run};
use danso_vocab::event::note;
use danso_vocab::{Call, Event, FaultId, History, NodeId, Outcome, Process, Value};
use nix::time::{ClockId, clock_gettime};

use crate::common;

/// Nodes that print their start and then a tick every 10 ms, in ns of the real clock.
struct Ticker {
    script: &'static str,
}

const TICK: &str = "echo started; while true; do date +%s%N; sleep 0.01; done";

impl Target for Ticker {
    fn name(&self) -> &str {
        "ticker"
    }

    fn ports(&self) -> &[u16] {
        &[7000]
    }

    fn command(&self, _: &Member) -> Result<Option<NodeCommand>, String> {
        Ok(Some(common::shell(self.script, Vec::new())))
    }

    fn ready<'a>(&'a self, _: &'a Member) -> Fut<'a, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }

    fn primaries<'a>(&'a self, _: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
        Box::pin(async { vec![NodeId(2)] })
    }

    fn connect(&self, _: &[Member], _: NodeId, _: Process) -> Box<dyn Client> {
        Box::new(Slow)
    }
}

/// Answers after a millisecond; never answers a `hang`.
struct Slow;

impl Client for Slow {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async move {
            if call.f == "hang" {
                std::future::pending::<()>().await;
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
            Outcome::Ok(Value::Nil)
        })
    }

    fn destination(&self, call: &Call) -> Destination {
        if call.f == "redirected" { Destination::Node(NodeId(3)) } else { Destination::Home }
    }
}

struct Case {
    script: &'static str,
    time: Duration,
    faults: Vec<(&'static str, Vec<(&'static str, Value)>)>,
    load: (&'static str, u32),
    timeout: Duration,
    /// Interrupts the run when a fault of this kind is in force.
    interrupt_at: Option<&'static str>,
}

impl Default for Case {
    fn default() -> Self {
        Case {
            script: TICK,
            time: Duration::from_millis(1500),
            faults: Vec::new(),
            load: ("ping", u32::MAX),
            timeout: Duration::from_millis(200),
            interrupt_at: None,
        }
    }
}

impl Case {
    fn asked(&self) -> common::Run<'_> {
        common::Run {
            name: "ticker",
            faults: &self.faults,
            seed: 1,
            time: self.time,
            timeout: self.timeout,
            workers: 2,
            load: self.load,
            closing: ("ping", 3),
        }
    }
}

fn go(case: Case) -> (Result<RunStats, RunError>, History, RunDir, tempfile::TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let run_dir = common::run_dir(dir.path(), "ticker");
    let asked = case.asked();
    let interrupt = Interrupt::default();
    let raise = interrupt.clone();
    let observer = case.interrupt_at.map(|kind| -> Observer {
        Box::new(move |_, _, event| match event {
            Event::Note(note) if note.f == kind => {
                raise.raise("test");
                ControlFlow::Break(())
            }
            _ => ControlFlow::Continue(()),
        })
    });
    let setup =
        Setup { interrupt, observer, ..asked.setup(&run_dir, Ticker { script: case.script }) };
    let facts = run(&asked.plan(), setup);
    let history = common::recorded(&run_dir);
    (facts, history, run_dir, dir)
}

fn ticks(run_dir: &RunDir, node: u16) -> Vec<u64> {
    let log = std::fs::read_to_string(run_dir.node(NodeId(node)).join("stdout.log")).unwrap();
    log.lines().filter_map(|l| l.parse().ok()).collect()
}

/// How often a node ticked while the first fault was in force: after its injection was recorded and
/// before its planned end, this long after the beginning of the load.
fn ticks_during(
    facts: &RunStats,
    history: &History,
    run_dir: &RunDir,
    node: u16,
    end: Duration,
) -> usize {
    // The nodes print the real clock.
    let now = Duration::from(clock_gettime(ClockId::CLOCK_REALTIME).unwrap());
    let zero = (now - facts.base.elapsed()).as_nanos() as u64;
    let time = |is: &dyn Fn(&danso_vocab::Note) -> bool| {
        let (_, time, _) = history.notes().find(|(_, _, note)| is(note)).unwrap();
        zero + time.0
    };
    let injected = time(&|note| note.fault == Some(FaultId(0)));
    let healed = time(&|note| note.value == "load".into()) + end.as_nanos() as u64;
    ticks(run_dir, node).into_iter().filter(|tick| (injected..healed).contains(tick)).count()
}

fn starts(run_dir: &RunDir, node: u16) -> usize {
    let log = std::fs::read_to_string(run_dir.node(NodeId(node)).join("stdout.log")).unwrap();
    log.lines().filter(|l| *l == "started").count()
}

fn notes<'h>(history: &'h History, f: &str) -> Vec<&'h danso_vocab::Note> {
    history.notes().map(|(_, _, n)| n).filter(|n| n.f == f).collect()
}

fn bits(history: &History) -> Vec<bool> {
    notes(history, note::HEAL)
        .iter()
        .map(|n| n.value.get("bit").and_then(Value::bool).unwrap())
        .collect()
}

#[test]
fn a_paused_node_misses_time_and_does_not_know() {
    let args = vec![("nodes", "n1".into()), ("at", ["200ms"].into()), ("for", "1100ms".into())];
    let (facts, history, run_dir, _dir) =
        go(Case { faults: vec![("pause", args)], ..Case::default() });
    let facts = facts.unwrap();
    let ticks = |node| ticks_during(&facts, &history, &run_dir, node, Duration::from_millis(1300));
    assert_eq!(ticks(1), 0, "n1 was paused");
    assert!(ticks(2) > 0, "n2 was not paused");
    assert_eq!(starts(&run_dir, 1), 1, "it never ended");
    assert_eq!(bits(&history), [true]);
    assert_eq!(notes(&history, "pause")[0].nodes, [NodeId(1)]);
}

#[test]
fn a_killed_node_starts_again_in_the_same_place() {
    let args =
        vec![("nodes", "primaries".into()), ("at", ["300ms"].into()), ("for", "400ms".into())];
    let (facts, history, run_dir, _dir) =
        go(Case { faults: vec![("kill", args)], ..Case::default() });
    assert_eq!((starts(&run_dir, 1), starts(&run_dir, 2)), (1, 2), "n2 leads, so n2 was killed");
    let end = Duration::from_millis(700);
    assert_eq!(ticks_during(&facts.unwrap(), &history, &run_dir, 2, end), 0);
    assert_eq!(bits(&history), [true]);
    assert!(notes(&history, note::NODE_CRASHED).is_empty(), "it was asked for");
    let undo = std::fs::read_to_string(run_dir.undo()).unwrap();
    assert!(undo.contains("\"undo\":\"open\"") && undo.contains("\"undo\":\"done\""));
}

/// The events recorded for this node between the start of the load and the end.
fn story(history: &History, node: u16) -> Vec<&str> {
    let words = [note::NODE_UP, note::NODE_DOWN, note::NODE_PAUSED, note::NODE_RESUMED];
    let notes = history.notes().map(|(_, _, n)| n);
    let load = notes.skip_while(|n| n.f != note::PHASE);
    let about = load.filter(|n| n.nodes == [NodeId(node)]);
    about.map(|n| &*n.f).filter(|f| words.contains(f)).collect()
}

#[test]
fn what_faults_do_to_nodes_is_noted_in_its_order() {
    let args = |node: &str, from: &str, long: &str| {
        vec![("nodes", node.into()), ("at", [from].into()), ("for", long.into())]
    };
    let mut crash = args("n3", "300ms", "900ms");
    crash.push(("period", "200ms".into()));
    let mut slow = args("n1", "100ms", "1200ms");
    slow.push(("restart-delay", "300ms".into()));
    let faults = vec![
        ("slow-start", slow),
        ("pause", args("n2", "0ms", "1400ms")),
        // A pause within a pause is not an event, nor is its end.
        ("pause", args("n2", "500ms", "100ms")),
        ("crash-loop", crash),
    ];
    let (facts, history, ..) = go(Case { faults, ..Case::default() });
    facts.unwrap();
    assert_eq!(story(&history, 1), [note::NODE_DOWN, note::NODE_UP], "slow-start");
    assert_eq!(story(&history, 2), [note::NODE_PAUSED, note::NODE_RESUMED], "pause");
    let looped = story(&history, 3);
    assert!(!looped.is_empty());
    for round in looped.chunks(2) {
        assert_eq!(round, [note::NODE_DOWN, note::NODE_UP], "crash-loop: {looped:?}");
    }
    let down = notes(&history, note::NODE_DOWN);
    assert!(down.iter().all(|n| n.value == "signal 9 (SIGKILL)".into()), "{down:?}");
    assert!(down.iter().all(|n| n.fault.is_none()), "it is not an injection");
    let leads = notes(&history, note::LEADER);
    assert_eq!(leads.len(), 1, "n2 leads all the time");
    assert_eq!(leads[0].nodes, [NodeId(2)]);
    assert_eq!(notes(&history, note::NODE_UP).len(), 3 + 1 + looped.len() / 2);
    let ended = history.notes().position(|(_, _, n)| n.value == "end".into()).unwrap();
    assert_eq!(ended + 1, history.notes().count(), "nothing is noted of the nodes' last end");
}

#[test]
fn a_follower_is_the_one_behind_the_leader() {
    let args =
        vec![("nodes", "follower".into()), ("at", ["300ms"].into()), ("for", "200ms".into())];
    let (facts, history, run_dir, _dir) =
        go(Case { faults: vec![("kill", args)], ..Case::default() });
    facts.unwrap();
    assert_eq!(notes(&history, "kill")[0].nodes, [NodeId(3)], "n2 leads");
    assert_eq!((starts(&run_dir, 2), starts(&run_dir, 3)), (1, 2));
}

#[test]
fn a_fault_can_wait_for_a_line_of_log() {
    let args = vec![
        ("nodes", "log-source".into()),
        ("on", "now".into()),
        ("for", "200ms".into()),
        ("at", ["0s"].into()),
    ];
    // Repeated, because nothing that was printed before the load counts.
    let speaks = "while true; do echo now; sleep 0.05; done";
    let script = format!("echo started; case $PWD in */n3/*) {speaks};; esac; sleep 60");
    let (facts, history, run_dir, _dir) =
        go(Case { faults: vec![("kill", args)], script: script.leak(), ..Case::default() });
    facts.unwrap();
    assert_eq!(notes(&history, "kill")[0].nodes, [NodeId(3)]);
    assert_eq!(starts(&run_dir, 3), 2);
}

#[test]
fn a_fault_without_effect_says_so() {
    let args = |own: [(&'static str, &str); 3]| {
        let all = [("nodes", "n1"), ("at", "0s"), ("for", "10ms")].into_iter().chain(own);
        all.map(|(name, value)| (name, value.into())).collect()
    };
    let kill = args([("label", "kill"), ("until", "pause"), ("until-when", "healed")]);
    let pause = args([("label", "pause"), ("after", "kill"), ("when", "injected")]);
    let faults = vec![("kill", kill), ("pause", pause)];
    let (facts, history, _, _dir) = go(Case { faults, ..Case::default() });
    facts.unwrap();
    assert_eq!(bits(&history), [false, true], "the pause found nobody to pause");
}

#[test]
fn a_node_that_crashes_is_recorded_with_its_last_words() {
    let script = "case $PWD in */n2/*) sleep 0.4; echo oops >&2; exit 7;; esac; sleep 60";
    let (facts, history, _, _dir) = go(Case { script, ..Case::default() });
    facts.unwrap();
    let crashed = notes(&history, note::NODE_CRASHED);
    assert_eq!(crashed[0].nodes, [NodeId(2)]);
    assert_eq!(crashed[0].value.get("status"), Some(&"exit status 7".into()));
    assert_eq!(crashed[0].value.get("stderr"), Some(&"oops".into()));
    let up = notes(&history, note::NODE_UP);
    assert_eq!(up.len(), 4, "started again after the load");
}

#[test]
fn timeouts_are_info_and_retire_their_process() {
    let case = Case { load: ("hang", 3), ..Case::default() };
    let (facts, history, _, _dir) = go(case);
    facts.unwrap();
    let hung: Vec<_> = history.ops().filter(|o| o.f() == "hang").collect();
    let processes: BTreeSet<_> = hung.iter().map(|o| o.process()).collect();
    assert_eq!((hung.len(), processes.len()), (6, 6));
    assert!(hung.iter().all(|o| o.reason() == Some("timeout")));
    assert_eq!(history.counts()["ping"].ok, 6, "closing operations by fresh processes");
}

#[test]
fn operations_without_an_answer_do_not_hold_up_the_end() {
    let timeout = Duration::from_secs(600);
    let time = Duration::from_millis(300);
    let (facts, history, _, _dir) =
        go(Case { load: ("hang", 1), time, timeout, ..Case::default() });
    facts.unwrap();
    let hung: Vec<_> = history.ops().filter(|o| o.f() == "hang").map(|o| o.reason()).collect();
    assert_eq!(hung, [Some("load-ended"); 2]);
    assert_eq!(history.counts()["ping"].ok, 6);
}

#[test]
fn an_interrupt_heals_stops_and_leaves_a_whole_history() {
    let args = vec![("nodes", "n1".into()), ("at", ["200ms"].into()), ("for", "20m".into())];
    let case = Case {
        faults: vec![("pause", args)],
        time: Duration::from_secs(1800),
        interrupt_at: Some("pause"),
        ..Case::default()
    };
    let run = std::thread::spawn(|| go(case));
    danso_testing::wait::until("the run ends before its fault would", || run.is_finished());
    let (facts, history, _, _dir) = run.join().unwrap();
    assert_eq!(facts.unwrap().interrupted.as_deref(), Some("test"));
    assert_eq!(bits(&history), [true], "healed at once, not after 20 minutes");
    assert_eq!(notes(&history, note::INTERRUPTED).len(), 1);
    assert!(history.ops().all(|o| o.res_time().is_some()), "nobody was left hanging");
}

#[test]
fn a_cluster_that_does_not_come_up_is_an_error_with_its_last_words() {
    struct Dies;
    impl Target for Dies {
        fn name(&self) -> &str {
            "dies"
        }
        fn ports(&self) -> &[u16] {
            &[7000]
        }
        fn command(&self, _: &Member) -> Result<Option<NodeCommand>, String> {
            Ok(Some(common::shell("echo port 7000 is taken >&2; exit 1", Vec::new())))
        }
        fn ready<'a>(&'a self, _: &'a Member) -> Fut<'a, Result<(), String>> {
            Box::pin(async { Err("connection refused".to_owned()) })
        }
        fn primaries<'a>(&'a self, _: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
            Box::pin(async { Vec::new() })
        }
        fn connect(&self, _: &[Member], _: NodeId, _: Process) -> Box<dyn Client> {
            Box::new(Slow)
        }
    }
    let dir = tempfile::tempdir().unwrap();
    let run_dir = common::run_dir(dir.path(), "dies");
    let case = Case::default();
    let asked = case.asked();
    let error = run(&asked.plan(), asked.setup(&run_dir, Dies)).unwrap_err().to_string();
    assert!(error.contains("port 7000 is taken"), "{error}");
    assert!(Path::new("/bin/sh").exists());
}

#[test]
fn the_history_names_the_node_that_gets_a_call() {
    let time = Duration::from_millis(300);
    let (facts, history, ..) = go(Case { load: ("redirected", 2), time, ..Case::default() });
    facts.unwrap();
    let nodes = |f: &str| -> std::collections::BTreeSet<_> {
        history.ops().filter(|op| op.f() == f).map(|op| op.node()).collect()
    };
    assert_eq!(nodes("redirected"), [Some(NodeId(3))].into());
    assert_eq!(nodes("ping"), [Some(NodeId(1)), Some(NodeId(2))].into());
}

#[test]
fn each_injection_affects_its_own_nodes() {
    let kill = |node: &str, at: &str| {
        ("kill", vec![("nodes", node.into()), ("at", at.into()), ("for", "200ms".into())])
    };
    let faults = vec![kill("n1", "0s"), kill("n3", "400ms")];
    let (facts, history, run_dir, _dir) = go(Case { faults, ..Case::default() });
    facts.unwrap();
    assert_eq!(bits(&history), [true, true]);
    assert_eq!(notes(&history, "kill")[1].nodes, [NodeId(3)]);
    assert_eq!((starts(&run_dir, 1), starts(&run_dir, 2), starts(&run_dir, 3)), (2, 1, 2));
}

#[test]
fn a_custom_fault_is_the_users_own_commands() {
    let dir = tempfile::tempdir().unwrap();
    let flag = dir.path().join("flag");
    let flag = flag.display();
    let args = |check: &str| {
        vec![
            ("nodes", "all".into()),
            ("at", ["200ms"].into()),
            ("for", "300ms".into()),
            ("inject", format!("echo $DANSO_NODES >{flag}; cat {flag}").into()),
            ("heal", format!("rm -f {flag}").into()),
            ("check", check.into()),
        ]
    };
    let fault = args(&format!("cat {flag}"));
    let (facts, history, ..) = go(Case { faults: vec![("custom", fault)], ..Case::default() });
    facts.unwrap();
    assert_eq!(bits(&history), [true]);
    let said = notes(&history, "custom")[0].value.get("said").cloned();
    assert_eq!(said, Some("n1 n2 n3".into()));
    assert!(!dir.path().join("flag").exists(), "healed");
    let (facts, history, ..) =
        go(Case { faults: vec![("custom", args("echo gone; false"))], ..Case::default() });
    facts.unwrap();
    assert_eq!(bits(&history), [false], "the check did not see it");
    let mut fault = args("true");
    fault[0].1 = "none".into();
    let (facts, history, ..) = go(Case { faults: vec![("custom", fault)], ..Case::default() });
    facts.unwrap();
    let custom = notes(&history, "custom")[0];
    assert_eq!((&custom.nodes[..], custom.value.get("said")), (&[][..], Some(&"".into())));
    let mut fault = args("true");
    fault[3].1 = format!("touch {flag}; sleep 60").into();
    // This also limits `heal`, which must succeed on a busy machine.
    fault.push(("timeout", "3s".into()));
    let (facts, history, ..) = go(Case { faults: vec![("custom", fault)], ..Case::default() });
    facts.unwrap();
    let failed = notes(&history, note::FAULT_FAILED);
    assert!(failed[0].value.str().unwrap().contains("longer than 3s"), "{failed:?}");
    assert!(!dir.path().join("flag").exists(), "what was half done is undone");
}
