//! Reads histories of any known format: one entry point, one pass, in blocks.
//!
//! ```
//! use danso_import::history::{Format, Options, read};
//!
//! let edn = "{:process 0, :type :invoke, :f :read, :value nil}
//!            {:process 0, :type :ok, :f :read, :value 3}";
//! let loaded = read(edn.as_bytes(), &Options::default())?;
//! assert_eq!(loaded.format, Format::Edn);
//! assert_eq!(loaded.history.row(0).to_string(), "#0 p0 read -> 3");
//! # Ok::<(), danso_vocab::codec::ReadError>(())
//! ```
//!
//! The value of a completion is kept as it is: where a tool repeats the argument of a write in its
//! `ok`, that is its result. An input that is not a well-formed history is rejected with line,
//! column and the fix; [`Options::lenient`] repairs what can be repaired without introducing an
//! anomaly, and reports each repair.

mod assemble;
mod comment;
mod decoded;
mod detection;
mod edn;
mod fields;
mod format;
mod framing;
mod independent;
mod intake;
mod json;
mod meaning;
mod options;
mod order;
mod pipeline;
mod plume;
mod records;
mod refusal;
mod repair;
mod roles;
mod row;
mod source;
mod text;
mod time;
mod unused;
mod written_time;

pub use decoded::{CsvRow, Decoded, RowSink, RowsEnd, split_row};
pub use detection::sniff;
pub use fields::FieldRole;
#[doc(hidden)]
pub use fields::{field_kind, outcomes, status, words};
pub use format::{FileFormat, Format};
pub use options::{Order, ReadOptions, TimeUnit};
pub use order::Disorder;
pub use records::{MergeError, read_merged};
pub use written_time::{Decimal, WrittenTime};

use std::io::Read;

use danso_vocab::History;
use danso_vocab::codec::ReadError;

use fields::Fields;
use independent::Shape;
use intake::{EventLoader, Finished};
use repair::Remark;
use row::Row;
use source::{Counted, Source};

/// What to do about a last event that was cut off.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tail {
    /// Reject it: the file is incomplete.
    #[default]
    Strict,
    /// Drop it and report it: the recorder was killed while writing it.
    Torn,
}

/// How to read.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// The format; `None` detects it from the first bytes.
    pub format: Option<Format>,
    /// Repair what can be repaired safely, instead of refusing it.
    pub lenient: bool,
    /// What to do about a last event that was cut off.
    pub tail: Tail,
    /// Whether values are `[key value]` pairs of independent objects; `None` decides by the
    /// operations' arity.
    pub independent: Option<bool>,
}

/// A history and the notices from reading it.
#[derive(Debug)]
pub struct Loaded {
    /// The history.
    pub history: History,
    /// The format it was written in; for records the most similar one.
    pub format: Format,
    /// What was repaired, assumed or left out, each with its reason.
    pub notices: Vec<String>,
    /// Bytes of a torn last event that were dropped.
    pub torn_bytes: usize,
    /// Where the order of lines, which the history uses, contradicts the order of timestamps, which
    /// [`History::by_time`] applies.
    pub disorder: Option<Disorder>,
}

/// After this many bytes, lines are read in blocks of this size, which two threads share.
const PARALLEL_BLOCK_BYTES: usize = if cfg!(test) { 512 } else { 4 << 20 };

/// A reader of one format.
trait Chunks {
    /// Reads the complete events of `bytes` into `intake`; `last` if no more bytes follow. Returns
    /// the number of bytes consumed: the rest is passed again, with more after it. `idle` can be
    /// called while waiting, until it returns false.
    fn chunk<'a>(
        &mut self,
        bytes: &'a [u8],
        last: bool,
        row: &mut Row<'a>,
        intake: &mut EventLoader<'_>,
        idle: &mut dyn FnMut() -> bool,
    ) -> Result<usize, ParseError>;

    /// The first lines that the last call of [`Chunks::chunk`] consumed, if it has counted them.
    fn counted(&self) -> Counted {
        Counted::default()
    }
}

