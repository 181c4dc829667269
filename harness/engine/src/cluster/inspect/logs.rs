//! [`LogSearch`]: searches the logs of nodes for patterns, and for reports of panics and sanitizers.
//!
//! The output of a node is searched as it is read from the node, so the limit on the size of
//! `stdout.log` hides nothing, and each line has its time. Memory does not grow with the output.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{self, BufRead, Read};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use danso_record::notes::Recorded;
use danso_record::notes::inspection::{LogExcerpt, LoggedPanics, LogsSearched};
use danso_sandbox::task::lock;
use danso_vocab::{Event, NodeId, warning};

use super::notes::clipped;
use super::pattern::{self, LogPattern, Report, ReportKind};
use crate::record::recorder::Recorder;

/// The numbers of lines of an excerpt before and after its own: after a report comes its stack.
const LINES_BEFORE: usize = 3;
const LINES_AFTER_MATCH: usize = 8;
const LINES_AFTER_REPORT: usize = 24;
/// The number of excerpts of each node for one kind of report. A pattern has one.
const MAX_REPORT_EXCERPTS: u64 = 3;
/// The maximum number of kinds of reports; a node can print any name of a sanitizer.
const MAX_REPORT_KINDS: usize = 8;
/// Of the panics of a node within this many ns, only the first has its time recorded.
const PANIC_INTERVAL: u64 = 100_000_000;
/// The most times of panics of one node that are recorded.
const MAX_PANIC_TIMES: usize = 100_000;
/// A longer line is searched in pieces of this many bytes, which overlap by [`OVERLAP_BYTES`].
const PIECE_BYTES: usize = 64 << 10;
const OVERLAP_BYTES: usize = 4 << 10;
/// The number of bytes that an excerpt keeps of a line before the match.
const BYTES_BEFORE_MATCH: usize = 200;

/// The search in all logs of a run.
pub(crate) struct LogSearch {
    patterns: Vec<LogPattern>,
    recorder: Arc<Recorder>,
    lines: AtomicU64,
    found: Mutex<Found>,
}

/// By what they report: the first line, and the number of lines by node.
type Reports = BTreeMap<String, (String, BTreeMap<NodeId, u64>)>;

#[derive(Default)]
struct Found {
    /// The number of logs that are being read.
    reading: usize,
    /// The number of lines, by pattern and node.
    matches: BTreeMap<(usize, NodeId), u64>,
    /// The reports of each kind.
    defects: Reports,
    panics: Reports,
    tool_failures: Reports,
    panic_times: BTreeMap<NodeId, LoggedPanics>,
    files: u64,
    gaps: BTreeSet<String>,
    remarks: BTreeSet<String>,
}

impl LogSearch {
    pub(crate) fn new(patterns: Vec<LogPattern>, recorder: Arc<Recorder>) -> Arc<LogSearch> {
        Arc::new(LogSearch {
            patterns,
            recorder,
            lines: AtomicU64::new(0),
            found: Mutex::default(),
        })
    }

    /// Whether the verdict depends on it.
    pub(crate) fn has_patterns(&self) -> bool {
        !self.patterns.is_empty()
    }

    /// Whether the end of a log has not been read yet.
    pub(crate) fn is_reading(&self) -> bool {
        lock(&self.found).reading > 0
    }

    /// The output `name` of a node, which is searched as it is read.
    pub(crate) fn output(
        self: &Arc<Self>,
        node: NodeId,
        name: &str,
        pipe: impl Read + Send + 'static,
    ) -> Box<dyn Read + Send> {
        Box::new(Searched { source: pipe, scanner: Scanner::new(self, node, name, None) })
    }

    /// Searches a file of a node, from after its first `skipped` lines.
    ///
    /// # Errors
    /// If it cannot be read.
    pub(super) fn file(
        self: &Arc<Self>,
        node: NodeId,
        name: &str,
        skipped: u64,
        file: impl Read,
    ) -> io::Result<()> {
        lock(&self.found).files += 1;
        let scanner = Scanner::new(self, node, name, Some(skipped));
        io::copy(&mut Searched { source: file, scanner }, &mut io::sink()).map(drop)
    }

    /// Records that something could not be searched.
    pub(crate) fn gap(&self, text: String) {
        lock(&self.found).gaps.insert(text);
    }

    /// Records a fact about the extent of the search.
    pub(crate) fn remark(&self, text: String) {
        lock(&self.found).remarks.insert(text);
    }

