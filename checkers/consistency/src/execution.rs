//! [`Execution`]: operations on registers, with the write that each read shows.

use danso_checkers_common::index::{Row, indices};
use danso_linearizable::models::register::plain;
use danso_vocab::Value;
use index_vec::IndexVec;

use super::ids::{KeyIdx, OpIdx, ProcessIdx};

/// The origin of the value that an operation read: a write, or one of the constants. 4 bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Source(u32);

impl Source {
    /// The value before the first write.
    pub(super) const INITIAL: Source = Source(u32::MAX);
    /// The operation read nothing.
    pub(super) const NOTHING: Source = Source(u32::MAX - 1);
    /// A compare-and-set that cannot have taken effect, since no write left the value it expects.
    pub(super) const IMPOSSIBLE: Source = Source(u32::MAX - 2);

    /// The write, unless this is one of the constants.
    pub(super) fn write(self) -> Option<OpIdx> {
        (self.0 < Source::IMPOSSIBLE.0).then(|| OpIdx::from_raw(self.0))
    }
}

impl From<OpIdx> for Source {
    fn from(write: OpIdx) -> Source {
        Source(write.raw())
    }
}

/// An operation on a register. A compare-and-set reads and writes; an operation that had no effect
/// does neither.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Access {
    pub(super) row: Row,
    pub(super) process: ProcessIdx,
    pub(super) key: KeyIdx,
    pub(super) read_from: Source,
    /// The ranks of its invocation and its completion.
    pub(super) inv: u32,
    pub(super) res: u32,
    pub(super) writes: bool,
}

impl Access {
    pub(super) fn reads(&self) -> bool {
        self.read_from != Source::NOTHING
    }

    /// The operation that wrote what this one read, unless that is the initial value.
    pub(super) fn source(&self) -> Option<OpIdx> {
        self.read_from.write()
    }
}

/// Operations on registers, by invocation, with one reads-from relation.
#[derive(Clone, Debug)]
pub(super) struct Execution {
    pub(super) ops: IndexVec<OpIdx, Access>,
    /// The number of registers, and that of processes.
    pub(super) keys: usize,
    pub(super) processes: usize,
}

impl Execution {
    /// The operations with their indices.
    pub(super) fn iter(&self) -> impl Iterator<Item = (OpIdx, &Access)> + Clone {
        indices(self.ops.len()).zip(&self.ops)
    }
}

/// The values of a register that no operation names.
#[derive(Clone, Copy)]
pub(super) struct ImplicitValues<'v> {
    /// Before the first write.
    pub(super) initial: &'v Value,
    /// After it was deleted.
    pub(super) deleted: &'v Value,
}

/// What an operation does to a register.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum AccessKind {
    Read,
    Write,
    Cas,
    Delete,
    /// Registers have no operation of this name.
    Other,
}

impl AccessKind {
    /// The usual names of the operations.
    pub(super) const NAMES: &[&str] = &["write", "read", "cas", "delete"];

    pub(super) fn from_name(f: &str) -> AccessKind {
        match f {
            "read" | "get" => AccessKind::Read,
            "write" | "put" => AccessKind::Write,
            "cas" => AccessKind::Cas,
            "delete" => AccessKind::Delete,
            _ => AccessKind::Other,
        }
    }
}

/// Whether registers have an operation of this name.
pub(super) fn is_register_op(f: &str) -> bool {
    AccessKind::from_name(f) != AccessKind::Other
}

/// The value in the result of a read, without a version or the updates that the replica had received.
pub(super) fn read_value(ret: &Value) -> &Value {
    match ret.get("seen").and_then(|_| ret.get("value")) {
        Some(value) => value,
        None => plain(ret),
    }
}
