//! [`Source`]: the input in blocks, decompressed and as UTF-8, with positions.

mod encoding;
mod gzip;
mod integers;
mod next;
mod numbered;
mod numbers;
mod returns;
mod zstd;

use std::io::{self, BufReader, Cursor, Read};

use danso_vocab::Stop;
use danso_vocab::codec::ReadError;

use gzip::Gzip;
use next::Next;
pub(super) use numbers::WrittenNumbers;
use zstd::Zstd;

/// Bytes read at a time. Tests read few at a time, so that blocks end at any position.
const BLOCK: usize = if cfg!(test) { 64 } else { 256 << 10 };
/// The number of bytes that suffices to detect a format.
const DETECTION_BYTES: usize = 64 << 10;
/// A single event longer than this is rejected.
const MAX_EVENT_BYTES: usize = 256 << 20;

/// A window on the input that moves forward. It holds the bytes that a reader has not consumed yet.
pub(super) struct Source<'r> {
    input: Box<dyn Read + 'r>,
    packed: Option<&'static str>,
    buffer: Vec<u8>,
    start: usize,
    end: usize,
    ended: bool,
    next: Next,
    /// The place of `start`, counted from 0.
    line: usize,
    column: usize,
    /// Tripped when reading must give up.
    pub(super) stop: Stop,
    /// Scans the bytes that are consumed.
    pub(super) numbers: Option<WrittenNumbers>,
}

/// Whole lines whose number is known.
#[derive(Clone, Copy, Default)]
pub(super) struct Counted {
    pub(super) bytes: usize,
    pub(super) lines: usize,
}

impl<'r> Source<'r> {
    /// Opens the input and reads its first block. gzip and zstd are detected by their first bytes.
    pub(super) fn open(input: impl Read + 'r) -> Result<Self, ReadError> {
        Self::open_with(input, numbered::sniff)
    }

    /// Opens an input that may be a table without a header, whose first column may have numbers.
    pub(super) fn open_table(input: impl Read + 'r) -> Result<Self, ReadError> {
        Self::open_with(input, numbered::sniff_table)
    }

    fn open_with(
        mut input: impl Read + 'r,
        is_numbered: fn(&[u8]) -> bool,
    ) -> Result<Self, ReadError> {
        let mut magic = Vec::new();
        let failed = |e: io::Error| ReadError::whole(format!("the input cannot be read: {e}"));
        input.by_ref().take(4).read_to_end(&mut magic).map_err(failed)?;
        let gzip = magic.starts_with(&[0x1f, 0x8b]);
        let zstd = zstd::is_frame(&magic);
        let whole = Cursor::new(magic).chain(input);
        let (input, packed): (Box<dyn Read + 'r>, _) = if gzip {
            (Box::new(Gzip::new(BufReader::with_capacity(BLOCK, whole))), Some("gzip"))
        } else if zstd {
            (Box::new(Zstd::new(BufReader::with_capacity(BLOCK, whole))), Some("zstd"))
        } else {
            (Box::new(whole), None)
        };
        let mut source = Source {
            input,
            packed,
            buffer: Vec::new(),
            start: 0,
            end: 0,
            ended: false,
            next: Next::default(),
            line: 0,
            column: 0,
            stop: Stop::new(),
            numbers: None,
        };
        source.fill_to(4)?;
        if let Some(order) = encoding::Utf16::sniff(source.rest()) {
            source.through(|input| Box::new(encoding::Decoder::new(input, order)));
            source.fill_to(3)?;
        }
        // A byte-order mark has no meaning in UTF-8.
        if source.rest().starts_with(b"\xef\xbb\xbf") {
            source.start = 3;
        }
        if returns::sniff(source.peek()?) {
            source.through(|input| Box::new(returns::LineFeeds(input)));
        }
        if source.peek()?.first().is_some_and(|b| b.is_ascii_digit() || b.is_ascii_whitespace())
            && is_numbered(source.peek()?)
        {
            source.through(|input| Box::new(numbered::Lines::new(BufReader::new(input))));
        }
        Ok(source)
    }

