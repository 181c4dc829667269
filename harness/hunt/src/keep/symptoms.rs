//! The anomalies of one run, by their symptoms.

use std::collections::BTreeSet;

use danso_record::hunt::Found;
use danso_record::{Anomaly, Judgement, Symptom};
use danso_runner::shrink::sought::{Sought, identity, is_of_checker};

/// The [exact](Symptom::exact) symptoms of a run, which identify its anomalies within a hunt.
pub(crate) fn identities(judgement: &Judgement) -> BTreeSet<Symptom> {
    judgement.anomalies().map(Symptom::exact).collect()
}

/// The names of these anomalies.
pub(crate) fn names_of<'a>(identities: impl IntoIterator<Item = &'a Symptom>) -> BTreeSet<String> {
    identities.into_iter().map(|identity| identity.name.clone()).collect()
}

/// Whether an anomaly may be one with these identities, from another run.
fn is_similar(anomaly: &Anomaly, identities: &BTreeSet<Symptom>) -> bool {
    let own = identity(anomaly);
    identities.contains(&own)
        || own.detail.is_none() && identities.iter().any(|it| it.name == own.name)
}

/// Whether a run shows one of these anomalies of another run.
pub(crate) fn shows(judgement: &Judgement, identities: &BTreeSet<Symptom>) -> bool {
    judgement.anomalies().any(|anomaly| is_similar(anomaly, identities))
}

/// What a test of these anomalies of a run must show: that of their headline. A checker has several
/// names for one bug, and a run that ends early shows only the first, so its other names count too.
pub(crate) fn sought(judgement: &Judgement, identities: &BTreeSet<Symptom>) -> Sought {
    let is_own = |anomaly: &&Anomaly| identities.contains(&Symptom::exact(anomaly));
    let explained = judgement.explanations.iter().map(|explanation| explanation.anomaly);
    let explained = explained.filter_map(|position| judgement.anomalies().nth(position));
    let Some(headline) = explained.chain(judgement.anomalies()).find(is_own) else {
        return Sought::default();
    };
    let is_alike = |anomaly: &&Anomaly| is_of_checker(headline) && is_of_checker(anomaly);
    let findings = judgement.findings.iter().filter(|it| it.anomalies.contains(headline));
    let alike = findings.flat_map(|finding| &finding.anomalies).filter(is_own).filter(is_alike);
    Sought::new(alike.chain([headline])).with_synonyms(judgement)
}

/// The explanation of an anomaly of a run with one of these symptoms, with its sentence and its
/// sequence diagram. The reason of the run may be about another one.
pub(crate) fn explained(judgement: &Judgement, symptoms: &BTreeSet<Symptom>) -> Found {
    let all: Vec<_> = judgement.anomalies().collect();
    let is_exact = |anomaly: &&Anomaly| symptoms.contains(&Symptom::exact(anomaly));
    let has_exact = all.iter().any(is_exact);
    let is_wanted = |position: &usize| {
        all.get(*position)
            .is_some_and(|it| if has_exact { is_exact(it) } else { is_similar(it, symptoms) })
    };
    let explanation =
        judgement.explanations.iter().find(|explanation| is_wanted(&explanation.anomaly)).cloned();
    let position =
        explanation.as_ref().map(|it| it.anomaly).or_else(|| (0..all.len()).find(is_wanted));
    let anomaly = position.map(|position| all[position]);
    let headline = judgement.explanations.first().map_or(0, |explanation| explanation.anomaly);
    let is_reason = position == Some(headline) && (0..all.len()).all(|it| is_wanted(&it));
    Found {
        reason: anomaly.filter(|_| !is_reason).map_or(&judgement.reason, |it| &it.because).clone(),
        diagram: anomaly.map(Anomaly::call_rows).unwrap_or_default(),
        explanation,
        ..Found::default()
    }
}

/// Whether an anomaly with one of these names shares an operation or a key with one of the `others`.
pub(crate) fn are_connected(
    judgement: &Judgement,
    names: &BTreeSet<String>,
    others: &BTreeSet<String>,
) -> bool {
    let all = || judgement.anomalies();
    all().filter(|one| names.contains(&*one.name)).any(|one| {
        all().filter(|other| others.contains(&*other.name)).any(|other| {
            one.key.is_some() && one.key == other.key
                || one.ops.iter().any(|op| other.ops.contains(op))
        })
    })
}

/// The node that did not start again in a run without anomalies, with its fault and its fatal line.
pub(crate) fn failed_start(judgement: &Judgement) -> Option<String> {
    let explanation = judgement.explanations.first()?;
    let fatal = explanation.steps.iter().find(|step| step.wrong && step.op.is_none())?;
    Some(format!(
        "{} did not start again, {}: {}",
        fatal.node.as_ref()?,
        explanation.timing,
        fatal.text
    ))
}
