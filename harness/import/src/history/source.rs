//! [`Source`]: the input in blocks, decompressed and as UTF-8, with positions.

mod integers;
mod next;
mod numbers;

use std::io::{self, BufReader, Cursor, Read};

use danso_vocab::Stop;
use danso_vocab::codec::ReadError;
use flate2::bufread::MultiGzDecoder;
use zstd::zstd_safe::zstd_sys::ZSTD_ErrorCode::ZSTD_error_frameParameter_windowTooLarge;

use crate::text;
use next::Next;
pub(super) use numbers::WrittenNumbers;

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
    pub(super) fn open(mut input: impl Read + 'r) -> Result<Self, ReadError> {
        let failed = |error, packed| ReadError::whole(explain(&error, packed));
        let mut magic = Vec::new();
        input.by_ref().take(4).read_to_end(&mut magic).map_err(|e| failed(e, None))?;
        let whole = Cursor::new(magic.clone()).chain(input);
        let buffered = |input| BufReader::with_capacity(BLOCK, input);
        let (input, packed) = match magic[..] {
            [0x1f, 0x8b, ..] => (text::as_utf8(MultiGzDecoder::new(buffered(whole))), Some("gzip")),
            // `pzstd` begins with a skippable frame.
            [0x28, 0xb5, 0x2f, 0xfd] | [0x50..=0x5f, 0x2a, 0x4d, 0x18] => {
                (zstd::Decoder::with_buffer(buffered(whole)).and_then(text::as_utf8), Some("zstd"))
            }
            _ => (text::as_utf8(whole), None),
        };
        let mut source = Source {
            input: input.map_err(|e| failed(e, packed))?,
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
        match text::unsupported(source.peek()?) {
            Some(why) => Err(source.error(0, why.to_owned())),
            None => Ok(source),
        }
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
        let read = read.map_err(|e| self.error(self.end, explain(&e, self.packed)))?;
        self.end += read;
        self.ended = read == 0;
        Ok(())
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

/// The message for an error of an input that is compressed in the format `packed`, if any.
fn explain(error: &io::Error, packed: Option<&str>) -> String {
    let of_zstd = error.get_ref().and_then(|inner| inner.downcast_ref::<zstd::Error>());
    if of_zstd.is_some_and(|error| error.is(ZSTD_error_frameParameter_windowTooLarge)) {
        return "the zstd data needs a window of more than 128 MiB: unpack it with `zstd -d --long=31`"
            .to_owned();
    }
    match (text::malformed(error), packed) {
        (Some(why), _) => why.to_owned(),
        (None, Some(packed)) => format!(
            "the {packed} data is damaged or cut off ({error}): get the whole file, or unpack it \
             with `{packed} -d`"
        ),
        (None, None) => format!("the input cannot be read: {error}"),
    }
}
