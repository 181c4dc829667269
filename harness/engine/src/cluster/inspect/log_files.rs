//! The search in the log files that nodes write themselves, at the end of a run.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use danso_sandbox::process::LOG_CAP;
use danso_vocab::NodeId;

use super::logs::LogSearch;

/// The number of bytes of a file that are searched for patterns.
const MAX_SEARCHED_BYTES: u64 = 1 << 30;
/// The number of bytes at the end of a file by which its earlier content is recognised.
const END_BYTES: u64 = 256;
/// The first bytes of files of gzip, zstd, xz, bzip2 and zip.
const COMPRESSED: [&[u8]; 5] =
    [b"\x1f\x8b", b"\x28\xb5\x2f\xfd", b"\xfd7zXZ", b"BZh9", b"PK\x03\x04"];

/// A pattern of log files, and those of their rotated copies: `app.log.1`, `app.log-20260101`.
pub(crate) fn with_rotated(pattern: &str) -> Vec<String> {
    let suffixes: &[&str] = if pattern.ends_with('*') { &[""] } else { &["", "[.-][0-9]*"] };
    suffixes.iter().map(|suffix| format!("{pattern}{suffix}")).collect()
}

/// The files that match a pattern, and their rotated copies.
///
/// # Errors
/// If the pattern is invalid, or a folder cannot be read.
pub(crate) fn find(pattern: &str) -> Result<Vec<PathBuf>, String> {
    let mut files = Vec::new();
    for pattern in with_rotated(pattern) {
        for path in glob::glob(&pattern).map_err(|error| error.to_string())? {
            files.push(path.map_err(|error| error.to_string())?);
        }
    }
    files.retain(|path| path.is_file());
    Ok(files)
}

/// The number of bytes of each file that this search reads.
pub(crate) fn limit(search: &LogSearch) -> u64 {
    if search.has_patterns() { MAX_SEARCHED_BYTES } else { LOG_CAP }
}

/// The log files that existed before the run. What they held then is not from its nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct EarlierContent(BTreeMap<u64, Earlier>);

#[derive(Clone, Debug)]
struct Earlier {
    length: u64,
    modified: (i64, i64),
    end: Vec<u8>,
}

impl EarlierContent {
    /// Remembers a file by its inode, which it keeps when it is rotated. One that cannot be read
    /// now is searched as a whole.
    pub(crate) fn add(&mut self, path: &Path) {
        let read = || -> io::Result<(u64, Earlier)> {
            let file = File::open(path)?;
            let about = file.metadata()?;
            let (length, modified) = (about.len(), (about.mtime(), about.mtime_nsec()));
            Ok((about.ino(), Earlier { length, modified, end: bytes_before(&file, length)? }))
        };
        self.0.extend(read().ok());
    }

    /// The number of bytes at the beginning of this file that are from before the run.
    fn length(&self, file: &File) -> io::Result<u64> {
        let about = file.metadata()?;
        let Some(earlier) = self.0.get(&about.ino()) else { return Ok(0) };
        let is_untouched = (about.mtime(), about.mtime_nsec()) == earlier.modified;
        let is_kept = (about.len() > earlier.length
            || about.len() == earlier.length && is_untouched)
            && bytes_before(file, earlier.length)? == earlier.end;
        Ok(if is_kept { earlier.length } else { 0 })
    }
}

fn bytes_before(file: &File, end: u64) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; end.min(END_BYTES) as usize];
    file.read_exact_at(&mut bytes, end.saturating_sub(END_BYTES))?;
    Ok(bytes)
}

/// Searches a file of a node. A file of `limit` bytes or more counts as incomplete.
pub(crate) fn search(
    search: &Arc<LogSearch>,
    node: NodeId,
    path: &Path,
    limit: u64,
    earlier: &EarlierContent,
) {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let read = || -> io::Result<()> {
        let file = File::open(path)?;
        let (length, old) = (file.metadata()?.len(), earlier.length(&file)?);
        if old > 0 {
            search.remark(format!("what {name} held before the run was left out"));
        }
        if old == length {
            return Ok(());
        }
        let mut file = BufReader::new(file);
        let beginning = file.fill_buf()?;
        if COMPRESSED.iter().any(|magic| beginning.starts_with(magic)) {
            return Err(io::Error::other("it is compressed; turn the compression of logs off"));
        }
        let (mut skipped, mut old_part) = (0, file.by_ref().take(old));
        while old_part.skip_until(b'\n')? > 0 {
            skipped += 1;
        }
        search.file(node, &name, skipped, file.take(limit))?;
        match length - old < limit {
            true => Ok(()),
            false => Err(io::Error::other(format!("only {} MiB of it are read", limit >> 20))),
        }
    };
    if let Err(error) = read() {
        search.gap(format!("{name} of {node}: {error}"));
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use danso_record::notes::Recorded;
    use danso_record::notes::inspection::{LogExcerpt, LogsSearched};

    use super::super::notes::recorded;
    use super::super::pattern::LogPattern;
    use super::*;

    /// The places of the matches and the gaps after `run` has changed `app.log`.
    fn after(before: &str, limit: u64, run: impl FnOnce(&Path)) -> (Vec<String>, Vec<String>) {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("app.log");
        std::fs::write(&log, before).unwrap();
        let mut earlier = EarlierContent::default();
        earlier.add(&log);
        run(&log);
        let history = recorded(|recorder| {
            let all = LogSearch::new(vec![LogPattern::new("corrupt").unwrap()], recorder);
            for path in find(log.to_str().unwrap()).unwrap() {
                search(&all, NodeId(1), &path, limit, &earlier);
            }
            all.finish(|node| node.to_string());
        });
        let places = LogExcerpt::all(&history).unwrap().into_iter().map(|(.., found)| found.log);
        (places.collect(), LogsSearched::all(&history).unwrap().remove(0).2.gaps)
    }

    fn append(path: &Path, text: &str) {
        File::options().append(true).open(path).unwrap().write_all(text.as_bytes()).unwrap();
    }

    #[test]
    fn only_what_the_run_wrote_is_searched() {
        assert_eq!(after("corrupt\n", 100, |log| append(log, "fine\n")), (vec![], vec![]));
        assert_eq!(after("corrupt\n", 100, |log| append(log, "corrupt\n")).0, ["app.log:2"]);
        let replaced = after("was fine\n", 100, |log| std::fs::write(log, "corrupt page").unwrap());
        assert_eq!(replaced.0, ["app.log:1"]);
    }

    #[test]
    fn rotated_copies_are_searched_and_what_is_left_out_is_a_gap() {
        let rotated = after("", 100, |log| {
            std::fs::write(log.with_extension("log.1"), "a\ncorrupt\n").unwrap();
            std::fs::write(log.with_extension("log.2.gz"), b"\x1f\x8b\x08").unwrap();
        });
        assert_eq!(rotated.0, ["app.log.1:2"]);
        assert!(rotated.1[0].starts_with("app.log.2.gz of n1: it is compressed"));
        let long = after("", 4, |log| append(log, "1\n2\ncorrupt\n"));
        assert_eq!((long.0.len(), long.1.len()), (0, 1));
    }
}
