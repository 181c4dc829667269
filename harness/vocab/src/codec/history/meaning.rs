//! What the fields of one event say: its type, process, index, key and value.

use std::borrow::Cow;

use super::ReadOptions;
use super::refusal::Refusal;
use super::row::{Field, Row};
use crate::Value;
use crate::codec::json;
use crate::history::brief;
use crate::history::token::Datum;

/// Process ids from here on are rejected; the builder needs the rest.
const PROCESSES: i64 = 1 << 31;

/// The source of an event.
pub(super) enum Who {
    Client(u32),
    Unnamed,
    Nemesis,
}

/// The type of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Invoke,
    Ok,
    Fail,
    Info,
}

impl Kind {
    /// Reads `invoke`, `:ok` or `FAIL`.
    #[inline]
    pub(super) fn read(word: &str) -> Option<Kind> {
        match bare(word) {
            "invoke" => Some(Kind::Invoke),
            "ok" => Some(Kind::Ok),
            "fail" => Some(Kind::Fail),
            "info" => Some(Kind::Info),
            other => {
                let kinds = [("invoke", Kind::Invoke), ("ok", Kind::Ok), ("fail", Kind::Fail)];
                let mut kinds = kinds.into_iter().chain([("info", Kind::Info)]);
                let same = |(name, _): &(&str, Kind)| name.eq_ignore_ascii_case(other.trim());
                kinds.find(same).map(|(_, kind)| kind)
            }
        }
    }
}

/// The key and the value of a row.
pub(super) fn split<'t, 'a>(
    options: &ReadOptions,
    row: &'t Row<'a>,
) -> Result<(Option<Datum<'t, 'a>>, Datum<'t, 'a>), Refusal> {
    let key = row.get(Field::Key).map(Datum::Lent);
    let value = row.value(Field::Value);
    if options.independent != Some(true) || key.is_some() {
        return Ok((key, Datum::Lent(value)));
    }
    match value.pair() {
        Some((key, value)) => Ok((Some(key), value)),
        None => {
            let value = value.value();
            Err(Refusal::at(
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

pub(super) fn strange_type(row: &Row<'_>) -> Refusal {
    match row.get(Field::Type) {
        None => Refusal::at(
            Field::Process,
            "type is missing: an event's type is invoke, ok, fail or info",
        ),
        Some(kind) => {
            let kind = brief(&kind.value());
            Refusal::at(
                Field::Type,
                format!("unknown type `{kind}`: an event's type is invoke, ok, fail or info"),
            )
        }
    }
}

/// The number that the file gives an event. Jepsen writes -1 for none.
pub(super) fn index(row: &Row<'_>) -> Result<Option<u32>, Refusal> {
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
        _ => Err(Refusal::at(
            Field::Index,
            format!(
                "index {} is not a number from 0 to 4294967294: number events 0, 1, 2, …",
                brief(&index.value())
            ),
        )),
    }
}

pub(super) fn who(row: &Row<'_>) -> Result<Who, Refusal> {
    let Some(process) = row.get(Field::Process) else { return Ok(Who::Unnamed) };
    let digits = process.str().and_then(|text| text.trim().parse().ok());
    if let Some(number) = process.int().or(digits) {
        return match u32::try_from(number) {
            Ok(process) if number < PROCESSES => Ok(Who::Client(process)),
            _ => Err(Refusal::at(
                Field::Process,
                format!(
                    "process {number} is not from 0 to 2147483647: number the clients 0, 1, 2, …"
                ),
            )),
        };
    }
    let nemesis = |word: &str| bare(word).trim().eq_ignore_ascii_case("nemesis");
    if process.str().is_some_and(nemesis) {
        return Ok(Who::Nemesis);
    }
    let process = brief(&process.value());
    Err(Refusal::at(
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
