//! Tables of texts: each value and reason once, truncated if it is long.

use std::io::{self, Write};

use danso_vocab::codec::json::AsJson;
use danso_vocab::{History, Op, Value};
use rustc_hash::{FxHashMap, FxHashSet};
use serde::Serialize;

use super::column::zigzag;

/// The maximum length of a text, in bytes; the next limit applies if all texts together exceed
/// [`MAX_TABLE_BYTES`].
const TEXT_LIMITS: [usize; 6] = [16_384, 4096, 1024, 256, 96, 32];
/// The maximum size of all texts together, in bytes.
const MAX_TABLE_BYTES: usize = 6 << 20;
/// The maximum size of the texts that belong to anomalies, which are not truncated.
const MAX_ANOMALY_BYTES: usize = 2 << 20;
/// Integers up to here need no table.
const MAX_INLINE_INT: i64 = 1 << 30;

/// A text of a table.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(super) enum Text {
    /// The complete text.
    Whole(String),
    /// Its beginning, and its length in bytes.
    Cut(String, usize),
}

/// Values as JSON texts, in order of first appearance.
#[derive(Debug, Default)]
pub(super) struct ValueTable {
    ids: Vec<u32>,
    places: FxHashMap<u32, u64>,
    /// Values to keep complete if there is room.
    whole: FxHashSet<u32>,
}

impl ValueTable {
    /// Marks an operation that belongs to an anomaly.
    pub(super) fn keep(&mut self, op: Op<'_>) {
        self.whole.extend([op.key_id(), Some(op.arg_id()), op.ret_id()].into_iter().flatten());
    }

    /// The number for a value: 0 for none, odd for an integer itself, even for an index into the
    /// table.
    pub(super) fn number(&mut self, history: &History, id: Option<u32>) -> u64 {
        let Some(id) = id else { return 0 };
        match history.value(id).as_ref() {
            Value::Int(i) if (-MAX_INLINE_INT..MAX_INLINE_INT).contains(i) => 2 * zigzag(*i) + 1,
            _ => {
                let next = self.ids.len() as u64;
                let place = *self.places.entry(id).or_insert(next);
                if place == next {
                    self.ids.push(id);
                }
                2 * place + 2
            }
        }
    }

    fn values<'h>(&self, history: &'h History) -> impl Iterator<Item = impl AsRef<Value> + 'h> {
        self.ids.iter().map(|id| history.value(*id))
    }
}

/// Texts by number, from 1.
#[derive(Debug, Default)]
pub(super) struct StringTable<'h> {
    words: Vec<&'h str>,
    places: FxHashMap<&'h str, u64>,
}

impl<'h> StringTable<'h> {
    /// The number for a text; 0 for none.
    pub(super) fn number(&mut self, word: Option<&'h str>) -> u64 {
        let Some(word) = word else { return 0 };
        let next = self.words.len() as u64 + 1;
        let number = *self.places.entry(word).or_insert(next);
        if number == next {
            self.words.push(word);
        }
        number
    }
}

/// All tables, truncated to the available room.
#[derive(Debug, Serialize)]
pub(super) struct Tables {
    /// The length up to which texts are complete, in bytes.
    limit: usize,
    /// Values, as JSON.
    values: Vec<Text>,
    /// Reasons of failures.
    reasons: Vec<Text>,
}

impl Tables {
    pub(super) fn new(history: &History, values: &ValueTable, reasons: &StringTable<'_>) -> Tables {
        // Lengths first: a history may contain more text than fits into memory twice.
        let of_values = values.values(history).map(|value| json(value.as_ref(), 0).1);
        let lengths: Vec<usize> =
            of_values.chain(reasons.words.iter().map(|word| word.len())).collect();
        let fits = |limit: usize| {
            lengths.iter().map(|l| limit.min(*l) + 3).sum::<usize>() <= MAX_TABLE_BYTES
        };
        let least = TEXT_LIMITS[TEXT_LIMITS.len() - 1];
        let limit = TEXT_LIMITS.into_iter().find(|limit| fits(*limit)).unwrap_or(least);
        let mut room = MAX_ANOMALY_BYTES;
        let mut text = |((id, value), length): ((&u32, _), &usize)| {
            let whole = values.whole.contains(id) && *length <= room;
            room -= if whole { *length } else { 0 };
            let limit = if whole { *length } else { limit };
            match json(AsRef::<Value>::as_ref(&value), limit).0 {
                text if text.len() < *length => Text::Cut(text, *length),
                text => Text::Whole(text),
            }
        };
        let ids = values.ids.iter().zip(values.values(history));
        let values = ids.zip(&lengths).map(&mut text).collect();
        Tables { limit, values, reasons: reasons.words.iter().map(|w| cut(w, limit)).collect() }
    }
}

/// A text of at most `limit` bytes.
pub(super) fn cut(text: &str, limit: usize) -> Text {
    if text.len() <= limit {
        return Text::Whole(text.to_owned());
    }
    let mut end = limit;
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    Text::Cut(text[..end].to_owned(), text.len())
}

/// The first `limit` bytes of a value's JSON, and its length.
fn json(value: &Value, limit: usize) -> (String, usize) {
    let mut sink = TruncatingWriter { kept: Vec::new(), limit, length: 0 };
    // The sink never fails, and every value can be represented in JSON.
    let _ = serde_json::to_writer(&mut sink, &AsJson(value));
    let valid = match std::str::from_utf8(&sink.kept) {
        Ok(all) => all.len(),
        Err(error) => error.valid_up_to(),
    };
    sink.kept.truncate(valid);
    (String::from_utf8(sink.kept).unwrap_or_default(), sink.length)
}

/// Keeps the beginning of the written data, and counts all of it.
struct TruncatingWriter {
    kept: Vec<u8>,
    limit: usize,
    length: usize,
}

impl Write for TruncatingWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let room = self.limit.saturating_sub(self.kept.len()).min(bytes.len());
        // Once a part was left out, no later one may follow.
        if self.kept.len() == self.length {
            self.kept.extend_from_slice(&bytes[..room]);
        }
        self.length += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_texts_are_cut_between_characters() {
        assert!(matches!(cut("ééé", 5), Text::Cut(t, 6) if t == "éé"));
        assert!(matches!(cut("ééé", 6), Text::Whole(t) if t == "ééé"));
        let value = Value::from("éé");
        assert_eq!(json(&value, 4), ("\"é".to_owned(), 6));
        assert_eq!(json(&value, 6), ("\"éé\"".to_owned(), 6));
    }
}
