//! [`Fields`]: reads the body of a packet, which may be truncated.

use crate::values;

const TINY: u8 = 1;
const SHORT: u8 = 2;
const LONG: u8 = 3;
const FLOAT: u8 = 4;
const DOUBLE: u8 = 5;
const NULL: u8 = 6;
const TIMESTAMP: u8 = 7;
const LONGLONG: u8 = 8;
const INT24: u8 = 9;
const DATE: u8 = 10;
const TIME: u8 = 11;
const DATETIME: u8 = 12;
const YEAR: u8 = 13;

/// The type of a parameter or a column.
#[derive(Clone, Copy, Debug)]
pub(super) struct ValueType {
    code: u8,
    is_unsigned: bool,
}

impl ValueType {
    /// A definition ends with the type, the flags, the decimals and a filler.
    pub(super) fn from_column(definition: &[u8]) -> ValueType {
        let [code, flags, ..] = definition.last_chunk::<6>().copied().unwrap_or_default();
        ValueType { code, is_unsigned: flags & 0x20 != 0 }
    }
}

/// The unread part of a body. Fields after its end are empty or zero.
#[derive(Debug)]
pub(super) struct Fields<'a>(pub(super) &'a [u8]);

impl<'a> Fields<'a> {
    pub(super) fn take(&mut self, length: usize) -> &'a [u8] {
        let (taken, rest) = self.0.split_at(length.min(self.0.len()));
        self.0 = rest;
        taken
    }

    pub(super) fn byte(&mut self) -> u8 {
        self.take(1).first().copied().unwrap_or(0)
    }

    pub(super) fn integer(&mut self, size: usize) -> u64 {
        self.take(size).iter().rfold(0, |sum, byte| (sum << 8) | u64::from(*byte))
    }

    /// A length-encoded integer, with zero for NULL.
    pub(super) fn count(&mut self) -> usize {
        let count = match self.byte() {
            0xfb => 0,
            0xfc => self.integer(2),
            0xfd => self.integer(3),
            0xfe => self.integer(8),
            byte => byte.into(),
        };
        usize::try_from(count).unwrap_or(usize::MAX)
    }

    fn string(&mut self) -> &'a [u8] {
        let length = self.count();
        self.take(length)
    }

    /// The values of the attributes that precede the text of a query.
    pub(super) fn attributes(&mut self) -> Vec<u8> {
        let (count, _sets, mut out) = (self.count(), self.count(), Vec::new());
        self.push_parameters(&mut out, count, true, &mut Vec::new(), &[]);
        out
    }

    pub(super) fn types(&mut self, count: usize, has_names: bool) -> Vec<ValueType> {
        let mut types = Vec::new();
        while types.len() < count
            && let &[code, flags] = self.take(2)
        {
            types.push(ValueType { code, is_unsigned: flags & 0x80 != 0 });
            if has_names {
                self.string();
            }
        }
        types
    }

    /// Appends `count` parameters, except those that are `absent` because they were sent earlier.
    /// The packet may replace their `types`.
    pub(super) fn push_parameters(
        &mut self,
        out: &mut Vec<u8>,
        count: usize,
        has_names: bool,
        types: &mut Vec<ValueType>,
        absent: &[usize],
    ) {
        if count == 0 {
            return;
        }
        let nulls = self.take(count.div_ceil(8));
        if self.byte() != 0 {
            *types = self.types(count, has_names);
        }
        for (at, kind) in types.iter().enumerate() {
            if !is_set(nulls, at) && !absent.contains(&at) {
                self.push_binary(out, *kind);
            }
        }
    }

    pub(super) fn push_text_row(&mut self, out: &mut Vec<u8>) {
        while !self.0.is_empty() {
            values::push(out, self.string());
        }
    }

    pub(super) fn push_binary_row(&mut self, out: &mut Vec<u8>, types: &[ValueType]) {
        // A header byte and two unused bits precede the bits of the columns.
        const OFFSET: usize = 10;
        let nulls = self.take((OFFSET + types.len()).div_ceil(8));
        for (at, kind) in types.iter().enumerate() {
            if !is_set(nulls, OFFSET + at) {
                self.push_binary(out, *kind);
            }
        }
    }

    /// Appends a string or an integer. Times and floats identify no operation, and are skipped.
    pub(super) fn push_binary(&mut self, out: &mut Vec<u8>, kind: ValueType) {
        let size = match kind.code {
            NULL => 0,
            TINY => 1,
            SHORT | YEAR => 2,
            LONG | INT24 | FLOAT => 4,
            LONGLONG | DOUBLE => 8,
            TIMESTAMP | DATE | TIME | DATETIME => self.count(),
            _ => return values::push(out, self.string()),
        };
        let bytes = self.take(size);
        if matches!(kind.code, TINY | SHORT | LONG | INT24 | LONGLONG) && bytes.len() == size {
            let (number, unused) = (Fields(bytes).integer(size), 64 - 8 * size);
            let signed = (number << unused).cast_signed() >> unused;
            let text = if kind.is_unsigned { number.to_string() } else { signed.to_string() };
            values::push(out, text.as_bytes());
        }
    }
}

fn is_set(bitmap: &[u8], at: usize) -> bool {
    bitmap.get(at / 8).is_some_and(|byte| byte & (1 << (at % 8)) != 0)
}
