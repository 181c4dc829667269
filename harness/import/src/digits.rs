//! Integers as they are written almost everywhere.

/// A word that consists of eight copies of `byte`.
const fn repeated(byte: u8) -> u64 {
    u64::from_ne_bytes([byte; 8])
}

/// The integer that bytes begin with, and the number of its digits. `None` for a sign, a leading zero
/// or more than 18 digits; what follows the digits is not examined.
#[inline(always)]
pub(super) fn integer(bytes: &[u8]) -> Option<(i64, usize)> {
    let (mut int, mut len) = (0i64, 0);
    // Eight at a time, while there are as many bytes.
    while let Some(word) = bytes.get(len..).and_then(|rest| rest.first_chunk()) {
        let (digits, count) = leading(u64::from_le_bytes(*word));
        int = int.wrapping_mul(POWERS[count]).wrapping_add(digits);
        len += count;
        if count < 8 || len > 18 {
            return plain(bytes, int, len);
        }
    }
    while let Some(digit @ b'0'..=b'9') = bytes.get(len) {
        int = int.wrapping_mul(10).wrapping_add(i64::from(digit - b'0'));
        len += 1;
    }
    plain(bytes, int, len)
}

const POWERS: [i64; 9] = [1, 10, 100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000, 100_000_000];

#[inline]
fn plain(bytes: &[u8], int: i64, len: usize) -> Option<(i64, usize)> {
    ((1..=18).contains(&len) && (bytes[0] != b'0' || len == 1)).then_some((int, len))
}

/// The digits that eight characters begin with, as an integer, and their number.
#[inline]
fn leading(word: u64) -> (i64, usize) {
    let values = word ^ repeated(b'0');
    // The top bit of each byte that is more than nine. A carry can only change bytes after the first
    // of them.
    let others = (values.wrapping_add(repeated(0x76)) | values) & repeated(0x80);
    let count = others.trailing_zeros() / 8;
    if count == 0 {
        return (0, 0);
    }
    // Leading zeros take the place of what follows. Then neighbours are joined: to numbers of two
    // digits, of four, and of eight.
    let mut sum = values << (64 - 8 * count);
    sum = sum.wrapping_mul(1 + (10 << 8)) >> 8 & 0x00ff_00ff_00ff_00ff;
    sum = sum.wrapping_mul(1 + (100 << 16)) >> 16 & 0x0000_ffff_0000_ffff;
    sum = sum.wrapping_mul(1 + (10_000 << 32)) >> 32;
    (sum as i64, count as usize)
}

/// The number of characters before a quote, a backslash or a control character; 8 if these eight
/// characters contain none.
#[inline]
pub(super) fn unquoted(word: u64) -> usize {
    let low = |word: u64, below: u8| word.wrapping_sub(repeated(below)) & !word;
    let found = low(word, 0x20) | low(word ^ repeated(b'"'), 1) | low(word ^ repeated(b'\\'), 1);
    // Subtraction can only mark a wrong byte after a right one.
    (found & repeated(0x80)).trailing_zeros() as usize / 8
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_notations_are_left_to_the_full_parsers() {
        assert_eq!(integer(b"0,"), Some((0, 1)));
        assert_eq!(integer(b"907]"), Some((907, 3)));
        assert_eq!(integer(b"999999999999999999"), Some((999_999_999_999_999_999, 18)));
        for text in ["", "x", "-1", "01", "00", "1000000000000000000", "99999999999999999999999"] {
            assert_eq!(integer(text.as_bytes()), None, "{text}");
            let text = format!("{text},         ");
            assert_eq!(integer(text.as_bytes()), None, "{text}");
        }
    }

    #[test]
    fn integers_of_every_length_are_read() {
        let digits = "907160354218905527";
        for len in 1..=digits.len() {
            let int: i64 = digits[..len].parse().unwrap();
            for after in ["", ",", "/", ":,\"key\":1", "\u{e9}12345678", "\0\0\0\0\0\0\0\0\0"] {
                let text = format!("{}{after}", &digits[..len]);
                assert_eq!(integer(text.as_bytes()), Some((int, len)), "{text}");
            }
        }
    }

    #[test]
    fn words_end_at_quotes_escapes_and_control_characters() {
        let plain = |byte: u8| byte >= 0x20 && byte != b'"' && byte != b'\\';
        for place in 0..8 {
            for byte in 0..=255 {
                for rest in [b'a', b'"', 0, 0xff, b'!', b']', b'#'] {
                    let mut bytes = [b'~'; 8];
                    bytes[place] = byte;
                    bytes[place + 1..].fill(rest);
                    let want = bytes.iter().position(|b| !plain(*b)).unwrap_or(8);
                    assert_eq!(unquoted(u64::from_le_bytes(bytes)), want, "{bytes:?}");
                }
            }
        }
    }
}
