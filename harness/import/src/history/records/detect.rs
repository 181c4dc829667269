//! Whether a file contains records, by its first bytes and the roles that the user gave fields.

use super::peek::Shape;
use super::table::layout;
use super::wrapper;
use crate::history::framing::preamble;
use crate::history::{FileFormat, Format, ReadOptions};

/// The format of records that these bytes begin with, unless the user asked for another one.
/// `by_content` detects a format without the options.
pub(in super::super) fn detect(
    bytes: &[u8],
    options: &ReadOptions,
    by_content: fn(&[u8]) -> Option<FileFormat>,
) -> Option<FileFormat> {
    let json =
        matches!(options.format, None | Some(FileFormat::Events(Format::Json | Format::Jsonl)));
    let bytes = &bytes[..bytes.len().min(64 << 10)];
    let body = bytes[preamble(bytes)..].trim_ascii_start();
    let object = body.strip_prefix(b"[").unwrap_or(body).trim_ascii_start();
    if object.starts_with(b"{") {
        let shape = Shape::new(object, options);
        let records = shape.is_record()
            || wrapper::is_wrapper(body, options)
            || shape.lacks_times()
            || options.process_order && shape.operation && !shape.event;
        let is_log = by_content(body) == Some(Format::Log.into()) && !shape.is_record();
        return (json && records && !is_log).then_some(FileFormat::Records);
    }
    let open = match by_content(body) {
        None | Some(FileFormat::Csv) => options.format.is_none(),
        // The first column may be a log level.
        Some(FileFormat::Events(Format::Log)) => {
            options.format.is_none() && memchr::memmem::find(body, b"jepsen").is_none()
        }
        Some(_) => false,
    };
    (open && layout(bytes, options).is_some()).then_some(FileFormat::Csv)
}

/// Whether bytes begin with a JSON object that is a record, not an event.
pub(in super::super) fn is_record(bytes: &[u8]) -> bool {
    let open = memchr::memchr(b'{', bytes);
    open.is_some_and(|open| Shape::new(&bytes[open..], &ReadOptions::default()).is_record())
}

/// Whether bytes begin with a table of records.
pub(in super::super) fn is_table(bytes: &[u8]) -> bool {
    layout(bytes, &ReadOptions::default()).is_some()
}
