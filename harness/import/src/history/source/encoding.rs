//! UTF-16, as Windows writes it, read as UTF-8.
//!
//! The standard library decodes the units, so no crate is needed.

use std::io::{self, Read};

/// The order of the two bytes of a unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Utf16 {
    Little,
    Big,
}

impl Utf16 {
    /// Whether bytes begin like UTF-16: with its byte-order mark, or with two ASCII characters.
    pub(super) fn sniff(bytes: &[u8]) -> Option<Utf16> {
        match bytes {
            [0xff, 0xfe, ..] => Some(Utf16::Little),
            [0xfe, 0xff, ..] => Some(Utf16::Big),
            [1..=0x7f, 0, 1..=0x7f, 0, ..] => Some(Utf16::Little),
            [0, 1..=0x7f, 0, 1..=0x7f, ..] => Some(Utf16::Big),
            _ => None,
        }
    }

    fn unit(self, bytes: [u8; 2]) -> u16 {
        match self {
            Utf16::Little => u16::from_le_bytes(bytes),
            Utf16::Big => u16::from_be_bytes(bytes),
        }
    }
}

/// Decodes UTF-16. Invalid units become U+FFFD.
pub(super) struct Decoder<R> {
    input: R,
    order: Utf16,
    /// Bytes whose character is not complete.
    rest: Vec<u8>,
    text: Vec<u8>,
    at: usize,
}

impl<R: Read> Decoder<R> {
    pub(super) fn new(input: R, order: Utf16) -> Self {
        Decoder { input, order, rest: Vec::new(), text: Vec::new(), at: 0 }
    }

    /// Decodes the next bytes. False at the end.
    fn decode(&mut self) -> io::Result<bool> {
        let mut block = [0; 16 << 10];
        let read = self.input.read(&mut block)?;
        self.rest.extend_from_slice(&block[..read]);
        let (pairs, odd) = self.rest.as_chunks::<2>();
        let mut units: Vec<u16> = pairs.iter().map(|pair| self.order.unit(*pair)).collect();
        let mut kept = odd.len();
        // The second half of a surrogate pair may come with the next bytes.
        if read > 0 && units.last().is_some_and(|unit| (0xd800..0xdc00).contains(unit)) {
            units.pop();
            kept += 2;
        }
        if read == 0 && kept > 0 {
            units.push(0xd800);
            kept = 0;
        }
        let replaced = |c: Result<char, _>| c.unwrap_or(char::REPLACEMENT_CHARACTER);
        let text: String = char::decode_utf16(units).map(replaced).collect();
        (self.text, self.at) = (text.into_bytes(), 0);
        self.rest.drain(..self.rest.len() - kept);
        Ok(read > 0)
    }
}

impl<R: Read> Read for Decoder<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.at == self.text.len() {
            if !self.decode()? && self.text.is_empty() {
                return Ok(0);
            }
        }
        let read = (&self.text[self.at..]).read(buffer)?;
        self.at += read;
        Ok(read)
    }
}
