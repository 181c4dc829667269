use danso_vocab::anomaly::NodeFailure;
use danso_vocab::evidence::{CallRow, FieldRow, Mark, RowKind, RowResult, SagaRow, Source};
use danso_vocab::{Anomaly, Evidence, IsolationLevel, IsolationLevels, LevelStatus, OpId};
use serde_json::json;

use super::*;
use crate::anomaly::CRASHED;
use crate::judgement::Cause;

/// Texts that look like lines of danso.
const MISLEADING: [&str; 10] = [
    "#f00",
    "#123",
    "a->b",
    "a → b",
    "say \" #1 --initial",
    "fault F1 at 2 s",
    "  lost: x",
    "stdout: x",
    "step: a | result: done",
    "call: a | kind: reply",
];

fn judgement(text: &str) -> Judgement {
    let text = || text.to_owned();
    let mut evidence = vec![
        Mark::wrong(OpId(4), text()).into(),
        Evidence::Saga(SagaRow::new(&text(), &text(), RowResult::Done)),
        Evidence::Call(CallRow::new(RowKind::Reply, Time(3), &text())),
        Evidence::Field(FieldRow {
            field: text(),
            values: [text(), text(), text()],
            alone: Some(["A alone".to_owned(), text()]),
        }),
    ];
    let sources = [Source::Node, Source::Stdout, Source::Stderr, Source::Row];
    evidence.extend(sources.map(|source| Evidence::Output(source, text())));
    let sentences =
        [Evidence::Fault, Evidence::Loss, Evidence::Reasoning, Evidence::Advice, Evidence::Text];
    evidence.extend(sentences.map(|kind| kind(text())));
    let anomaly = Anomaly {
        subject: Some(text()),
        key: Some(text().into()),
        ops: vec![OpId(812), OpId(640)],
        is_output_cut: true,
        pair: Some([text(), text()]),
        failure: Some(NodeFailure {
            node: NodeId(2),
            time: Time(9),
            point: Some(text()),
            fatal_line: Some(text()),
        }),
        ..Anomaly::new(CRASHED, text()).with_all(evidence)
    };
    let level = |status| IsolationLevel {
        name: "serializable".into(),
        implies: vec!["repeatable-read".into()],
        status,
    };
    let statuses = [
        LevelStatus::Allowed,
        LevelStatus::RuledOut { anomaly: "G0".into() },
        LevelStatus::Undecided,
    ];
    let levels = IsolationLevels {
        required: vec!["serializable".into()],
        levels: statuses.map(level).into(),
    };
    Judgement {
        verdict: Verdict::Invalid,
        findings: vec![
            Finding::invalid("nodes", vec![anomaly]).stat("states", 9),
            Finding::unknown("list-append", "open"),
        ],
        reason: text(),
        doubts: vec![Doubt {
            findings: vec!["coverage".into()],
            ..Doubt::new("healing", Cause::System, text())
        }],
        waived: vec![danso_vocab::Property::OutsideData.unchecked(text()).of(text())],
        is_valid_as_performed: true,
        explanations: vec![Explanation::default()],
        levels: [("list-append".into(), levels)].into(),
        faults: vec![FaultReport {
            id: FaultId(0),
            kind: "kill".into(),
            nodes: vec![NodeId(2)],
            start: Some(Time(1)),
            stop: None,
            status: FaultStatus::Applied,
            effect: text(),
        }],
        counts: [(text(), Counts { ok: 1, fail: 2, info: 3 })].into(),
        interrupted: Some(text()),
        seed: Some(u64::MAX),
        reproduce: text(),
        release: text(),
        time_zero: Some(text()),
        warnings: vec![text(), text()],
        expectation: Some(Expectation::NotMet(text())),
        test_file: Some(text()),
        traffic_lead: Some(5),
        environment: [("kernel".to_owned(), text())].into(),
    }
}

#[test]
fn a_judgement_is_read_as_it_was_written_whatever_its_texts_are() {
    for judgement in MISLEADING.map(judgement) {
        let bytes = write(&judgement);
        assert_eq!(read(&bytes).unwrap(), judgement);
        assert!(bytes.starts_with(b"{\n  \"format\": 1,\n  \"verdict\": \"invalid\""));
    }
}

#[test]
fn the_fields_for_other_readers_are_written_and_never_read() {
    let mut stored: serde_json::Value = serde_json::from_slice(&write(&judgement("a"))).unwrap();
    for (field, written, edited) in [
        ("/checkers/0/anomalies/0/explain/0", json!("mark: wrong | op: 4 | label: a"), json!("b")),
        ("/judgement/anomalies/0/evidence/0", json!("mark"), json!("text")),
        ("/faults/0/bit", json!(true), json!(false)),
        ("/faults/0/only_applied", json!(true), json!(false)),
        ("/environment/expected", json!("not met: a"), json!("b")),
        ("/environment/warnings", json!("a; a"), json!("b")),
    ] {
        assert_eq!(std::mem::replace(stored.pointer_mut(field).unwrap(), edited), written);
    }
    assert_eq!(read(stored.to_string().as_bytes()).unwrap(), judgement("a"));
}

#[test]
fn a_judgement_of_other_anomalies_is_rejected() {
    let stored: serde_json::Value = serde_json::from_slice(&write(&judgement("a"))).unwrap();
    for list in ["/checkers/0/anomalies", "/checkers/0/anomalies/0/explain"] {
        let mut changed = stored.clone();
        changed.pointer_mut(list).unwrap().as_array_mut().unwrap().pop();
        assert!(matches!(read(changed.to_string().as_bytes()), Err(ResultsError::Inconsistent)));
    }
}

#[test]
fn a_verdict_that_is_better_than_its_findings_is_rejected() {
    let edited = Judgement { verdict: Verdict::Valid, ..judgement("a") };
    assert!(matches!(read(&write(&edited)), Err(ResultsError::Inconsistent)));
}
