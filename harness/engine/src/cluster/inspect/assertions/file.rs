//! [`SdkFile`]: follows a file to which the processes of a node write assertions.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::path::PathBuf;

use nix::fcntl::OFlag;

/// A longer line is read in pieces, which are then damaged records.
const MAX_LINE_BYTES: u64 = 16 << 20;

/// A file, and how far it has been read.
#[derive(Debug)]
pub(super) struct SdkFile {
    path: PathBuf,
    offset: u64,
    /// The last line before the offset.
    last: Vec<u8>,
    /// Its length and the time of its last change, when it was read.
    version: (u64, i64, i64),
    /// Whether something that had been read was overwritten.
    pub(super) was_truncated: bool,
}

impl SdkFile {
    pub(super) fn new(path: PathBuf) -> SdkFile {
        SdkFile { path, offset: 0, last: Vec::new(), version: (0, 0, 0), was_truncated: false }
    }

    /// Passes on the new complete lines. At the `end` it passes on all lines again, and the rest
    /// after the last line break: an SDK that does not append may have written anywhere.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub(super) fn read(&mut self, end: bool, mut each: impl FnMut(&str)) -> io::Result<()> {
        // A node can replace the file by a link to any file, or by a pipe without a writer.
        let flags = OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK;
        let file = File::options().read(true).custom_flags(flags.bits()).open(&self.path)?;
        let about = file.metadata()?;
        let version = (about.len(), about.mtime(), about.mtime_nsec());
        if std::mem::replace(&mut self.version, version) == version && !end {
            return Ok(());
        }
        let mut last = vec![0; self.last.len()];
        let is_there = file.read_exact_at(&mut last, self.offset - self.last.len() as u64).is_ok();
        let is_truncated = !is_there || last != self.last;
        self.was_truncated |= is_truncated;
        if is_truncated || end {
            (self.offset, self.last) = (0, Vec::new());
        }
        let mut reader = BufReader::new(file);
        reader.seek(SeekFrom::Start(self.offset))?;
        // What is written from now on is left for the next call, so that this one ends.
        let mut reader = reader.take(about.len().saturating_sub(self.offset));
        loop {
            let mut line = Vec::new();
            let length = reader.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut line)? as u64;
            if length == 0 || !(end || line.ends_with(b"\n") || length == MAX_LINE_BYTES) {
                return Ok(());
            }
            each(&String::from_utf8_lossy(&line));
            (self.offset, self.last) = (self.offset + length, line);
        }
    }
}