/// Why a reader cannot continue.
struct ParseError {
    /// The offset in the block.
    at: usize,
    message: String,
    /// Where the last event begins, if the error may come from a truncated event.
    torn: Option<usize>,
}

impl ParseError {
    fn at(at: usize, message: impl Into<String>) -> Self {
        ParseError { at, message: message.into(), torn: None }
    }
}

/// Reads a history. gzip and zstd are decompressed automatically. Never holds more of the input
/// than a block and the longest event.
///
/// # Errors
/// The first event that is malformed or does not follow from the ones before it, and how to fix it.
pub fn read(input: impl Read, options: &Options) -> Result<Loaded, ReadError> {
    read_with(input, &(*options).into())
}

/// Reads a history like [`read`], with all available options.
///
/// # Errors
/// As [`read`].
pub fn read_with(input: impl Read, options: &ReadOptions) -> Result<Loaded, ReadError> {
    let mut source = Source::open(input)?;
    source.numbers = options.verbatim.then(Default::default);
    let mut is_native = false;
    let file_format = detect(&mut source, options)?;
    let mut loaded = match file_format {
        FileFormat::Events(format) => {
            let mut fields = Fields::new(&options.fields)?;
            let (mut loaded, native) = read_events(&mut source, format, options, &mut fields)?;
            is_native = native;
            fields.finish()?;
            complete(&mut loaded.history, &mut loaded.notices, options, native);
            let least = loaded.history.ops().map(|op| op.inv_time().0).min().unwrap_or(0);
            if TimeUnit::from_unix_time(least) == Some(TimeUnit::Nanos) {
                loaded.history.retime(|time| time.saturating_sub(least));
            }
            loaded
        }
        FileFormat::Plume => {
            Fields::new(&options.fields)?.finish()?;
            plume::read(&mut source)?
        }
        format => records::read(&mut source, format, options)?,
    };
    if options.process_order && loaded.history.has_real_time() {
        loaded.history = loaded.history.without_real_time();
    }
    if let Some(numbers) = source.take_numbers() {
        numbers.finish(&mut loaded, &[file_format], is_native);
    }
    Ok(loaded)
}

/// Reads the events of a history unchanged, so that several can be merged: dates stay dates, and
/// [`complete`] runs afterwards. Also returns whether danso itself wrote the history.
fn read_events(
    source: &mut Source<'_>,
    format: Format,
    options: &ReadOptions,
    fields: &mut Fields,
) -> Result<(Loaded, bool), ReadError> {
    let mut reader: Box<dyn Chunks> = match format {
        Format::Jsonl => Box::<json::Lines>::default(),
        Format::Json => Box::<json::Objects>::default(),
        Format::Edn | Format::Kv => Box::<edn::Maps>::default(),
        Format::Txt => Box::new(text::Lines::new(false)),
        Format::Log => Box::new(text::Lines::new(true)),
    };
    let mut intake = EventLoader::new(options.clone(), format != Format::Jsonl, fields);
    let (comments, first) = comment::leading(source.peek()?);
    comments.into_iter().for_each(|at| intake.remark(Remark::Comment, at));
    intake.settle(|at| source.line(at));
    source.consume(first);
    let (mut consumed, mut torn_bytes) = (0, 0);
    let mut spare = Row::default();
    // The first event that cannot follow the ones before it. Another order may make it fit.
    let mut refused = None;
    loop {
        let last = source.ended();
        let result = {
            let (bytes, mut read_more) = source.rest_and_reader();
            let mut row = spare.recycle();
            let result = reader.chunk(bytes, last, &mut row, &mut intake, &mut read_more);
            spare = row.recycle();
            result
        };
        intake.settle(|at| source.line(at));
        intake.unused.settle(source.rest(), source.line(0));
        if let Some((at, refusal)) = intake.assembler.refused.take() {
            let rest = source.rest().get(at..).unwrap_or_default();
            let line = memchr::memchr(b'\n', rest).map_or(rest, |end| &rest[..end]);
            let named = !matches!(format, Format::Txt | Format::Log);
            let parse_error = refusal.within(at, if named { line } else { &[] });
            refused = Some(source.error(parse_error.at, parse_error.message));
        }
        match result {
            Ok(_) if last => break,
            Ok(done) => {
                let counted = reader.counted();
                source.consume_counted(counted);
                source.consume(done - counted.bytes);
                // A long event is parsed again only when twice as much of it is available.
                let rest = source.rest().len();
                source.fill_to((rest + 1).max(if done == 0 { 2 * rest } else { 0 }))?;
                consumed += done;
                if matches!(format, Format::Jsonl | Format::Edn) && consumed > PARALLEL_BLOCK_BYTES
                {
                    source.fill_to(PARALLEL_BLOCK_BYTES)?;
                }
            }
            Err(ParseError { torn: Some(from), .. }) if last && options.tail == Tail::Torn => {
                torn_bytes = source.rest().len() - from;
                break;
            }
            Err(parse_error) => {
                let earlier = refused.filter(|_| !intake.steps_back());
                return Err(
                    earlier.unwrap_or_else(|| source.error(parse_error.at, parse_error.message))
                );
            }
        }
    }
    let Finished { history, notices, disorder, native } = intake.finish(refused)?;
    Ok((Loaded { history, format, notices, torn_bytes, disorder }, native))
}

