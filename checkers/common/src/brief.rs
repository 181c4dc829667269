//! [`brief`]: text that is short enough for messages.

use std::fmt::Display;

use danso_vocab::{Op, words};

use crate::limits::CheckError;

/// Maximum length of the text of one operation, state or event, in characters.
const MAX_CHARS: usize = 400;

/// The text of `value`, truncated if it is too long: a value may be a megabyte.
pub fn brief(value: impl Display) -> String {
    words::brief(value, MAX_CHARS)
}

/// The error for an operation whose argument or result has another form than this.
pub fn malformed(op: Op<'_>, expected: &str) -> CheckError {
    CheckError::Malformed(format!("cannot read `{}`: expected {expected}", brief(op)))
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
