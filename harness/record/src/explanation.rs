//! [`Explanation`]: what happened, for one kind of anomaly. It is derived from the history and the
//! results, and stored beside them in `results.json` for those who have only that file.

use danso_vocab::Time;
use danso_vocab::evidence::FieldRow;
use serde::{Deserialize, Serialize};

/// The events that lead to one anomaly. No text in it can affect a terminal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Explanation {
    /// The name of the anomaly; empty if it explains the verdict `unknown`.
    pub name: String,
    /// Its position among the anomalies of all checkers, from 0.
    pub anomaly: usize,
    /// Its key.
    pub key: Option<String>,
    /// The number of anomalies with this name.
    pub count: u64,
    /// What broke, where, and when.
    pub headline: String,
    /// What its name means.
    pub definition: String,
    /// The sentence of the checker.
    pub because: String,
    /// When it occurred in relation to the faults, as in `during a partition of n2`.
    pub timing: String,
    /// The numbers of the faults that `timing` names.
    pub faults: Vec<u32>,
    /// The faults between the last right and the first wrong observation, the most likely first; without
    /// any, the last one before.
    #[serde(default)]
    pub candidates: Vec<u32>,
    /// The events, in the order of time.
    pub steps: Vec<ExplanationStep>,
    /// The two operations of its trial, in a run of pairs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pair: Option<[String; 2]>,
    /// The fields in which that trial differs from the serial orders.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<FieldRow>,
    /// Facts that have no time.
    pub notes: Vec<String>,
    /// The command that finds out more.
    pub next: Option<String>,
    /// Headline, steps and notes as a terminal shows them.
    pub lines: Vec<String>,
}

impl Explanation {
    /// When the anomaly first showed.
    pub fn first_wrong(&self) -> Option<Time> {
        let wrong = self.steps.iter().filter(|step| step.wrong);
        wrong.filter_map(|step| step.period_ns.map(|(_, end)| end).or(step.time_ns)).min().map(Time)
    }
}

/// Whether a sentence has this identifier, such as `#12` or `F3`, as a word.
pub fn mentions(sentence: &str, id: &str) -> bool {
    sentence.split(|c: char| !c.is_alphanumeric() && c != '#').any(|word| word == id)
}

/// An event of an [`Explanation`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExplanationStep {
    /// What it is.
    pub kind: StepKind,
    /// When it began, on the clock of the history.
    pub time_ns: Option<u64>,
    /// Its node or service; for an operation, the node that answered if that is known.
    pub node: Option<String>,
    /// What happened.
    pub text: String,
    /// The index of its operation.
    pub op: Option<u32>,
    /// The number of its fault.
    pub fault: Option<u32>,
    /// Whether it shows the anomaly.
    pub wrong: bool,
    /// Whether it is the last right observation before the anomaly.
    #[serde(default)]
    pub right: bool,
    /// What is wrong or right with it, as in `lacks 7`.
    #[serde(default)]
    pub label: String,
    /// The beginning and the end of its operation or its fault.
    pub period_ns: Option<(u64, u64)>,
    /// The nodes of its fault.
    #[serde(default)]
    pub affected: Vec<String>,
    /// Whether its node led, according to the polls before and after it.
    #[serde(default)]
    pub leads: bool,
    /// The number of the client of its operation.
    pub process: Option<u32>,
    /// Where a row of a saga is recorded, and its own timestamp.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub source: String,
}

/// The kinds of events, the most important first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StepKind {
    /// An operation of a client.
    #[default]
    Operation,
    /// A row of a saga, the end of a node, or the result of a check.
    Effect,
    /// The writes that a power failure lost.
    Loss,
    /// The beginning of a fault.
    Fault,
    /// A request or a response.
    Call,
    /// A line that a node printed.
    Log,
}
