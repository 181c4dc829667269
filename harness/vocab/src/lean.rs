//! Maps, sets and sorts that take less time to compile than those of the standard library.
//!
//! The standard library compiles its sort once for each closure, its B-tree once for each type of
//! item, and `collect` into a `BTreeMap` or `BTreeSet` contains a sort for each type of iterator.
//! Hundreds of copies are a large part of the time that danso takes to build. Where a sort or a map
//! is the main work of a check, the standard one is used.

mod sort;
mod vec_map;
mod vec_set;

pub use sort::SortOn;
pub use vec_map::{Each, Entry, Pairs, PairsMut, VecMap};
pub use vec_set::VecSet;

/// Builds a `BTreeMap` or a `BTreeSet` by inserting one item after the other.
pub trait IntoTree: IntoIterator + Sized {
    /// As `collect`.
    fn into_tree<C: Default + Extend<Self::Item>>(self) -> C {
        let mut tree = C::default();
        tree.extend(self);
        tree
    }

    /// As `collect` into a `Result`.
    ///
    /// # Errors
    /// The first one among the items.
    fn try_into_tree<C: Default + Extend<T>, T, E>(self) -> Result<C, E>
    where
        Self: IntoIterator<Item = Result<T, E>>,
    {
        let mut tree = C::default();
        for item in self {
            tree.extend([item?]);
        }
        Ok(tree)
    }
}

impl<I: IntoIterator> IntoTree for I {}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;

    #[test]
    fn results_are_those_of_collect() {
        let pairs = [(2, 'a'), (1, 'b'), (2, 'c')];
        assert_eq!(pairs.into_tree::<BTreeMap<_, _>>(), pairs.into_iter().collect());
        assert_eq!([Ok::<_, u8>(2), Ok(1)].try_into_tree(), Ok(BTreeSet::from([1, 2])));
        assert_eq!([Ok(2), Err(7), Err(8)].try_into_tree::<BTreeSet<u8>, _, _>(), Err(7));
    }
}
