//! [`Rows`]: items in rows of different lengths, one row after the other in memory.

use std::ops::Range;

/// See the [module](self).
#[derive(Clone, Debug)]
pub struct Rows<T = u32> {
    /// Where each row begins, and where the last one ends.
    starts: Vec<u32>,
    items: Vec<T>,
}

impl<T> Default for Rows<T> {
    /// No rows.
    fn default() -> Self {
        Rows { starts: vec![0], items: Vec::new() }
    }
}

impl<T: Copy + Default> Rows<T> {
    /// Puts each item into the row with its number, in their order.
    pub fn new(count: usize, items: impl Iterator<Item = (u32, T)> + Clone) -> Rows<T> {
        let mut starts = vec![0; count + 1];
        items.clone().for_each(|(row, _)| starts[row as usize + 1] += 1);
        for at in 0..count {
            starts[at + 1] += starts[at];
        }
        let (mut next, mut sorted) = (starts.clone(), vec![T::default(); starts[count] as usize]);
        for (row, item) in items {
            let place = &mut next[row as usize];
            sorted[*place as usize] = item;
            *place += 1;
        }
        Rows { starts, items: sorted }
    }
}

#[expect(clippy::len_without_is_empty, reason = "nothing asks for it")]
impl<T> Rows<T> {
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

    /// Where the items of a row are among all.
    pub fn range(&self, row: u32) -> Range<usize> {
        self.starts[row as usize] as usize..self.starts[row as usize + 1] as usize
    }

    /// The items of a row.
    pub fn of(&self, row: u32) -> &[T] {
        &self.items[self.range(row)]
    }

    /// The items of a row.
    pub fn of_mut(&mut self, row: u32) -> &mut [T] {
        let range = self.range(row);
        &mut self.items[range]
    }
}
