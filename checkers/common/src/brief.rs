//! [`brief`]: text that is short enough for messages.

use std::fmt::{Display, Write};

use danso_vocab::Op;

use crate::limits::CheckError;

/// Maximum length of the text of one operation, state or event, in characters.
const MAX_CHARS: usize = 400;

/// The text of `value`, truncated if it is too long: a value may be a megabyte.
pub fn brief(value: impl Display) -> String {
    let mut text = Truncated { text: String::new(), remaining: MAX_CHARS };
    // An error only means that the limit was reached.
    match write!(text, "{value}") {
        Ok(()) => text.text,
        Err(_) => text.text + "…",
    }
}

/// The error for an operation whose argument or result has another form than this.
pub fn malformed(op: Op<'_>, expected: &str) -> CheckError {
    CheckError::Malformed(format!("cannot read `{}`: expected {expected}", brief(op)))
}

/// `a, b and c`, with this word before the last one.
pub fn joined(items: impl IntoIterator<Item: Display>, word: &str) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    match items.split_last() {
        Some((last, rest @ [_, ..])) => format!("{} {word} {last}", rest.join(", ")),
        _ => items.concat(),
    }
}

/// A number, and the words that agree with it: `1 watch was`, `2 watches were`.
pub fn counted(count: impl Display, singular: &str, plural: &str) -> String {
    let count = count.to_string();
    format!("{count} {}", if count == "1" { singular } else { plural })
}

struct Truncated {
    text: String,
    remaining: usize,
}

impl Write for Truncated {
    fn write_str(&mut self, more: &str) -> std::fmt::Result {
        for letter in more.chars() {
            self.remaining = self.remaining.checked_sub(1).ok_or(std::fmt::Error)?;
            self.text.push(letter);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_words_are_cut_between_letters() {
        assert_eq!(brief("short"), "short");
        assert_eq!(brief("ü".repeat(MAX_CHARS)), "ü".repeat(MAX_CHARS));
        assert_eq!(brief("ü".repeat(1 << 20)), "ü".repeat(MAX_CHARS) + "…");
    }
}
