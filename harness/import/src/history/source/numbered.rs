//! Lines with their numbers in front, as `cat -n` and `grep -n` print them.

use std::io::{self, BufRead, Read};

use crate::history::meaning::EventType;

/// The number before a line, and the rest of the line.
fn split(line: &[u8]) -> Option<(u64, &[u8])> {
    let line = line.trim_ascii_start();
    let digits = line.iter().take_while(|b| b.is_ascii_digit()).count();
    let number = std::str::from_utf8(&line[..digits]).ok()?.parse().ok()?;
    match &line[digits..] {
        [b'\t' | b':' | b' ', rest @ ..] => Some((number, rest)),
        [] | [b'\r' | b'\n', ..] => Some((number, &line[digits..])),
        _ => None,
    }
}

/// Whether lines have their numbers in front. A process in front of a type is not a line number.
pub(super) fn sniff(bytes: &[u8]) -> bool {
    let lines = bytes.split(|b| *b == b'\n').filter(|line| !line.trim_ascii().is_empty());
    let (mut last, mut any) = (None, false);
    for line in lines.take(3) {
        let Some((number, rest)) = split(line) else { return false };
        let word = rest.trim_ascii_start().split(|b| b.is_ascii_whitespace()).next();
        let word = std::str::from_utf8(word.unwrap_or_default()).unwrap_or_default();
        // `INFO` begins a line of a log.
        if (EventType::read(word).is_some() && word != "INFO") || last >= Some(number) {
            return false;
        }
        last = Some(number);
        any |= !word.is_empty();
    }
    any
}

/// Whether lines have their numbers in front, and those cannot be the first column of a table.
pub(super) fn sniff_table(bytes: &[u8]) -> bool {
    let is_whole_row = |(_, rest): (u64, &[u8])| {
        matches!(
            rest.iter().find(|byte| b"{[,;\t| \n".contains(byte)),
            Some(b'{' | b'[' | b',' | b';')
        )
    };
    split(bytes).is_some_and(is_whole_row) && sniff(bytes)
}

/// Removes the numbers.
pub(super) struct Lines<R> {
    input: R,
    line: Vec<u8>,
    at: usize,
}

impl<R: BufRead> Lines<R> {
    pub(super) fn new(input: R) -> Self {
        Lines { input, line: Vec::new(), at: 0 }
    }
}

impl<R: BufRead> Read for Lines<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.at == self.line.len() {
            let begins = self.line.last().is_none_or(|last| *last == b'\n');
            self.line.clear();
            // In pieces, so that the limit on the length of an event applies.
            self.input.by_ref().take(64 << 10).read_until(b'\n', &mut self.line)?;
            let rest = split(&self.line).filter(|_| begins);
            self.at = rest.map_or(0, |(_, rest)| self.line.len() - rest.len());
        }
        let read = (&self.line[self.at..]).read(buffer)?;
        self.at += read;
        Ok(read)
    }
}
