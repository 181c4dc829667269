use danso_vocab::codec::call_row::{CallRow, RowKind};
use danso_vocab::codec::saga_row::{RowResult, SagaRow};
use danso_vocab::stored::FieldRow;
use danso_vocab::{NodeId, OpId, Value};

use super::*;
use crate::anomaly::CRASHED;
use crate::evidence::Source;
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
        is_output_cut: true,
        pair: Some([text(), text()]),
        failure: Some(NodeFailure {
            node: NodeId(2),
            time: Time(9),
            point: Some(text()),
            fatal_line: Some(text()),
        }),
        ..Anomaly::new(CRASHED, text(), evidence)
    };
    Judgement {
        verdict: Verdict::Invalid,
        findings: vec![Finding::invalid("nodes", vec![anomaly])],
        doubts: vec![Doubt { rule: "healing".into(), cause: Cause::System, reason: text() }],
        is_valid_as_performed: true,
        explanations: vec![Explanation::default()],
        ..Judgement::default()
    }
}

#[test]
fn a_judgement_is_read_as_it_was_written_whatever_its_texts_are() {
    for judgement in MISLEADING.map(judgement) {
        let bytes = write(&judgement);
        assert_eq!(read(&bytes).unwrap(), judgement);
        assert_eq!(codec::results::read(&bytes).unwrap(), to_results(&judgement));
    }
}

#[test]
fn results_without_a_judgement_keep_every_line() {
    for name in [CRASHED, "check-violated", "stale-read"] {
        for text in MISLEADING {
            let mut results = to_results(&judgement(text));
            results.findings[0].anomalies[0].name = name.into();
            let bytes = codec::results::write(&results);
            assert_eq!(write(&read(&bytes).unwrap()), bytes, "{name}: {text}");
        }
    }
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

#[test]
fn no_value_changes_the_kind_of_a_line_of_a_checker() {
    for value in MISLEADING.map(Value::from) {
        let evidence = vec![
            Evidence::Advice(format!(
                "if {value} was there before, check with `--initial '{value}'`"
            )),
            Evidence::Reasoning(format!("the state {value} does not allow #4")),
            Evidence::Text(format!("before the first listed operation, the state can be {value}")),
        ];
        let anomaly =
            Anomaly { ops: vec![OpId(4)], ..Anomaly::new("stale-read", String::new(), evidence) };
        assert_eq!(from_anomaly(to_anomaly(anomaly.clone())), anomaly);
    }
}
