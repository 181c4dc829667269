//! [`Record`]: the used fields of one operation, by column.

use super::cell::{Cell, brief};
use super::column::{COLUMNS, Column, GIVEN};
use crate::history::TimeUnit;
use crate::history::fields::{FieldId, Mark};

/// Why a record was rejected.
#[derive(Debug)]
pub(super) struct RecordError {
    /// The field that is wrong.
    pub(super) column: Option<Column>,
    pub(super) message: String,
}

impl RecordError {
    pub(super) fn at(column: Column, message: impl Into<String>) -> RecordError {
        RecordError { column: Some(column), message: message.into() }
    }

    /// A problem of the record as a whole.
    pub(super) fn whole(message: impl Into<String>) -> RecordError {
        RecordError { column: None, message: message.into() }
    }
}

/// A field that fills a column.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Entry<'a> {
    pub(super) id: FieldId,
    pub(super) cell: Cell<'a>,
    /// Among the fields of one column, the lowest rank wins.
    pub(super) rank: u8,
    /// The unit in its name.
    pub(super) unit: Option<TimeUnit>,
}

/// The fields of one record.
#[derive(Debug, Default)]
pub(super) struct Record<'a> {
    entries: [Entry<'a>; COLUMNS],
    /// The number of its fields so far, including nested ones.
    pub(super) count: usize,
    /// The fields that the user made parts of the key, each with the position of its option.
    pub(super) keys: Vec<(usize, Cell<'a>)>,
    /// The outcome that the user gave one of its values, and that value as a reason.
    pub(super) mark: Option<(Mark, String)>,
    /// Fields for which the user gave false an outcome, and their values.
    pub(super) flags: Vec<(FieldId, Mark, bool)>,
    /// Whether it has a field that could mark an unknown outcome.
    pub(super) has_marks: bool,
    /// Whether some of its fields come from inside an input or output.
    pub(super) unfolded: bool,
    /// Whether it has an output that contains neither a result nor a value.
    pub(super) lacks_result: bool,
}

impl<'a> Record<'a> {
    /// Adds a field. Returns the field that is not used, if the column had one already.
    ///
    /// # Errors
    /// If neither of the two is more likely to be meant. `path` names a field.
    pub(super) fn add<'p>(
        &mut self,
        column: Column,
        new: Entry<'a>,
        path: impl Fn(FieldId) -> &'p str,
    ) -> Result<Option<Entry<'a>>, RecordError> {
        let old = &mut self.entries[column as usize];
        if old.cell == Cell::Absent {
            *old = new;
            return Ok(None);
        }
        if old.id == new.id || old.rank == new.rank && new.rank != GIVEN {
            let name = brief(path(new.id));
            return Err(RecordError::whole(format!("`{name}` is here twice: remove one")));
        }
        let wins = match (old.rank, new.rank) {
            // Operations of different names may use different fields.
            (GIVEN, GIVEN) => {
                if old.cell.is_nil() || old.cell.is_zero() && !new.cell.is_nil() {
                    *old = new;
                } else if !new.cell.is_blank() && new.cell != old.cell {
                    let (old, new) = (path(old.id), path(new.id));
                    return Err(RecordError::whole(format!(
                        "`{old}` and `{new}` have the same role, but different values: remove one --field"
                    )));
                }
                return Ok(None);
            }
            (GIVEN, _) => false,
            (_, GIVEN) => true,
            // In a table, all columns are in every row.
            _ => !new.cell.is_nil() && (new.rank < old.rank || old.cell.is_nil()),
        };
        Ok(Some(if wins { std::mem::replace(old, new) } else { new }))
    }

    pub(super) fn get(&self, column: Column) -> Cell<'a> {
        self.entries[column as usize].cell
    }

    pub(super) fn has(&self, column: Column) -> bool {
        self.get(column) != Cell::Absent
    }

    pub(super) fn entry(&self, column: Column) -> Entry<'a> {
        self.entries[column as usize]
    }

    /// Whether the user named the field of a column.
    pub(super) fn is_given(&self, column: Column) -> bool {
        self.has(column) && self.entry(column).rank == GIVEN
    }

    /// Removes the field of a column.
    pub(super) fn take(&mut self, column: Column) -> Entry<'a> {
        std::mem::take(&mut self.entries[column as usize])
    }

    pub(super) fn set(&mut self, column: Column, entry: Entry<'a>) {
        self.entries[column as usize] = entry;
    }
}
