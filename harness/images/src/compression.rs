//! Reads plain, gzip and zstd data, distinguished by their first bytes.

use std::io::{self, BufRead, BufReader, Read};

use flate2::bufread::MultiGzDecoder;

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
        Box::new(zstd::Decoder::with_buffer(data)?)
    } else {
        Box::new(data)
    })
}