    /// Records the totals, the panics, and a warning for each sanitizer that failed. `label` names a node.
    pub(crate) fn finish(&self, label: impl Fn(NodeId) -> String) {
        let found = lock(&self.found);
        for (node, panics) in &found.panic_times {
            self.recorder.record(&Event::Note(panics.note().nodes([*node])));
        }
        for (what, (line, nodes)) in &found.tool_failures {
            let names: Vec<_> = nodes.keys().copied().map(&label).collect();
            let times = match nodes.values().sum::<u64>() {
                1 => String::new(),
                times => format!(" ({times} times)"),
            };
            self.recorder.record(&Event::Note(warning::note(&format!(
                "{} logged {what}{times}: `{line}`",
                names.join(", ")
            ))));
        }
        if !self.has_patterns() {
            return;
        }
        let mut matches = vec![0; self.patterns.len()];
        found.matches.iter().for_each(|((pattern, _), lines)| matches[*pattern] += lines);
        let mut gaps: Vec<_> = found.gaps.iter().cloned().collect();
        gaps.extend((found.reading > 0).then(|| "the output of a node did not end".to_owned()));
        let searched = LogsSearched {
            lines: self.lines.load(Ordering::Relaxed),
            files: found.files,
            matches,
            gaps,
            remarks: found.remarks.iter().cloned().collect(),
        };
        self.recorder.record(&Event::Note(searched.note()));
    }

    /// Counts a line, which `is_live` if the node has just printed it. Returns the excerpts that begin with it.
    fn count(&self, node: NodeId, line: &str, is_live: bool) -> Vec<LogExcerpt> {
        let excerpt = |at: usize| {
            let line = match line.floor_char_boundary(at.saturating_sub(BYTES_BEFORE_MATCH)) {
                0 => clipped(line),
                from => format!("…{}", clipped(&line[from..])),
            };
            LogExcerpt { line, ..LogExcerpt::default() }
        };
        let (mut excerpts, mut has_matched) = (Vec::new(), false);
        for (position, pattern) in self.patterns.iter().enumerate() {
            let Some(at) = pattern.find(line) else { continue };
            has_matched = true;
            let mut found = lock(&self.found);
            let lines = found.matches.entry((position, node)).or_default();
            *lines += 1;
            if *lines == 1 {
                excerpts.push(LogExcerpt { pattern: Some(position), ..excerpt(at) });
            }
        }
        if has_matched {
            return excerpts;
        }
        let Some(Report { what, at, kind }) = pattern::report(line) else { return excerpts };
        let found = &mut *lock(&self.found);
        let reports = match kind {
            ReportKind::Defect => &mut found.defects,
            ReportKind::ToolFailure => &mut found.tool_failures,
            ReportKind::Panic => {
                let first = || LoggedPanics { line: excerpt(at).line, ..LoggedPanics::default() };
                let panics = found.panic_times.entry(node).or_insert_with(first);
                add_time(panics, is_live.then(|| self.recorder.now().0));
                &mut found.panics
            }
        };
        let is_defect = kind == ReportKind::Defect;
        if reports.len() < MAX_REPORT_KINDS || reports.contains_key(&what) {
            let first = || (excerpt(at).line, BTreeMap::new());
            let lines =
                reports.entry(what.clone()).or_insert_with(first).1.entry(node).or_default();
            *lines += 1;
            if *lines <= MAX_REPORT_EXCERPTS {
                excerpts.push(LogExcerpt { report: Some(what), is_defect, ..excerpt(at) });
            }
        }
        excerpts
    }
}

fn add_time(panics: &mut LoggedPanics, time: Option<u64>) {
    match time {
        Some(time) if panics.times.last().is_some_and(|last| time < last + PANIC_INTERVAL) => {}
        Some(time) if panics.times.len() < MAX_PANIC_TIMES => panics.times.push(time),
        _ => panics.has_untimed = true,
    }
}

/// A log that is searched as it is read.
struct Searched<R> {
    source: R,
    scanner: Scanner,
}

impl<R: Read> Read for Searched<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.source.read(buffer)?;
        self.scanner.feed(&buffer[..length])?;
        Ok(length)
    }
}

/// The search in one log. It ends when it is dropped.
struct Scanner {
    search: Arc<LogSearch>,
    node: NodeId,
    log: String,
    /// The number of complete lines so far, if the log is a file.
    position: Option<u64>,
    /// The current line.
    line: Vec<u8>,
    before: VecDeque<String>,
    /// The excerpts that lack lines after their own.
    open: Vec<LogExcerpt>,
}

impl Scanner {
    fn new(search: &Arc<LogSearch>, node: NodeId, log: &str, position: Option<u64>) -> Scanner {
        lock(&search.found).reading += 1;
        let (search, log) = (search.clone(), log.to_owned());
        let (line, before, open) = Default::default();
        Scanner { search, node, log, position, line, before, open }
    }

