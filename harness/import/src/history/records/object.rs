//! The fields of a JSON object as written in it.

use super::cell::Cell;
use crate::history::json::extent;

/// Calls `each` with the fields of an object. `None` if it is not an object.
pub(super) fn fields<'a>(object: &'a str, mut each: impl FnMut(&'a str, Cell<'a>)) -> Option<()> {
    let bytes = object.as_bytes();
    let blank = |mut at: usize| {
        while bytes.get(at).is_some_and(u8::is_ascii_whitespace) {
            at += 1;
        }
        at
    };
    let quoted = |mut at: usize| loop {
        at += memchr::memchr2(b'"', b'\\', bytes.get(at..)?)? + 1;
        if bytes[at - 1] == b'"' {
            return Some(at);
        }
        at += 1;
    };
    let mut at = blank(0);
    (bytes.get(at) == Some(&b'{')).then_some(())?;
    at = blank(at + 1);
    if bytes.get(at) == Some(&b'}') {
        return (blank(at + 1) == bytes.len()).then_some(());
    }
    loop {
        (bytes.get(at) == Some(&b'"')).then_some(())?;
        let name = at + 1;
        at = quoted(name)?;
        let name = &object[name..at - 1];
        at = blank(at);
        (bytes.get(at) == Some(&b':')).then_some(())?;
        at = blank(at + 1);
        let value = at;
        at = match bytes.get(at)? {
            b'"' => quoted(at + 1)?,
            b'{' | b'[' => at + extent(&bytes[at..])?,
            _ => {
                at + bytes[at..]
                    .iter()
                    .position(|b| matches!(b, b',' | b'}' | b' ' | b'\t' | b'\r' | b'\n'))?
            }
        };
        each(name, Cell::Json(&object[value..at]));
        at = blank(at);
        match bytes.get(at)? {
            b',' => at = blank(at + 1),
            b'}' => return (blank(at + 1) == bytes.len()).then_some(()),
            _ => return None,
        }
    }
}
