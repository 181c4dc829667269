//! [`CallRow`]: a row of a sequence diagram, stored as a line of [`Anomaly::explain`] in the form of
//! a [saga's rows](super::saga_row).

use std::fmt;

use strum::IntoStaticStr;

use super::saga_row::{fields, write_fields};
use crate::{Anomaly, FaultId, OpId, Time};

/// What a row shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
#[non_exhaustive]
pub enum RowKind {
    /// A request, or the invocation of an operation.
    #[default]
    Request,
    /// A reply, or the completion of an operation.
    Reply,
    /// Something that happened to one party, such as a kill.
    Event,
}

impl RowKind {
    const ALL: [RowKind; 3] = [RowKind::Request, RowKind::Reply, RowKind::Event];

    fn word(self) -> &'static str {
        self.into()
    }
}

/// A message or an event. Text that is not known is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct CallRow {
    /// What it shows.
    pub kind: RowKind,
    /// The name of the call, the status of the reply, or the event.
    pub text: String,
    /// Its time in the history.
    pub time: Time,
    /// The sender, or the party of an event.
    pub from: String,
    /// The receiver.
    pub to: String,
    /// Whether the message never arrived.
    pub is_lost: bool,
    /// The operation that it belongs to.
    pub op: Option<OpId>,
    /// Whether that is a guess.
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

    /// The rows of an anomaly; none unless its run has recorded calls.
    pub fn from_anomaly(anomaly: &Anomaly) -> Vec<CallRow> {
        anomaly.explain.iter().filter_map(|line| CallRow::from_line(line)).collect()
    }

    /// The row that a line stores, if it is one.
    pub fn from_line(line: &str) -> Option<CallRow> {
        let mut fields = fields(line.strip_prefix("call: ")?);
        let (text, kind) = (fields.next()?, fields.next()?);
        let word = kind.strip_prefix("kind: ")?;
        let kind = RowKind::ALL.into_iter().find(|kind| kind.word() == word)?;
        let mut row = CallRow::new(kind, Time::ZERO, &text);
        for field in fields {
            match field.split_once(": ")? {
                ("ns", time) => row.time = Time(time.parse().ok()?),
                ("from", text) => row.from = text.to_owned(),
                ("to", text) => row.to = text.to_owned(),
                ("lost", _) => row.is_lost = true,
                ("op", id) => row.op = Some(OpId(id.parse().ok()?)),
                ("guess", _) => row.is_guess = true,
                ("fault", id) => row.fault = Some(FaultId(id.parse().ok()?)),
                ("remark", text) => row.remark = text.to_owned(),
                _ => return None,
            }
        }
        Some(row)
    }
}

impl fmt::Display for CallRow {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "call: {}", self.text.replace('|', "||"))?;
        let flag = |is_set| if is_set { "yes" } else { "" };
        let fields = [
            ("kind", self.kind.word()),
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_is_read_as_it_was_written() {
        let plain = CallRow::new(RowKind::Reply, Time(7), "SELECT a | b || c");
        let (op, fault, from) = (Some(OpId(3)), Some(FaultId(0)), "app".to_owned());
        let full = CallRow { op, fault, from, is_lost: true, is_guess: true, ..plain.clone() };
        for row in [plain, full] {
            assert_eq!(CallRow::from_line(&row.to_string()), Some(row));
        }
        assert_eq!(CallRow::from_line("call: failed"), None);
    }
}
