//! Finds the lists of integers that a history can keep as text, without parsing their numbers.

/// Shorter lists are parsed at once. In tests, most lists are short.
const MIN_LIST_BYTES: usize = if cfg!(test) { 8 } else { 32 };

/// The elements of the list that ends with the first `close` in this text, and their number. `None`
/// unless they are at least three plain integers with a `separator` between them.
#[inline]
pub(crate) fn list(text: &str, separator: u8, close: u8) -> Option<(&str, u32)> {
    let start: &[u8; MIN_LIST_BYTES] = text.as_bytes().first_chunk()?;
    if !start[0].is_ascii_digit() || start.iter().fold(false, |ends, byte| ends | (*byte == close))
    {
        return None;
    }
    let end = memchr::memchr(close, text.as_bytes())?;
    let text = &text[..end];
    let separators = memchr::memchr_iter(separator, text.as_bytes()).count() as u32;
    let fits = separators > 1 && are_plain(text.as_bytes(), separator);
    fits.then_some((text, separators + 1))
}

/// Whether text consists of integers without sign or leading zero, of at most 14 digits.
fn are_plain(text: &[u8], separator: u8) -> bool {
    let digit = |byte: u8| byte.wrapping_sub(b'0') < 10;
    let [first, second, .., last] = *text else { return false };
    if !digit(first) || !digit(last) || (first == b'0' && digit(second)) {
        return false;
    }
    // Without branches, so that the compiler can test many bytes at a time.
    let mut wrong = false;
    for ((before, byte), after) in text.iter().zip(&text[1..]).zip(&text[2..]) {
        let separates = *byte == separator;
        wrong |= !digit(*byte) & !separates;
        wrong |= separates & !digit(*after);
        wrong |= (*before == separator) & (*byte == b'0') & digit(*after);
    }
    // A longer number covers all eight bytes at one of these places. This is set in digits, but not in
    // a space or a comma.
    const DIGITS: u64 = 0x1010_1010_1010_1010;
    let long = |bytes: &[u8; 8]| u64::from_le_bytes(*bytes) & DIGITS == DIGITS;
    !wrong && !text.as_chunks::<8>().0.iter().any(long)
}

#[cfg(test)]
mod tests {
    use danso_vocab::reading::numbers;

    use super::*;

    #[test]
    fn only_plain_integers_stay_text() {
        let read = |text| {
            let list = list(text, b',', b']');
            list.map(|(text, len)| (numbers(text).collect::<Vec<_>>(), len, text.len()))
        };
        assert_eq!(read("10,0,205,7],x"), Some((vec![10, 0, 205, 7], 4, 10)));
        assert_eq!(read("1,9999999,3]").unwrap().0[1], 9_999_999);
        for text in [
            "1,2,3]",
            "1,2,3,4,5,6",
            "1,2,3,,5,6]",
            "1,2,3,04,5]",
            "01,2,3,4,5]",
            ",1,2,3,4,5]",
            "1,2,3,4,5,]",
            "1,2,3,-4,5]",
            "1, 2, 3, 4]",
            "1,2,3,[4,5,6]]",
            "11111111,2]",
            "1,2,3,1000000000000000000000]",
            "1.5,2,3,4,5]",
            "1,2,3,4,x]",
            "",
        ] {
            assert_eq!(read(text), None, "{text}");
        }
        assert!(list("1 2 3 4 5)", b' ', b')').is_some());
    }
}
