//! [`FieldRow`]: a field in which a trial differs from its serial orders.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::write_fields;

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

impl FieldRow {
    /// The titles of the columns.
    pub const TITLES: [&str; 3] = ["A then B", "B then A", "observed"];

    /// The title and the value of each column. The observed one comes last.
    pub fn columns(&self) -> Vec<[&str; 2]> {
        let [first, second, observed] = [0, 1, 2].map(|at| [Self::TITLES[at], &self.values[at]]);
        let alone = self.alone.as_ref().map(|it| it.each_ref().map(String::as_str));
        [first, second].into_iter().chain(alone).chain([observed]).collect()
    }
}

impl fmt::Display for FieldRow {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "field: {}", self.field.replace('|', "||"))?;
        write_fields(out, &[0, 1, 2].map(|at| (Self::TITLES[at], &*self.values[at])))?;
        self.alone.iter().try_for_each(|[title, value]| write_fields(out, &[(title, value)]))
    }
}
