//! [`Member`]: a node as its target sees it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use danso_record::{fatal, inert, stack};
use danso_sandbox::network::{Network, Party};
use danso_vocab::{NodeId, Value};

/// A member of a cluster, as passed to its target.
#[derive(Clone)]
pub struct Member {
    /// Its name.
    pub id: NodeId,
    /// All members' names.
    pub all: Vec<NodeId>,
    /// Its own data directory, kept across restarts.
    pub data: PathBuf,
    /// A directory for its configuration, which faults of its disk do not affect.
    pub conf: PathBuf,
    /// Its output.
    pub printed: Printed,
    /// Its seed, for its own random choices.
    pub seed: u64,
    /// The danso binary itself, for bundled nodes.
    pub exe: PathBuf,
    /// The target's options.
    pub options: Arc<BTreeMap<String, Value>>,
    /// Whether danso reads the assertions that it reports.
    #[doc(hidden)]
    pub reports_assertions: bool,
    /// The network it belongs to.
    pub network: Arc<dyn Network>,
}

impl Member {
    /// The address it listens on for `port`.
    pub fn listen(&self, port: u16) -> SocketAddr {
        self.network.listen(self.id, port)
    }

    /// The address at which it reaches `port` of its peer `to`.
    pub fn peer(&self, to: NodeId, port: u16) -> SocketAddr {
        self.network.address(Party::Node(self.id), to, port)
    }

    /// The address at which `from` reaches its `port`.
    pub fn reached_from(&self, from: Party, port: u16) -> SocketAddr {
        self.network.address(from, self.id, port)
    }
}

/// What a node has printed since its last start.
#[derive(Clone, Debug, Default)]
pub struct Printed {
    folder: PathBuf,
    /// The offset in each of [`OUTPUTS`] where the output of the last start begins, in bytes.
    from: Arc<[AtomicU64; 2]>,
}

/// The files of a node's output, in the folder of its logs.
const OUTPUTS: [&str; 2] = ["stdout.log", "stderr.log"];
/// How much of each file is searched, in bytes.
const MAX_SEARCH_BYTES: u64 = 1 << 20;
/// How many of the last lines of each file an error shows, and how many bytes at most.
const LAST_LINES: usize = 10;
const LAST_BYTES: u64 = 4 << 10;
/// How much of the end of each file is searched for an exception, in bytes.
const EXCEPTION_BYTES: u64 = 64 << 10;
const MAX_FATAL_CHARS: usize = 300;

impl Printed {
    /// The output of a node whose logs are in `folder`.
    pub fn new(folder: PathBuf) -> Printed {
        Printed { folder, from: Arc::default() }
    }

    /// Records where the output of the next start begins. Called just before that start.
    pub(crate) fn mark(&self) {
        for (name, from) in OUTPUTS.iter().zip(self.from.iter()) {
            let length = std::fs::metadata(self.folder.join(name)).map_or(0, |m| m.len());
            from.store(length, Ordering::Relaxed);
        }
    }

    /// The name of each output, and at most its last `limit` bytes since the last start.
    fn ends(&self, limit: u64) -> impl DoubleEndedIterator<Item = (&'static str, String)> {
        OUTPUTS.iter().zip(self.from.iter()).map(move |(name, from)| {
            let read = || -> std::io::Result<Vec<u8>> {
                let mut file = File::open(self.folder.join(name))?;
                let start = file.metadata()?.len().saturating_sub(limit);
                file.seek(SeekFrom::Start(start.max(from.load(Ordering::Relaxed))))?;
                let mut bytes = Vec::new();
                file.take(limit).read_to_end(&mut bytes)?;
                Ok(bytes)
            };
            // A node that danso does not start has no such file.
            let bytes = read().unwrap_or_default();
            (name.trim_end_matches(".log"), String::from_utf8_lossy(&bytes).into_owned())
        })
    }

    /// The last lines of both outputs since the last start, each after the name of its output.
    pub(crate) fn last_lines(&self) -> Vec<String> {
        let mut last = Vec::new();
        for (output, text) in self.ends(LAST_BYTES) {
            let lines: Vec<_> = text.lines().filter(|line| !line.trim().is_empty()).collect();
            let lines = &lines[lines.len().saturating_sub(LAST_LINES)..];
            last.extend(lines.iter().map(|line| format!("{output}: {line}")));
        }
        last
    }

    /// The first fatal line since the last start: that of standard error, or else of standard output.
    pub(crate) fn fatal_line(&self) -> Option<String> {
        let first = |(_, text): (&str, String)| fatal::first(&Vec::from_iter(text.lines()));
        let (_, line) = self.ends(MAX_SEARCH_BYTES).rev().find_map(first)?;
        Some(inert::brief(line, MAX_FATAL_CHARS))
    }

    /// The last exception since the last start: that of standard error, or else of standard output.
    pub(crate) fn last_exception(&self) -> Option<String> {
        let last = |(_, text): (&str, String)| stack::last_exception(&Vec::from_iter(text.lines()));
        let (line, _) = self.ends(EXCEPTION_BYTES).rev().find_map(last)?;
        Some(line)
    }

    /// Whether `text` occurs in the first mebibyte of either output since the last start.
    pub fn says(&self, text: &str) -> bool {
        OUTPUTS.iter().zip(self.from.iter()).any(|(name, from)| {
            let read = || -> std::io::Result<Vec<u8>> {
                let mut file = File::open(self.folder.join(name))?;
                file.seek(SeekFrom::Start(from.load(Ordering::Relaxed)))?;
                let mut bytes = Vec::new();
                file.take(MAX_SEARCH_BYTES).read_to_end(&mut bytes)?;
                Ok(bytes)
            };
            // The file may not exist yet: then the node has printed nothing.
            read().is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(text))
        })
    }
}
