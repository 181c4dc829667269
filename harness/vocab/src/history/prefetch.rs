//! Asks the processor for operations before they are needed.
//!
//! In a long history the operations of one object are far from each other. Waiting for each in turn
//! takes longer than checking it.

use super::{History, Op};

/// The number of operations that are requested in advance.
const PREFETCH_DISTANCE: usize = 16;

impl History {
    /// The operations in these rows, which are `u32`s or typed indices. Faster than [`History::row`]
    /// if the rows are far apart.
    ///
    /// # Panics
    /// If a row is not below [`History::len`].
    #[inline]
    pub fn ops_in<R: Copy + TryInto<usize>>(
        &self,
        rows: &[R],
    ) -> impl ExactSizeIterator<Item = Op<'_>> + Clone {
        let index = |row: &R| (*row).try_into().unwrap_or(usize::MAX);
        rows.iter().enumerate().map(move |(at, row)| {
            if let Some(later) =
                rows.get(at + PREFETCH_DISTANCE).and_then(|row| self.rows.get(index(row)))
            {
                // A row may lie in two cache lines.
                let first = std::ptr::from_ref(later).cast::<i8>();
                prefetch(first);
                prefetch(first.wrapping_add(size_of_val(later) - 1));
            }
            self.row(index(row))
        })
    }
}

#[cfg(target_arch = "x86_64")]
#[inline]
fn prefetch(address: *const i8) {
    use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
    // SAFETY: every x86-64 processor has the instruction, and it accepts any address.
    unsafe { _mm_prefetch::<_MM_HINT_T0>(address) }
}

#[cfg(not(target_arch = "x86_64"))]
#[inline]
fn prefetch(_: *const i8) {}
