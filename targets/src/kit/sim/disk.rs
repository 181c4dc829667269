//! The disk of a simulated node: it keeps exactly the records that were persisted.

use serde::Serialize;
use serde::de::DeserializeOwned;
use tempfile::TempDir;

use super::super::journal::Journal;
use super::to_json;

/// A disk.
pub(super) enum Disk {
    /// Records as JSON.
    Memory(Vec<String>),
    /// The journal of real nodes, in a temporary directory.
    Files(TempDir, Option<Journal>),
}

impl Disk {
    pub(super) fn new(real: bool) -> Disk {
        match real {
            true => Disk::Files(tempfile::tempdir().expect("a directory"), None),
            false => Disk::Memory(Vec::new()),
        }
    }

    /// The records that a node finds at its start with this number.
    pub(super) fn open<R: Serialize + DeserializeOwned>(&mut self, start: u32) -> Vec<R> {
        match self {
            Disk::Memory(records) => {
                records.iter().map(|r| serde_json::from_str(r).expect("a record")).collect()
            }
            Disk::Files(dir, journal) => {
                let (opened, records) = Journal::open(dir.path(), false).expect("a journal");
                assert_eq!(opened.starts(), start);
                *journal = Some(opened);
                records
            }
        }
    }

    pub(super) fn append<R: Serialize>(&mut self, records: Vec<R>) {
        match self {
            Disk::Memory(kept) => kept.extend(records.iter().map(to_json)),
            Disk::Files(_, journal) => {
                journal.as_mut().expect("it is open").append(records).expect("a write");
            }
        }
    }

    /// Replaces all records: compaction.
    pub(super) fn replace<R: Serialize>(&mut self, records: Vec<R>) {
        match self {
            Disk::Memory(kept) => *kept = records.iter().map(to_json).collect(),
            Disk::Files(_, journal) => {
                journal.as_mut().expect("it is open").replace(records).expect("a write");
            }
        }
    }
}
