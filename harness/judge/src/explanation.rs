//! Builds the [`Explanation`] of each kind of anomaly, which the terminal, JUnit, pytest and the pages
//! all show: the proof, and the faults, calls and log lines within it, in the order of time.

mod faults;
mod logs;
mod operations;
mod proof;
mod rehearsal;
mod trial;

use danso_record::explanation::{Explanation, ExplanationStep};
use danso_record::notes::FailedRehearsal;
use danso_record::{Anomaly, AnomalyCount, Judgement, Record, catalog, inert, suspects};
use danso_vocab::Verdict;
use danso_vocab::compact::CompactSort;
use danso_vocab::scenario::Scenario;

use self::operations::LostAppend;
use self::proof::Proof;

/// The most kinds of anomalies that are explained, and the most of each among which one is chosen.
const MAX_KINDS: usize = 40;
const MAX_CANDIDATES: usize = 20;

/// An explanation for each kind of anomaly that makes the verdict `invalid`, the clearest first; or
/// one of the operation that failed in the rehearsal. The anomalies of one pair are one kind.
///
/// Their [`Explanation::lines`] are left to the crate that draws.
pub fn explain(record: &Record<'_>) -> Vec<Explanation> {
    // The rule "pairs" reports damaged notes.
    let scenarios = Scenario::from_history(record.history).unwrap_or_default();
    let rehearsal = FailedRehearsal::from_history(record.history);
    let mut examples: Vec<_> =
        kinds(record.judgement).iter().map(|kind| Example::new(record, kind)).collect();
    examples.compact_sort_by_key(|example| example.lost.is_none());
    let mut explanations: Vec<_> = examples
        .iter()
        .map(|example| example.explained(record, &scenarios, rehearsal.as_ref()))
        .collect();
    if let Some(rehearsal) = &rehearsal
        && let Some((what, proof)) = rehearsal::failing(record, rehearsal)
    {
        explanations.push(assemble(record, &Anomaly::default(), &what, proof));
    }
    explanations
}

/// An anomaly, with its position among all and the name of its finding.
#[derive(Clone, Copy)]
struct Instance<'a> {
    position: usize,
    checker: &'a str,
    anomaly: &'a Anomaly,
}

/// The anomalies of invalid findings, by their pair, or else by their name.
fn kinds(judgement: &Judgement) -> Vec<Vec<Instance<'_>>> {
    let all = judgement
        .findings
        .iter()
        .flat_map(|finding| finding.anomalies.iter().map(move |anomaly| (finding, anomaly)));
    let mut kinds: Vec<Vec<Instance<'_>>> = Vec::new();
    for (position, (finding, anomaly)) in all.enumerate() {
        if finding.verdict != Verdict::Invalid {
            continue;
        }
        let instance = Instance { position, checker: &finding.checker, anomaly };
        let is_alike = |other: &Anomaly| {
            other.pair == anomaly.pair && (anomaly.pair.is_some() || other.name == anomaly.name)
        };
        match kinds.iter().position(|kind| is_alike(kind[0].anomaly)) {
            Some(kind) => kinds[kind].push(instance),
            None if kinds.len() < MAX_KINDS => kinds.push(vec![instance]),
            None => {}
        }
    }
    kinds
}

/// The anomaly that stands for its kind.
struct Example<'a> {
    instance: Instance<'a>,
    /// The number of stored anomalies of that kind.
    count: usize,
    lost: Option<LostAppend>,
}

impl<'a> Example<'a> {
    /// Prefers a lost write, and then an anomaly with a fault at one of its calls.
    fn new(record: &Record<'_>, kind: &[Instance<'a>]) -> Example<'a> {
        let count = kind.len();
        let mut candidates = kind.iter().copied().take(MAX_CANDIDATES);
        for instance in candidates.clone() {
            if let Some(lost) = operations::lost_append(record.history, instance.anomaly) {
                return Example { instance, count, lost: Some(lost) };
            }
        }
        let at_call = candidates.find(|instance| suspects::at_call(instance.anomaly).is_some());
        Example { instance: at_call.unwrap_or(kind[0]), count, lost: None }
    }

    /// The beginning of its headline, and the definition of its name.
    fn meaning(&self) -> (String, String) {
        let Instance { checker, anomaly, .. } = self.instance;
        if let Some(lost) = &self.lost {
            let fate = if lost.is_confirmed { "was lost" } else { "is missing" };
            return (format!("an acknowledged write {fate}"), String::new());
        }
        let meanings = catalog::meanings(&anomaly.name, Some(checker));
        let definition = meanings.first().map_or("", |entry| entry.definition).replace('`', "");
        (plain_name(&anomaly.name, &definition), definition)
    }

    fn explained(
        &self,
        record: &Record<'_>,
        scenarios: &[Scenario],
        rehearsal: Option<&FailedRehearsal>,
    ) -> Explanation {
        let Instance { position, anomaly, .. } = self.instance;
        let mut proof = Proof::new(record, anomaly, self.lost.as_ref());
        if let Some(rehearsal) = rehearsal {
            rehearsal::add(record, rehearsal, &mut proof);
        }
        let (what, definition) = self.meaning();
        let counts = AnomalyCount::by_name(record.judgement);
        let mut explanation = Explanation {
            name: inert::clip(&anomaly.name, 60),
            anomaly: position,
            key: anomaly.key.as_ref().map(|key| inert::clip(key, 80)),
            count: counts.get(&*anomaly.name).map_or(1, |count| count.total),
            definition,
            because: inert::clip(&anomaly.because, 1200),
            ..assemble(record, anomaly, &what, proof)
        };
        if let Some(scenario) = anomaly.trial(scenarios, record.history) {
            explanation.count = self.count as u64;
            trial::rewrite(record, scenario, anomaly, &what, &mut explanation);
        }
        explanation
    }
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
fn assemble(record: &Record<'_>, anomaly: &Anomaly, what: &str, proof: Proof) -> Explanation {
    let near = suspects::ranked(record, anomaly, &proof.occurrence);
    let (timing, faults) = faults::timing(record, anomaly, &proof.occurrence, &near);
    let mut others = faults::steps(record, anomaly, &proof, &near);
    others.extend(logs::steps(record, &proof));
    others.compact_sort_by_key(|step| step.time_ns);
    let place = if proof.occurrence.places.is_empty() {
        String::new()
    } else {
        format!(" at {}", faults::listed(&proof.occurrence.places))
    };
    let comma = if timing.is_empty() { "" } else { ", " };
    let mut headline = format!("{what}{place}{comma}{timing}.");
    headline.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
    let has_faults = record.plan.is_some()
        && (!faults.is_empty() || proof.occurrence.wrong.is_none() && !record.windows.is_empty());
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
