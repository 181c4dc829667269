//! [`FieldRow`]: a field in which a trial differs from a serial order, stored as a line of an anomaly's
//! explanation in the form of a [saga's rows](super::saga_row).

use std::fmt;

use super::saga_row::{fields, write_fields};
use crate::stored::FieldRow;

impl FieldRow {
    /// The titles of the columns.
    pub const TITLES: [&str; 3] = ["A then B", "B then A", "observed"];

    /// The row that a line stores, if it is one.
    pub fn from_line(line: &str) -> Option<FieldRow> {
        let mut fields = fields(line.strip_prefix("field: ")?);
        let field = fields.next()?;
        let [first, second, observed] = Self::TITLES
            .map(|title| Some(fields.next()?.strip_prefix(title)?.strip_prefix(": ")?.to_owned()));
        let alone = fields
            .next()
            .and_then(|it| Some(<[&str; 2]>::from(it.split_once(": ")?).map(str::to_owned)));
        Some(FieldRow { field, values: [first?, second?, observed?], alone })
    }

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
