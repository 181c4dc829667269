//! What a [`History`](super::History) stores of one operation.
//!
//! There are two tables, because most algorithms need only the first. They read the operations of
//! one object at a time, which are far from each other: with a table for each field, every field of
//! every operation would be a cache miss of its own.

use super::{History, Marks, NONE, Status};

/// What happened, and in which order.
#[derive(Clone, Copy, Debug)]
pub(super) struct Row {
    pub(super) inv_rank: u32,
    pub(super) res_rank: u32,
    pub(super) process: u32,
    pub(super) key: u32,
    pub(super) arg: u32,
    /// Value id of an `ok`'s result, reason id of a `fail` or `info`.
    pub(super) ret: u32,
    /// 0 if it is not known.
    pub(super) node: u16,
    pub(super) f: u16,
    pub(super) status: Status,
    pub(super) marks: Marks,
}

/// The numbers and timestamps of its invocation and its completion.
#[derive(Clone, Copy, Debug)]
pub(super) struct Events {
    pub(super) inv_time: u64,
    pub(super) res_time: u64,
    pub(super) inv_index: u32,
    pub(super) res_index: u32,
}

impl Row {
    /// An operation that has not ended, without a rank.
    pub(super) fn open(process: u32, node: u16, f: u16, key: u32, arg: u32) -> Row {
        let (inv_rank, res_rank) = (History::NEVER, History::NEVER);
        let (status, marks) = (Status::Info, Marks::NONE);
        Row { inv_rank, res_rank, process, key, arg, ret: NONE, node, f, status, marks }
    }
}

impl Events {
    /// Only an invocation.
    pub(super) fn open(inv_index: u32, inv_time: u64) -> Events {
        Events { inv_time, res_time: u64::MAX, inv_index, res_index: NONE }
    }
}
