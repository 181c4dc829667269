//! Reads the history file that danso writes; [`danso_vocab::codec::jsonl`] describes its format.

pub use danso_vocab::codec::jsonl::Writer;

pub use crate::history::Tail;

use danso_vocab::History;
use danso_vocab::codec::ReadError;

use crate::history::{self, Format, Options};

/// A history and the notices from reading it.
#[derive(Debug)]
pub struct Loaded {
    /// The history.
    pub history: History,
    /// Bytes of a torn last line that were dropped.
    pub torn_bytes: usize,
}

/// Reads a history of danso's own; [`history::read`] reads any.
///
/// # Errors
/// The first line that is not an event or does not fit the ones before it, with the fix.
pub fn read(bytes: &[u8], tail: Tail) -> Result<Loaded, ReadError> {
    let (format, independent) = (Some(Format::Jsonl), Some(false));
    let loaded = history::read(bytes, &Options { format, independent, tail, lenient: false })?;
    Ok(Loaded { history: loaded.history, torn_bytes: loaded.torn_bytes })
}

#[cfg(test)]
mod tests;
