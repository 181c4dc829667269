use danso_record::Finding;
use danso_vocab::event::note;
use danso_vocab::{Call, Event, History, Note, Outcome, Process, Start, Value, Verdict};

use super::super::tests::plan;
use super::*;

/// Judges the nodes of a run in which a fault of this kind hits n1 at a point at 2 s, and n1 is
/// started again at 3 s. Then these things happen at these seconds: to n1, or to n2 after `n2 `.
fn judged(kind: &'static str, later: &[(u64, &'static str)]) -> Option<Finding> {
    let mut plan = plan(vec![Start::At(Time::ZERO)]);
    let (kind, flag) = kind.split_once(' ').unwrap_or((kind, "no-flag"));
    plan.schedule.injections[0].fault.kind = kind.into();
    plan.schedule.injections[0].fault.args = Value::from_entries([(flag, true.into())]);
    let mut steps = vec![(0, note::NODE_UP), (1, "answer"), (2, kind)];
    if matches!(kind, "kill" | "upgrade") {
        steps.extend([(2, note::NODE_DOWN), (3, note::NODE_UP)]);
    }
    steps.push((3, note::HEAL));
    let mut events = Vec::new();
    for (second, what) in steps.iter().chain(later) {
        let time = Time::from(Duration::from_secs(*second));
        let (node, what) =
            what.strip_prefix("n2 ").map_or((NodeId(1), *what), |it| (NodeId(2), it));
        let value = Value::from_entries(
            [
                ("point", "rename snapshot.new"),
                ("after", "unlink log"),
                ("source", "n1"),
                ("status", "exit status 1"),
                ("stdout", "stdout: loading"),
                ("stderr", "no snapshot"),
                ("output", "waiting for a lock"),
            ]
            .map(|(name, text)| (name, Value::from(text))),
        );
        let note = Note::new(what, value).nodes([node]);
        let process = Process(0);
        match what {
            "answer" => events.extend([
                (time, Event::Invoke { process, node: Some(node), call: Call::new("read", ()) }),
                (time, Event::Complete { process, outcome: Outcome::Ok(Value::Nil) }),
            ]),
            _ if what == kind || what == note::HEAL => {
                events.push((time, Event::Note(note.fault(FaultId(0)))));
            }
            _ => events.push((time, Event::Note(note))),
        }
    }
    let history = History::from_events(events).unwrap();
    let findings = crate::judge(&history, Some(&plan), &[], Vec::new(), None).findings;
    findings.into_iter().find(|finding| finding.checker == NAME)
}

fn verdict(kind: &'static str, later: &[(u64, &'static str)]) -> Option<Verdict> {
    judged(kind, later).map(|finding| finding.verdict)
}

const NODE_STUCK: &str = "node-stuck";
const NODE_EXITED: &str = "node-exited";
const UP: &str = note::NODE_UP;
const CRASH: &str = note::NODE_CRASHED;

#[test]
fn a_failed_start_is_reported_once_with_the_point_and_the_output() {
    let finding =
        judged("kill", &[(9, CRASH), (20, UP), (21, CRASH), (22, NOT_RECOVERED)]).unwrap();
    let [anomaly] = &finding.anomalies[..] else { panic!("{finding:?}") };
    assert!(anomaly.because.starts_with("node n1 did not start again"), "{}", anomaly.because);
    assert!(
        anomaly.because.ends_with("n1 killed before `rename snapshot.new`, after `unlink log`")
    );
    assert_eq!(anomaly.output(), ["stdout: loading", "no snapshot"]);
    let served = judged("kill", &[(4, "answer"), (9, CRASH)]).unwrap();
    assert!(served.reason.contains("n1 terminated unexpectedly"), "{}", served.reason);
}