    fn feed(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let room = PIECE_BYTES - self.line.len();
            (&mut bytes).take(room as u64).read_until(b'\n', &mut self.line)?;
            if self.line.ends_with(b"\n") {
                self.end_line();
            } else if self.line.len() == PIECE_BYTES {
                self.scan();
                self.line.drain(..PIECE_BYTES - OVERLAP_BYTES);
            }
        }
        Ok(())
    }

    fn end_line(&mut self) {
        self.scan();
        self.line.clear();
        self.position = self.position.map(|position| position + 1);
        self.search.lines.fetch_add(1, Ordering::Relaxed);
    }

    fn scan(&mut self) {
        let text = String::from_utf8_lossy(&self.line);
        let line = pattern::without_colours(text.trim_end_matches(['\n', '\r']));
        let shown = clipped(&line);
        self.open.iter_mut().for_each(|excerpt| excerpt.after.push(shown.clone()));
        for excerpt in self.search.count(self.node, &line, self.position.is_none()) {
            let (log, at) = match self.position {
                Some(position) => (format!("{}:{}", self.log, position + 1), None),
                None => (self.log.clone(), Some(self.search.recorder.now().0)),
            };
            self.open.push(LogExcerpt { log, at, before: self.before.clone().into(), ..excerpt });
        }
        if self.before.len() == LINES_BEFORE {
            self.before.pop_front();
        }
        self.before.push_back(shown);
        self.record(|excerpt| match excerpt.pattern {
            Some(_) => excerpt.after.len() >= LINES_AFTER_MATCH,
            None => excerpt.after.len() >= LINES_AFTER_REPORT,
        });
    }

    fn record(&mut self, is_complete: impl FnMut(&mut LogExcerpt) -> bool) {
        for excerpt in self.open.extract_if(.., is_complete) {
            self.search.recorder.record(&Event::Note(excerpt.note().nodes([self.node])));
        }
    }
}

impl Drop for Scanner {
    fn drop(&mut self) {
        if !self.line.is_empty() {
            self.end_line();
        }
        self.record(|_| true);
        lock(&self.search.found).reading -= 1;
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::History;

    use super::super::notes::recorded;
    use super::*;

    /// Searches one output for each start of n1, which arrives in pieces of `piece` bytes.
    fn searched(patterns: &[&str], starts: &[&str], piece: usize) -> History {
        recorded(|recorder| {
            let patterns = patterns.iter().map(|text| LogPattern::new(text).unwrap()).collect();
            let search = LogSearch::new(patterns, recorder);
            for text in starts {
                let mut output =
                    search.output(NodeId(1), "stderr", io::Cursor::new((*text).to_owned()));
                while output.read(&mut vec![0; piece]).unwrap() > 0 {}
            }
            search.finish(|node| node.to_string());
        })
    }

    #[test]
    fn the_first_match_has_its_context_and_all_are_counted() {
        let starts = ["1\n2\n3\n4\r\nis \u{1b}[31mcor\u{1b}[0mrupt\r\n5\n", "again corrupt"];
        for piece in [1, 7, 4_096] {
            let history = searched(&["absent", "corrupt$"], &starts, piece);
            let [(_, node, excerpt)] = &LogExcerpt::all(&history).unwrap()[..] else { panic!() };
            assert_eq!((*node, excerpt.pattern), (Some(NodeId(1)), Some(1)));
            assert_eq!(
                (excerpt.before.concat(), excerpt.after.concat()),
                ("234".into(), "5".into())
            );
            assert_eq!(excerpt.line, "is corrupt");
            let total = &LogsSearched::all(&history).unwrap()[0].2;
            assert_eq!((total.lines, &total.matches[..], total.gaps.len()), (7, &[0, 2][..], 0));
        }
    }

    #[test]
    fn a_match_is_found_anywhere_in_a_long_line() {
        for at in [0, PIECE_BYTES - 3, PIECE_BYTES, 2 * PIECE_BYTES - OVERLAP_BYTES - 3] {
            let line = format!("{}corrupt{}", "x".repeat(at), "y".repeat(PIECE_BYTES));
            let excerpts = LogExcerpt::all(&searched(&["corrupt"], &[&line], 8_192)).unwrap();
            assert!(excerpts[0].2.line.contains("corrupt") && excerpts[0].2.line.len() < 500);
        }
    }

    #[test]
    fn a_panic_has_its_time_unless_a_pattern_matches_it() {
        let output = "thread 'a' panicked at a.rs:1:1:\n".repeat(5) + "WARNING: DATA RACE\n";
        let history = searched(&["RACE"], &[&output], 100);
        let [(_, node, panics)] = &LoggedPanics::all(&history).unwrap()[..] else { panic!() };
        assert!(*node == Some(NodeId(1)) && !panics.times.is_empty() && !panics.has_untimed);
        assert!(searched(&["panicked"], &[&output], 100).notes().all(|(.., it)| it.f != "panics"));
        assert_eq!(LogExcerpt::all(&history).unwrap().len(), 4);
        assert_eq!(searched(&[], &["all is well\n"], 100).notes().count(), 0);
    }
}
