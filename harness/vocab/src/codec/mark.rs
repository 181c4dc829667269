//! [`Mark`]: what a checker says about one operation of an anomaly, stored as a line of
//! [`Anomaly::explain`](crate::Anomaly::explain) in the form of a [saga's rows](super::saga_row).

use std::fmt;

use strum::IntoStaticStr;

use super::saga_row::{fields, write_fields};
use crate::OpId;

/// The part that an operation has in an anomaly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
#[non_exhaustive]
pub enum MarkKind {
    /// The last one that showed the key, the element or the total as it should be.
    Right,
    /// It shows the anomaly. Of several, the earliest says when that began.
    Wrong,
    /// Any other.
    Related,
}

impl MarkKind {
    const ALL: [MarkKind; 3] = [MarkKind::Right, MarkKind::Wrong, MarkKind::Related];

    fn word(self) -> &'static str {
        self.into()
    }

    /// The line that marks this operation.
    pub fn line(self, op: OpId, label: impl fmt::Display) -> String {
        self.mark(op, label).to_string()
    }

    /// The mark of this operation.
    #[doc(hidden)]
    pub fn mark(self, op: OpId, label: impl fmt::Display) -> Mark {
        Mark { kind: self, op, label: label.to_string() }
    }
}

/// An operation with its label. It need not be among the operations that prove the anomaly.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Mark {
    /// Its part.
    pub kind: MarkKind,
    /// The operation.
    pub op: OpId,
    /// A few words about its result, such as `lacks 7`; or none.
    pub label: String,
}

impl Mark {
    /// The mark that a line stores, if it is one.
    pub fn from_line(line: &str) -> Option<Mark> {
        let mut fields = fields(line.strip_prefix("mark: ")?);
        let word = fields.next()?;
        let kind = MarkKind::ALL.into_iter().find(|kind| kind.word() == word)?;
        let op = OpId(fields.next()?.strip_prefix("op: ")?.parse().ok()?);
        let label = match fields.next() {
            Some(field) => field.strip_prefix("label: ")?.to_owned(),
            None => String::new(),
        };
        Some(Mark { kind, op, label })
    }
}

impl fmt::Display for Mark {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "mark: {}", self.kind.word())?;
        write_fields(out, &[("op", &self.op.0.to_string()), ("label", &self.label)])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_label_is_read_back() {
        for kind in MarkKind::ALL {
            for label in ["", "lacks 7", "a | op: 3", "|"] {
                let mark = Mark { kind, op: OpId(7), label: label.to_owned() };
                assert_eq!(Mark::from_line(&kind.line(OpId(7), label)), Some(mark));
            }
        }
    }
}
