//! The lines of a long block, in sections for the [`pipeline`].

use std::ops::Range;

use danso_vocab::reading::ShortEvent;

use super::{one, scan, short};
use crate::history::ParseError;
use crate::history::intake::EventLoader;
use crate::history::pipeline::{self, SECTION_BYTES};
use crate::history::row::{Row, Spans};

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
    let (mut at, mut count) = (0, None);
    let parse = |section: &mut Section<'a>| {
        let rest = &bytes[(at + SECTION_BYTES).min(bytes.len())..];
        let end = memchr::memchr(b'\n', rest).map_or(rest.len(), |end| end + 1);
        let end = bytes.len() - rest.len() + end;
        section.parse(bytes, at..end);
        at = end;
        at < bytes.len()
    };
    let take = |section: &mut Section<'a>| {
        *count.get_or_insert(0) += section.short.len() + section.lines.len() + section.empty;
        section.take(bytes, row, intake)
    };
    pipeline::run(parse, take, idle)?;
    Ok(count)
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
            // Files of other tools have no short events.
            if (self.lines.len() < 16 || !self.short.is_empty())
                && let Some((event, len)) = short::line(rest)
            {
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
