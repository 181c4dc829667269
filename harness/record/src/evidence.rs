//! [`Evidence`]: one line of what shows an anomaly.

use std::fmt;

use danso_vocab::codec::call_row::CallRow;
use danso_vocab::codec::mark::Mark;
use danso_vocab::codec::saga_row::SagaRow;
use danso_vocab::stored::FieldRow;

/// The party of a [`CallRow`] that invokes the operations.
pub const CLIENTS: &str = danso_vocab::point::CLIENTS;
/// In the text of a [`CallRow`], between the name of a call and the status of its reply.
pub const STATUS: &str = " → ";

/// More lines than these beside the rows of a saga describe its graph, and are not shown at first.
pub const MAX_SAGA_REMARKS: usize = 3;

/// One line of what shows an anomaly. It displays as its line in `explain` of `results.json`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// A step, compensation, decision or outcome of a saga.
    Saga(SagaRow),
    /// A row of the sequence diagram of the calls between services.
    Call(CallRow),
    /// A field in which a trial differs from its serial orders.
    Field(FieldRow),
    /// The label of an operation.
    Mark(Mark),
    /// A line that the system or a check printed. It can have any content.
    Output(Source, String),
    /// A fault at a point near the anomaly.
    Fault(String),
    /// A write that was not synced at a power failure, and its fate.
    Loss(String),
    /// What the checker says about single operations or its figure, such as an order that it tried.
    Reasoning(String),
    /// What to try if the test, and not the system, may be wrong.
    Advice(String),
    /// Any other fact.
    Text(String),
}

/// Where output comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// A node.
    Node,
    /// The standard output of a check.
    Stdout,
    /// The standard error of a check.
    Stderr,
    /// The result of the query of a check.
    Row,
}

impl Source {
    /// What precedes its lines.
    pub(crate) fn label(self) -> &'static str {
        ["", "stdout: ", "stderr: ", "row: "][self as usize]
    }

    /// Its lines as evidence.
    pub fn lines(self, lines: &[impl AsRef<str>]) -> Vec<Evidence> {
        lines.iter().map(|line| Evidence::Output(self, line.as_ref().to_owned())).collect()
    }
}

impl Evidence {
    /// Whether it belongs into a table or a diagram.
    pub fn is_row(&self) -> bool {
        matches!(
            self,
            Evidence::Saga(_) | Evidence::Call(_) | Evidence::Field(_) | Evidence::Mark(_)
        )
    }
}

impl fmt::Display for Evidence {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Evidence::Saga(row) => row.fmt(out),
            Evidence::Call(row) => row.fmt(out),
            Evidence::Field(row) => row.fmt(out),
            Evidence::Mark(mark) => mark.fmt(out),
            Evidence::Output(source, line) => write!(out, "{}{line}", source.label()),
            Evidence::Fault(line)
            | Evidence::Loss(line)
            | Evidence::Reasoning(line)
            | Evidence::Advice(line)
            | Evidence::Text(line) => out.write_str(line),
        }
    }
}
