//! [`Anomaly`]: one violation with its evidence.

use crate::evidence::{CallRow, Mark, MarkKind, SagaRow};
use crate::scenario::{Pair, Scenario};
use crate::{Evidence, Figure, History, Name, NodeId, Op, OpId, Time, Value};

/// One violation, with the evidence that a person needs to verify it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Anomaly {
    /// Its established name, such as `stale-read`.
    pub name: Name,
    /// The check, pattern or assertion that is violated.
    pub subject: Option<String>,
    /// The object that it concerns.
    pub key: Option<Value>,
    /// The operations that together contradict the guarantee, the one that cannot be ordered first.
    pub ops: Vec<OpId>,
    /// One plain sentence.
    pub because: String,
    /// What else shows it.
    pub evidence: Vec<Evidence>,
    /// Whether its check printed more than the evidence has. The rest may show another bug.
    pub is_output_cut: bool,
    /// The reasoning of its checker, for drawing.
    pub figure: Option<Figure>,
    /// The operations of the trial in which it arose.
    pub pair: Option<Pair>,
    /// The node that crashed or did not start.
    pub failure: Option<NodeFailure>,
}

/// Where and when a node crashed, or was found not to start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeFailure {
    /// The node.
    pub node: NodeId,
    /// The time.
    pub time: Time,
    /// The last point before that at which a fault involved the node.
    pub point: Option<String>,
    /// The first line since its start in which it announced its end. It may be long before its last lines.
    pub fatal_line: Option<String>,
}

impl Anomaly {
    /// One without key, operations or evidence.
    pub fn new(name: impl Into<Name>, because: impl Into<String>) -> Anomaly {
        Anomaly { name: name.into(), because: because.into(), ..Anomaly::default() }
    }

    /// Adds evidence, such as a [`Mark`].
    #[must_use]
    pub fn with(mut self, evidence: impl Into<Evidence>) -> Anomaly {
        self.evidence.push(evidence.into());
        self
    }

    /// Adds all of this evidence.
    #[must_use]
    pub fn with_all(mut self, evidence: impl IntoIterator<Item = Evidence>) -> Anomaly {
        self.evidence.extend(evidence);
        self
    }

    /// Its evidence as text, line by line.
    pub fn lines(&self) -> Vec<String> {
        self.evidence.iter().map(Evidence::to_string).collect()
    }

    /// The rows of its saga.
    pub fn saga_rows(&self) -> Vec<SagaRow> {
        let rows = self.evidence.iter().filter_map(|line| match line {
            Evidence::Saga(row) => Some(row.clone()),
            _ => None,
        });
        rows.collect()
    }

    /// What its checker says about single operations.
    pub fn marks(&self) -> impl Iterator<Item = &Mark> {
        self.evidence.iter().filter_map(|line| match line {
            Evidence::Mark(mark) => Some(mark),
            _ => None,
        })
    }

    /// The earliest operation that has a mark of this kind.
    pub fn marked<'h>(&self, kind: MarkKind, history: &'h History) -> Option<Op<'h>> {
        let marks = self.marks().filter(|mark| mark.kind == kind);
        marks.filter_map(|mark| history.op(mark.op)).min_by_key(|op| op.res_rank())
    }

    /// The rows of its sequence diagram; none unless its run has recorded calls.
    pub fn call_rows(&self) -> Vec<CallRow> {
        let rows = self.evidence.iter().filter_map(|line| match line {
            Evidence::Call(row) => Some(row.clone()),
            _ => None,
        });
        rows.collect()
    }

    /// What its node or its check printed, without any words of danso.
    pub fn output(&self) -> Vec<&str> {
        let lines = self.evidence.iter().filter_map(|line| match line {
            Evidence::Output(_, line) => Some(line.as_str()),
            _ => None,
        });
        lines.collect()
    }

    /// What to try if the test may be wrong.
    pub fn advice(&self) -> impl Iterator<Item = &str> {
        self.evidence.iter().filter_map(|line| match line {
            Evidence::Advice(line) => Some(line.as_str()),
            _ => None,
        })
    }

    /// The evidence that belongs to no table or diagram.
    pub fn prose(&self) -> impl Iterator<Item = &Evidence> {
        self.evidence.iter().filter(|line| !line.is_row())
    }

    /// The scenario of the trial in which it arose: the last one on its key before it showed.
    pub fn trial<'s>(&self, all: &'s [Scenario], history: &History) -> Option<&'s Scenario> {
        let op = self.ops.first().and_then(|id| history.op(*id));
        let key = self.key.clone().or_else(|| Some(op?.key()?.into_owned()))?;
        let shown = op.and_then(Op::res_time).map_or(u64::MAX, |time| time.0);
        let last = all.iter().rfind(|scenario| {
            scenario.steps.first().is_some_and(|step| step.invoked <= shown)
                && scenario.key(history).as_ref() == Some(&key)
        });
        last.filter(|scenario| scenario.trial.is_some())
    }
}
