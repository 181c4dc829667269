//! Builds the [`Explanation`] of each kind of anomaly, which the terminal, JUnit, pytest and the pages
//! all show: the proof, and the faults, calls and log lines within it, in the order of time.

mod faults;
pub(crate) mod fields;
pub(crate) mod html;
mod logs;
mod operations;
mod proof;
mod rehearsal;
pub mod text;
mod trial;

use danso_vocab::codec::call_row::CallRow;
use danso_vocab::scenario::Scenario;
use danso_vocab::stored::{Explanation, ExplanationStep, FailedRehearsal};
use danso_vocab::{Anomaly, Finding, Verdict};

use self::proof::Proof;
use crate::anomaly_count::AnomalyCount;
use crate::{Record, catalog, inert, windows};

/// The most kinds of anomalies that are explained, and the most of each among which one is chosen.
const MAX_KINDS: usize = 40;
const MAX_CANDIDATES: usize = 20;
/// The rows of [`Explanation::lines`].
const STORED_ROWS: usize = 30;

/// An explanation for each kind of anomaly that makes the verdict `invalid`, the clearest first; or
/// one of the operation that failed in the rehearsal. The anomalies of one pair are one kind.
pub fn explain(record: &Record<'_>) -> Vec<Explanation> {
    let findings = record.results.findings.iter();
    let all = findings.flat_map(|finding| finding.anomalies.iter().map(move |it| (finding, it)));
    // The judge reports damaged notes.
    let scenarios = Scenario::from_history(record.history).unwrap_or_default();
    let scenario = |anomaly: &Anomaly| Scenario::of_anomaly(&scenarios, record.history, anomaly);
    let kind_of = |it: &Anomaly| {
        scenario(it).and_then(|it| Some(&it.trial.as_ref()?.pair)).ok_or(it.name.clone())
    };
    let mut kinds: Vec<Vec<(usize, &Finding, &Anomaly)>> = Vec::new();
    for (at, (finding, anomaly)) in
        all.enumerate().filter(|(_, it)| it.0.verdict == Verdict::Invalid)
    {
        match kinds.iter().position(|kind| kind_of(kind[0].2) == kind_of(anomaly)) {
            Some(kind) => kinds[kind].push((at, finding, anomaly)),
            None if kinds.len() < MAX_KINDS => kinds.push(vec![(at, finding, anomaly)]),
            None => {}
        }
    }
    let (counts, rehearsal) =
        (AnomalyCount::by_name(record.results), FailedRehearsal::from_history(record.history));
    let explain_kind = |kind: &Vec<(usize, &Finding, &Anomaly)>| {
        let candidates = || kind.iter().take(MAX_CANDIDATES);
        let lost =
            candidates().find_map(|it| Some((it, operations::lost_append(record.history, it.2)?)));
        let at_call =
            || candidates().find(|it| proof::fault_at_call(&CallRow::from_anomaly(it.2)).is_some());
        let &(at, finding, anomaly) =
            lost.as_ref().map(|it| it.0).or_else(at_call).unwrap_or(&kind[0]);
        let fate =
            lost.as_ref().map(|it| if it.1.is_confirmed { "was lost" } else { "is missing" });
        let is_lost = lost.is_some();
        let mut proof = Proof::new(record, anomaly, lost.map(|it| it.1));
        rehearsal.iter().for_each(|it| rehearsal::add(record, it, &mut proof));
        let meaning = catalog::meanings(&anomaly.name, Some(&finding.checker));
        let definition =
            meaning.first().filter(|_| !is_lost).map_or("", |it| it.definition).replace('`', "");
        let what = if let Some(fate) = fate {
            format!("an acknowledged write {fate}")
        } else {
            plain_name(&anomaly.name, &definition)
        };
        let mut explanation = Explanation {
            name: inert::clip(&anomaly.name, 60),
            anomaly: at,
            key: anomaly.key.as_ref().map(|key| inert::clip(key, 80)),
            count: counts.get(&*anomaly.name).map_or(1, |count| count.total),
            definition,
            because: inert::clip(&anomaly.because, 1200),
            ..assemble(record, &what, proof)
        };
        if let Some(scenario) = scenario(anomaly) {
            explanation.count = kind.len() as u64;
            trial::rewrite(record, scenario, anomaly, &what, &mut explanation);
        }
        (!is_lost, explanation)
    };
    let mut ranked: Vec<_> = kinds.iter().map(explain_kind).collect();
    ranked.sort_by_key(|(rank, _)| *rank);
    let mut explanations: Vec<_> = ranked.into_iter().map(|(_, it)| it).collect();
    if let Some((what, proof)) = rehearsal.as_ref().and_then(|it| rehearsal::failing(record, it)) {
        explanations.push(assemble(record, &what, proof));
    }
    for explanation in &mut explanations {
        explanation.lines =
            text::lines(explanation, STORED_ROWS).into_iter().map(|it| it.text).collect();
    }
    explanations
}

/// The name of an anomaly in words. Those of Adya, such as `G2-item`, say nothing by themselves.
fn plain_name(name: &str, definition: &str) -> String {
    let name = inert::clip(name, 60);
    match definition.split_once(':') {
        _ if name == "non-linearizable" => "a result that the model does not allow".to_owned(),
        _ if !name.starts_with('G') => name.replace('-', " ").replace("non ", "non-"),
        Some((words, _)) if words.len() < 24 => format!("{words} ({name})"),
        _ => format!("transactions that fit no serial order ({name})"),
    }
}

/// Adds the faults and the logs to a proof. `what` begins the headline.
fn assemble(record: &Record<'_>, what: &str, proof: Proof) -> Explanation {
    let windows = windows::all(record);
    let (timing, faults, fault_steps) = faults::relate(record, &windows, &proof);
    let mut others = [fault_steps, logs::steps(record, &proof)].concat();
    others.sort_by_key(|step| step.time_ns);
    let place = if proof.nodes.is_empty() {
        String::new()
    } else {
        format!(" at {}", faults::listed(&proof.nodes))
    };
    let comma = if timing.is_empty() { "" } else { ", " };
    let mut headline = format!("{what}{place}{comma}{timing}.");
    headline.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
    let has_faults = record.plan.is_some()
        && (!faults.is_empty() || proof.wrong.is_none() && !windows.is_empty());
    Explanation {
        headline,
        timing,
        faults,
        steps: merge(proof.steps, others),
        notes: proof.notes,
        next: has_faults.then(|| "danso shrink --schedule".to_owned()),
        ..Explanation::default()
    }
}

/// Inserts sorted steps among those of the proof, whose order stays even where they have no times.
fn merge(proof: Vec<ExplanationStep>, others: Vec<ExplanationStep>) -> Vec<ExplanationStep> {
    let (mut all, mut others) = (Vec::new(), others.into_iter().peekable());
    for step in proof {
        all.extend(std::iter::from_fn(|| others.next_if(|other| other.time_ns <= step.time_ns)));
        all.push(step);
    }
    all.extend(others);
    all
}
