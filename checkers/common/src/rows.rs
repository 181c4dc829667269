//! [`Rows`]: lists of different lengths in one allocation, in the compressed sparse row (CSR) layout.

use std::marker::PhantomData;
use std::ops::Range;

/// Rows of items `T`, indexed by `R`: an index type, or `u32`. Needs 4 bytes for each row in addition
/// to the items.
#[derive(Clone, Debug)]
pub struct Rows<T = u32, R = u32> {
    /// Where each row begins, and where the last one ends.
    starts: Vec<u32>,
    items: Vec<T>,
    index: PhantomData<R>,
}

/// The position of a row. The conversion cannot fail for 32-bit indices, and compiles to nothing.
fn position(row: impl TryInto<usize>) -> usize {
    row.try_into().unwrap_or(usize::MAX)
}

impl<T, R> Default for Rows<T, R> {
    /// No rows.
    fn default() -> Self {
        Rows { starts: vec![0], items: Vec::new(), index: PhantomData }
    }
}

impl<T: Copy + Default, R: Copy + TryInto<usize>> Rows<T, R> {
    /// Distributes items over `count` rows by counting sort, which keeps their order within a row.
    /// O(rows + items).
    pub fn new(count: usize, items: impl Iterator<Item = (R, T)> + Clone) -> Self {
        let mut starts = vec![0; count + 1];
        items.clone().for_each(|(row, _)| starts[position(row) + 1] += 1);
        for at in 0..count {
            starts[at + 1] += starts[at];
        }
        let (mut next, mut sorted) = (starts.clone(), vec![T::default(); starts[count] as usize]);
        for (row, item) in items {
            let slot = &mut next[position(row)];
            sorted[*slot as usize] = item;
            *slot += 1;
        }
        Rows { starts, items: sorted, index: PhantomData }
    }
}

#[expect(clippy::len_without_is_empty, reason = "no caller needs it")]
impl<T, R: Copy + TryInto<usize>> Rows<T, R> {
    /// Adds an item to the row that is not yet complete.
    pub fn push(&mut self, item: T) {
        self.items.push(item);
    }

    /// Completes a row.
    pub fn end(&mut self) {
        self.starts.push(self.items.len() as u32);
    }

    /// The number of complete rows.
    pub fn len(&self) -> usize {
        self.starts.len() - 1
    }

    /// The items of all rows.
    pub fn items(&self) -> &[T] {
        &self.items
    }

    /// The items of all rows.
    pub fn items_mut(&mut self) -> &mut [T] {
        &mut self.items
    }

    /// The items of all rows.
    pub fn into_items(self) -> Vec<T> {
        self.items
    }

    /// The positions of a row's items in [`Rows::items`].
    pub fn range(&self, row: R) -> Range<usize> {
        self.starts[position(row)] as usize..self.starts[position(row) + 1] as usize
    }

    /// The items of a row.
    pub fn of(&self, row: R) -> &[T] {
        &self.items[self.range(row)]
    }
}
