//! Numbers in messages.

use std::fmt::Display;

/// A number of things: `1 node`, `3 nodes`.
pub fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

/// `once`, `3 times`.
pub fn times(count: impl Display) -> String {
    let count = count.to_string();
    if count == "1" { "once".to_owned() } else { format!("{count} times") }
}

/// A number with separated thousands.
pub fn number(n: u64) -> String {
    let digits = n.to_string();
    let mut out = String::new();
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            out.push('\u{202f}');
        }
        out.push(digit);
    }
    out
}
