//! [`Mark`]: what a checker says about one operation of an anomaly.

use std::fmt;

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use super::write_fields;
use crate::OpId;

/// The part that an operation has in an anomaly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, IntoStaticStr, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum MarkKind {
    /// The last one that showed the key, the element or the total as it should be.
    Right,
    /// It shows the anomaly. Of several, the earliest says when that began.
    Wrong,
    /// Any other.
    Related,
}

/// An operation with its label. It need not be among the operations that prove the anomaly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// Its part.
    pub kind: MarkKind,
    /// The operation.
    pub op: OpId,
    /// A few words about its result, such as `lacks 7`; or none.
    pub label: String,
}

impl Mark {
    /// Marks the last right observation.
    pub fn right(op: OpId, label: impl fmt::Display) -> Mark {
        Mark { kind: MarkKind::Right, op, label: label.to_string() }
    }

    /// Marks an operation that shows the anomaly.
    pub fn wrong(op: OpId, label: impl fmt::Display) -> Mark {
        Mark { kind: MarkKind::Wrong, op, label: label.to_string() }
    }

    /// Labels another operation.
    pub fn related(op: OpId, label: impl fmt::Display) -> Mark {
        Mark { kind: MarkKind::Related, op, label: label.to_string() }
    }
}

impl fmt::Display for Mark {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "mark: {}", <&str>::from(self.kind))?;
        write_fields(out, &[("op", &self.op.0.to_string()), ("label", &self.label)])
    }
}