    /// Replaces the input by what `change` makes of it, including the bytes read but not consumed.
    fn through(&mut self, change: impl FnOnce(Box<dyn Read + 'r>) -> Box<dyn Read + 'r>) {
        let read = Cursor::new(self.rest().to_vec());
        let input = std::mem::replace(&mut self.input, Box::new(io::empty()));
        self.input = change(Box::new(read.chain(input)));
        (self.start, self.end, self.ended) = (0, 0, false);
    }

    /// Reads enough to detect the format.
    pub(super) fn peek(&mut self) -> Result<&[u8], ReadError> {
        self.fill_to(DETECTION_BYTES)?;
        Ok(self.rest())
    }

    /// Reads until this many bytes are available, or the input ends.
    pub(super) fn fill_to(&mut self, bytes: usize) -> Result<(), ReadError> {
        while !self.ended && self.rest().len() < bytes {
            self.fill()?;
        }
        Ok(())
    }

    /// The bytes that have been read and not consumed.
    pub(super) fn rest(&self) -> &[u8] {
        &self.buffer[self.start..self.end]
    }

    /// The unconsumed bytes, and a function that meanwhile reads some of those that follow. It
    /// returns false if it has nothing to do.
    pub(super) fn rest_and_reader(&mut self) -> (&[u8], impl FnMut() -> bool) {
        let Source { input, buffer, start, end, ended, next, .. } = self;
        let ended = *ended;
        (&buffer[*start..*end], move || !ended && next.read(input))
    }

    /// Whether no bytes follow [`Source::rest`].
    pub(super) fn ended(&self) -> bool {
        self.ended
    }

    pub(super) fn consume(&mut self, bytes: usize) {
        (self.line, self.column) = self.place(bytes);
        self.advance(bytes);
    }

    fn advance(&mut self, bytes: usize) {
        if let Some(numbers) = &mut self.numbers {
            numbers.scan(&self.buffer[self.start..self.start + bytes]);
        }
        self.start += bytes;
    }

    /// Ends the search for numbers. Readers need not consume their last block.
    pub(super) fn take_numbers(&mut self) -> Option<WrittenNumbers> {
        let mut numbers = self.numbers.take()?;
        numbers.scan(self.rest());
        numbers.scan(b"\n");
        Some(numbers)
    }

    /// Consumes lines without counting them again, which would take a tenth of the time for reading.
    pub(super) fn consume_counted(&mut self, Counted { bytes, lines }: Counted) {
        if lines > 0 {
            (self.line, self.column) = (self.line + lines, 0);
            self.advance(bytes);
        }
    }

    /// Reads more, until bytes arrive or the input ends.
    fn fill(&mut self) -> Result<(), ReadError> {
        if self.stop.is_tripped() {
            return Err(self.error(0, "reading was stopped here".to_owned()));
        }
        if !self.next.is_empty() {
            (self.start, self.end) = self.next.join(&mut self.buffer, self.start, self.end);
            return Ok(());
        }
        // Moving many bytes would cost more than the space is worth.
        let is_full = self.end == self.buffer.len();
        if self.start > 0 && (is_full || self.end - self.start < self.start) {
            self.buffer.copy_within(self.start..self.end, 0);
            self.end -= self.start;
            self.start = 0;
        }
        if self.end == self.buffer.len() {
            if self.end >= MAX_EVENT_BYTES {
                return Err(
                    self.error(0, format!("this event is longer than {MAX_EVENT_BYTES} bytes"))
                );
            }
            self.buffer.resize((self.end * 2).max(BLOCK), 0);
        }
        let stopped = self.next.stopped().map(|result| result.map(|()| 0));
        let read = stopped.unwrap_or_else(|| {
            loop {
                match self.input.read(&mut self.buffer[self.end..]) {
                    Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
                    read => break read,
                }
            }
        });
        match (read, self.packed) {
            (Ok(read), _) => {
                self.end += read;
                self.ended = read == 0;
                Ok(())
            }
            (Err(e), None) => Err(self.error(self.end, format!("the input cannot be read: {e}"))),
            (Err(e), Some(_)) if e.kind() == io::ErrorKind::Unsupported => {
                Err(self.error(self.end, e.to_string()))
            }
            (Err(e), Some(packed)) => Err(self.error(
                self.end,
                format!("the {packed} data is damaged or cut off ({e}): get the whole file"),
            )),
        }
    }

    /// Line and column of the byte at `at` of [`Source::rest`], counted from 0.
    fn place(&self, at: usize) -> (usize, usize) {
        let before = &self.rest()[..at];
        let characters = |bytes: &[u8]| bytes.iter().filter(|b| **b & 0xc0 != 0x80).count();
        match memchr::memrchr(b'\n', before) {
            None => (self.line, self.column + characters(before)),
            Some(last) => {
                let lines = memchr::memchr_iter(b'\n', before).count();
                (self.line + lines, characters(&before[last + 1..]))
            }
        }
    }

    /// The line, from 1, of the byte at `at` of [`Source::rest`].
    pub(super) fn line(&self, at: usize) -> usize {
        self.place(at).0 + 1
    }

    /// An error at the byte at `at` of [`Source::rest`].
    pub(super) fn error(&self, at: usize, message: String) -> ReadError {
        let (line, column) = self.place(at.min(self.rest().len()));
        ReadError { line: line + 1, column: column + 1, message }
    }
}
