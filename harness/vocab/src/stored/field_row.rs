//! [`FieldRow`]: a field in which a trial differs from its serial orders.

use serde::{Deserialize, Serialize};

/// A field, and its values as text. None is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FieldRow {
    /// The result that has it, and its path there.
    pub field: String,
    /// One for each of [`FieldRow::TITLES`].
    pub values: [String; 3],
    /// If one operation was refused: `A alone` or `B alone`, and the value after only the other one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alone: Option<[String; 2]>,
}
