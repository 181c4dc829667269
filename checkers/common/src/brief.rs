//! [`brief`]: text that is short enough for messages.

use std::fmt::{Display, Write};

use danso_vocab::Op;

/// Maximum length of the text of one operation, state or event, in characters.
const LONGEST: usize = 400;

/// The text of `what`, truncated if it is too long: a value may be a megabyte.
pub fn brief(what: impl Display) -> String {
    let mut words = Cut { text: String::new(), left: LONGEST };
    // An error only means that the limit was reached.
    match write!(words, "{what}") {
        Ok(()) => words.text,
        Err(_) => words.text + "…",
    }
}

/// The error for an operation whose argument or result has another form than this.
pub fn strange(op: Op<'_>, expected: &str) -> String {
    format!("cannot read `{}`: expected {expected}", brief(op))
}

/// `a, b and c`, with this word before the last one.
pub fn joined(items: impl IntoIterator<Item: Display>, word: &str) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    match items.split_last() {
        Some((last, rest @ [_, ..])) => format!("{} {word} {last}", rest.join(", ")),
        _ => items.concat(),
    }
}

struct Cut {
    text: String,
    left: usize,
}

impl Write for Cut {
    fn write_str(&mut self, more: &str) -> std::fmt::Result {
        for letter in more.chars() {
            self.left = self.left.checked_sub(1).ok_or(std::fmt::Error)?;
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
        assert_eq!(brief("ü".repeat(LONGEST)), "ü".repeat(LONGEST));
        assert_eq!(brief("ü".repeat(1 << 20)), "ü".repeat(LONGEST) + "…");
    }
}
