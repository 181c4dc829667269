//! Builds the [`Explanation`] of each kind of anomaly, which the terminal, JUnit, pytest and the pages
//! all show: the proof, and the faults, calls and log lines within it, in the order of time.
//!
//! With its explanation, a result should fit a terminal of 24 rows and 80 columns, and that of a
//! valid run 10 rows. Many kinds of anomalies and long warnings add rows.
//!
//! Each row is an `ExplanationStep`, which `explanation/` of `danso_reports` draws.
//!
//! | module | makes the rows of |
//! | --- | --- |
//! | `proof` | operations, sagas, crashes and calls |
//! | `faults` | faults |
//! | `logs` | the output of nodes |
//! | `request` | the request of an operation that is wrong without a fault or a race |
//! | `silence` | a node that runs, but no longer answers |
//! | `trial` | two operations that overlap in a run of pairs |

mod faults;
mod logs;
mod operations;
mod proof;
mod rehearsal;
mod request;
mod silence;
#[cfg(test)]
mod tests;
mod transactions;
mod trial;

use danso_checkers::eventual::documents;
use danso_record::anomaly::{NO_RECOVERY, NOT_RECOVERED, is_final_outage};
use danso_record::explanation::{Explanation, ExplanationStep};
use danso_record::notes::{FailedRehearsal, NodeNote};
use danso_record::suspects::Candidates;
use danso_record::{Anomaly, AnomalyCount, Judgement, Record, Symptom, catalog, inert};
use danso_vocab::Verdict;
use danso_vocab::anomaly::NodeFailure;
use danso_vocab::evidence::MarkKind;
use danso_vocab::scenario::Scenario;

use self::operations::LostAppend;
use self::proof::Proof;
pub use self::proof::fatal_line;
use self::silence::SilentNode;

/// The most kinds of anomalies that are explained, and the most of each among which one is chosen.
const MAX_KINDS: usize = 40;
const MAX_INSTANCES: usize = 20;
/// The characters of the sentence of an explanation.
pub(crate) const MAX_REASON: usize = 1200;

/// An explanation for each kind of anomaly that makes the verdict `invalid`, the clearest first; or
/// one of the operation that failed in the rehearsal, or of a node that did not start again or no longer answers.
/// The anomalies of one pair are one kind.
///
/// Their [`Explanation::lines`] are left to the crate that draws.
pub fn explain(record: &Record<'_>) -> Vec<Explanation> {
    // The rule "pairs" reports damaged notes.
    let scenarios = Scenario::from_history(record.history).unwrap_or_default();
    let rehearsal = FailedRehearsal::from_history(record.history);
    let mut examples: Vec<_> =
        kinds(record.judgement).iter().filter_map(|kind| Example::new(record, kind)).collect();
    // What fails without faults comes first, and what cannot name a fault comes late.
    examples.sort_by_key(|it| {
        (it.ambiguity > 0, it.lost.is_none(), it.has_too_many_candidates, it.just_ended > 0)
    });
    // One loss can have many names. The others keep their own, so that no headline is repeated.
    examples.iter_mut().filter(|it| it.lost.is_some()).skip(1).for_each(|it| it.lost = None);
    let mut explanations: Vec<_> = examples
        .iter()
        .map(|example| example.explained(record, &scenarios, rehearsal.as_ref()))
        .collect();
    if let Some(rehearsal) = &rehearsal
        && let Some((what, proof)) = rehearsal::failing(record, rehearsal)
    {
        explanations.push(assemble(record, &what, proof));
    }
    let silent_node = SilentNode::find(record);
    if explanations.is_empty() && record.judgement.verdict == Verdict::Unknown {
        let of_silence = || Some(assemble(record, "", silent_node.as_ref()?.proof(record)?));
        let explanation = failed_start(record, silent_node.is_some()).or_else(of_silence);
        explanations.extend(explanation.map(|it| Explanation { next: None, ..it }));
    }
    let is_outage = |it: &&mut Explanation| ["", NO_RECOVERY, NOT_RECOVERED].contains(&&*it.name);
    if let Some((explanation, node)) = explanations.iter_mut().find(is_outage).zip(silent_node) {
        let anomaly = record.judgement.anomalies().nth(explanation.anomaly);
        if anomaly.is_some_and(is_final_outage)
            && let Some(proof) = node.proof(record)
            && Candidates::new(record, &proof.occurrence).all.is_empty()
        {
            // The node stopped answering before any fault, so none of them is the cause.
            let Explanation { headline, timing, faults, candidates, steps, notes, next, .. } =
                assemble(record, "", proof);
            *explanation = Explanation {
                headline,
                timing,
                faults,
                candidates,
                steps,
                notes,
                next,
                ..explanation.clone()
            };
        }
        explanation.notes.splice(..0, node.notes(record));
    }
    explanations
}

