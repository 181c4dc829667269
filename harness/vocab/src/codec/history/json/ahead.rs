//! Parses the lines of a long block on a second thread, while this one assembles the events of the
//! lines before them.

use std::ops::Range;
use std::sync::mpsc::{self, Receiver, SyncSender, TryRecvError};
use std::thread;

use super::{one, scan, short};
use crate::codec::history::ParseError;
use crate::codec::history::intake::EventLoader;
use crate::codec::history::row::{Row, Spans};
use crate::history::ShortEvent;

/// Bytes parsed at a time, at least.
const SECTION_BYTES: usize = if cfg!(test) { 64 } else { 128 << 10 };
/// The number of sections that may wait.
const MAX_QUEUED_SECTIONS: usize = 4;

/// Some lines, parsed as far as the fast paths support them.
#[derive(Default)]
struct Section<'a> {
    /// Short events, each with the position of its line.
    short: Vec<(usize, ShortEvent)>,
    /// The other lines.
    lines: Vec<Line>,
    /// The values of all of these, and the fields of one of them at a time.
    row: Row<'a>,
    /// The number of empty lines.
    empty: usize,
}

/// A line and its fields.
struct Line {
    place: Range<usize>,
    /// The number of short events before it.
    before: usize,
    /// `None` if it has to be parsed again by the full parser.
    fields: Option<Spans>,
}

/// Adds the events of all lines to `intake`. `bytes` ends with a line. `idle` is called while there
/// is nothing to add; it returns whether it did anything. Returns the number of lines, or `None` if
/// there is no second thread; then nothing has happened.
///
/// # Errors
/// The first line that is not an event or does not fit the ones before it.
pub(super) fn lines<'a>(
    bytes: &'a [u8],
    row: &mut Row<'a>,
    intake: &mut EventLoader<'_>,
    idle: &mut dyn FnMut() -> bool,
) -> Result<Option<usize>, ParseError> {
    thread::scope(|scope| {
        // The receiver must be gone before the scope waits for the parser.
        let (parsed, next) = mpsc::sync_channel(MAX_QUEUED_SECTIONS);
        let (done, used) = mpsc::channel();
        let parser = thread::Builder::new().name("parser".to_owned());
        if parser.spawn_scoped(scope, move || parse(bytes, &parsed, &used)).is_err() {
            return Ok(None);
        }
        let mut count = 0;
        loop {
            let mut section: Section<'a> = match next.try_recv() {
                Ok(section) => section,
                Err(TryRecvError::Empty) if idle() => continue,
                Err(TryRecvError::Empty) => match next.recv() {
                    Ok(section) => section,
                    Err(_) => return Ok(Some(count)),
                },
                Err(TryRecvError::Disconnected) => return Ok(Some(count)),
            };
            count += section.short.len() + section.lines.len() + section.empty;
            section.take(bytes, row, intake)?;
            // The parser may have finished.
            let _ = done.send(section);
        }
    })
}

/// Parses all lines, until the receiver is gone. Uses the memory of sections that have been taken.
fn parse<'a>(bytes: &'a [u8], parsed: &SyncSender<Section<'a>>, used: &Receiver<Section<'a>>) {
    let mut at = 0;
    while at < bytes.len() {
        let rest = &bytes[(at + SECTION_BYTES).min(bytes.len())..];
        let end = memchr::memchr(b'\n', rest).map_or(rest.len(), |end| end + 1);
        let end = bytes.len() - rest.len() + end;
        let mut section = used.try_recv().unwrap_or_default();
        section.parse(bytes, at..end);
        if parsed.send(section).is_err() {
            return;
        }
        at = end;
    }
}

impl<'a> Section<'a> {
    fn parse(&mut self, bytes: &'a [u8], place: Range<usize>) {
        self.row.clear();
        self.short.clear();
        self.lines.clear();
        self.empty = 0;
        let Range { start: mut at, end } = place;
        // Short events are ASCII.
        let (start, mut text) = (at, None);
        while at < end {
            let rest = &bytes[at..end];
            if let Some((event, len)) = short::line(rest) {
                self.short.push((at, event));
                at += len;
                continue;
            }
            let len = memchr::memchr(b'\n', rest).unwrap_or(rest.len());
            if rest[..len].trim_ascii().is_empty() {
                self.empty += 1;
            } else {
                let text =
                    *text.get_or_insert_with(|| std::str::from_utf8(&bytes[start..end]).ok());
                let text = text.and_then(|text| text.get(at - start..at - start + len));
                let fields = text.and_then(|text| self.fields(text));
                self.lines.push(Line { place: at..at + len, before: self.short.len(), fields });
            }
            at += len + 1;
        }
    }

    fn fields(&mut self, line: &'a str) -> Option<Spans> {
        self.row.spans = Spans::default();
        scan::more(line, &mut self.row).then_some(self.row.spans)
    }

    /// Adds all events to `intake`.
    fn take(
        &mut self,
        bytes: &'a [u8],
        row: &mut Row<'a>,
        intake: &mut EventLoader<'_>,
    ) -> Result<(), ParseError> {
        let mut added = 0;
        for Line { place, before, fields } in self.lines.drain(..) {
            take_short(&self.short[added..before], bytes, row, intake)?;
            added = before;
            let (at, line) = (place.start, &bytes[place]);
            match fields {
                Some(fields) => {
                    self.row.spans = fields;
                    intake.take(&self.row, at).map_err(|r| r.within(at, line))?;
                }
                None => one(line, None, at, row, intake)?,
            }
        }
        take_short(&self.short[added..], bytes, row, intake)
    }
}

fn take_short<'a>(
    events: &[(usize, ShortEvent)],
    bytes: &'a [u8],
    row: &mut Row<'a>,
    intake: &mut EventLoader<'_>,
) -> Result<(), ParseError> {
    for (at, event) in events {
        if !intake.take_short(event) {
            let rest = &bytes[*at..];
            let line = &rest[..memchr::memchr(b'\n', rest).unwrap_or(rest.len())];
            one(line, std::str::from_utf8(line).ok(), *at, row, intake)?;
        }
    }
    Ok(())
}
