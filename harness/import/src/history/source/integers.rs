//! [`LargeIntegers`]: which integers beyond 64 bits a file writes as numbers. A value has them as
//! text, so only the bytes of the file distinguish them from strings of digits.

use std::collections::BTreeSet;

/// The numbers of digits that are considered. Python does not convert more than 4,300.
const DIGITS: std::ops::RangeInclusive<usize> = 19..=4_300;

/// Finds long sequences of digits, and whether quotes enclose them.
#[derive(Default)]
pub(super) struct LargeIntegers {
    numbers: BTreeSet<String>,
    strings: BTreeSet<String>,
    /// The current word, and the byte before it.
    word: Vec<u8>,
    before: u8,
    /// Digits in quotes, until the next byte shows whether they are the name of a field.
    quoted: Option<String>,
}

impl LargeIntegers {
    pub(super) fn scan(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            if let Some(text) = self.quoted.take().filter(|_| byte != b':') {
                self.strings.insert(text);
            }
            if byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.') {
                self.word.extend((self.word.len() <= *DIGITS.end()).then_some(byte));
                continue;
            }
            match self.integer() {
                Some(text) if self.before == b'"' && byte == b'"' => self.quoted = Some(text),
                text => self.numbers.extend(text),
            }
            self.word.clear();
            self.before = byte;
        }
    }

    fn integer(&self) -> Option<String> {
        let word = Some(&self.word).filter(|word| DIGITS.contains(&word.len()))?;
        // EDN marks large integers with N.
        let text = std::str::from_utf8(word.strip_suffix(b"N").unwrap_or(word)).ok()?;
        let digits = text.strip_prefix('-').unwrap_or(text);
        if !danso_vocab::reading::number::is_digits(digits) || digits.starts_with('0') {
            return None;
        }
        danso_vocab::reading::number::decimal(text)?.str().map(|_| text.to_owned())
    }

    /// Those that were only written as numbers. A notice names one that was also written as text.
    pub(super) fn finish(mut self, notices: &mut Vec<String>) -> BTreeSet<String> {
        if let Some(both) = self.numbers.intersection(&self.strings).next() {
            notices.push(format!(
                "{both:.40} occurs both with and without quotes, so the model receives it as text"
            ));
        }
        self.numbers.retain(|number| !self.strings.contains(number));
        self.numbers
    }
}
