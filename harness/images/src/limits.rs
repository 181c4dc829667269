//! How large an image may be.

use std::cell::Cell;
use std::io::{self, Read, Seek, SeekFrom};

use serde::{Deserialize, Serialize};

/// All layers of an image together, uncompressed.
pub(crate) const IMAGE: Amount = Amount { bytes: 32 << 30, files: 2_000_000 };
/// Layers of an image. Docker allows 125.
pub(crate) const LAYERS: usize = 128;
/// Bytes of an index, a manifest or a configuration.
pub(crate) const JSON: u64 = 8 << 20;
/// Indexes and manifests that are read to find the image.
pub(crate) const MANIFESTS: usize = 64;
/// Bytes of the headers of one file in a layer, which are kept in memory.
pub(crate) const HEADER: u64 = 1 << 20;
/// Bytes of all headers of the archive that contains the layers.
pub(crate) const ARCHIVE_HEADERS: u64 = 16 << 20;
/// Components of a path. Removing a folder needs a descriptor for each.
pub(crate) const DEPTH: usize = 128;

/// A size and a number of files.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Amount {
    pub(crate) bytes: u64,
    pub(crate) files: u64,
}

impl Amount {
    /// Fails if `used` is more than remains.
    pub(crate) fn subtract(&mut self, used: Amount) -> io::Result<()> {
        let too_many = || io::Error::other(format!("the image has over {} files", IMAGE.files));
        self.bytes = self.bytes.checked_sub(used.bytes).ok_or_else(too_large)?;
        self.files = self.files.checked_sub(used.files).ok_or_else(too_many)?;
        Ok(())
    }
}

pub(crate) fn too_large() -> io::Error {
    io::Error::other(format!("the image is larger than {} GiB", IMAGE.bytes >> 30))
}

pub(crate) fn headers_too_large() -> io::Error {
    io::Error::other("the tar headers are too large")
}

/// A reader that fails with `error` after more than `remaining` bytes.
pub(crate) struct Limited<'a, R> {
    pub(crate) inner: R,
    pub(crate) remaining: &'a Cell<u64>,
    pub(crate) error: fn() -> io::Error,
}

impl<R: Read> Read for Limited<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        self.remaining.set(self.remaining.get().checked_sub(count as u64).ok_or_else(self.error)?);
        Ok(count)
    }
}

impl<R: Seek> Seek for Limited<'_, R> {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.inner.seek(position)
    }
}
