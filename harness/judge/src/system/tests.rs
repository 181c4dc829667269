use danso_engine::cluster::inspect::notes::{
    AssertionViolated, AssertionsRead, CheckResult, LogExcerpt, LogsSearched, Recorded,
};
use danso_vocab::stored::{InspectionRequest, RunOptions};
use danso_vocab::{Event, NodeId, Note, Plan, Results, Time, Value, Verdict};

use super::super::tests::{good, judged, plan};
use super::*;
use crate::subjects;

fn plan_with(request: &InspectionRequest) -> Plan {
    let mut plan = plan(Vec::new());
    RunOptions::edit(&mut plan.target.options, |options| options.inspection = request.clone());
    plan
}

/// The results of a run without other problems that has these notes, and the subjects of its anomalies.
fn results(request: &InspectionRequest, notes: Vec<Note>) -> (Results, Vec<String>) {
    let plan = plan_with(request);
    let events: Vec<_> = good().into_iter().chain(notes.into_iter().map(Event::Note)).collect();
    let history = History::from_events((1..).map(Time).zip(events.clone())).unwrap();
    (judged(events, &plan), subjects(&history, &plan).into_values().flatten().flatten().collect())
}

#[track_caller]
fn assert_verdict((results, _): &(Results, Vec<String>), verdict: Verdict, reason: &str) {
    assert_eq!(results.verdict, verdict, "{}", results.reason);
    assert!(results.reason.contains(reason), "{}", results.reason);
}

#[test]
fn only_checks_that_all_held_are_valid() {
    let table = |name: &str| Value::from_entries([("name", name.into()), ("run", "x".into())]);
    let request = InspectionRequest { checks: vec![table("a"), table("b")], ..Default::default() };
    let results = |all: &[Option<bool>]| {
        let result = |(check, holds): (usize, &Option<bool>)| {
            CheckResult { check, holds: *holds, why: "why".into(), ..Default::default() }.note()
        };
        results(&request, all.iter().enumerate().map(result).collect())
    };
    assert_verdict(&results(&[Some(true), Some(true)]), Verdict::Valid, "checks `a`, `b` hold");
    assert_verdict(&results(&[Some(true)]), Verdict::Unknown, "`b` never ran");
    assert_verdict(&results(&[None, Some(true)]), Verdict::Unknown, "`a` could not run: why");
    let violated = results(&[None, Some(false)]);
    assert_verdict(&violated, Verdict::Invalid, "`b` is violated: why; also, the check `a`");
    assert_eq!(violated.1, ["b"]);
    let damaged = self::results(&request, vec![Note::new(CheckResult::NOTE, 7)]);
    assert_verdict(&damaged, Verdict::Unknown, "cannot be read");
}

#[test]
fn logs_are_valid_only_if_all_of_them_were_searched() {
    let request = InspectionRequest { logs_lack: vec!["boom".into()], ..Default::default() };
    let searched = LogsSearched { lines: 9, matches: vec![0], ..Default::default() };
    let excerpt = LogExcerpt { log: "stderr".into(), line: "a boom".into(), ..Default::default() };
    let report = LogExcerpt { report: Some("a panic".into()), ..excerpt.clone() }.note();
    let valid = results(&request, vec![report, searched.note()]);
    assert_verdict(&valid, Verdict::Valid, "nothing in 9 lines of output matches `boom`");
    assert_verdict(&results(&request, Vec::new()), Verdict::Unknown, "before its logs");
    let gap = LogsSearched { gaps: vec!["a.gz".into()], ..searched }.note();
    assert_verdict(&results(&request, vec![gap]), Verdict::Unknown, "not searched: a.gz");
    let matched = LogExcerpt { pattern: Some(0), at: Some(2_000_000_000), ..excerpt };
    let invalid = results(&request, vec![matched.note().nodes([NodeId(2)])]);
    assert_verdict(&invalid, Verdict::Invalid, "n2 wrote `a boom` to stderr at 2");
    assert_eq!(invalid.1, ["boom"]);
}

#[test]
fn assertions_that_were_not_seen_are_not_success() {
    let request = InspectionRequest { assertions: true, ..Default::default() };
    let read = |known, evaluated| {
        let never_held = vec!["rare".to_owned(); known as usize];
        vec![AssertionsRead { known, evaluated, never_held, ..Default::default() }.note()]
    };
    assert_verdict(&results(&request, read(1, 1)), Verdict::Valid, "never held: `rare`");
    assert_verdict(&results(&request, read(1, 0)), Verdict::Unknown, "reached no assertion");
    assert_verdict(&results(&request, read(0, 0)), Verdict::Unknown, "no node reported");
    assert_verdict(&results(&request, Vec::new()), Verdict::Unknown, "before its assertions");
    let violated = AssertionViolated { message: "`m` is sorted".into(), ..Default::default() };
    let invalid = results(&request, [1, 2].map(|n| violated.note().nodes([NodeId(n)])).into());
    assert_verdict(&invalid, Verdict::Invalid, "was false on n1");
    assert_eq!(invalid.1, ["`m` is sorted"]);
}
