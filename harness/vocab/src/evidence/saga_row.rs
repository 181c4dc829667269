//! [`SagaRow`]: a row in the table of a saga.

use std::fmt;

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use super::write_fields;
use crate::OpId;

/// What a row shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, IntoStaticStr, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum RowResult {
    /// A step or compensation took effect.
    #[default]
    Done,
    /// An attempt may or may not have taken effect.
    Failed,
    /// The service refused an attempt.
    Refused,
    /// A request changed nothing: it was a repetition, or found nothing to compensate.
    #[strum(serialize = "no effect")]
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
    /// Its word in tables.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

/// A step, compensation, decision or outcome of a saga. Text that is not known is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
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
