//! Rows as JSON values.

use danso_vocab::codec::{ReadError, json};

use super::{RowSink, RowsEnd};
use crate::history::framing::envelope::{self, Contents, Part};
use crate::history::framing::{FrameError, objects};
use crate::history::json::{Objects, extent};
use crate::history::source::Source;

/// An object of at most this size is parsed as a whole to see whether it is a row.
const MAX_PROBED_BYTES: usize = 64 << 10;

pub(super) fn read(source: &mut Source<'_>, sink: &mut dyn RowSink) -> Result<RowsEnd, ReadError> {
    let mut reader = Reader { sink, rows: 0 };
    match reader.documents(source) {
        Ok(is_document) => Ok(RowsEnd { is_document, torn: None }),
        Err(FrameError::Invalid(error)) => Err(error),
        Err(FrameError::Cut(cut)) => match json::from_slice(source.rest().trim_ascii_end()) {
            // A bracket is missing in the middle of the file.
            Err(error) if !error.is_eof() => {
                let (at, message) = objects::located(source.rest(), &error);
                Err(source.error(at, message))
            }
            _ if reader.rows > 0 => Ok(RowsEnd { is_document: false, torn: Some(cut.line) }),
            _ => Err(source.error(0, "the file ends early; get the whole file".to_owned())),
        },
    }
}

struct Reader<'s> {
    sink: &'s mut dyn RowSink,
    rows: u64,
}

impl Reader<'_> {
    /// Returns whether one pair of brackets encloses all rows.
    fn documents(&mut self, source: &mut Source<'_>) -> Result<bool, FrameError> {
        let mut envelopes = 0;
        while envelope::next_byte(source)?.is_some() && self.is_envelope(source.peek()?) {
            envelope::read(source, self, ())?;
            envelopes += 1;
        }
        let (before, mut objects) = (self.rows, Objects::default());
        objects.has_lists = true;
        objects::read(source, &mut objects, &mut |bytes, line| self.row(bytes, line))?;
        let has_bare_rows = objects.arrays == 0 && self.rows > before;
        Ok(envelopes + objects.arrays == 1 && !has_bare_rows)
    }

    fn begins_with_row(&self, bytes: &[u8]) -> bool {
        let bytes = &bytes[..bytes.len().min(MAX_PROBED_BYTES)];
        let object = extent(bytes).and_then(|end| json::from_slice(&bytes[..end]).ok());
        object.is_some_and(|object| self.sink.is_row(&object))
    }

    fn is_envelope(&self, bytes: &[u8]) -> bool {
        let has_rows =
            |_: &str, value: &[u8]| first_object(value).is_some_and(|it| self.begins_with_row(it));
        envelope::has_field(bytes, &has_rows) && !self.begins_with_row(bytes)
    }
}

/// The bytes from the first element of an array on, if that is an object.
fn first_object(bytes: &[u8]) -> Option<&[u8]> {
    Some(bytes.strip_prefix(b"[")?.trim_ascii_start()).filter(|rest| rest.starts_with(b"{"))
}

impl Contents for Reader<'_> {
    type Field = ();

    fn field(
        &mut self,
        (): (),
        _: &str,
        value: &[u8],
        may_enter: bool,
    ) -> Result<Part<()>, String> {
        Ok(match first_object(value) {
            Some(_) => Part::Rows,
            None if may_enter => Part::Object(()),
            None => Part::Other,
        })
    }

    fn row(&mut self, bytes: &[u8], line: usize) -> Result<(), (usize, String)> {
        let row = json::from_slice(bytes).map_err(|error| objects::located(bytes, &error))?;
        self.rows += 1;
        self.sink.add_row(&row, line).map_err(|message| (0, message))
    }
}
