//! [`Next`]: the bytes that follow a block, read while the block is in use.

use std::io::{self, Read};

use super::BLOCK;
use crate::history::PARALLEL_BLOCK_BYTES;

/// Space for what is left of the block before, at the start of the buffer.
const SPACE: usize = if cfg!(test) { 64 } else { 64 << 10 };

/// Bytes read in advance, and what came after them.
#[derive(Default)]
pub(super) struct Next {
    buffer: Vec<u8>,
    /// The number of bytes after the space.
    len: usize,
    /// The end of the input, or an error.
    stopped: Option<io::Result<()>>,
}

impl Next {
    /// Reads some bytes, if there are more and not enough have been read. Returns false if not.
    pub(super) fn read(&mut self, input: &mut dyn Read) -> bool {
        if self.stopped.is_some() || self.len >= PARALLEL_BLOCK_BYTES {
            return false;
        }
        if self.buffer.len() < SPACE + PARALLEL_BLOCK_BYTES {
            self.buffer.resize(SPACE + PARALLEL_BLOCK_BYTES, 0);
        }
        let free = &mut self.buffer[SPACE + self.len..SPACE + PARALLEL_BLOCK_BYTES];
        let block = free.len().min(BLOCK);
        match input.read(&mut free[..block]) {
            Ok(0) => self.stopped = Some(Ok(())),
            Ok(read) => self.len += read,
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
            Err(e) => self.stopped = Some(Err(e)),
        }
        true
    }

    /// Adds the bytes to the part of `buffer` from `start` to `end`, and returns where that is then.
    pub(super) fn join(
        &mut self,
        buffer: &mut Vec<u8>,
        start: usize,
        end: usize,
    ) -> (usize, usize) {
        let len = std::mem::take(&mut self.len);
        let Some(begin) = SPACE.checked_sub(end - start) else {
            buffer.truncate(end);
            buffer.extend_from_slice(&self.buffer[SPACE..SPACE + len]);
            return (start, buffer.len());
        };
        self.buffer[begin..SPACE].copy_from_slice(&buffer[start..end]);
        std::mem::swap(buffer, &mut self.buffer);
        (begin, SPACE + len)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// What came after the bytes, once: the end of the input, or an error.
    pub(super) fn stopped(&mut self) -> Option<io::Result<()>> {
        self.stopped.take()
    }
}
