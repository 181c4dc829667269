//! [`Spellings`]: which fractions and large integers were written as numbers, and which as texts.
//!
//! A [`Value`] has both `9.99` and `"9.99"` as the same text, so only the JSON that it came from tells
//! them apart. A file is scanned as it is read. A run records what its clients have seen in notes.

use std::collections::BTreeSet;

use super::number;
pub use crate::history::Spellings;
use crate::{History, Note, Value};

/// The name of the notes.
const NOTE: &str = "spellings";
/// Longer numbers are always texts.
const MAX_LENGTH: usize = 4_400;
/// Every integer with fewer digits has 64 bits.
const LARGE_INTEGER_DIGITS: usize = 19;

/// Whether a text is taken for a number if its spelling is not known: it is the shortest form of a float.
pub fn is_usually_number(text: &str) -> bool {
    text.contains('.') && text.parse::<f64>().is_ok_and(|float| float.to_string() == text)
}

/// The text of a number that is not a 64-bit integer.
fn canonical(word: &str) -> Option<String> {
    let is_small_integer = word.len() < LARGE_INTEGER_DIGITS && !word.contains(['.', 'e', 'E']);
    if is_small_integer || !word.starts_with(|first: char| first == '-' || first.is_ascii_digit()) {
        return None;
    }
    if let Value::Str(text) = number::decimal(word)? { Some(text) } else { None }
}

impl Spellings {
    /// Those of a document of JSON.
    pub fn of_json(json: &[u8]) -> Spellings {
        let mut scanner = Scanner::default();
        scanner.scan(json);
        scanner.finish()
    }

    /// Those of the file or the run that a history comes from.
    pub fn of_history(history: &History) -> Spellings {
        let mut all = history.spellings.clone();
        for (_, _, note) in history.notes().filter(|(_, _, note)| note.f == NOTE) {
            for (name, set) in [("numbers", &mut all.numbers), ("texts", &mut all.texts)] {
                let listed = note.value.get(name).and_then(Value::list).unwrap_or_default();
                set.extend(listed.iter().filter_map(Value::str).map(str::to_owned));
            }
        }
        all
    }

    /// Its note, unless it is empty.
    pub fn note(&self) -> Option<Note> {
        let list =
            |set: &BTreeSet<String>| Value::List(set.iter().cloned().map(Value::Str).collect());
        let entries = [("numbers", list(&self.numbers)), ("texts", list(&self.texts))];
        (*self != Spellings::default()).then(|| Note::new(NOTE, Value::from_entries(entries)))
    }

    /// Adds others.
    pub fn extend(&mut self, others: Spellings) {
        self.numbers.extend(others.numbers);
        self.texts.extend(others.texts);
    }

    /// Adds others. Returns those that a reader needs who knows only what was returned before.
    pub fn extend_and_report(&mut self, others: Spellings) -> Spellings {
        let mut needed = Spellings::default();
        for text in others.texts {
            if self.texts.insert(text.clone()) {
                needed.numbers.extend(self.numbers.get(&text).cloned());
                needed.texts.insert(text);
            }
        }
        for number in others.numbers {
            let is_unusual = self.texts.contains(&number) || !is_usually_number(&number);
            if self.numbers.insert(number.clone()) && is_unusual {
                needed.numbers.insert(number);
            }
        }
        needed
    }

    /// The texts in an argument of a workload, apart from the numbers that it has from earlier results.
    pub fn of_argument(&self, value: &Value) -> Spellings {
        let mut own = Spellings::of_json(super::json::to_string(value).as_bytes());
        own.texts.retain(|text| !self.numbers.contains(text));
        own
    }

    /// Whether this text of a value stands for a number.
    pub fn is_number(&self, text: &str) -> bool {
        self.numbers.contains(text) || is_usually_number(text) && !self.texts.contains(text)
    }

