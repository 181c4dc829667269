//! Lines in exactly the notation of danso, without spaces, of operations with short words and plain
//! values: most lines of a long history. They are read without building values. All other lines are
//! left to [`scan`](super::scan) and the full parser.
//!
//! serde_json is not used, because it would spend most of the time of a check on building values
//! that these lines do not need.

use std::num::NonZeroU64;

use danso_vocab::reading::{ShortEvent, ShortWord};

use crate::digits::{integer, unquoted};

/// The event that bytes begin with, and the length of its line, with the line break.
#[inline(always)]
pub(super) fn line(bytes: &[u8]) -> Option<(ShortEvent, usize)> {
    let mut rest = Rest(bytes);
    rest.skip(b"{\"index\":")?;
    let index = rest.integer()?;
    rest.skip(b",\"time\":")?;
    let time = rest.integer()?;
    rest.skip(b",\"process\":")?;
    let process = rest.integer()?;
    rest.skip(b",\"type\":\"")?;
    let completes = rest.skip(b"invoke\",\"f\":\"").is_none();
    if completes {
        rest.skip(b"ok\",\"f\":\"")?;
    }
    let f = rest.word()?;
    // A colon before a name has no meaning.
    if f.0.get() as u8 == b':' {
        return None;
    }
    let key = match rest.skip(b",\"key\":\"") {
        Some(()) => Some(rest.word()?),
        None => None,
    };
    rest.skip(b",\"value\":")?;
    let value = match rest.skip(b"null") {
        Some(()) => None,
        None => Some(u32::try_from(rest.integer()?).ok().filter(|int| *int < MAX_PLAIN_INTEGER)?),
    };
    let node = match rest.skip(b",\"node\":\"n") {
        Some(()) => {
            let node = rest.integer()?;
            rest.skip(b"\"")?;
            u16::try_from(node).ok().filter(|node| *node > 0)?
        }
        None => 0,
    };
    rest.skip(b"}\n")?;
    let index = u32::try_from(index).ok()?;
    let process = u32::try_from(process).ok().filter(|process| *process < MAX_PLAIN_INTEGER)?;
    let event = ShortEvent { time, f, key, value, index, process, node, completes };
    Some((event, bytes.len() - rest.0.len()))
}

/// Greater processes are errors, and greater integers need memory.
const MAX_PLAIN_INTEGER: u32 = (1 << 31) - 1;

/// The bytes not read yet.
struct Rest<'b>(&'b [u8]);

impl Rest<'_> {
    #[inline(always)]
    fn skip<const N: usize>(&mut self, text: &[u8; N]) -> Option<()> {
        let (first, rest) = self.0.split_first_chunk()?;
        if first != text {
            return None;
        }
        self.0 = rest;
        Some(())
    }

    #[inline(always)]
    fn integer(&mut self) -> Option<i64> {
        let (int, len) = integer(self.0)?;
        self.0 = &self.0[len..];
        Some(int)
    }

    /// One to eight ASCII characters without escapes, and the quote after them.
    #[inline(always)]
    fn word(&mut self) -> Option<ShortWord> {
        let text = u64::from_le_bytes(*self.0.first_chunk()?);
        let len = unquoted(text);
        let word = if len < 8 { text & !(u64::MAX << (8 * len)) } else { text };
        const BEYOND_ASCII: u64 = 0x8080_8080_8080_8080;
        if self.0.get(len) != Some(&b'"') || word & BEYOND_ASCII != 0 {
            return None;
        }
        self.0 = &self.0[len + 1..];
        NonZeroU64::new(word).map(ShortWord)
    }
}
