//! An [`Anomaly`] within `results.json`. One part of it is below `checkers`, the other below
//! `judgement`.

use danso_vocab::anomaly::NodeFailure;
use danso_vocab::codec::ReadError;
use danso_vocab::codec::json::{AsJson, FromJson};
use danso_vocab::evidence::Source;
use danso_vocab::scenario::Pair;
use danso_vocab::{Anomaly, Evidence, Name, OpId, Time};
use serde::{Deserialize, Serialize};

use super::ResultsError;
use super::figure::{self, StoredFigure};

#[derive(Serialize, Deserialize)]
pub(super) struct StoredAnomaly<V> {
    name: Name,
    #[serde(skip_serializing_if = "Option::is_none", default = "Option::default")]
    key: Option<V>,
    ops: Vec<OpId>,
    because: String,
    explain: Vec<String>,
    evidence: Vec<Evidence>,
    #[serde(skip_serializing_if = "Option::is_none")]
    figure: Option<StoredFigure>,
}

#[derive(Serialize, Deserialize)]
#[serde(expecting = "an object")]
pub(super) struct StoredDetails {
    #[serde(skip_serializing_if = "Option::is_none")]
    subject: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pair: Option<Pair>,
    #[serde(skip_serializing_if = "Option::is_none")]
    failure: Option<StoredFailure>,
    #[serde(rename = "evidence", skip_deserializing)]
    line_kinds: Vec<&'static str>,
    output_cut: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(expecting = "an object")]
struct StoredFailure {
    node: String,
    time_ns: u64,
    point: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    fatal_line: Option<String>,
}

pub(super) fn store(anomaly: &Anomaly) -> StoredAnomaly<AsJson<'_>> {
    StoredAnomaly {
        name: anomaly.name.clone(),
        key: anomaly.key.as_ref().map(AsJson),
        ops: anomaly.ops.clone(),
        because: anomaly.because.clone(),
        explain: anomaly.lines(),
        evidence: anomaly.evidence.clone(),
        figure: anomaly.figure.as_ref().map(figure::store),
    }
}

pub(super) fn store_details(anomaly: &Anomaly) -> StoredDetails {
    let store = |NodeFailure { node, time, point, fatal_line }| StoredFailure {
        node: node.to_string(),
        time_ns: time.0,
        point,
        fatal_line,
    };
    StoredDetails {
        subject: anomaly.subject.clone(),
        pair: anomaly.pair.clone(),
        failure: anomaly.failure.clone().map(store),
        line_kinds: anomaly.evidence.iter().map(line_kind).collect(),
        output_cut: anomaly.is_output_cut,
    }
}

fn line_kind(evidence: &Evidence) -> &'static str {
    match evidence {
        Evidence::Saga(_) => "saga",
        Evidence::Call(_) => "call",
        Evidence::Field(_) => "field",
        Evidence::Mark(_) => "mark",
        Evidence::Output(Source::Node, _) => "node-output",
        Evidence::Output(..) => "check-output",
        Evidence::Fault(_) => "fault",
        Evidence::Loss(_) => "loss",
        Evidence::Reasoning(_) => "reasoning",
        Evidence::Advice(_) => "advice",
        Evidence::Text(_) => "text",
    }
}

pub(super) fn load(
    (stored, details): (StoredAnomaly<FromJson>, StoredDetails),
) -> Result<Anomaly, ResultsError> {
    if stored.explain.len() != stored.evidence.len() {
        return Err(ResultsError::Inconsistent);
    }
    Ok(Anomaly {
        name: stored.name,
        subject: details.subject,
        key: stored.key.map(|key| key.0),
        ops: stored.ops,
        because: stored.because,
        evidence: stored.evidence,
        is_output_cut: details.output_cut,
        figure: stored.figure.map(figure::load).transpose()?,
        pair: details.pair,
        failure: details.failure.map(load_failure).transpose()?,
    })
}

fn load_failure(stored: StoredFailure) -> Result<NodeFailure, ReadError> {
    let StoredFailure { node, time_ns, point, fatal_line } = stored;
    let node = node.parse().map_err(ReadError::whole)?;
    Ok(NodeFailure { node, time: Time(time_ns), point, fatal_line })
}
