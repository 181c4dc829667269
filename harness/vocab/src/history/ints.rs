//! Lists of integers as text. A list of a thousand elements that begins like an earlier one is then
//! compared as text, and its numbers are never parsed.

/// The integers in such a text, or in a part of it.
#[doc(hidden)]
pub fn numbers(text: &str) -> impl Iterator<Item = i64> {
    let words = text.as_bytes().split(|byte| !byte.is_ascii_digit());
    let words = words.filter(|word| !word.is_empty());
    words.map(|word| word.iter().fold(0, |int, byte| int * 10 + i64::from(byte - b'0')))
}

/// What follows `start` in a text that begins with the same integers.
pub(super) fn after<'t>(text: &'t str, start: &str) -> Option<&'t str> {
    let rest = text.strip_prefix(start)?;
    let cut = !start.is_empty() && rest.starts_with(|c: char| c.is_ascii_digit());
    (!cut).then_some(rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_not_the_start_of_a_longer_one() {
        assert_eq!(after("1,2,34", "1,2"), Some(",34"));
        assert_eq!(after("1,2,34", "1,2,3"), None);
        assert_eq!(after("1,2", "1,2"), Some(""));
        assert_eq!(after("1,2", ""), Some("1,2"));
        assert_eq!(after("1,2", "1,3"), None);
    }
}
