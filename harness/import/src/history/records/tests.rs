//! The meaning of files of records, and which ones are rejected.

mod etcd;
mod events;
mod fields;
mod forms;
mod go;
mod meaning;
mod refused;

use danso_vocab::codec::ReadError;

use super::super::{Loaded, ReadOptions, read_with};

fn with(text: &str, options: &ReadOptions) -> Result<Loaded, ReadError> {
    read_with(text.as_bytes(), options)
}

fn read(text: &str) -> Loaded {
    with(text, &ReadOptions::default()).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

/// The options with these arguments of `--field`, separated by spaces.
fn named(fields: &str) -> ReadOptions {
    let fields = fields.split_whitespace().map(|field| field.parse().unwrap()).collect();
    ReadOptions { fields, ..ReadOptions::default() }
}

/// The message that a file is rejected with.
fn rejected(text: &str, fields: &str) -> String {
    match with(text, &named(fields)) {
        Ok(loaded) => panic!("read {:?} {:?} from\n{text}", shown(&loaded), loaded.notices),
        Err(error) => error.message,
    }
}

/// The operations of a file without processes and times, separated by semicolons.
fn operations(text: &str, fields: &str) -> String {
    let loaded = with(text, &named(fields)).unwrap_or_else(|error| panic!("{error}\n{text}"));
    let each =
        loaded.history.ops().map(|op| op.to_string().splitn(3, ' ').last().unwrap().to_owned());
    each.collect::<Vec<_>>().join("; ")
}

/// Operations without their numbers, by invocation, each with when it began and ended.
fn shown(loaded: &Loaded) -> Vec<String> {
    let ops = loaded.history.ops().map(|op| {
        let text = op.to_string();
        let (_, text) = text.split_once(' ').unwrap_or_default();
        let end = op.res_time().map_or("…".to_owned(), |time| time.0.to_string());
        format!("{text} {}-{end}", op.inv_time().0)
    });
    ops.collect()
}
