//! [`Evidence`]: one line of what shows an anomaly.
//!
//! A row displays as `name: value` for each field that is not empty, separated by ` | `. A `|`
//! within a value is doubled. The serde form of these types is part of `results.json`, so a renamed
//! field or variant must keep its key.

mod call_row;
mod field_row;
mod mark;
mod saga_row;

use std::fmt;

use serde::{Deserialize, Serialize};

pub use self::call_row::{CallRow, RowKind};
pub use self::field_row::FieldRow;
pub use self::mark::{Mark, MarkKind};
pub use self::saga_row::{RowResult, SagaRow};

/// One line of what shows an anomaly. It displays as its line in `explain` of `results.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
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
    pub fn label(self) -> &'static str {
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

impl From<SagaRow> for Evidence {
    fn from(row: SagaRow) -> Evidence {
        Evidence::Saga(row)
    }
}

impl From<CallRow> for Evidence {
    fn from(row: CallRow) -> Evidence {
        Evidence::Call(row)
    }
}

impl From<FieldRow> for Evidence {
    fn from(row: FieldRow) -> Evidence {
        Evidence::Field(row)
    }
}

impl From<Mark> for Evidence {
    fn from(mark: Mark) -> Evidence {
        Evidence::Mark(mark)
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

/// Appends the fields of a row that are not empty.
fn write_fields(out: &mut fmt::Formatter<'_>, fields: &[(&str, &str)]) -> fmt::Result {
    let mut known = fields.iter().filter(|(_, text)| !text.is_empty());
    known.try_for_each(|(name, text)| write!(out, " | {name}: {}", text.replace('|', "||")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::OpId;

    #[test]
    fn rows_display_only_their_known_fields() {
        let row = SagaRow::new("hotel", "a|b", RowResult::Failed);
        assert_eq!(row.to_string(), "step: a||b | result: failed | service: hotel");
        assert_eq!(Evidence::from(Mark::right(OpId(7), "")).to_string(), "mark: right | op: 7");
    }
}
