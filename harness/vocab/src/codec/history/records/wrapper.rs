//! Records inside an object, as in `{"test": "a", "operations": [...]}`. The array is read record by
//! record, so its length is not limited.
//!
//! serde_json is not used for the enclosing object, because errors in records must name their line
//! in the file.

use super::cell::brief;
use super::collect::Collector;
use super::peek::{Shape, role};
use crate::codec::ReadError;
use crate::codec::history::ReadOptions;
use crate::codec::history::fields::{FieldId, Role, option, plain};
use crate::codec::history::json::extent;
use crate::codec::history::source::Source;

/// Objects that are nested more deeply are not searched.
const MAX_DEPTH: usize = 4;

/// Reads one record, which begins in this line. An error contains the position in it.
type Each<'e> = dyn FnMut(&[u8], usize, &mut Collector<'_>) -> Result<(), (usize, String)> + 'e;

/// The length of the JSON value that these bytes begin with; `None` if it does not end in them.
fn length(bytes: &[u8]) -> Option<usize> {
    match bytes.first()? {
        b'{' | b'[' => extent(bytes),
        b'"' => {
            let mut at = 1;
            loop {
                at += memchr::memchr2(b'"', b'\\', bytes.get(at..)?)? + 1;
                if bytes[at - 1] == b'"' {
                    return Some(at);
                }
                at += 1;
            }
        }
        _ => bytes.iter().position(|byte| b",]}".contains(byte) || byte.is_ascii_whitespace()),
    }
}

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
    !(shape.operation && shape.is_record()) && search(bytes, "", 0, options) == Some(true)
}

/// Whether an object has a field with operations.
fn search(object: &[u8], path: &str, depth: usize, options: &ReadOptions) -> Option<bool> {
    let mut rest = object.strip_prefix(b"{")?.trim_ascii_start();
    loop {
        let (name, after) = rest.split_at(length(rest).filter(|_| rest.starts_with(b"\""))?);
        let path = format!("{path}{}", String::from_utf8_lossy(&name[1..name.len() - 1]));
        rest = after.trim_ascii_start().strip_prefix(b":")?.trim_ascii_start();
        if role(&path, options) == Some(Role::Operations)
            || has_operations(rest, options)
            || path == "operations" && rest.starts_with(b"[]")
            || depth < MAX_DEPTH
                && search(rest, &format!("{path}."), depth + 1, options) == Some(true)
        {
            return Some(true);
        }
        rest = rest[length(rest)?..].trim_ascii_start().strip_prefix(b",")?.trim_ascii_start();
    }
}

/// Reads all objects around records in a file, and passes each record to `each`.
pub(super) fn read(
    source: &mut Source<'_>,
    collector: &mut Collector<'_>,
    options: &ReadOptions,
    each: &mut Each<'_>,
) -> Result<(), ReadError> {
    let mut wrapper = Wrapper { source, collector, options, each, array: None };
    while wrapper.next()?.is_some() {
        wrapper.object(FieldId::TOP, 0)?;
    }
    Ok(())
}

struct Wrapper<'w, 's, 'o, 'e> {
    source: &'w mut Source<'s>,
    collector: &'w mut Collector<'o>,
    options: &'w ReadOptions,
    each: &'w mut Each<'e>,
    /// The field whose records were read without the user asking for it.
    array: Option<FieldId>,
}

impl Wrapper<'_, '_, '_, '_> {
    /// The next byte that is not white space.
    fn next(&mut self) -> Result<Option<u8>, ReadError> {
        loop {
            self.source.fill_to(1)?;
            let rest = self.source.rest();
            match rest.len() - rest.trim_ascii_start().len() {
                0 => return Ok(rest.first().copied()),
                blank => self.source.consume(blank),
            }
        }
    }

    /// Consumes the next byte if it is this one.
    fn accept(&mut self, byte: u8) -> Result<bool, ReadError> {
        let found = self.next()?.ok_or_else(|| self.cut())? == byte;
        self.source.consume(usize::from(found));
        Ok(found)
    }

    fn expect(&mut self, byte: u8) -> Result<(), ReadError> {
        match self.accept(byte)? {
            true => Ok(()),
            false => Err(self.source.error(0, format!("`{}` was expected here", char::from(byte)))),
        }
    }

    fn cut(&self) -> ReadError {
        self.source.error(0, "the input ends inside this: it is cut off".to_owned())
    }

    /// Makes the next value available, and returns its length.
    fn value(&mut self) -> Result<usize, ReadError> {
        loop {
            match length(self.source.rest()) {
                Some(0) => {
                    return Err(self.source.error(0, "a value was expected here".to_owned()));
                }
                Some(length) => return Ok(length),
                None if self.source.ended() => return Err(self.cut()),
                None => self.source.fill_to(2 * self.source.rest().len() + 1)?,
            }
        }
    }

    /// Reads what is between two brackets. A comma after the last part is harmless.
    fn parts(
        &mut self,
        [open, close]: [u8; 2],
        mut part: impl FnMut(&mut Self) -> Result<(), ReadError>,
    ) -> Result<(), ReadError> {
        self.expect(open)?;
        while !self.accept(close)? {
            part(self)?;
            if !self.accept(b',')? {
                return self.expect(close);
            }
        }
        Ok(())
    }

    fn object(&mut self, parent: FieldId, depth: usize) -> Result<(), ReadError> {
        self.parts(*b"{}", |wrapper| {
            let length = wrapper.value()?;
            let name = serde_json::from_slice::<String>(&wrapper.source.rest()[..length]);
            let name = name.map_err(|_| {
                wrapper.source.error(0, "a name in quotes was expected here".to_owned())
            })?;
            wrapper.source.consume(length);
            wrapper.expect(b':')?;
            wrapper.next()?;
            wrapper.field(parent, &name, depth)
        })
    }

    fn field(&mut self, parent: FieldId, name: &str, depth: usize) -> Result<(), ReadError> {
        let id = self.collector.fields.id(parent, name);
        let role = id.and_then(|id| self.collector.fields.given(id)).map(|(role, ..)| role);
        let open = self.source.rest().first().copied();
        let found = role.is_none()
            && open == Some(b'[')
            && has_operations(self.source.peek()?, self.options);
        match id {
            Some(_) if role == Some(Role::Operations) => return self.records(),
            Some(id) if found => {
                if let Some(first) = self.array.filter(|first| *first != id) {
                    let (first, path) =
                        (self.collector.fields.path(first), self.collector.fields.path(id));
                    let (read, ignore) = (option(path, "operations"), option(path, "ignore"));
                    let message = format!(
                        "`{path}` contains operations, as `{first}` does: add {read} to read them too, or {ignore}"
                    );
                    return Err(self.source.error(0, message));
                }
                self.array = Some(id);
                return self.records();
            }
            Some(id) if role.is_none() && open == Some(b'{') && depth < MAX_DEPTH => {
                return self.object(id, depth + 1);
            }
            None if found => {
                return Err(self.source.error(
                    0,
                    format!("there are too many fields before `{}`: remove them", brief(name)),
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
        let length = self.value()?;
        self.source.consume(length);
        Ok(())
    }

    fn records(&mut self) -> Result<(), ReadError> {
        self.parts(*b"[]", |wrapper| {
            let length = wrapper.value()?;
            let (bytes, line) = (&wrapper.source.rest()[..length], wrapper.source.line(0));
            (wrapper.each)(bytes, line, wrapper.collector)
                .map_err(|(at, message)| wrapper.source.error(at, message))?;
            wrapper.source.consume(length);
            Ok(())
        })
    }
}
