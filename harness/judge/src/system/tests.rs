use danso_record::Judgement;
use danso_record::notes::Recorded;
use danso_record::notes::inspection::{
    AssertionViolated, AssertionsRead, CheckResult, LogExcerpt, LogsSearched,
};
use danso_vocab::plan::InspectionRequest;
use danso_vocab::{Event, NodeId, Note, Plan, Value, Verdict};

use super::super::tests::{good, judged, plan};

fn plan_with(request: &InspectionRequest) -> Plan {
    let mut plan = plan(Vec::new());
    plan.inspection = request.clone();
    plan
}

/// The results of a run without other problems that has these notes, and the subjects of its anomalies.
fn judgement(request: &InspectionRequest, notes: Vec<Note>) -> (Judgement, Vec<String>) {
    let plan = plan_with(request);
    let events: Vec<_> = good().into_iter().chain(notes.into_iter().map(Event::Note)).collect();
    let judgement = judged(events, &plan);
    let subjects = judgement.anomalies().filter_map(|anomaly| anomaly.subject.clone()).collect();
    (judgement, subjects)
}

#[track_caller]
fn assert_verdict((judgement, _): &(Judgement, Vec<String>), verdict: Verdict, reason: &str) {
    assert_eq!(judgement.verdict, verdict, "{}", judgement.reason);
    assert!(judgement.reason.contains(reason), "{}", judgement.reason);
}

#[test]
fn only_checks_that_all_held_are_valid() {
    let table = |name: &str| Value::from_entries([("name", name.into()), ("run", "x".into())]);
    let request = InspectionRequest { checks: vec![table("a"), table("b")], ..Default::default() };
    let judgement = |all: &[Option<bool>]| {
        let result = |(check, holds): (usize, &Option<bool>)| {
            CheckResult { check, holds: *holds, why: "why".into(), ..Default::default() }.note()
        };
        judgement(&request, all.iter().enumerate().map(result).collect())
    };
    assert_verdict(&judgement(&[Some(true), Some(true)]), Verdict::Valid, "checks `a`, `b` hold");
    assert_verdict(&judgement(&[Some(true)]), Verdict::Unknown, "`b` never ran");
    assert_verdict(&judgement(&[None, Some(true)]), Verdict::Unknown, "`a` could not run: why");
    let violated = judgement(&[None, Some(false)]);
    assert_verdict(&violated, Verdict::Invalid, "`b` is violated: why; also, the check `a`");
    assert_eq!(violated.1, ["b"]);
    assert_eq!(violated.0.worst_doubt().unwrap().reason, "the check `a` could not run: why");
    let damaged = self::judgement(&request, vec![Note::new(CheckResult::NOTE, 7)]);
    assert_verdict(&damaged, Verdict::Unknown, "cannot be read");
}

#[test]
fn logs_are_valid_only_if_all_of_them_were_searched() {
    let request = InspectionRequest { logs_lack: vec!["boom".into()], ..Default::default() };
    let searched = LogsSearched { lines: 9, matches: vec![0], ..Default::default() };
    let excerpt = LogExcerpt { log: "stderr".into(), line: "a boom".into(), ..Default::default() };
    let report = LogExcerpt { report: Some("a panic".into()), ..excerpt.clone() }.note();
    let valid = judgement(&request, vec![report, searched.note()]);
    assert_verdict(&valid, Verdict::Valid, "nothing in 9 lines of output matches `boom`");
    assert_verdict(&judgement(&request, Vec::new()), Verdict::Unknown, "before its logs");
    let gap = LogsSearched { gaps: vec!["a.gz".into()], ..searched }.note();
    assert_verdict(&judgement(&request, vec![gap]), Verdict::Unknown, "not searched: a.gz");
    let matched = LogExcerpt { pattern: Some(0), at: Some(2_000_000_000), ..excerpt };
    let invalid = judgement(&request, vec![matched.note().nodes([NodeId(2)])]);
    assert_verdict(&invalid, Verdict::Invalid, "n2 wrote `a boom` to stderr at 2");
    assert_eq!(invalid.1, ["boom"]);
}

#[test]
fn a_reported_defect_is_an_anomaly_without_any_pattern() {
    let reported = |is_defect| {
        let (log, line) = ("stderr".into(), "WARNING: DATA RACE".into());
        let report = Some("a data race".into());
        let note = LogExcerpt { report, is_defect, log, line, ..Default::default() }.note();
        judgement(&InspectionRequest::default(), vec![note.clone(), note])
    };
    assert_verdict(&reported(true), Verdict::Invalid, "to stderr, which is a data race");
    assert_eq!(reported(true).1, ["a data race"]);
    assert_eq!(reported(false).0.verdict, Verdict::Valid);
}

#[test]
fn assertions_that_were_not_seen_are_not_success() {
    let request = InspectionRequest { assertions: true, ..Default::default() };
    let read = |known, evaluated| {
        let never_held = vec!["rare".to_owned(); known as usize];
        vec![AssertionsRead { known, evaluated, never_held, ..Default::default() }.note()]
    };
    assert_verdict(&judgement(&request, read(1, 1)), Verdict::Valid, "never held: `rare`");
    assert_verdict(&judgement(&request, read(1, 0)), Verdict::Unknown, "reached no assertion");
    assert_verdict(&judgement(&request, read(0, 0)), Verdict::Unknown, "no node reported");
    assert_verdict(&judgement(&request, Vec::new()), Verdict::Unknown, "before its assertions");
    let violated = AssertionViolated { message: "`m` is sorted".into(), ..Default::default() };
    let invalid = judgement(&request, [1, 2].map(|n| violated.note().nodes([NodeId(n)])).into());
    assert_verdict(&invalid, Verdict::Invalid, "was false on n1");
    assert_eq!(invalid.1, ["`m` is sorted"]);
}
