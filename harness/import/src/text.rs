//! Turns the bytes of a file into text. It is UTF-8, unless a byte-order mark says UTF-16.
//!
//! Nothing invalid is replaced by U+FFFD, which would make different values equal. That rules out
//! the crate `encoding_rs_io`.

use std::io::{self, BufReader, Cursor, Read};

use danso_vocab::codec::ReadError;
use encoding_rs::{Encoding, UTF_8};
use encoding_rs_rw::{DecodingReader, MalformedError};

/// The text of a whole file, without its byte-order mark.
///
/// # Errors
/// The position where it is not text, and the fix.
pub fn decode(bytes: &[u8]) -> Result<String, ReadError> {
    let mut decoded = Vec::new();
    let read = as_utf8(bytes).and_then(|mut input| input.read_to_end(&mut decoded));
    let valid = decoded.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    let (before, message) = match (read, unsupported(&decoded)) {
        (Err(error), _) => (valid, malformed(&error).map_or(error.to_string(), str::to_owned)),
        (_, Some(why)) => ("", why.to_owned()),
        _ if valid.len() == decoded.len() => return Ok(valid.to_owned()),
        _ => (valid, "this is not UTF-8: save the file as UTF-8".to_owned()),
    };
    let line = before.matches('\n').count() + 1;
    let column = before.chars().rev().take_while(|c| *c != '\n').count() + 1;
    Err(ReadError { line, column, message })
}

/// The input without its byte-order mark. UTF-8 passes through, neither copied nor validated.
pub(crate) fn as_utf8<'r>(mut input: impl Read + 'r) -> io::Result<Box<dyn Read + 'r>> {
    let mut start = Vec::new();
    input.by_ref().take(3).read_to_end(&mut start)?;
    let (encoding, mark) = Encoding::for_bom(&start).unwrap_or((UTF_8, 0));
    let rest = Cursor::new(start.split_off(mark)).chain(input);
    if encoding == UTF_8 {
        return Ok(Box::new(rest));
    }
    let decoder = encoding.new_decoder_without_bom_handling();
    Ok(Box::new(DecodingReader::new(BufReader::new(rest), decoder)))
}

/// The message for an error of [`as_utf8`]'s reader, if the encoding is its cause.
pub(crate) fn malformed(error: &io::Error) -> Option<&'static str> {
    MalformedError::wrapped_in(error).map(|_| "this is not valid UTF-16: it is damaged or cut off")
}

/// Why a file that begins with these decoded bytes would be misread, and the fix.
pub(crate) fn unsupported(start: &[u8]) -> Option<&'static str> {
    if let [1..=0x7f, 0, 1..=0x7f, 0, ..] | [0, 1..=0x7f, 0, 1..=0x7f, ..] = start {
        Some("this looks like UTF-16 without a byte-order mark: save the file as UTF-8")
    } else if !start.contains(&b'\n') && start.trim_ascii().contains(&b'\r') {
        Some("lines end with a lone carriage return: save the file with LF or CRLF")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "😀 = \"ü\u{fffd}\"\r\nb = 😀\n";

    fn utf16(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(unit).collect()
    }

    /// Like a pipe, returns fewer bytes than a character has.
    struct Trickle<'a>(&'a [u8]);

    impl Read for Trickle<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            self.0.by_ref().take(1).read(buffer)
        }
    }

    #[test]
    fn the_mark_names_the_encoding() {
        let marked = format!("\u{feff}{TEXT}");
        for bytes in [
            TEXT.into(),
            utf16(&marked, u16::to_le_bytes),
            utf16(&marked, u16::to_be_bytes),
            marked.into_bytes(),
        ] {
            assert_eq!(decode(&bytes).unwrap(), TEXT, "{bytes:?}");
            assert_eq!(io::read_to_string(as_utf8(Trickle(&bytes)).unwrap()).unwrap(), TEXT);
        }
        for empty in [&b""[..], b"\xff\xfe", b"\xef\xbb\xbf"] {
            assert_eq!(decode(empty).unwrap(), "");
        }
    }

    #[test]
    fn other_bytes_are_rejected_where_they_stand() {
        let cases: [(&[u8], &str); 8] = [
            (b"a = 1\nb = \"\xfc\"", "2:6: this is not UTF-8"),
            (b"\xff\xfea\0\n\0b\0\x00\xd8c\0", "2:2: this is not valid UTF-16"),
            (b"\xfe\xff\0a\xdc\x00", "1:2: this is not valid UTF-16"),
            (b"\xff\xfea\0\x00\xd8", "1:2: this is not valid UTF-16"),
            (b"\xff\xfea\0b", "1:2: this is not valid UTF-16"),
            (b"a\0=\0\xfc\0", "1:1: this looks like UTF-16 without"),
            (b"\0a\0=", "1:1: this looks like UTF-16 without"),
            (b"# a\rb = 1\r", "1:1: lines end with a lone carriage return"),
        ];
        for (bytes, want) in cases {
            let ReadError { line, column, message } = decode(bytes).unwrap_err();
            let got = format!("{line}:{column}: {message}");
            assert!(got.starts_with(want), "{}: {got}", bytes.escape_ascii());
        }
    }
}
