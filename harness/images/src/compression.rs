//! Reads plain, gzip and zstd data, distinguished by their first bytes.

use std::io::{self, BufRead, BufReader, Read};

use flate2::bufread::MultiGzDecoder;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

pub(crate) const BUFFER: usize = 128 << 10;

fn is_gzip(start: &[u8]) -> bool {
    start.starts_with(&[0x1f, 0x8b])
}

fn is_zstd(start: &[u8]) -> bool {
    matches!(start, [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..])
}

pub(crate) fn is_compressed(start: &[u8]) -> bool {
    is_gzip(start) || is_zstd(start)
}

/// The uncompressed content of `data`.
pub(crate) fn decompress<'a>(data: impl Read + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let mut data = BufReader::with_capacity(BUFFER, data);
    let start = data.fill_buf()?;
    Ok(if is_gzip(start) {
        Box::new(MultiGzDecoder::new(data))
    } else if is_zstd(start) {
        Box::new(Zstd { data, decoder: FrameDecoder::new(), is_in_frame: false })
    } else {
        Box::new(data)
    })
}

/// A zstd stream of any number of frames. Podman's `zstd:chunked` has many, and skippable ones.
struct Zstd<R> {
    data: R,
    decoder: FrameDecoder,
    is_in_frame: bool,
}

impl<R: BufRead> Read for Zstd<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            if self.is_in_frame {
                if self.decoder.can_collect() > 0 {
                    return self.decoder.read(buffer);
                } else if self.decoder.is_finished() {
                    self.is_in_frame = false;
                } else {
                    let one = BlockDecodingStrategy::UptoBlocks(1);
                    self.decoder.decode_blocks(&mut self.data, one).map_err(io::Error::other)?;
                }
                continue;
            }
            if self.data.fill_buf()?.is_empty() {
                return Ok(0);
            }
            match self.decoder.reset(&mut self.data) {
                Ok(()) => self.is_in_frame = true,
                Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                    length,
                    ..
                })) => {
                    io::copy(&mut (&mut self.data).take(length.into()), &mut io::sink())?;
                }
                Err(error) => return Err(io::Error::other(error)),
            }
        }
    }
}
