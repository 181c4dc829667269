//! Numbers other than small integers in plain notation.

use danso_vocab::Value;
use danso_vocab::reading::Token;
use danso_vocab::reading::number::{decimal, is_digits, ratio};

/// Reads the text of a number, or a symbol that begins like one (`-`, `+x`).
pub(super) fn read(word: &str) -> Result<Token<'_>, String> {
    let unsigned = word.strip_prefix(['+', '-']).unwrap_or(word);
    if !unsigned.starts_with(|c: char| c.is_ascii_digit()) {
        return Ok(Token::Str(word));
    }
    let plain = word.strip_suffix(['N', 'M']).unwrap_or(word);
    let magnitude = plain.strip_prefix(['+', '-']).unwrap_or(plain);
    if is_digits(magnitude) {
        if magnitude.len() > 1 && magnitude.starts_with('0') {
            return Err(format!("`{word}` has a leading zero: write it without, or in quotes"));
        }
        if let Ok(int) = plain.parse() {
            return Ok(Token::Int(int));
        }
    }
    match decimal(plain).or_else(|| ratio(word)) {
        Some(Value::Int(int)) => Ok(Token::Int(int)),
        Some(text) => Ok(Token::Owned(text)),
        None => Err(format!("`{word}` is not a number: if it is text, put it in quotes")),
    }
}
