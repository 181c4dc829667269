//! Which field of an enclosing object has the records of a history.

use danso_vocab::codec::ReadError;

use super::cell::brief;
use super::collect::Collector;
use super::peek::{Shape, role};
use crate::history::ReadOptions;
use crate::history::fields::{FieldId, Role, option, plain};
use crate::history::framing::FrameError;
use crate::history::framing::envelope::{self, Contents, Part};
use crate::history::source::Source;

/// Reads one record, which begins in this line. An error contains the position in it.
type Each<'e> = dyn FnMut(&[u8], usize, &mut Collector<'_>) -> Result<(), (usize, String)> + 'e;

/// Whether bytes begin with an array of operations.
fn has_operations(bytes: &[u8], options: &ReadOptions) -> bool {
    let first = bytes.strip_prefix(b"[").unwrap_or_default().trim_ascii_start();
    let shape = first.starts_with(b"{").then(|| Shape::new(first, options));
    shape.is_some_and(|shape| shape.operation && (shape.is_record() || shape.lacks_times()))
}

/// Whether bytes begin with an object around records.
pub(super) fn is_wrapper(bytes: &[u8], options: &ReadOptions) -> bool {
    let bytes = bytes.trim_ascii_start();
    if !bytes.starts_with(b"{") {
        return false;
    }
    // The object may have the start and the end of the whole test, and a record may contain steps.
    let shape = Shape::new(bytes, options);
    let has_records = |path: &str, value: &[u8]| {
        role(path, options) == Some(Role::Operations)
            || has_operations(value, options)
            || path == "operations" && value.starts_with(b"[]")
    };
    !(shape.operation && shape.is_record()) && envelope::has_field(bytes, &has_records)
}

/// Reads all objects around records in a file, and passes each record to `each`.
pub(super) fn read(
    source: &mut Source<'_>,
    collector: &mut Collector<'_>,
    options: &ReadOptions,
    each: &mut Each<'_>,
) -> Result<(), ReadError> {
    let mut wrapper = Wrapper { collector, options, each, array: None };
    while envelope::next_byte(source)?.is_some() {
        envelope::read(source, &mut wrapper, FieldId::TOP).map_err(FrameError::into_inner)?;
    }
    Ok(())
}

struct Wrapper<'w, 'o, 'e> {
    collector: &'w mut Collector<'o>,
    options: &'w ReadOptions,
    each: &'w mut Each<'e>,
    /// The field whose records were read without the user asking for it.
    array: Option<FieldId>,
}

impl Contents for Wrapper<'_, '_, '_> {
    type Field = FieldId;

    fn field(
        &mut self,
        parent: FieldId,
        name: &str,
        value: &[u8],
        may_enter: bool,
    ) -> Result<Part<FieldId>, String> {
        let id = self.collector.fields.id(parent, name);
        let role = id.and_then(|id| self.collector.fields.given(id)).map(|(role, ..)| role);
        let found = role.is_none() && has_operations(value, self.options);
        match id {
            Some(_) if role == Some(Role::Operations) => return Ok(Part::Rows),
            Some(id) if found => {
                if let Some(first) = self.array.filter(|first| *first != id) {
                    let (first, path) =
                        (self.collector.fields.path(first), self.collector.fields.path(id));
                    let (read, ignore) = (option(path, "operations"), option(path, "ignore"));
                    let message = format!(
                        "`{path}` contains operations, as `{first}` does: add {read} to read them too, or {ignore}"
                    );
                    return Err(message);
                }
                self.array = Some(id);
                return Ok(Part::Rows);
            }
            Some(id) if role.is_none() && may_enter => {
                return Ok(Part::Object(id));
            }
            None if found => {
                return Err(format!(
                    "there are too many fields before `{}`: remove them",
                    brief(name)
                ));
            }
            Some(id) if role != Some(Role::Ignore) => {
                self.collector.fields.harmless(id);
                if plain(name).starts_with("init") {
                    let path = self.collector.fields.path(id);
                    self.collector
                        .note(format!("`{path}` does not set the initial value: --initial does"));
                }
            }
            _ => {}
        }
        Ok(Part::Other)
    }

    fn row(&mut self, bytes: &[u8], line: usize) -> Result<(), (usize, String)> {
        (self.each)(bytes, line, self.collector)
    }
}
