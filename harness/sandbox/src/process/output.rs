//! The output of a node: copied to a capped file, to a short tail for reports, and to listeners.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use danso_vocab::NodeId;

use super::{line_times, python_report};
use crate::task::lock;

/// Bytes kept of each output file; further output is counted, not kept.
pub const LOG_CAP: u64 = 16 << 20;
/// Lines kept for crash reports.
const TAIL_LINES: usize = 40;
/// The longest line in bytes; longer ones are split.
const LINE_BYTES: u64 = 8 << 10;

/// A line that a node printed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLine {
    /// The node.
    pub node: NodeId,
    /// The line, without the line break; invalid UTF-8 is replaced.
    pub text: String,
}

/// The last lines of an output, shared between the pump and the code that reports a crash.
#[derive(Clone, Debug, Default)]
pub(super) struct Tail(Arc<Mutex<VecDeque<String>>>);

impl Tail {
    pub(super) fn text(&self) -> String {
        lock(&self.0).iter().cloned().collect::<Vec<_>>().join("\n")
    }

    fn push(&self, line: String) {
        let mut lines = lock(&self.0);
        if lines.len() == TAIL_LINES {
            lines.pop_front();
        }
        lines.push_back(line);
    }
}

/// Takes the output of a node away from its files and listeners, once it has been started.
#[derive(Clone, Debug, Default)]
pub(super) struct Diversion(Arc<Mutex<Option<Vec<u8>>>>);

impl Diversion {
    pub(super) fn start(&self) {
        lock(&self.0).get_or_insert_default();
    }

    /// What the node has printed since the last call.
    pub(super) fn take(&self) -> Vec<u8> {
        lock(&self.0).as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// What is read from `pipe` while the output is not diverted.
    pub(super) fn wrap<R: Read>(&self, pipe: R) -> impl Read + use<R> {
        Divertible { pipe, diversion: self.clone() }
    }
}

struct Divertible<R> {
    pipe: R,
    diversion: Diversion,
}

impl<R: Read> Read for Divertible<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.pipe.read(buffer)?;
            match &mut *lock(&self.diversion.0) {
                Some(diverted) if count > 0 => {
                    let room = (LOG_CAP as usize).saturating_sub(diverted.len());
                    diverted.extend_from_slice(&buffer[..count.min(room)]);
                }
                _ => return Ok(count),
            }
        }
    }
}

/// A capped file in append mode; it is kept across restarts of its node.
pub(super) struct LogFile {
    file: File,
    times: Option<(line_times::Writer, Instant)>,
    written: u64,
    dropped: u64,
}

impl LogFile {
    /// Opens the file. With a `base`, its lines get their times since then.
    pub(super) fn open(path: &Path, base: Option<Instant>) -> io::Result<LogFile> {
        let file = File::options().append(true).create(true).open(path)?;
        let written = file.metadata()?.len();
        let times = base.map(|_| line_times::Writer::open(path)).transpose()?;
        Ok(LogFile { file, times: times.zip(base), written, dropped: 0 })
    }

    fn append(&mut self, line: &[u8]) -> io::Result<()> {
        let len = line.len() as u64;
        if self.dropped > 0 || self.written + len > LOG_CAP {
            if self.dropped == 0 {
                writeln!(self.file, "\n… {LOG_CAP} bytes kept, the rest is dropped")?;
            }
            self.dropped += len;
            return Ok(());
        }
        self.file.write_all(line)?;
        self.written += len;
        self.times
            .as_mut()
            .map_or(Ok(()), |(times, base)| times.record(line, base.elapsed().into()))
    }
}

/// Copies everything from `pipe` until it closes. Runs on its own thread.
pub(super) fn pump(
    pipe: impl Read,
    file: &Mutex<LogFile>,
    tail: &Tail,
    mut heard: impl FnMut(&str),
) {
    let mut reader = BufReader::new(pipe);
    let mut line = Vec::new();
    let mut broken = false;
    let mut is_python_report = false;
    loop {
        line.clear();
        match reader.by_ref().take(LINE_BYTES).read_until(b'\n', &mut line) {
            Ok(0) | Err(_) => return,
            Ok(_) => {}
        }
        let text = String::from_utf8_lossy(&line);
        let text = text.trim_end();
        // Listeners first: a fault triggered by this line must begin quickly.
        heard(text);
        // Python prints it only because danso asked for stacks. It must not displace the reason of a crash.
        is_python_report =
            python_report::begins(text) || is_python_report && python_report::continues(text);
        if !is_python_report {
            tail.push(text.to_owned());
        }
        if let Err(error) = lock(file).append(&line)
            && !broken
        {
            // The node must not block on a full disk: continue to read, without the file.
            broken = true;
            tracing::warn!(%error, "a node's output cannot be written");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_is_capped_and_the_tail_kept() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("stderr.log");
        let file = Mutex::new(LogFile::open(&path, None).unwrap());
        let tail = Tail::default();
        let line = format!("{}\n", "x".repeat(1 << 12));
        let many = (LOG_CAP >> 12) + 100;
        let text = line.repeat(many as usize) + "last words\n";
        let mut heard = 0;
        pump(text.as_bytes(), &file, &tail, |_| heard += 1);
        assert!(std::fs::metadata(&path).unwrap().len() <= LOG_CAP + 100);
        assert!(tail.text().ends_with("last words"));
        assert_eq!(heard, many + 1);
    }

    #[test]
    fn the_tail_lacks_what_python_prints_for_a_fatal_signal() {
        let dir = tempfile::tempdir().unwrap();
        let file = Mutex::new(LogFile::open(&dir.path().join("o"), None).unwrap());
        let tail = Tail::default();
        let text = "page 7 is lost\nFatal Python error: Aborted\n\n\
                    Current thread 0x7f (most recent call first):\n  File \"a.py\", line 1 in f\nAborted\n";
        pump(text.as_bytes(), &file, &tail, |_| {});
        assert_eq!(tail.text(), "page 7 is lost\nAborted");
    }

    #[test]
    fn endless_lines_and_bad_utf8_are_survived() {
        let dir = tempfile::tempdir().unwrap();
        let file = Mutex::new(LogFile::open(&dir.path().join("o"), None).unwrap());
        let tail = Tail::default();
        let mut bytes = vec![b'y'; 3 << 13];
        bytes.extend([0xff, 0xfe, b'\n']);
        pump(&bytes[..], &file, &tail, |_| {});
        assert!(tail.text().lines().count() >= 3);
    }
}
