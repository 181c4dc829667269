//! What the fields of one event say: its type, process, index, key and value.

use std::borrow::Cow;

use danso_vocab::Value;
use danso_vocab::codec::json;
use danso_vocab::reading::{Datum, brief};

use super::ReadOptions;
use super::refusal::RowError;
use super::row::{Field, Row};

/// Process ids from here on are rejected; the builder needs the rest.
const MAX_PROCESS_ID: i64 = 1 << 31;

/// The source of an event.
pub(super) enum EventSource {
    Client(u32),
    Unnamed,
    Nemesis,
}

/// The type of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EventType {
    Invoke,
    Ok,
    Fail,
    Info,
}

impl EventType {
    /// Reads `invoke`, `:ok` or `FAIL`.
    #[inline]
    pub(super) fn read(word: &str) -> Option<EventType> {
        match bare(word) {
            "invoke" => Some(EventType::Invoke),
            "ok" => Some(EventType::Ok),
            "fail" => Some(EventType::Fail),
            "info" => Some(EventType::Info),
            other => {
                let kinds = [
                    ("invoke", EventType::Invoke),
                    ("ok", EventType::Ok),
                    ("fail", EventType::Fail),
                ];
                let mut kinds = kinds.into_iter().chain([("info", EventType::Info)]);
                let same = |(name, _): &(&str, EventType)| name.eq_ignore_ascii_case(other.trim());
                kinds.find(same).map(|(_, kind)| kind)
            }
        }
    }
}

/// The key and the value of a row.
#[inline(always)]
pub(super) fn split<'t, 'a>(
    options: &ReadOptions,
    row: &'t Row<'a>,
) -> Result<(Option<Datum<'t, 'a>>, Datum<'t, 'a>), RowError> {
    let key = row.get(Field::Key).map(Datum::Lent);
    let value = row.value(Field::Value);
    if options.independent != Some(true) || key.is_some() {
        return Ok((key, Datum::Lent(value)));
    }
    match value.pair() {
        Some((key, value)) => Ok((Some(key), value)),
        None => {
            let value = value.value();
            Err(RowError::at(
                Field::Value,
                format!(
                    "the value {} is not a [key value] pair: with independent keys every operation names its key; leave out --independent if there is one object",
                    brief(&value)
                ),
            ))
        }
    }
}

/// A word with or without its colon.
pub(super) fn bare(word: &str) -> &str {
    word.strip_prefix(':').unwrap_or(word)
}

pub(super) fn unknown_type(row: &Row<'_>) -> RowError {
    match row.get(Field::Type) {
        None => RowError::at(
            Field::Process,
            "type is missing: an event's type is invoke, ok, fail or info",
        ),
        Some(kind) => {
            let kind = brief(&kind.value());
            RowError::at(
                Field::Type,
                format!("unknown type `{kind}`: an event's type is invoke, ok, fail or info"),
            )
        }
    }
}

/// The number that the file gives an event. Jepsen writes -1 for none.
#[inline(always)]
pub(super) fn index(row: &Row<'_>) -> Result<Option<u32>, RowError> {
    let Some(index) = row.get(Field::Index) else { return Ok(None) };
    let number = match index.str() {
        Some(text) => text.trim().parse().ok(),
        None => index.int(),
    };
    match number {
        Some(-1) => Ok(None),
        Some(number) if (0..i64::from(u32::MAX)).contains(&number) => {
            Ok(u32::try_from(number).ok())
        }
        _ => Err(RowError::at(
            Field::Index,
            format!(
                "index {} is not a number from 0 to 4294967294: number events 0, 1, 2, …",
                brief(&index.value())
            ),
        )),
    }
}

#[inline(always)]
pub(super) fn who(row: &Row<'_>) -> Result<EventSource, RowError> {
    let Some(process) = row.get(Field::Process) else { return Ok(EventSource::Unnamed) };
    let digits = process.str().and_then(|text| text.trim().parse().ok());
    if let Some(number) = process.int().or(digits) {
        return match u32::try_from(number) {
            Ok(process) if number < MAX_PROCESS_ID => Ok(EventSource::Client(process)),
            _ => Err(RowError::at(
                Field::Process,
                format!(
                    "process {number} is not from 0 to 2147483647: number the clients 0, 1, 2, …"
                ),
            )),
        };
    }
    let nemesis = |word: &str| bare(word).trim().eq_ignore_ascii_case("nemesis");
    if process.str().is_some_and(nemesis) {
        return Ok(EventSource::Nemesis);
    }
    let process = brief(&process.value());
    Err(RowError::at(
        Field::Process,
        format!(
            "process `{process}` is neither a number nor \"nemesis\": number the clients 0, 1, 2, …"
        ),
    ))
}

/// A value as text: a string or keyword as it is, any other as JSON.
pub(super) fn as_text(value: &Value) -> Cow<'_, str> {
    value.str().map_or_else(|| json::to_string(value).into(), Cow::Borrowed)
}