/// The first node that does not serve after healing, if it has printed why, or if the run `has_stacks`.
fn failed_start(record: &Record<'_>, has_stacks: bool) -> Option<Explanation> {
    let events = record
        .timeline
        .nodes
        .events
        .iter()
        .filter(|event| matches!(event.what, NodeNote::NotRecovered(_)));
    let failure = events
        .filter_map(|event| {
            Some(NodeFailure {
                node: *event.nodes.first()?,
                time: event.time,
                point: None,
                fatal_line: None,
            })
        })
        .find(|failure| has_stacks || fatal_line(record, failure).is_some());
    let anomaly = Anomaly { failure: Some(failure?), ..Anomaly::default() };
    Some(assemble(record, "", Proof::new(record, &anomaly)))
}

/// An anomaly, with its position among all and the name of its finding.
#[derive(Clone, Copy)]
struct Instance<'a> {
    position: usize,
    checker: &'a str,
    anomaly: &'a Anomaly,
}

/// The anomalies of invalid findings, by their pair, or else by their name; crashes also by their message.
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
            other.pair == anomaly.pair
                && (anomaly.pair.is_some() || other.name == anomaly.name)
                && (anomaly.failure.is_none() || Symptom::exact(other) == Symptom::exact(anomaly))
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
    /// As in [`Candidates`].
    ambiguity: usize,
    just_ended: usize,
    has_too_many_candidates: bool,
}

impl<'a> Example<'a> {
    /// Prefers an anomaly before any fault; then a lost write, one with a fault at one of its calls, one
    /// that names faults which the others do not put in doubt, and the one with the fewest candidates,
    /// counting the faults that had just ended. Of equal ones, it takes one whose reason names its first wrong result.
    fn new(record: &Record<'_>, kind: &[Instance<'a>]) -> Option<Example<'a>> {
        let mut cases = Vec::new();
        for instance in kind.iter().take(MAX_INSTANCES) {
            let lost = operations::lost_append(record.history, instance.anomaly);
            let reduced = lost.as_ref().map(|lost| lost.reduce(instance.anomaly));
            let occurrence =
                Proof::new(record, reduced.as_ref().unwrap_or(instance.anomaly)).occurrence;
            let candidates = Candidates::new(record, &occurrence);
            cases.push((*instance, lost, occurrence, candidates));
        }
        let best = (0..cases.len()).min_by_key(|at| {
            let (Instance { anomaly, .. }, lost, occurrence, candidates) = &cases[*at];
            let wrong = anomaly.marked(MarkKind::Wrong, record.history);
            let Candidates { ambiguity, just_ended, .. } = *candidates;
            (
                ambiguity > 0,
                lost.is_none(),
                occurrence.direct.is_none(),
                candidates.are_too_many(),
                cases.iter().any(|(.., other)| candidates.are_doubtful_beside(other)),
                ambiguity + just_ended,
                just_ended,
                occurrence.wrong.filter(|_| ambiguity > 0),
                wrong.is_some_and(|op| !anomaly.ops.contains(&op.id())),
            )
        })?;
        let (instance, lost, _, candidates) = cases.swap_remove(best);
        Some(Example {
            instance,
            count: kind.len(),
            lost,
            ambiguity: candidates.ambiguity,
            just_ended: candidates.just_ended,
            has_too_many_candidates: candidates.are_too_many(),
        })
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
        let Instance { position, checker, anomaly } = self.instance;
        let reduced = self.lost.as_ref().map(|lost| lost.reduce(anomaly));
        let shown = reduced.as_ref().unwrap_or(anomaly);
        let mut proof = Proof::new(record, shown);
        if let Some(rehearsal) = rehearsal {
            rehearsal::add(record, rehearsal, &mut proof);
        } else if checker != documents::NAME {
            // Edits at different replicas can conflict without overlapping in time.
            request::add(record, &mut proof);
        }
        let (what, definition) = self.meaning();
        let counts = AnomalyCount::by_name(record.judgement);
        let mut explanation = Explanation {
            name: inert::clip(&anomaly.name, 60),
            anomaly: position,
            key: anomaly.key.as_ref().map(|key| inert::clip(key, 80)),
            count: counts
                .get(&*anomaly.name)
                .filter(|_| anomaly.failure.is_none())
                .map_or(self.count as u64, |count| count.total),
            definition,
            because: inert::clip(&shown.because, MAX_REASON),
            ..assemble(record, &what, proof)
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
        _ if name == "thin-air" => "a value that no client wrote".to_owned(),
        _ if name == "two-holders" => "lock granted twice".to_owned(),
        _ if !name.starts_with('G') => name.replace('-', " ").replace("non ", "non-"),
        Some((words, _)) if words.len() < 24 => format!("{words} ({name})"),
        _ => format!("transactions that fit no serial order ({name})"),
    }
}

