//! Finds the strings and integers of a Protocol Buffers message. In its raw bytes, a tag or a length
//! can look like one more letter of an id.
//!
//! It uses no crate, because there is no schema, and the message may be truncated.

use crate::values::{self, MAX_VALUES};

const MAX_DEPTH: usize = 8;
const MAX_VARINT_BYTES: usize = 10;

/// Appends the values of `message`, or its bytes if it has another format.
pub(super) fn push_values(out: &mut Vec<u8>, message: &[u8]) {
    push_nested(out, message, 0);
}

fn push_nested(out: &mut Vec<u8>, bytes: &[u8], depth: usize) {
    let before = out.len();
    let is_text = std::str::from_utf8(bytes).is_ok_and(|text| !text.contains(char::is_control));
    if is_text || depth == MAX_DEPTH || push_fields(out, bytes, depth).is_none() {
        out.truncate(before);
        values::push(out, bytes);
    }
}

/// `None` if the bytes are not the start of a message.
fn push_fields(out: &mut Vec<u8>, mut bytes: &[u8], depth: usize) -> Option<()> {
    while !bytes.is_empty() && out.len() < MAX_VALUES {
        // The wire types: an integer, eight bytes, counted bytes, and four bytes.
        match varint(&mut bytes)? & 7 {
            0 => values::push(out, varint(&mut bytes)?.cast_signed().to_string().as_bytes()),
            1 => bytes = bytes.get(8..)?,
            2 => {
                let length = usize::try_from(varint(&mut bytes)?).ok()?;
                push_nested(out, bytes.split_off(..length.min(bytes.len()))?, depth + 1);
            }
            5 => bytes = bytes.get(4..)?,
            _ => return None,
        }
    }
    Some(())
}

fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let last = bytes.iter().take(MAX_VARINT_BYTES).position(|byte| *byte < 0x80)?;
    let digits = bytes.split_off(..=last)?;
    Some(digits.iter().rfold(0, |number, byte| number << 7 | u64::from(byte & 0x7f)))
}
