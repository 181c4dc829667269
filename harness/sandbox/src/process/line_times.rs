//! The times at which the lines of a node's output were read, in a file beside that output:
//! `stderr.times` for `stderr.log`.
//!
//! After its header, each line has the number of a line of the output, from 0, and nanoseconds since
//! time 0 of the history. That time holds until the next entry. There is at most one entry per
//! millisecond, so a node that prints without a pause cannot make the file large.

use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use danso_vocab::Time;

const HEADER: &str = "{\"format\":1,\"danso\":\"line-times\"}\n";
const RESOLUTION: Duration = Duration::from_millis(1);

/// The file with the times of the output in `log`.
pub fn path(log: &Path) -> PathBuf {
    log.with_extension("times")
}

/// The time of each line of an output, without end, from the text of its file of times. `None` if
/// that text has no times.
pub fn parse(text: &str) -> Option<impl Iterator<Item = Time> + '_> {
    let entry = |line: &str| {
        // A killed controller can leave half of a line.
        let (number, time) = line.strip_suffix('\n')?.split_once(' ')?;
        Some((number.parse::<u64>().ok()?, Time(time.parse().ok()?)))
    };
    let mut entries = text.strip_prefix(HEADER)?.split_inclusive('\n').filter_map(entry).peekable();
    let mut now = entries.peek()?.1;
    Some((0..).map(move |line| {
        while let Some((_, time)) = entries.next_if(|(number, _)| *number <= line) {
            now = time;
        }
        now
    }))
}

/// Appends to a file of times.
#[derive(Debug)]
pub(super) struct Writer {
    file: File,
    /// The number of the line that is being written.
    line: u64,
    last: Option<Time>,
}

impl Writer {
    /// Continues the times of `log`, which earlier starts of its node may have written to.
    pub(super) fn open(log: &Path) -> io::Result<Writer> {
        let line = std::fs::read(log)?.split(|byte| *byte == b'\n').count() as u64 - 1;
        let file = File::options().append(true).create(true).open(path(log))?;
        Ok(Writer { file, line, last: None })
    }

    /// Records that a line, or a part of a long one, was read at `time`.
    pub(super) fn record(&mut self, line: &[u8], time: Time) -> io::Result<()> {
        let number = self.line;
        self.line += u64::from(line.ends_with(b"\n"));
        if self.last.is_some_and(|last| time < last + RESOLUTION) {
            return Ok(());
        }
        let is_new = self.last.is_none() && self.file.metadata()?.len() == 0;
        self.last = Some(time);
        let header = if is_new { HEADER } else { "" };
        self.file.write_all(format!("{header}{number} {}\n", time.0).as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    #[test]
    fn every_line_has_its_time_also_after_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("stdout.log");
        let mut output = File::create(&log).unwrap();
        let first = [("a\n", MS), ("b\n", MS + 5), ("long", 3 * MS), (" line\n", 3 * MS + 1)];
        for lines in [&first[..], &[("c\n", 9 * MS), ("d\n", 20 * MS)]] {
            let mut writer = Writer::open(&log).unwrap();
            for (line, time) in lines {
                output.write_all(line.as_bytes()).unwrap();
                writer.record(line.as_bytes(), Time(*time)).unwrap();
            }
        }
        let text = std::fs::read_to_string(path(&log)).unwrap() + "5 3";
        let times: Vec<_> = parse(&text).unwrap().take(6).map(|time| time.0 / MS).collect();
        assert_eq!(times, [1, 1, 3, 9, 20, 20]);
    }

    #[test]
    fn other_text_has_no_times() {
        for text in ["", HEADER, "0 1\n"] {
            assert!(parse(text).is_none(), "{text}");
        }
    }
}
