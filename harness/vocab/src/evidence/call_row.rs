//! [`CallRow`]: a row of a sequence diagram.

use std::fmt;

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use super::write_fields;
use crate::{FaultId, OpId, Time};

/// What a row shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, IntoStaticStr, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum RowKind {
    /// A request, or the invocation of an operation.
    #[default]
    Request,
    /// A reply, or the completion of an operation.
    Reply,
    /// Something that happened to one party, such as a kill.
    Event,
}

/// A message or an event. Text that is not known is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallRow {
    /// What it shows.
    pub kind: RowKind,
    /// The name of the call, the status of the reply, or the event.
    pub text: String,
    /// Its time in the history.
    #[serde(rename = "time_ns")]
    pub time: Time,
    /// The sender, or the party of an event.
    pub from: String,
    /// The receiver.
    pub to: String,
    /// Whether the message never arrived.
    #[serde(rename = "lost")]
    pub is_lost: bool,
    /// The operation that it belongs to.
    pub op: Option<OpId>,
    /// Whether that is a guess.
    #[serde(rename = "guess")]
    pub is_guess: bool,
    /// The fault that affected it.
    pub fault: Option<FaultId>,
    /// What that fault did.
    pub remark: String,
}

impl CallRow {
    /// A row of which nothing else is known.
    pub fn new(kind: RowKind, time: Time, text: &str) -> CallRow {
        CallRow { kind, time, text: text.to_owned(), ..CallRow::default() }
    }
}

impl fmt::Display for CallRow {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "call: {}", self.text.replace('|', "||"))?;
        let flag = |is_set| if is_set { "yes" } else { "" };
        let fields = [
            ("kind", <&str>::from(self.kind)),
            ("ns", &self.time.0.to_string()),
            ("from", &self.from),
            ("to", &self.to),
            ("lost", flag(self.is_lost)),
            ("op", &self.op.map(|op| op.0.to_string()).unwrap_or_default()),
            ("guess", flag(self.is_guess)),
            ("fault", &self.fault.map(|fault| fault.0.to_string()).unwrap_or_default()),
            ("remark", &self.remark),
        ];
        write_fields(out, &fields)
    }
}