    /// One that was written in both ways.
    pub fn ambiguous(&self) -> Option<&String> {
        self.numbers.intersection(&self.texts).next()
    }
}

/// Finds the spellings in the bytes of JSON or EDN, which may come in pieces.
#[derive(Default)]
pub struct Scanner {
    found: Spellings,
    place: Place,
    /// The current word, or the content of the current string.
    word: Vec<u8>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Place {
    #[default]
    Outside,
    InString,
    AfterBackslash,
    /// The next byte shows whether the string is the name of a field.
    AfterString,
}

impl Scanner {
    /// Reads the next piece.
    pub fn scan(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            if self.place == Place::AfterString {
                self.end_string(byte != b':');
            }
            match (self.place, byte) {
                // No string has a line break, so a stray quote affects only its line.
                (Place::InString | Place::AfterBackslash, b'\n') => self.end_string(false),
                (Place::InString, b'"') => self.place = Place::AfterString,
                (Place::InString, b'\\') => self.push(byte, Place::AfterBackslash),
                (Place::InString | Place::AfterBackslash, _) => self.push(byte, Place::InString),
                (_, b'-' | b'+' | b'.') => self.push(byte, Place::Outside),
                _ if byte.is_ascii_alphanumeric() => self.push(byte, Place::Outside),
                (_, b'"') => self.end_word(Place::InString),
                _ => self.end_word(Place::Outside),
            }
        }
    }

    /// What all pieces have.
    pub fn finish(mut self) -> Spellings {
        self.scan(b"\n");
        self.found
    }

    fn push(&mut self, byte: u8, next: Place) {
        self.word.extend((self.word.len() <= MAX_LENGTH).then_some(byte));
        self.place = next;
    }

    fn text(&self) -> &str {
        std::str::from_utf8(&self.word).ok().filter(|it| it.len() <= MAX_LENGTH).unwrap_or_default()
    }

    fn end_word(&mut self, next: Place) {
        // EDN marks large integers with N, and decimals with M.
        self.found.numbers.extend(canonical(self.text().trim_end_matches(['N', 'M'])));
        self.word.clear();
        self.place = next;
    }

    fn end_string(&mut self, is_value: bool) {
        if is_value {
            self.found.texts.extend(canonical(self.text()).filter(|it| it == self.text()));
        }
        self.word.clear();
        self.place = Place::Outside;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spellings(numbers: &[&str], texts: &[&str]) -> Spellings {
        let set = |all: &[&str]| all.iter().map(ToString::to_string).collect();
        Spellings { numbers: set(numbers), texts: set(texts) }
    }

    #[test]
    fn only_whole_values_count_however_the_bytes_are_cut() {
        let json = br#"{"1.1":[1.50,"2.5","2.60",7,"8",2.0,"a \" 3.5 \\",-1e-2,18446744073709551616]} 4.5M"#;
        let expected = spellings(&["1.5", "-0.01", "18446744073709551616", "4.5"], &["2.5"]);
        for size in 1..json.len() {
            let mut scanner = Scanner::default();
            json.chunks(size).for_each(|piece| scanner.scan(piece));
            assert_eq!(scanner.finish(), expected, "{size}");
        }
    }

    #[test]
    fn the_notes_of_a_run_decide_as_all_its_spellings_do() {
        let words = ["1.5", "18446744073709551616"];
        for choices in 0..64 {
            let (mut seen, mut noted) = (Spellings::default(), Spellings::default());
            for step in 0..3 {
                let word = [words[choices >> (2 * step) & 1]];
                let is_text = choices >> (2 * step + 1) & 1 == 1;
                let new = if is_text { spellings(&[], &word) } else { spellings(&word, &[]) };
                noted.extend(seen.extend_and_report(new));
            }
            assert_eq!(noted.ambiguous(), seen.ambiguous(), "{seen:?}");
            assert_eq!(words.map(|it| noted.is_number(it)), words.map(|it| seen.is_number(it)));
        }
    }
}