/// Adds the faults and the logs to a proof. `what` begins the headline.
fn assemble(record: &Record<'_>, what: &str, mut proof: Proof) -> Explanation {
    let candidates = Candidates::new(record, &proof.occurrence);
    let (timing, faults) = faults::timing(record, &proof.occurrence, &candidates);
    let mut others = faults::steps(record, &proof, &candidates);
    if !others.is_empty() && proof.steps.iter().any(|step| step.time_ns.is_none() && !step.wrong) {
        let note = "Some rows have no recorded time, so their order with the faults is unknown.";
        proof.notes.insert(0, note.to_owned());
    }
    if candidates.named.is_empty() && !candidates.all.is_empty() {
        proof.notes.insert(0, "Any of these faults may be the cause, or none of them.".to_owned());
    }
    // A node that failed is shown with its own lines, and a long period has too many.
    if proof.title.is_none() && candidates.named.is_empty() == candidates.all.is_empty() {
        others.extend(logs::steps(record, &proof));
    }
    others.sort_by_key(|step| step.time_ns);
    let place = if proof.occurrence.places.is_empty() {
        String::new()
    } else {
        format!(" at {}", faults::listed(&proof.occurrence.places))
    };
    let comma = if timing.is_empty() { "" } else { ", " };
    let mut headline =
        format!("{}{comma}{timing}.", proof.title.unwrap_or(format!("{what}{place}")));
    headline.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
    let has_faults = record.plan.is_some()
        && (!candidates.all.is_empty()
            || proof.occurrence.wrong.is_none() && !record.windows.is_empty());
    Explanation {
        headline,
        timing,
        faults,
        candidates: candidates.all.iter().map(|fault| fault.id.0).collect(),
        steps: merge(&proof.steps, others),
        notes: proof.notes,
        next: has_faults.then(|| "danso shrink --schedule".to_owned()),
        ..Explanation::default()
    }
}

/// Inserts sorted steps among those of the proof. A row without a time follows all that may have caused it.
fn merge(proof: &[ExplanationStep], others: Vec<ExplanationStep>) -> Vec<ExplanationStep> {
    let (mut all, mut others) = (Vec::new(), others.into_iter().peekable());
    for (at, step) in proof.iter().enumerate() {
        let latest = proof[at..].iter().find_map(|next| next.time_ns).or(Some(u64::MAX));
        all.extend(std::iter::from_fn(|| others.next_if(|other| other.time_ns <= latest)));
        all.push(step.clone());
    }
    all.extend(others);
    all
}
