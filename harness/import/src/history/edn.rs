//! Histories of EDN maps: Jepsen's, Knossos', Elle's, Porcupine's.

use std::ops::Range;

use danso_vocab::Value;
use danso_vocab::reading::{Token, Tokens};

use super::intake::EventLoader;
use super::pipeline::{self, MIN_PARALLEL_BYTES, SECTION_BYTES};
use super::row::{Field, Row, Spans};
use super::{Chunks, ParseError};
use crate::edn::{Edn, EdnError};
use crate::quota;

/// Reads maps, one after the other or in one vector or list.
#[derive(Default)]
pub(super) struct Maps {
    /// What closes the collection around them.
    close: Option<u8>,
}

impl Chunks for Maps {
    fn chunk<'a>(
        &mut self,
        bytes: &'a [u8],
        last: bool,
        row: &mut Row<'a>,
        intake: &mut EventLoader<'_>,
        idle: &mut dyn FnMut() -> bool,
    ) -> Result<usize, ParseError> {
        let (text, end) = text(bytes, last);
        let mut edn = Edn::new(text, end == End::Input);
        let mut is_long = text.len() >= MIN_PARALLEL_BYTES;
        loop {
            let done = edn.at;
            edn.quota = quota::new();
            let byte = match edn.blank() {
                Ok(Some(byte)) => byte,
                Ok(None) => match self.close {
                    None => return Ok(bytes.len()),
                    Some(close) => {
                        let close = char::from(close);
                        let message =
                            format!("the input ends before `{close}`: it is cut off, or add it");
                        return Err(ParseError {
                            torn: Some(done),
                            ..ParseError::at(edn.at, message)
                        });
                    }
                },
                Err(fault) => return stop(fault, done, done, (text.len(), end)),
            };
            match byte {
                b'[' | b'(' if self.close.is_none() => {
                    self.close = Some(if byte == b'[' { b']' } else { b')' });
                    edn.at += 1;
                }
                _ if self.close == Some(byte) => {
                    self.close = None;
                    edn.at += 1;
                }
                b'{' | b'#' if std::mem::take(&mut is_long) => {
                    edn.at = in_parallel(text, edn.at, intake, idle)?;
                }
                b'{' | b'#' => {
                    let at = edn.at;
                    row.clear();
                    if let Err(fault) = map(&mut edn, row) {
                        return stop(fault, done, at, (text.len(), end));
                    }
                    intake.take(row, at).map_err(|r| r.within(at, &bytes[at..edn.at]))?;
                }
                _ => {
                    let message =
                        "an operation was expected here: a map like {:process 0, :type :ok, …}";
                    return Err(ParseError::at(edn.at, message));
                }
            }
        }
    }
}

/// Operations with their places and fields. The row has the values of all of them.
type Section<'a> = (Row<'a>, Vec<(Range<usize>, Spans)>);

/// Reads the complete operations from `start` on, up to anything else, and returns where they end.
fn in_parallel<'a>(
    text: &'a str,
    start: usize,
    intake: &mut EventLoader<'_>,
    idle: &mut dyn FnMut() -> bool,
) -> Result<usize, ParseError> {
    let (mut edn, mut done) = (Edn::new(text, false), start);
    edn.at = start;
    let parse = move |(row, maps): &mut Section<'a>| {
        row.clear();
        maps.clear();
        let end = edn.at + SECTION_BYTES;
        while edn.at < end {
            (edn.quota, row.spans) = (quota::new(), Default::default());
            let (begins, at) = (edn.blank().is_ok(), edn.at);
            if !begins || map(&mut edn, row).is_err() {
                return false;
            }
            maps.push((at..edn.at, row.spans));
        }
        true
    };
    let take = |(row, maps): &mut Section<'a>| {
        for (place, spans) in maps.drain(..) {
            (row.spans, done) = (spans, place.end);
            let at = place.start;
            intake.take(row, at).map_err(|r| r.within(at, &text.as_bytes()[place]))?;
        }
        Ok(())
    };
    pipeline::run(parse, take, idle)?;
    Ok(done)
}

/// What follows the current text.
#[derive(Clone, Copy, PartialEq)]
enum End {
    More,
    Input,
    /// A byte that is invalid in text.
    Broken,
    /// A truncated character.
    Half,
}

/// The text that bytes begin with.
fn text(bytes: &[u8], last: bool) -> (&str, End) {
    match std::str::from_utf8(bytes) {
        Ok(text) => (text, if last { End::Input } else { End::More }),
        Err(error) => {
            let valid = &bytes[..error.valid_up_to()];
            let end = match error.error_len() {
                Some(_) => End::Broken,
                None if last => End::Half,
                None => End::More,
            };
            (std::str::from_utf8(valid).unwrap_or_default(), end)
        }
    }
}

/// What to do where reading stops: wait for more bytes, or reject the input.
fn stop(
    fault: EdnError,
    done: usize,
    at: usize,
    (len, end): (usize, End),
) -> Result<usize, ParseError> {
    match fault {
        EdnError::Incomplete if end == End::More => Ok(done),
        EdnError::Incomplete if end == End::Broken => {
            Err(ParseError::at(len, "this is not UTF-8: convert the file"))
        }
        EdnError::Incomplete => {
            let message = "the input ends inside what begins here: it is cut off";
            Err(ParseError { torn: Some(done), ..ParseError::at(at, message) })
        }
        EdnError::Wrong { at, message } => Err(ParseError::at(at, message)),
    }
}

/// Reads an operation, tagged or not, into a row without fields.
fn map<'a>(edn: &mut Edn<'a>, row: &mut Row<'a>) -> Result<(), EdnError> {
    loop {
        match edn.blank()? {
            Some(b'{') => break,
            Some(b'#') => edn.tag()?,
            None => return Err(EdnError::Incomplete),
            Some(_) => return edn.wrong(edn.at, "an operation was expected here: a map"),
        }
    }
    edn.at += 1;
    for place in 0.. {
        match edn.blank()? {
            None => return Err(EdnError::Incomplete),
            Some(b'}') => break,
            Some(_) => {}
        }
        let (start, at) = (row.tokens.len(), edn.at);
        let likely = row.habit.get(place).copied().flatten();
        let field = match likely.filter(|likely| edn.skip(likely.keyword())) {
            None => field(edn, row, place)?,
            likely => likely,
        };
        edn.form(&mut row.tokens)?;
        match field {
            None => row.add_other(start),
            Some(field) => {
                if !row.set(field, start) {
                    return edn.wrong(at, format!("`:{}` is here twice", field.name()));
                }
            }
        }
    }
    edn.at += 1;
    Ok(())
}

/// Reads a key of an operation. An unknown one becomes a token.
fn field<'a>(
    edn: &mut Edn<'a>,
    row: &mut Row<'a>,
    place: usize,
) -> Result<Option<Field>, EdnError> {
    let name = if edn.blank()? == Some(b':') {
        Token::Str(edn.word()?.trim_start_matches(':'))
    } else {
        let mut form = Vec::new();
        edn.form(&mut form)?;
        Token::Owned(match Tokens(&form).value() {
            text @ Value::Str(_) => text,
            other => other.to_string().into(),
        })
    };
    let text = Tokens(std::slice::from_ref(&name)).str().unwrap_or_default();
    let field = Field::from_name(text.as_bytes()).filter(|field| *field != Field::Format);
    if field.is_none() {
        row.tokens.push(name);
    }
    if let Some(habit) = row.habit.get_mut(place) {
        *habit = field;
    }
    Ok(field)
}
