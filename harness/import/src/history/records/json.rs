//! Records as JSON objects: one per line, in an array, or one after the other.

use danso_vocab::codec::ReadError;

use super::cell::Cell;
use super::collect::Collector;
use super::gather::{Meaning, Scope};
use super::object::fields;
use super::record::{Record, RecordError};
use super::stamp::Commas;
use super::wrapper;
use crate::history::ReadOptions;
use crate::history::fields::{FieldId, MAX_FIELDS};
use crate::history::framing::{FrameError, objects, preamble};
use crate::history::json::Objects;
use crate::history::source::Source;

/// Reads all records of a file.
pub(super) fn read(
    source: &mut Source<'_>,
    collector: &mut Collector<'_>,
    options: &ReadOptions,
) -> Result<(), ReadError> {
    collector.open(Commas::Ambiguous);
    let comments = preamble(source.peek()?);
    source.consume(comments);
    let mut records = Records::default();
    if wrapper::is_wrapper(source.peek()?, options) {
        let mut each = |bytes: &[u8], line: usize, collector: &mut Collector<'_>| {
            records.object(bytes, line, collector)
        };
        return wrapper::read(source, collector, options, &mut each);
    }
    let mut each = |bytes: &[u8], line| records.object(bytes, line, collector);
    objects::read(source, &mut Objects::default(), &mut each).map_err(FrameError::into_inner)
}

/// Reads records.
#[derive(Default)]
struct Records {
    /// The names of the fields of the last record, and their meanings: most records have the same.
    habit: Vec<(String, (FieldId, Meaning))>,
}

impl Records {
    /// Reads one object. An error contains the position in it.
    fn object(
        &mut self,
        bytes: &[u8],
        line: usize,
        collector: &mut Collector<'_>,
    ) -> Result<(), (usize, String)> {
        let text = std::str::from_utf8(bytes).map_err(|error| {
            (error.valid_up_to(), "this is not UTF-8: convert the file".to_owned())
        })?;
        let mut record = Record::default();
        let (mut place, mut added) = (0, Ok(()));
        let read = fields(text, |name, cell| {
            if added.is_ok() {
                let field = self.field(place, name, collector);
                added = field.and_then(|field| {
                    collector.gatherer().add(&mut record, Scope::Record, field, cell)
                });
                place += 1;
            }
        });
        let result = match read {
            Some(()) => added.and_then(|()| collector.take(&mut record, line as u32)),
            None => return Err(malformed(text)),
        };
        result.map_err(|RecordError { column, message }| {
            (column.map_or(0, |column| offset(text, record.get(column))), message)
        })
    }

    /// The field with this name, which is at this position of its record.
    fn field(
        &mut self,
        place: usize,
        name: &str,
        collector: &mut Collector<'_>,
    ) -> Result<(FieldId, Meaning), RecordError> {
        if let Some((_, field)) = self.habit.get(place).filter(|(known, _)| known == name) {
            return Ok(*field);
        }
        let id = collector.fields.id(FieldId::TOP, name).filter(|_| place < MAX_FIELDS);
        let id = id.ok_or_else(|| {
            RecordError::whole(format!(
                "records have more than {MAX_FIELDS} fields: remove those that do not matter"
            ))
        })?;
        let field = (id, collector.gatherer().meaning(id, name)?);
        match self.habit.get_mut(place) {
            Some(known) => *known = (name.to_owned(), field),
            None => self.habit.push((name.to_owned(), field)),
        }
        Ok(field)
    }
}

/// The offset of a cell in its object.
fn offset(object: &str, cell: Cell<'_>) -> usize {
    match cell {
        Cell::Json(raw) => {
            let at = (raw.as_ptr() as usize).wrapping_sub(object.as_ptr() as usize);
            if at < object.len() { at } else { 0 }
        }
        _ => 0,
    }
}

/// The position and the reason where an object is not JSON.
fn malformed(object: &str) -> (usize, String) {
    match serde_json::from_str::<serde::de::IgnoredAny>(object) {
        Ok(_) => (0, "this is not a JSON object".to_owned()),
        Err(error) => objects::located(object.as_bytes(), &error),
    }
}
