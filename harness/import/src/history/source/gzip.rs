//! [`Gzip`]: decompresses gzip, whose files can consist of several members.

use std::io::{self, BufRead, Read};

use flate2::bufread::GzDecoder;

/// The decompressed content of all members. As in the program gzip, zeros may follow: tapes and
/// some storage services pad files to whole blocks.
pub(super) struct Gzip<R> {
    /// `None` at the end.
    member: Option<GzDecoder<R>>,
}

impl<R: BufRead> Gzip<R> {
    pub(super) fn new(input: R) -> Self {
        Gzip { member: Some(GzDecoder::new(input)) }
    }
}

impl<R: BufRead> Read for Gzip<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.member {
            let read = member.read(buffer)?;
            if read > 0 || buffer.is_empty() {
                return Ok(read);
            }
            let continues = skip_zeros(member.get_mut())?;
            let ended = self.member.take().filter(|_| continues);
            self.member = ended.map(|member| GzDecoder::new(member.into_inner()));
        }
        Ok(0)
    }
}

/// Returns whether other bytes follow.
fn skip_zeros(input: &mut impl BufRead) -> io::Result<bool> {
    loop {
        let bytes = input.fill_buf()?;
        match bytes.iter().take_while(|byte| **byte == 0).count() {
            0 => return Ok(!bytes.is_empty()),
            zeros => input.consume(zeros),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zeros_may_follow_the_members_but_nothing_else() {
        let mut member = Vec::new();
        let mut encoder = flate2::read::GzEncoder::new(&b"abc"[..], flate2::Compression::fast());
        encoder.read_to_end(&mut member).unwrap();
        let unpacked = |parts: &[&[u8]]| io::read_to_string(Gzip::new(parts.concat().as_slice()));
        assert_eq!(unpacked(&[&member, &member, &[0; 512]]).unwrap(), "abcabc");
        assert_eq!(unpacked(&[&member, &[0], &member, &[0]]).unwrap(), "abcabc");
        unpacked(&[&member, &[0; 512], b"more text than a header"]).unwrap_err();
        unpacked(&[&member, &member[..member.len() - 1]]).unwrap_err();
    }
}
