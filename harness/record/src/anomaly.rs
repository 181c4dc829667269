//! [`Anomaly`]: one violation with its evidence, and the names of those that only a run can show.

use danso_vocab::codec::call_row::CallRow;
use danso_vocab::codec::mark::{Mark, MarkKind};
use danso_vocab::codec::saga_row::SagaRow;
use danso_vocab::scenario::{Pair, Scenario};
use danso_vocab::stored::FieldRow;
use danso_vocab::{Figure, History, Name, NodeId, Op, OpId, Time, Value};

use crate::evidence::Evidence;
use crate::inert;

/// A node terminated unexpectedly.
pub const CRASHED: &str = "node-crashed";
/// A node did not start again after a crash.
pub const NOT_RECOVERED: &str = "not-recovered";
/// The system does not work at the deadline.
pub const NO_RECOVERY: &str = "no-recovery";
/// The anomalies of a saga that is open for too long.
pub const OPEN_SAGA: [&str; 2] = ["incomplete-saga", "missing-compensation"];
/// Their subject if the system has not ended the saga by `expect.deadline`, and may still do so.
pub const STILL_OPEN: &str = "still open at the deadline";
/// Fewer operations succeeded than the test requires.
pub const UNAVAILABLE: &str = "unavailable";
/// A `[[check]]` is violated.
pub const CHECK_VIOLATED: &str = "check-violated";
/// A line matches `expect.logs-lack`.
pub const LOG_MATCHED: &str = "log-matched";
/// An `always` was false, or an `unreachable` was reached.
pub const ASSERTION_VIOLATED: &str = "assertion-violated";

/// The most fields of a trial that are shown.
const MAX_FIELDS: usize = 30;

/// One violation.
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
    /// One without operations.
    pub fn new(name: &'static str, because: String, evidence: Vec<Evidence>) -> Anomaly {
        Anomaly { name: name.into(), because, evidence, ..Anomaly::default() }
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

    /// Whether it is a failure to recover that lasted until the end of the run. One that ended earlier
    /// marks its last error.
    pub fn is_final_outage(&self) -> bool {
        self.name == NO_RECOVERY && self.marks().next().is_none()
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

    /// The first fields in which its trial differs from the serial orders, as inert text.
    pub fn field_rows(&self) -> Vec<FieldRow> {
        let rows = self.evidence.iter().filter_map(|line| match line {
            Evidence::Field(FieldRow { field, values, alone }) => Some(FieldRow {
                alone: alone.as_ref().map(|it| it.each_ref().map(|text| inert::brief(text, 160))),
                field: inert::brief(field, 200),
                values: values.each_ref().map(|value| inert::brief(value, 160)),
            }),
            _ => None,
        });
        rows.take(MAX_FIELDS).collect()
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
