//! Histories with one record per operation: client, operation, result, start and end.
//!
//! Applications log this way, and so do Porcupine and etcd's robustness tests. A record is a JSON
//! object or a row of a table. Its fields are recognized by their usual names ([`column`]) or named
//! by the user ([`gather`]), outcomes by their usual words ([`outcome`]), times in any unit
//! ([`stamp`], [`span`]). Some fields can only be interpreted when all records are known: flags of
//! success ([`flag`]) and Go's zero values ([`zero`]).
//!
//! Each record is complete, so their order in the file does not matter: operations are ordered by
//! time only ([`order`]). That needs all of them in memory, at 56 bytes each.

mod cell;
mod collect;
mod column;
mod detect;
mod etcd;
mod flag;
mod gather;
mod json;
mod node;
mod object;
mod order;
mod outcome;
mod peek;
mod record;
mod row;
mod shape;
mod span;
mod stamp;
mod store;
mod table;
mod values;
mod wrapper;
mod zero;

#[cfg(test)]
mod tests;

use std::io::Read;

use danso_vocab::codec::ReadError;

use super::source::Source;
use super::{FileFormat, Format, Loaded, Order, ReadOptions};
use collect::{Collected, Collector};
use row::LateError;

pub(super) use detect::{detect, is_record, is_table};

/// Reads the records of one file.
pub(super) fn read(
    source: &mut Source<'_>,
    format: FileFormat,
    options: &ReadOptions,
) -> Result<Loaded, ReadError> {
    let mut collector = Collector::new(options)?;
    file(source, format, &mut collector, options)?;
    let collected = collector.finish().map_err(LateError::error)?;
    Ok(loaded(collected, format, options, false))
}

/// Reads all records of a file.
fn file(
    source: &mut Source<'_>,
    format: FileFormat,
    collector: &mut Collector<'_>,
    options: &ReadOptions,
) -> Result<(), ReadError> {
    if options.order == Some(Order::Lines) {
        let message =
            "records of whole operations are ordered by time only: leave out --order lines";
        return Err(ReadError::whole(message.to_owned()));
    }
    if format == FileFormat::Csv {
        table::read(source, collector, options)?;
    } else {
        json::read(source, collector, options)?;
    }
    collector.close().map_err(LateError::error)
}

/// Where one of several inputs is wrong.
#[derive(Debug, thiserror::Error)]
#[error("input {input}: {error}")]
pub struct MergeError {
    /// The input, counted from 0.
    pub input: usize,
    /// The position in it, and the reason.
    pub error: ReadError,
}

/// Reads several files as one history, in order of time: one file per client, for example. Files
/// may have different formats. Processes of different files are different processes.
///
/// # Errors
/// The first input that cannot be read, has no times, or uses another clock than the others.
pub fn read_merged<R: Read>(
    inputs: impl IntoIterator<Item = R>,
    options: &ReadOptions,
) -> Result<Loaded, MergeError> {
    let mut collector = Collector::new(options).map_err(|error| MergeError { input: 0, error })?;
    let mut formats = Vec::new();
    let mut numbers = options.verbatim.then(Default::default);
    for (input, bytes) in inputs.into_iter().enumerate() {
        let failed = |error| MergeError { input, error };
        let mut source = Source::open(bytes).map_err(failed)?;
        source.numbers = numbers;
        formats.push(one(&mut source, &mut collector, options).map_err(failed)?);
        numbers = source.take_numbers();
    }
    let fault = |fault: LateError| MergeError { input: fault.source, error: fault.error() };
    let native = collector.native;
    let collected = collector.finish().map_err(fault)?;
    let same = formats.iter().all(|format| *format == formats[0]);
    let format = formats.first().copied().filter(|_| same).unwrap_or(FileFormat::Records);
    let mut loaded = loaded(collected, format, options, native);
    if let Some(numbers) = numbers {
        numbers.finish(&mut loaded, &formats, native);
    }
    Ok(loaded)
}

/// Adds a file of any format.
fn one(
    source: &mut Source<'_>,
    collector: &mut Collector<'_>,
    options: &ReadOptions,
) -> Result<FileFormat, ReadError> {
    let format = super::detect(source, options)?;
    if format == FileFormat::Plume {
        let message = "files of Plume cannot be merged: put their lines into one file";
        return Err(ReadError::whole(message.to_owned()));
    }
    let FileFormat::Events(events) = format else {
        file(source, format, collector, options)?;
        return Ok(format);
    };
    let (mut loaded, native) = super::read_events(source, events, options, &mut collector.fields)?;
    loaded.history.intern_pairs();
    collector.native &= native;
    let by_time = "events are taken in the order of their timestamps, not of their lines";
    let by_time = loaded.disorder.is_some().then(|| by_time.to_owned());
    for notice in loaded.notices.into_iter().chain(by_time) {
        collector.note(notice);
    }
    collector.store.add(&loaded.history).map_err(ReadError::whole)?;
    Ok(format)
}

fn loaded(
    Collected { mut history, mut notices, begins_with_zero }: Collected,
    format: FileFormat,
    options: &ReadOptions,
    native: bool,
) -> Loaded {
    if options.independent == Some(true) && history.ops().all(|op| op.key_id().is_none()) {
        history.split_keys();
    }
    super::complete(&mut history, &mut notices, options, native);
    let format = if begins_with_zero { Format::Kv } else { format.nearest() };
    Loaded { history, format, notices, torn_bytes: 0, disorder: None }
}
