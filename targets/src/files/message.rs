//! The messages between nodes, and what they keep on disk.

use serde::{Deserialize, Serialize};

use crate::raft::encoded::Encoded;
use crate::raft::node::{Envelope, RecordOf};

/// Identifies a block: its file, the generation of the write, and its place in the file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct BlockId(pub(super) String, pub(super) u64, pub(super) usize);

/// A message between nodes.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Message {
    /// From replica to replica of the name table.
    Names(Envelope<Encoded>),
    /// Stores a block, for the write with this number.
    Store { number: u64, block: BlockId, records: Vec<i64> },
    /// The block is on disk.
    Stored { number: u64, place: usize },
    /// Requests a block, for the read with this number.
    Fetch { number: u64, block: BlockId },
    /// The block, from a node that has it.
    Found { number: u64, place: usize, records: Vec<i64> },
}

/// What must survive a restart.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Record {
    Names(RecordOf<Encoded>),
    Block(BlockId, Vec<i64>),
}
