//! [`Checklist`]: what a run without an anomaly has shown: one sentence, and a line for each property.

use danso_record::judgement::{Doubt, PropertyStatus};
use danso_record::{Finding, Record, inert, stat};
use danso_vocab::Verdict;
use danso_vocab::words::{counted, joined};

use crate::label::percent;
use crate::{fault_count, tested};

/// The most kinds of faults that the sentence names.
const MAX_KINDS: usize = 3;
/// The finding that a run has only if the system did not recover.
const RECOVERY: &str = "recovery";

/// See the [module](self).
#[derive(Clone, Debug)]
pub(crate) struct Checklist {
    pub(crate) sentence: String,
    pub(crate) properties: Vec<Property>,
}

/// Something that was checked or measured.
#[derive(Clone, Debug)]
pub(crate) struct Property {
    /// `None` if it was only measured, or is waived.
    pub(crate) verdict: Option<Verdict>,
    pub(crate) name: String,
    pub(crate) evidence: String,
    /// What to do if it is `unknown`.
    pub(crate) remedy: Option<&'static str>,
}

impl Checklist {
    /// `None` if the record has an anomaly, was interrupted, or has no findings.
    pub(crate) fn from_record(record: &Record<'_>) -> Option<Checklist> {
        let judgement = record.judgement;
        if judgement.verdict == Verdict::Invalid
            || judgement.interrupted.is_some()
            || judgement.findings.is_empty()
        {
            return None;
        }
        let findings = judgement.findings.iter().filter(|finding| !finding.reason.is_empty());
        let mut properties: Vec<_> =
            findings.map(|finding| Property::from_finding(finding, &judgement.doubts)).collect();
        let waived =
            judgement.properties().into_iter().filter(|it| it.status == PropertyStatus::Waived);
        properties.extend(waived.map(|waived| Property {
            verdict: None,
            name: waived.name.into_owned(),
            evidence: format!("waived: {}", inert::clip(&waived.reason, 1200)),
            remedy: None,
        }));
        properties.extend(recovery(record));
        properties.extend(load(record));
        let mut sentence = sentence(record);
        if judgement.verdict == Verdict::Valid && !judgement.waived.is_empty() {
            sentence += " Some checks were waived.";
        }
        Some(Checklist { sentence, properties })
    }
}

impl Property {
    fn from_finding(finding: &Finding, doubts: &[Doubt]) -> Property {
        let is_own = |doubt: &&Doubt| {
            finding.verdict == Verdict::Unknown && doubt.findings.contains(&finding.checker)
        };
        Property {
            verdict: Some(finding.verdict),
            name: inert::brief(&finding.checker, 20),
            evidence: inert::clip(&finding.reason, 1200),
            remedy: doubts.iter().filter(is_own).find_map(Doubt::remedy),
        }
    }

    /// Its evidence, followed by its remedy.
    pub(crate) fn text(&self) -> String {
        match self.remedy {
            Some(remedy) => format!("{}. What to do: {remedy}.", self.evidence),
            None => self.evidence.clone(),
        }
    }
}

/// The sign of a verdict.
pub(crate) fn sign(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Valid => "✓",
        Verdict::Unknown => "?",
        Verdict::Invalid => "✗",
    }
}

fn sentence(record: &Record<'_>) -> String {
    let judgement = record.judgement;
    if judgement.verdict == Verdict::Unknown {
        let open = judgement.findings.iter().filter(|finding| finding.verdict == Verdict::Unknown);
        let has_gaps = open.clone().all(|finding| finding.checker == tested::FINDING);
        let are_unchecked =
            open.clone().all(|it| it.checker.parse::<danso_vocab::Property>().is_ok());
        let names: Vec<_> = open.map(|finding| inert::brief(&finding.checker, 20)).collect();
        return if record.history.is_empty() {
            "Nothing was tested.".to_owned()
        } else if has_gaps {
            "No anomaly was found, but too little was tested.".to_owned()
        } else if are_unchecked {
            format!("No anomaly was found, but not all was checked: {}.", joined(&names, "and"))
        } else {
            format!(
                "No anomaly was found, but not all could be decided: {}.",
                joined(&names, "and")
            )
        };
    }
    let Some(plan) = record.plan else {
        let operations = counted(record.history.len() as u64, "operation");
        return format!("No anomaly was found in {operations}.");
    };
    let system = inert::brief(plan.system(), 40);
    if let Some(bug) = plan.target.options.get("bug").and_then(|bug| bug.str()) {
        return format!(
            "This run missed the bug {} that is planted in {system}.",
            inert::brief(bug, 40)
        );
    }
    let faults = || judgement.faults.iter().filter(|fault| fault.took_effect());
    let mut kinds = fault_count::kinds(faults());
    if kinds.is_empty() {
        return format!("{system} had no anomaly in a run without faults.");
    }
    if kinds.len() > MAX_KINDS + 1 {
        let more = kinds.split_off(MAX_KINDS).len();
        kinds.push(format!("{more} more kinds"));
    }
    let faults = counted(faults().count() as u64, "fault");
    format!("{system} withstood {faults}: {}.", joined(&kinds, "and"))
}

/// How fast the system worked again.
fn recovery(record: &Record<'_>) -> Option<Property> {
    let findings = &record.judgement.findings;
    let is_open = |finding: &Finding| finding.verdict != Verdict::Valid;
    let took = tested::statistic(record, stat::RECOVERY_MS)?;
    if findings.iter().any(|finding| finding.checker == RECOVERY) {
        return None;
    }
    let mut evidence = format!("within {} of the last fault", tested::tenths(took));
    if let Some(changes) = tested::statistic(record, stat::LEADER_CHANGES) {
        evidence += &format!("; {}", tested::leader_changes(changes));
    }
    // If anything else is open, not every operation may have been tried again.
    let verdict = (!findings.iter().any(is_open)).then_some(Verdict::Valid);
    Some(Property { verdict, name: RECOVERY.to_owned(), evidence, remedy: None })
}

/// How hard the load tested the system.
fn load(record: &Record<'_>) -> Option<Property> {
    let share = |part, all| {
        let all = tested::statistic(record, all).filter(|all| *all > 0)?;
        Some(percent(tested::statistic(record, part)?, all))
    };
    let overlap = share(stat::OVERLAPPED_WRITE, stat::SUCCEEDED)
        .map(|share| format!("{share} of results overlapped a write"));
    let served = share(stat::SERVED_MS, stat::LOAD_MS)
        .map(|share| format!("nodes served {share} of the time"));
    let evidence = [overlap, served].into_iter().flatten().reduce(|a, b| a + "; " + &b)?;
    Some(Property { verdict: None, name: "load".to_owned(), evidence, remedy: None })
}
