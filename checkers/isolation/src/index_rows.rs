//! [`IndexRows`]: one row of items for each index, in compressed sparse row format.

use std::iter::Copied;
use std::marker::PhantomData;
use std::ops::{Index, IndexMut, Range};

use danso_checkers_common::rows::Rows;
use index_vec::Idx;
use petgraph::visit::IntoNeighbors;

use crate::ids::{Indices, indices};
use crate::visit::dense_nodes;

/// [`Rows`] that are indexed by `I`. If the items are indices of the same type, they are the adjacency
/// lists of a directed graph, and petgraph's algorithms apply.
#[derive(Clone, Debug)]
pub(crate) struct IndexRows<I, T>(Rows<T>, PhantomData<I>);

impl<I, T> Default for IndexRows<I, T> {
    fn default() -> Self {
        IndexRows(Rows::default(), PhantomData)
    }
}

impl<I: Idx, T> IndexRows<I, T> {
    /// Puts each item into the row of its index. The items of a row keep their order.
    pub(crate) fn new(count: usize, items: impl Iterator<Item = (I, T)> + Clone) -> Self
    where
        T: Copy + Default,
    {
        IndexRows(Rows::new(count, items.map(|(row, item)| (raw(row), item))), PhantomData)
    }

    /// Adds an item to the row that is not yet complete.
    pub(crate) fn push(&mut self, item: T) {
        self.0.push(item);
    }

    /// Completes a row.
    pub(crate) fn end_row(&mut self) {
        self.0.end();
    }

    /// The number of complete rows.
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// The indices of the complete rows.
    pub(crate) fn indices(&self) -> Indices<I> {
        indices(self.len())
    }

    /// The items of all rows.
    pub(crate) fn items(&self) -> &[T] {
        self.0.items()
    }

    /// The items of all rows.
    pub(crate) fn items_mut(&mut self) -> &mut [T] {
        self.0.items_mut()
    }

    /// Where the items of a row are among [all](Self::items).
    pub(crate) fn range(&self, row: I) -> Range<usize> {
        self.0.range(raw(row))
    }
}

fn raw(row: impl Idx) -> u32 {
    row.index() as u32
}

impl<I: Idx, T> Index<I> for IndexRows<I, T> {
    type Output = [T];

    fn index(&self, row: I) -> &[T] {
        &self.items()[self.range(row)]
    }
}

impl<I: Idx, T> IndexMut<I> for IndexRows<I, T> {
    fn index_mut(&mut self, row: I) -> &mut [T] {
        let range = self.range(row);
        &mut self.items_mut()[range]
    }
}

dense_nodes!([I: Idx] IndexRows<I, I>, I, len);

impl<'g, I: Idx> IntoNeighbors for &'g IndexRows<I, I> {
    type Neighbors = Copied<std::slice::Iter<'g, I>>;

    fn neighbors(self, node: I) -> Self::Neighbors {
        self[node].iter().copied()
    }
}
