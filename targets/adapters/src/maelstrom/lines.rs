//! Reading and writing lines, with a limit on every buffer.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::mpsc;

/// The maximum number of bytes of a line.
pub(super) const MAX_LINE: usize = 16 << 20;
/// The maximum number of bytes that may wait for a reader.
const MAX_QUEUED_BYTES: usize = 64 << 20;

/// The next line, without its end; `false` if there is none.
///
/// # Errors
/// If nothing can be read, or the line is too long.
pub(super) async fn next_line<R: AsyncBufRead + Unpin>(
    reader: &mut R,
    line: &mut Vec<u8>,
) -> io::Result<bool> {
    next_line_in_parts(reader, line, |_| ()).await
}

/// [`next_line`] that also reports the received part of a line whose end has not arrived yet.
///
/// # Errors
/// As [`next_line`].
pub(super) async fn next_line_in_parts<R: AsyncBufRead + Unpin>(
    reader: &mut R,
    line: &mut Vec<u8>,
    unfinished: impl Fn(&[u8]),
) -> io::Result<bool> {
    line.clear();
    loop {
        let bytes = reader.fill_buf().await?;
        if bytes.is_empty() {
            return Ok(!line.is_empty());
        }
        let end = bytes.iter().position(|byte| *byte == b'\n');
        let length = end.unwrap_or(bytes.len());
        line.extend_from_slice(&bytes[..length]);
        reader.consume(length + usize::from(end.is_some()));
        if line.len() > MAX_LINE {
            let why = format!("a line is longer than {} MiB", MAX_LINE >> 20);
            return Err(io::Error::new(io::ErrorKind::InvalidData, why));
        }
        if end.is_some() {
            return Ok(true);
        }
        unfinished(line);
    }
}

/// The sending end of a queue of lines with one reader.
#[derive(Clone)]
pub(super) struct Pipe {
    lines: mpsc::UnboundedSender<Vec<u8>>,
    waiting: Arc<AtomicUsize>,
}

/// The receiving end of a [`Pipe`].
pub(super) struct PipeReader {
    lines: mpsc::UnboundedReceiver<Vec<u8>>,
    waiting: Arc<AtomicUsize>,
}

/// A pipe that holds at most this many bytes.
pub(super) fn pipe() -> (Pipe, PipeReader) {
    let (sender, receiver) = mpsc::unbounded_channel();
    let waiting = Arc::<AtomicUsize>::default();
    let pipe = Pipe { lines: sender, waiting: waiting.clone() };
    (pipe, PipeReader { lines: receiver, waiting })
}

impl Pipe {
    /// Adds a line; `false` if there is no room for it, or the reader is gone.
    pub(super) fn put(&self, line: Vec<u8>) -> bool {
        let length = line.len();
        if self.waiting.fetch_add(length, Ordering::Relaxed) > MAX_QUEUED_BYTES {
            self.waiting.fetch_sub(length, Ordering::Relaxed);
            return false;
        }
        self.lines.send(line).is_ok()
    }
}

impl Pipe {
    /// Whether both lead to the same reader.
    pub(super) fn is(&self, other: &Pipe) -> bool {
        Arc::ptr_eq(&self.waiting, &other.waiting)
    }
}

impl PipeReader {
    /// The next line; `None` if there will be none.
    pub(super) async fn next(&mut self) -> Option<Vec<u8>> {
        let line = self.lines.recv().await?;
        self.waiting.fetch_sub(line.len(), Ordering::Relaxed);
        Some(line)
    }

    /// Drops all waiting lines.
    pub(super) fn clear(&mut self) {
        while let Ok(line) = self.lines.try_recv() {
            self.waiting.fetch_sub(line.len(), Ordering::Relaxed);
        }
    }

    /// Writes all lines until the pipe is closed.
    ///
    /// # Errors
    /// If the other side no longer reads them.
    pub(super) async fn write_to<W: AsyncWrite + Unpin>(&mut self, to: &mut W) -> io::Result<()> {
        while let Some(line) = self.next().await {
            to.write_all(&line).await?;
            // During a pause, buffered data is flushed.
            if self.lines.is_empty() {
                to.flush().await?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn lines_have_a_limit() {
        let mut line = Vec::new();
        let mut two = io::Cursor::new(b"one\n\ntwo".to_vec());
        let mut seen = Vec::new();
        while next_line(&mut two, &mut line).await.unwrap() {
            seen.push(String::from_utf8(line.clone()).unwrap());
        }
        assert_eq!(seen, ["one", "", "two"]);
        let mut long = io::Cursor::new(vec![b'x'; MAX_LINE + 9]);
        assert!(next_line(&mut long, &mut line).await.is_err());
        let reported = std::cell::RefCell::new(Vec::new());
        let mut parts = tokio::io::BufReader::with_capacity(2, &b"abc\nde"[..]);
        let note = |part: &[u8]| reported.borrow_mut().push(part.len());
        assert!(next_line_in_parts(&mut parts, &mut line, note).await.unwrap());
        assert_eq!((line.as_slice(), reported.take()), (&b"abc"[..], vec![2]));
    }

    #[tokio::test]
    async fn what_is_never_read_is_not_kept_for_ever() {
        let (pipe, mut outlet) = pipe();
        let taken = (0..100).filter(|_| pipe.put(vec![0; 1 << 20])).count();
        assert!((60..70).contains(&taken), "{taken}");
        assert!(outlet.next().await.is_some() && outlet.next().await.is_some());
        assert!(pipe.put(vec![0; 1 << 20]));
    }
}