/// Finds the objects of a history, and the values that only completions name.
fn complete(history: &mut History, notices: &mut Vec<String>, options: &ReadOptions, native: bool) {
    history.is_verbatim = options.verbatim;
    let (mut taken, mut unknown) = if native { (0, 0) } else { history.adopt() };
    if options.independent.is_none() {
        match independent::shape(history) {
            Shape::Plain => {}
            Shape::Keyed => {
                history.split_keys();
                notices.push("every value is a [key value] pair, so each key is an object of its own; --independent=false takes them as they are".to_owned());
                if !native {
                    let more = history.adopt();
                    (taken, unknown) = (taken + more.0, unknown + more.1);
                }
            }
            Shape::Pairs => notices.push("every value is a pair; if they are [key value] of independent objects, say --independent".to_owned()),
        }
    }
    history.intern_pairs();
    if taken > 0 {
        notices.push(format!("{taken}×: updates name their value only in the completion"));
    }
    if unknown > 0 {
        notices.push(format!(
            "{unknown}×: updates of unknown outcome name no value, so it may be any"
        ));
    }
    if history.is_empty() {
        notices.push("there are no operations in it".to_owned());
    }
}

/// The requested format, or the one detected from the first bytes. JSON is a format of events and
/// of records.
fn detect(source: &mut Source<'_>, options: &ReadOptions) -> Result<FileFormat, ReadError> {
    source.stop = options.stop.clone();
    if let Some(format) = records::detect(source.peek()?, options, detection::detect) {
        return Ok(format);
    }
    match options.format {
        Some(FileFormat::Events(Format::Json | Format::Jsonl))
            if records::is_record(source.peek()?) =>
        {
            Ok(FileFormat::Records)
        }
        Some(format) => Ok(format),
        None => guess(source),
    }
}

fn guess(source: &mut Source<'_>) -> Result<FileFormat, ReadError> {
    let bytes = source.peek()?;
    match detection::detect(bytes) {
        Some(format) => Ok(format),
        None if bytes.trim_ascii().is_empty() => Ok(Format::Jsonl.into()),
        None => {
            let names = FileFormat::names();
            let mut message = format!(
                "this looks like no history danso knows: name its format with --format ({names})"
            );
            if bytes.trim_ascii_start().first().is_some_and(u8::is_ascii_digit) {
                message += ", or remove the line numbers if it has any";
            }
            Err(source.error(0, message))
        }
    }
}

#[cfg(test)]
mod tests;
