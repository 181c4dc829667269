//! JSON objects: one per line, in an array, or one after the other, with comments between them.

use danso_vocab::codec::ReadError;

use super::{Each, FrameError, comment};
use crate::history::ParseError;
use crate::history::json::{Ahead, Objects};
use crate::history::source::Source;

/// Passes all objects of a file to `each`.
pub(in super::super) fn read(
    source: &mut Source<'_>,
    objects: &mut Objects,
    each: &mut Each<'_>,
) -> Result<(), FrameError> {
    loop {
        let (bytes, last) = (source.rest(), source.ended());
        match chunk(objects, bytes, last, source.line(0), each) {
            Ok(_) if last => return Ok(()),
            Ok(done) => {
                source.consume(done);
                // A long record is parsed again only when twice as much of it is available.
                let rest = source.rest().len();
                source.fill_to((rest + 1).max(if done == 0 { 2 * rest } else { 0 }))?;
            }
            Err(ParseError { at, message, torn: Some(_) }) => {
                source.consume(at);
                return Err(FrameError::Cut(source.error(0, message)));
            }
            Err(ParseError { at, message, .. }) => return Err(source.error(at, message).into()),
        }
    }
}

/// The position in `bytes` of an error in them, and its reason.
pub(in super::super) fn located(bytes: &[u8], error: &serde_json::Error) -> (usize, String) {
    let error = ReadError::json(error);
    let lines = bytes.split_inclusive(|byte| *byte == b'\n');
    let before: usize = lines.take(error.line - 1).map(<[u8]>::len).sum();
    ((before + error.column - 1).min(bytes.len()), error.message)
}

/// Reads the complete records of `bytes`; `line` is the number of their first line. Returns how
/// many bytes were read.
fn chunk(
    objects: &mut Objects,
    bytes: &[u8],
    last: bool,
    line: usize,
    each: &mut Each<'_>,
) -> Result<usize, ParseError> {
    let (mut at, mut counted, mut line) = (0, 0, line);
    loop {
        let object = match objects.next(bytes, at, last) {
            Ok(Ahead::Object(object)) => object,
            Ok(Ahead::Rest(done)) => return Ok(done),
            Err(parse_error) => {
                let rest = &bytes[parse_error.at..];
                match memchr::memchr(b'\n', rest) {
                    None if !last && (comment(rest) || rest == b"/") => {
                        return Ok(parse_error.at);
                    }
                    _ if !comment(rest) => return Err(parse_error),
                    end => at = parse_error.at + end.unwrap_or(rest.len()),
                }
                continue;
            }
        };
        line += memchr::memchr_iter(b'\n', &bytes[counted..object.start]).count();
        counted = object.start;
        at = object.end;
        each(&bytes[object.clone()], line)
            .map_err(|(within, message)| ParseError::at(object.start + within, message))?;
    }
}
