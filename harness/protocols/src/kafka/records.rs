//! Finds the keys and values in record batches, which may be truncated.

use crate::values::{self, MAX_VALUES};

// Positions in a batch, after its offset and its length.
const MAGIC: usize = 4;
const ATTRIBUTES: usize = 10;
const RECORDS: usize = 49;

// Bits of the attributes.
const COMPRESSION: u8 = 0x07;
const CONTROL: u8 = 0x20;

/// Appends the keys and values of the batches that are not compressed.
pub(super) fn push(out: &mut Vec<u8>, mut bytes: &[u8]) {
    while let Some(length) = take(&mut bytes, 12).get(8..).and_then(<[u8]>::first_chunk) {
        let batch = take(&mut bytes, u32::from_be_bytes(*length) as usize);
        let Some((header, mut records)) = batch.split_at_checked(RECORDS) else { return };
        if header[MAGIC] != 2 || header[ATTRIBUTES] & (COMPRESSION | CONTROL) != 0 {
            continue;
        }
        while !records.is_empty() && out.len() < MAX_VALUES {
            let record = &mut field(&mut records);
            let (_attributes, _time, _offset) = (take(record, 1), varint(record), varint(record));
            values::push(out, field(record));
            values::push(out, field(record));
        }
    }
}

fn take<'a>(bytes: &mut &'a [u8], length: usize) -> &'a [u8] {
    bytes.split_off(..length.min(bytes.len())).unwrap_or_default()
}

fn varint(bytes: &mut &[u8]) -> usize {
    let length = 1 + bytes.iter().take_while(|byte| **byte >= 0x80).count();
    take(bytes, length).iter().rfold(0, |sum, byte| (sum << 7) | usize::from(byte & 0x7f))
}

/// The lowest bit of its length is the sign, so null, which is -1, is empty.
fn field<'a>(bytes: &mut &'a [u8]) -> &'a [u8] {
    let length = varint(bytes) >> 1;
    take(bytes, length)
}