#[test]
fn a_node_that_does_not_serve_is_an_anomaly_only_without_another_cause() {
    let stuck = [(30, NODE_STUCK), (30, NOT_RECOVERED)];
    let finding = judged("kill", &stuck).unwrap();
    assert_eq!(finding.anomalies[0].name, NOT_RECOVERED);
    assert_eq!(finding.anomalies[0].output(), ["waiting for a lock"]);
    let unknown = Some(Verdict::Unknown);
    assert_eq!(verdict("kill", &stuck[1..]), unknown, "it may be slow");
    assert_eq!(verdict("kill", &[stuck[0], stuck[1], (30, "n2 not-recovered")]), unknown);
    assert_eq!(verdict("kill", &[stuck[0], stuck[1], (31, "answer")]), None, "the probe is wrong");
    assert_eq!(verdict("fail-call", &stuck), None);
    let exits = [(4, NODE_EXITED), (4, UP), (5, NODE_EXITED), (5, UP), (6, NODE_EXITED)];
    let looping = |exits: &[_]| verdict("kill", &[exits, &stuck[1..]].concat());
    assert_eq!((looping(&exits), looping(&exits[..3])), (Some(Verdict::Invalid), None));
}

#[test]
fn a_failed_call_explains_a_late_exit_and_failed_starts_but_no_other_crash() {
    let valid = Some(Verdict::Valid);
    assert_eq!(verdict("fail-call", &[(10, "answer"), (20, CRASH)]), valid);
    assert_eq!(verdict("fail-call", &[(3, CRASH), (20, UP), (29, CRASH)]), valid);
    let served = [(3, CRASH), (4, UP), (5, "answer"), (20, CRASH)];
    assert_eq!(verdict("fail-call", &served), Some(Verdict::Invalid));
    let soon = [(3, CRASH), (10, UP), (11, "answer"), (12, CRASH)];
    assert_eq!(verdict("fail-call", &soon), Some(Verdict::Invalid));
    assert_eq!(verdict("fail-call", &[(4, "n2 node-crashed")]), Some(Verdict::Invalid));
}

#[test]
fn after_a_short_write_or_lost_pages_a_node_may_exit_but_must_start() {
    for kind in ["fail-call short", "fail-call drop-pages"] {
        assert_eq!(verdict(kind, &[(3, CRASH), (4, UP), (5, "answer")]), Some(Verdict::Valid));
        assert_eq!(verdict(kind, &[(3, CRASH), (3, UP), (4, CRASH)]), Some(Verdict::Invalid));
    }
}

#[test]
fn a_node_that_does_not_serve_after_an_upgrade_is_not_valid() {
    let stuck = [(30, NODE_STUCK), (30, NOT_RECOVERED)];
    assert_eq!(verdict("upgrade", &stuck), Some(Verdict::Unknown));
    assert_eq!(verdict("upgrade", &[stuck[0], stuck[1], (31, "answer")]), None);
}

#[test]
fn failed_starts_after_an_excused_crash_are_unknown_until_the_node_has_served() {
    let refused = [(4, CRASH), (20, UP), (21, CRASH), (30, UP), (31, CRASH), (32, NOT_RECOVERED)];
    for kind in ["disk-error", "bit-flip"] {
        let finding = judged(kind, &refused).unwrap();
        assert_eq!(finding.verdict, Verdict::Unknown, "{}", finding.reason);
        let why = format!("n1 failed to start after fault F0 ({kind})");
        assert_eq!(finding.reason.matches(&why).count(), 1, "{}", finding.reason);
        let invalid = Some(Verdict::Invalid);
        let served = [(4, CRASH), (10, UP), (11, "answer"), (12, CRASH)];
        assert_eq!(verdict(kind, &served), invalid);
        let killed = [(12, note::NODE_DOWN), (20, UP), (21, CRASH)];
        assert_eq!(verdict(kind, &[&served[..3], &killed[..]].concat()), invalid);
        assert_eq!(verdict(kind, &[(4, CRASH), (10, UP), (100, CRASH)]), invalid, "it had started");
        assert_eq!(verdict(kind, &[(9, CRASH), (20, UP), (21, CRASH)]), invalid, "too late");
    }
    assert_eq!(verdict("kill", &refused), Some(Verdict::Invalid));
}
