//! What an explanation says about faults is true, and it fits a terminal.

use danso_reports::Summary;
use danso_vocab::results::{FaultReport, FaultStatus};
use danso_vocab::{FaultId, NodeId, Time};
use proptest::prelude::*;

use crate::sample;

#[test]
fn no_named_fault_began_after_the_anomaly_was_complete() {
    let sample = sample::invalid();
    let read = sample.history.op(sample.results.findings[0].anomalies[0].ops[0]).unwrap();
    let (from, to) = (read.inv_time(), read.res_time().unwrap());
    let start = prop_oneof![0..2 * to.0, from.0 - 2..to.0 + 2, to.0 - 2..to.0 + 3];
    let length = prop::option::weighted(0.9, prop_oneof![0..3u64, 0..to.0]);
    let faults = prop::collection::vec((start, length, 1..4u16, any::<bool>()), 1..12);
    proptest!(|(faults in faults)| {
        let mut results = sample.results.clone();
        let report = |(id, (start, length, node, took_effect)): (u32, (u64, Option<u64>, u16, bool))| FaultReport {
            id: FaultId(id),
            kind: "pause".into(),
            nodes: vec![NodeId(node)],
            start: Some(Time(start)),
            stop: length.map(|length| Time(start + length)),
            status: match (took_effect, length) {
                (true, _) => FaultStatus::TookEffect,
                (false, Some(_)) => FaultStatus::NoEffect,
                (false, None) => FaultStatus::NeverHealed,
            },
            effect: String::new(),
        };
        results.faults = (0..).zip(faults).map(report).collect();
        let judgement = sample.explained(results.clone());
        let record = sample.record(&judgement);
        let (explanation, fault) = (&judgement.explanations[0], |id: u32| &results.faults[id as usize]);

        let has_effect = |it: &FaultReport| it.took_effect() || it.stop.is_none();
        let shown = explanation.steps.iter().filter_map(|step| step.fault);
        for id in shown.chain(explanation.faults.iter().copied()) {
            prop_assert!(fault(id).start <= Some(to) && has_effect(fault(id)));
        }
        let is_before = results.faults.iter().all(|it| it.start > Some(to));
        prop_assert_eq!(explanation.timing == "before any fault", is_before);
        let any_begun = results.faults.iter().any(|it| it.start <= Some(to) && has_effect(it));
        prop_assert_eq!(!explanation.candidates.is_empty(), any_begun);
        prop_assert_eq!(!explanation.faults.is_empty(), (1..=8).contains(&explanation.candidates.len()));
        prop_assert!(explanation.faults.len() <= 2);
        if let Some(stop) = explanation.faults.first().map(|id| fault(*id).stop.unwrap_or(to)) {
            let is_true = if explanation.timing.starts_with("during") { stop >= from } else { stop < to };
            prop_assert!(is_true, "{}", explanation.timing);
        }
        prop_assert!(explanation.steps.is_sorted_by_key(|step| step.time_ns));
        let lines = Summary::from_record(&record, false).lines(true);
        let rows = lines.iter().map(|line| line.text.chars().count().div_ceil(80).max(1));
        prop_assert!(rows.sum::<usize>() <= 24);
    });
}

#[test]
fn a_failure_to_recover_is_complete_only_at_the_end() {
    let mut sample = sample::invalid();
    let anomaly = &mut sample.results.findings[0].anomalies[0];
    (anomaly.name, anomaly.ops) = ("no-recovery".into(), vec![sample.history.row(0).id()]);
    assert_eq!(
        sample.judgement().explanations[0].timing,
        "after a kill of n3 and a partition of n1"
    );
}
