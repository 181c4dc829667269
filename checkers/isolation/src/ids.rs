//! Index types. Each has four bytes, and indexes only the tables that are declared for it.

use std::fmt;
use std::marker::PhantomData;
use std::ops::Range;

use danso_checkers_common::index_types;
use danso_vocab::{History, Op, OpId};
use index_vec::{Idx, IndexVec, index_vec};

index_types! {
    /// A transaction, numbered in order of invocation: a node of the dependency graph.
    pub struct TxnId;
}

impl TxnId {
    /// The imaginary transaction that wrote the initial version of every key. No table has a row for
    /// it.
    pub const INITIAL: TxnId = TxnId::from_raw_unchecked(u32::MAX);
}

index_types! {
    /// A key: a list, a register or a row.
    pub struct KeyId;
}

index_types! {
    /// A value of a register or row, or an element of a list.
    pub(crate) struct ValueId;
}

impl ValueId {
    /// The value of a register before the first write. No table has a row for it.
    pub(crate) const INITIAL: ValueId = ValueId::from_raw_unchecked(u32::MAX);
}

index_types! {
    /// A version: what one committed transaction wrote to one key.
    pub struct VersionId;
}

index_types! {
    /// The position of an item in a list or in a total order.
    pub(crate) struct Position;
}

impl Position {
    /// The position of an item that is not in the list; greater than all others.
    pub(crate) const ABSENT: Position = Position::from_raw_unchecked(u32::MAX);
}

index_types! {
    /// The rank of an invocation or a completion in real-time order.
    pub(crate) struct Rank;
}

impl Rank {
    /// No rank is smaller.
    pub(crate) const FIRST: Rank = Rank::from_raw_unchecked(0);
    /// The completion of a transaction whose outcome is unknown.
    pub(crate) const NEVER: Rank = Rank::from_raw_unchecked(History::NEVER);
}

const _: () = assert!(History::NEVER == u32::MAX, "no rank is greater");

/// The interval of real time in which a transaction took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    pub(crate) inv: Rank,
    pub(crate) res: Rank,
}

impl Span {
    /// Concurrent with everything.
    pub(crate) const UNBOUNDED: Span = Span { inv: Rank::FIRST, res: Rank::NEVER };

    /// From the ranks of an invocation and of its completion, which may be [`History::NEVER`].
    pub fn new(inv: u32, res: u32) -> Span {
        Span { inv: Rank::from_raw(inv), res: Rank::from_raw(res) }
    }
}

impl From<Op<'_>> for Span {
    fn from(op: Op<'_>) -> Span {
        Span::new(op.inv_rank(), op.res_rank())
    }
}

/// The name of a transaction in explanations: `T5` is operation `#5` of the history.
#[derive(Clone, Copy)]
pub(crate) struct TxnName(OpId);

impl From<Op<'_>> for TxnName {
    fn from(op: Op<'_>) -> TxnName {
        TxnName(op.id())
    }
}

impl fmt::Display for TxnName {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "T{}", self.0.0)
    }
}

/// The first `count` indices of a type, in ascending order.
pub(crate) fn indices<I: Idx>(count: usize) -> Indices<I> {
    Indices(0..count, PhantomData)
}

/// The position of each index in a permutation of the first ones.
pub(crate) fn positions<I: Idx>(order: &[I]) -> IndexVec<I, Position> {
    let mut positions = index_vec![Position::ABSENT; order.len()];
    order.iter().zip(indices(order.len())).for_each(|(index, at)| positions[*index] = at);
    positions
}

/// The iterator of [`indices`].
#[derive(Clone)]
pub(crate) struct Indices<I>(Range<usize>, PhantomData<I>);

impl<I: Idx> Iterator for Indices<I> {
    type Item = I;

    fn next(&mut self) -> Option<I> {
        self.0.next().map(I::from_usize)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.0.size_hint()
    }
}
