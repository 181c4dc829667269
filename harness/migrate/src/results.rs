//! `results.json` of any release.
//!
//! Up to 0.1.3, a file has its evidence only as lines, the facts of its run only as sentences in
//! `environment`, and no status of faults. Up to 0.1.1, it also lacks the field `judgement`, with the
//! doubts and the kind of each line.

mod complete;
mod explain;
mod rows;

use std::collections::BTreeMap;

use danso_record::Judgement;
use danso_record::judgement::{Cause, Doubt, Expectation};
use danso_record::results::{self, ResultsError};
use danso_vocab::Evidence;
use danso_vocab::Verdict;
use danso_vocab::codec::ReadError;
use danso_vocab::results::FaultStatus;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

pub use self::complete::{complete, is_incomplete};
use self::explain::LineKind;

/// The fields of an object that need no change.
type Unchanged = Map<String, Value>;

#[derive(Deserialize)]
#[serde(expecting = "an object")]
struct Head {
    release: Option<IgnoredAny>,
}

#[derive(Serialize, Deserialize)]
struct FormerResults {
    checkers: Vec<FormerFinding>,
    faults: Vec<FormerFault>,
    environment: BTreeMap<String, String>,
    judgement: Option<FormerJudgement>,
    #[serde(flatten)]
    fields: Unchanged,
}

#[derive(Serialize, Deserialize)]
struct FormerFinding {
    verdict: String,
    reason: String,
    anomalies: Vec<FormerAnomaly>,
    #[serde(flatten)]
    fields: Unchanged,
}

#[derive(Serialize, Deserialize)]
struct FormerAnomaly {
    name: String,
    ops: Vec<u32>,
    explain: Vec<String>,
    #[serde(default)]
    evidence: Vec<Evidence>,
    #[serde(flatten)]
    fields: Unchanged,
}

#[derive(Serialize, Deserialize)]
struct FormerFault {
    start_ns: Option<u64>,
    stop_ns: Option<u64>,
    bit: bool,
    effect: String,
    #[serde(flatten)]
    fields: Unchanged,
}

#[derive(Serialize, Deserialize)]
#[serde(expecting = "an object")]
struct FormerJudgement {
    doubts: Vec<Doubt>,
    valid_as_performed: bool,
    anomalies: Vec<FormerDetails>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(expecting = "an object")]
struct FormerDetails {
    #[serde(rename = "evidence", skip_serializing)]
    line_kinds: Vec<LineKind>,
    output_cut: bool,
    #[serde(flatten)]
    fields: Unchanged,
}

/// Reads the `results.json` of any release. With the history, [`complete()`] adds what the first ones
/// did not store.
///
/// # Errors
/// If no release has written it in this form.
pub fn results(bytes: &[u8]) -> Result<Judgement, ResultsError> {
    let malformed = |error| ReadError::json(&error);
    let head: Head = serde_json::from_slice(bytes).map_err(malformed)?;
    if head.release.is_some() {
        return results::read(bytes);
    }
    let mut former: FormerResults = serde_json::from_slice(bytes).map_err(malformed)?;
    match &former.judgement {
        Some(judgement) => parse_evidence(&mut former.checkers, &judgement.anomalies)
            .ok_or(ResultsError::Inconsistent)?,
        None => former.judgement = Some(guess_judgement(&mut former.checkers)),
    }
    for fault in &mut former.faults {
        fault.fields.insert("status".to_owned(), json!(status(fault)));
    }
    let release = former.environment.get("danso").map_or("(unknown)", String::as_str);
    former.fields.insert("release".to_owned(), release.into());
    let upgraded = serde_json::to_vec(&former).map_err(malformed)?;
    match results::read(&upgraded) {
        Ok(judgement) => Ok(with_facts(with_doubted_findings(judgement), &former.environment)),
        // Its position is not one in the file.
        Err(ResultsError::Malformed(error)) => Err(ReadError::whole(error.message).into()),
        Err(error) => Err(error),
    }
}

/// Gives each anomaly the evidence in its lines. `None` if these do not fit their stored kinds.
fn parse_evidence(findings: &mut [FormerFinding], details: &[FormerDetails]) -> Option<()> {
    let anomalies = findings.iter_mut().flat_map(|finding| &mut finding.anomalies);
    for (anomaly, FormerDetails { line_kinds, .. }) in anomalies.zip(details) {
        if line_kinds.len() != anomaly.explain.len() {
            return None;
        }
        let evidence = line_kinds.iter().zip(&anomaly.explain).map(|(kind, line)| kind.parse(line));
        anomaly.evidence = evidence.collect::<Option<_>>()?;
    }
    Some(())
}

/// Gives each anomaly the evidence that its lines look like, and returns what else the findings show.
fn guess_judgement(findings: &mut [FormerFinding]) -> FormerJudgement {
    let mut anomalies = Vec::new();
    for anomaly in findings.iter_mut().flat_map(|finding| &mut finding.anomalies) {
        let (name, has_ops) = (&anomaly.name, !anomaly.ops.is_empty());
        let lines = anomaly.explain.iter();
        anomaly.evidence = lines.map(|line| explain::recognize(line, name, has_ops)).collect();
        anomalies.push(FormerDetails::default());
    }
    // No rule has this name, so reports suggest no remedy.
    let doubt = |finding: &FormerFinding| Doubt::new("not stored", Cause::Test, &finding.reason);
    let doubts = findings.iter().filter(|finding| finding.verdict == "unknown").map(doubt);
    FormerJudgement { doubts: doubts.collect(), valid_as_performed: false, anomalies }
}

/// A doubt did not name its findings, but their reasons contained its own.
fn with_doubted_findings(mut judgement: Judgement) -> Judgement {
    for doubt in &mut judgement.doubts {
        let undecided = judgement.findings.iter().filter(|it| it.verdict == Verdict::Unknown);
        let own = undecided.filter(|finding| finding.reason.contains(&doubt.reason));
        doubt.findings = own.map(|finding| finding.checker.clone()).collect();
    }
    judgement
}

fn status(fault: &FormerFault) -> FaultStatus {
    let begins_with = |prefix| fault.effect.starts_with(prefix);
    match (fault.bit, fault.start_ns, fault.stop_ns) {
        (true, ..) if begins_with("applied, not observed") => FaultStatus::Applied,
        (true, ..) => FaultStatus::TookEffect,
        (false, None, _) if begins_with("not reached: ") => FaultStatus::NotReached,
        (false, None, _) if begins_with("skipped: ") => FaultStatus::Skipped,
        (false, None, _) => FaultStatus::NeverBegan,
        (false, Some(_), None) => FaultStatus::NeverHealed,
        (false, Some(_), Some(_)) => FaultStatus::NoEffect,
    }
}

fn with_facts(judgement: Judgement, environment: &BTreeMap<String, String>) -> Judgement {
    let entry = |name: &str| environment.get(name).cloned();
    let expectation = entry("expected").map(|text| match text.strip_prefix("not met: ") {
        Some(why) => Expectation::NotMet(why.to_owned()),
        None => Expectation::Met(text),
    });
    let traffic_lead = entry("traffic.jsonl").and_then(|text| {
        let rest = text.strip_prefix("times count from ")?;
        rest.strip_suffix(" ns before time 0 of the history")?.parse().ok()
    });
    Judgement {
        time_zero: entry("time 0"),
        // A warning may contain the separator, so they stay together.
        warnings: Vec::from_iter(entry("warnings")),
        expectation,
        test_file: entry("test file"),
        traffic_lead,
        ..judgement
    }
}
