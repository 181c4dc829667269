//! [`Member`]: a node as its target sees it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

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

    /// The last lines of both outputs since the last start, each after the name of its output.
    pub(crate) fn last_lines(&self) -> Vec<String> {
        let mut last = Vec::new();
        for (name, from) in OUTPUTS.iter().zip(self.from.iter()) {
            let read = || -> std::io::Result<Vec<u8>> {
                let mut file = File::open(self.folder.join(name))?;
                let start = file.metadata()?.len().saturating_sub(LAST_BYTES);
                file.seek(SeekFrom::Start(start.max(from.load(Ordering::Relaxed))))?;
                let mut bytes = Vec::new();
                file.take(LAST_BYTES).read_to_end(&mut bytes)?;
                Ok(bytes)
            };
            // A node that danso does not start has no such file.
            let bytes = read().unwrap_or_default();
            let text = String::from_utf8_lossy(&bytes);
            let lines: Vec<_> = text.lines().filter(|line| !line.trim().is_empty()).collect();
            let lines = &lines[lines.len().saturating_sub(LAST_LINES)..];
            let output = name.trim_end_matches(".log");
            last.extend(lines.iter().map(|line| format!("{output}: {line}")));
        }
        last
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
