//! [`Zstd`]: decompresses zstd, whose files can consist of several frames.

use std::io::{self, BufRead, Read};

use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

/// Whether a file begins with a frame. `pzstd` writes one to be skipped first.
pub(super) fn is_frame(magic: &[u8]) -> bool {
    matches!(magic, [0x28, 0xb5, 0x2f, 0xfd] | [0x50..=0x5f, 0x2a, 0x4d, 0x18])
}

/// The decompressed content of all frames.
pub(super) struct Zstd<R> {
    input: R,
    decoder: FrameDecoder,
    /// Whether the end of the current frame has not been verified yet.
    open: bool,
}

impl<R: BufRead> Zstd<R> {
    pub(super) fn new(input: R) -> Self {
        Zstd { input, decoder: FrameDecoder::new(), open: false }
    }

    /// Continues with the next frame; `false` if there is none.
    fn next(&mut self) -> io::Result<bool> {
        while !self.input.fill_buf()?.is_empty() {
            match self.decoder.reset(&mut self.input) {
                Ok(()) => {
                    self.open = true;
                    return Ok(true);
                }
                Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                    length,
                    ..
                })) => {
                    let length = u64::from(length);
                    if io::copy(&mut self.input.by_ref().take(length), &mut io::sink())? < length {
                        return Err(io::ErrorKind::UnexpectedEof.into());
                    }
                }
                Err(FrameDecoderError::WindowSizeTooBig { requested, max }) => {
                    let (requested, max) = (requested >> 20, max >> 20);
                    let message = format!(
                        "the zstd data needs a window of {requested} MiB, and danso allows {max} MiB: unpack it with `zstd -d --long=31`"
                    );
                    return Err(io::Error::new(io::ErrorKind::Unsupported, message));
                }
                Err(error) => return Err(io::Error::other(error)),
            }
        }
        Ok(false)
    }

    /// Compares the frame's checksum, if it has one.
    fn verify(&mut self) -> io::Result<()> {
        self.open = false;
        match self.decoder.get_checksum_from_data() {
            Some(sum) if self.decoder.get_calculated_checksum() != Some(sum) => {
                Err(io::Error::other("the checksum differs"))
            }
            _ => Ok(()),
        }
    }
}

impl<R: BufRead> Read for Zstd<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            if self.decoder.can_collect() > 0 {
                return self.decoder.read(buffer);
            }
            if !self.decoder.is_finished() {
                let blocks = BlockDecodingStrategy::UptoBlocks(1);
                self.decoder.decode_blocks(&mut self.input, blocks).map_err(io::Error::other)?;
                continue;
            }
            if self.open {
                self.verify()?;
            }
            if !self.next()? {
                return Ok(0);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use ruzstd::encoding::{CompressionLevel, compress_to_vec};

    use super::*;

    fn unpacked(bytes: &[u8]) -> io::Result<Vec<u8>> {
        let mut all = Vec::new();
        Zstd::new(bytes).read_to_end(&mut all).map(|_| all)
    }

    #[test]
    fn all_frames_are_read_and_verified() {
        let text: Vec<u8> =
            (0..300_000_u32).flat_map(|i| (i / 7).to_string().into_bytes()).collect();
        let frame = compress_to_vec(text.as_slice(), CompressionLevel::Fastest);
        let skipped = [&[0x51, 0x2a, 0x4d, 0x18, 3, 0, 0, 0][..], b"abc"].concat();
        assert!(is_frame(&frame[..4]) && is_frame(&skipped[..4]));
        let all = [&frame[..], &skipped, &frame].concat();
        assert!(unpacked(&all).unwrap() == [&text[..], &text].concat());
        assert!(unpacked(&skipped).unwrap().is_empty());
        for wrong in [&all[..all.len() - 1], &skipped[..10], &[&frame[..], b"text"].concat()] {
            unpacked(wrong).unwrap_err();
        }
        let mut damaged = frame.clone();
        *damaged.last_mut().unwrap() ^= 1;
        assert!(unpacked(&damaged).unwrap_err().to_string().contains("checksum"));
    }
}
