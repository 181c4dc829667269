//! [`Row`]: one operation in numbers.

use danso_vocab::codec::ReadError;
use danso_vocab::{Marks, NodeId, Status};

/// No client, key, or reason.
pub(super) const NONE: u32 = u32::MAX;
/// The end of an operation that never ended.
pub(super) const OPEN: u64 = u64::MAX;

/// One operation. 48 bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Row {
    /// In ns once its file has been read.
    pub(super) start: u64,
    /// Its end, in the unit of `start`, or [`OPEN`].
    pub(super) end: u64,
    pub(super) client: u32,
    pub(super) f: u32,
    pub(super) key: u32,
    pub(super) arg: u32,
    /// The result of an `ok`, else the reason.
    pub(super) ret: u32,
    pub(super) line: u32,
    pub(super) node: u16,
    pub(super) status: Status,
    pub(super) marks: Marks,
}

impl Row {
    /// The node that received the request, if known.
    pub(super) fn node(&self) -> Option<NodeId> {
        Some(self.node).filter(|node| *node > 0).map(NodeId)
    }
}

/// A row without times and client.
pub(super) struct RecordBody {
    pub(super) f: u32,
    pub(super) key: u32,
    pub(super) arg: u32,
    pub(super) ret: u32,
    pub(super) status: Status,
}

/// An error in a row, found after all were read: the file, the line, and the reason.
#[derive(Debug)]
pub(super) struct LateError {
    pub(super) source: usize,
    pub(super) line: u32,
    pub(super) message: String,
}

impl LateError {
    pub(super) fn error(self) -> ReadError {
        ReadError { line: self.line as usize, column: 1, message: self.message }
    }
}
