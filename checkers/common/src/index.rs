//! Index types: 32-bit indices that the compiler tells apart, built on the crate `index_vec`.

use std::fmt;
use std::marker::PhantomData;

use danso_vocab::{History, Op};
use index_vec::Idx;
#[doc(hidden)]
pub use index_vec::define_index_type;

/// Defines index types of 4 bytes for [`IndexVec`](index_vec::IndexVec). Their default is 0.
///
/// Only debug builds check that a `usize` fits: everything that checkers count is bounded by the
/// events or values of a history, which have 32-bit numbers.
#[macro_export]
macro_rules! index_types {
    ($($(#[$attribute:meta])* $visibility:vis struct $name:ident;)*) => {$(
        $crate::index::define_index_type! {
            $(#[$attribute])*
            $visibility struct $name = u32;
            MAX_INDEX = u32::MAX as usize;
            DEFAULT = $name::from_raw_unchecked(0);
            IMPL_RAW_CONVERSIONS = true;
            DISABLE_MAX_INDEX_CHECK = !cfg!(debug_assertions);
        }
    )*};
}

index_types! {
    /// The position of an operation in its history, by invocation.
    pub struct Row;
}

impl Row {
    /// The operation in this row of `history`.
    #[inline]
    pub fn op(self, history: &History) -> Op<'_> {
        history.row(self.index())
    }
}

impl From<Op<'_>> for Row {
    #[inline]
    fn from(op: Op<'_>) -> Row {
        Row::new(op.row())
    }
}

/// All indices below `count`, in ascending order.
pub fn indices<I: Idx>(count: usize) -> impl DoubleEndedIterator<Item = I> + Clone {
    (0..count).map(I::from_usize)
}

/// An `Option<I>` in 4 bytes instead of 8, for columns with one entry per operation. `u32::MAX`
/// stands for none, so unlike `None` it is *greater* than every index.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OptionIdx<I>(u32, PhantomData<I>);

impl<I: Idx> OptionIdx<I> {
    /// No index.
    pub const NONE: Self = OptionIdx(u32::MAX, PhantomData);

    /// The index, if there is one.
    #[inline]
    pub fn get(self) -> Option<I> {
        self.is_some().then(|| I::from_usize(self.0 as usize))
    }

    /// Whether there is an index.
    #[inline]
    pub fn is_some(self) -> bool {
        self.0 != u32::MAX
    }

    /// Whether there is no index.
    #[inline]
    pub fn is_none(self) -> bool {
        !self.is_some()
    }

    /// Stores an index, and returns the previous one.
    #[inline]
    pub fn replace(&mut self, index: I) -> Option<I> {
        std::mem::replace(self, index.into()).get()
    }

    /// Removes the index, and returns it.
    #[inline]
    pub fn take(&mut self) -> Option<I> {
        std::mem::take(self).get()
    }

    /// The index; stores the result of `make` first if there is none.
    #[inline]
    pub fn get_or_insert_with(&mut self, make: impl FnOnce() -> I) -> I {
        self.get().unwrap_or_else(|| {
            let index = make();
            *self = index.into();
            index
        })
    }
}

impl<I: Idx> Default for OptionIdx<I> {
    fn default() -> Self {
        Self::NONE
    }
}

impl<I: Idx> From<I> for OptionIdx<I> {
    #[inline]
    fn from(index: I) -> Self {
        debug_assert!(index.index() < u32::MAX as usize, "{index:?} is reserved for none");
        OptionIdx(index.index() as u32, PhantomData)
    }
}

impl<I: Idx> From<Option<I>> for OptionIdx<I> {
    #[inline]
    fn from(index: Option<I>) -> Self {
        index.map_or(Self::NONE, Self::from)
    }
}

impl<I: Idx> PartialEq<I> for OptionIdx<I> {
    #[inline]
    fn eq(&self, index: &I) -> bool {
        self.0 == Self::from(*index).0
    }
}

impl<I: Idx> fmt::Debug for OptionIdx<I> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.get().fmt(out)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_optional_index_has_four_bytes_and_none_is_greatest() {
        assert_eq!((size_of::<Row>(), size_of::<OptionIdx<Row>>()), (4, 4));
        let (first, last) = (Row::new(0), Row::from_raw(u32::MAX - 1));
        let mut slot = OptionIdx::NONE;
        assert_eq!(slot.get_or_insert_with(|| first), first);
        assert_eq!(slot.get_or_insert_with(|| last), first);
        assert_eq!(slot.replace(last), Some(first));
        assert!(slot == last && slot != first && slot.lt(&OptionIdx::NONE));
        assert_eq!((slot.take(), slot.take()), (Some(last), None));
    }
}
