//! [`SagaRow`]: a row of a saga, stored as a line of [`Anomaly::explain`].
//!
//! The line has `name: value` for each field that is not empty, separated by ` | `. A `|` within a
//! value is doubled. People can read it, and reports make a table of it.

use std::fmt;

use crate::{Anomaly, OpId};

const SEPARATOR: &str = " | ";

/// What a row shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum RowResult {
    /// A step or compensation took effect.
    #[default]
    Done,
    /// An attempt may or may not have taken effect.
    Failed,
    /// The service refused an attempt.
    Refused,
    /// A request changed nothing: it was a repetition, or found nothing to compensate.
    NoEffect,
    /// The row is required, and does not exist.
    Missing,
    /// A client started the saga.
    Requested,
    /// A decision or an outcome.
    Reported,
    /// The coordinator received the confirmation of an effect.
    Confirmed,
}

impl RowResult {
    const WORDS: [(RowResult, &str); 8] = [
        (RowResult::Done, "done"),
        (RowResult::Failed, "failed"),
        (RowResult::Refused, "refused"),
        (RowResult::NoEffect, "no effect"),
        (RowResult::Missing, "missing"),
        (RowResult::Requested, "requested"),
        (RowResult::Reported, "reported"),
        (RowResult::Confirmed, "confirmed"),
    ];

    /// Its stored word.
    pub fn word(self) -> &'static str {
        Self::WORDS[self as usize].1
    }
}

/// A step, compensation, decision or outcome of a saga. Text that is not known is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SagaRow {
    /// Its name.
    pub step: String,
    /// What it shows.
    pub result: RowResult,
    /// The service that recorded it.
    pub service: String,
    /// What it moved.
    pub amounts: String,
    /// Its timestamp by the clock of its service: a date as in RFC 3339, or a number.
    pub time: String,
    /// Where it was read.
    pub place: String,
    /// How it is part of the anomaly.
    pub problem: String,
    /// The operation whose request or response it is.
    pub op: Option<OpId>,
}

impl SagaRow {
    /// A row of which nothing else is known.
    pub fn new(service: &str, step: &str, result: RowResult) -> SagaRow {
        SagaRow { service: service.to_owned(), step: step.to_owned(), result, ..SagaRow::default() }
    }

    /// The rows of an anomaly; none unless it is about a saga.
    pub fn from_anomaly(anomaly: &Anomaly) -> Vec<SagaRow> {
        anomaly.explain.iter().filter_map(|line| SagaRow::from_line(line)).collect()
    }

    /// The row that a line stores, if it is one.
    pub fn from_line(line: &str) -> Option<SagaRow> {
        let mut fields = fields(line.strip_prefix("step: ")?);
        let (step, result) = (fields.next()?, fields.next()?);
        let word = result.strip_prefix("result: ")?;
        let mut row = SagaRow::new("", &step, RowResult::WORDS.iter().find(|it| it.1 == word)?.0);
        for field in fields {
            match field.split_once(": ")? {
                ("service", text) => row.service = text.to_owned(),
                ("amounts", text) => row.amounts = text.to_owned(),
                ("time", text) => row.time = text.to_owned(),
                ("place", text) => row.place = text.to_owned(),
                ("problem", text) => row.problem = text.to_owned(),
                ("op", id) => row.op = Some(OpId(id.parse().ok()?)),
                _ => return None,
            }
        }
        Some(row)
    }
}

impl fmt::Display for SagaRow {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "step: {}", self.step.replace('|', "||"))?;
        let op = self.op.map(|op| op.0.to_string()).unwrap_or_default();
        let fields = [
            ("result", self.result.word()),
            ("service", &self.service),
            ("amounts", &self.amounts),
            ("time", &self.time),
            ("place", &self.place),
            ("problem", &self.problem),
            ("op", &op),
        ];
        write_fields(out, &fields)
    }
}

/// The fields of a line.
pub(super) fn fields(line: &str) -> impl Iterator<Item = String> {
    line.split(SEPARATOR).map(|field| field.replace("||", "|"))
}

/// Appends the fields that are not empty.
pub(super) fn write_fields(out: &mut fmt::Formatter<'_>, fields: &[(&str, &str)]) -> fmt::Result {
    let mut known = fields.iter().filter(|(_, text)| !text.is_empty());
    known.try_for_each(|(name, text)| write!(out, "{SEPARATOR}{name}: {}", text.replace('|', "||")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_text_is_read_back() {
        for (result, _) in RowResult::WORDS {
            for text in ["", "a", " ", "|", "a |", "| a", "x | problem: y", "||\n: "] {
                let (place, op) = (text.to_owned(), Some(OpId(7)));
                let row = SagaRow { place, op, ..SagaRow::new(text, text, result) };
                assert_eq!(SagaRow::from_line(&row.to_string()), Some(row));
            }
        }
        let row = SagaRow::new("hotel", "book", RowResult::Failed);
        assert_eq!(row.to_string(), "step: book | result: failed | service: hotel");
        for other in ["step: 3", "step: 3 | result: 4", "a line"] {
            assert_eq!(SagaRow::from_line(other), None);
        }
    }
}
