//! Sorting and collecting without a copy of the sorting algorithm for every call.
//!
//! The standard library compiles its sort once for each closure, and `collect` into a `BTreeMap` or
//! `BTreeSet` contains one for each type of iterator. Two hundred copies are a large part of the time
//! that danso takes to build. Where a sort is the main work of a check, the standard one is used.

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

/// A stable sort that is compiled once for each type of key.
pub trait SortOn<T> {
    /// As `sort_by_key`. Unless the items are sorted already, it stores the key of each.
    ///
    /// # Panics
    /// If there are more than 2³² items.
    fn sort_on<K: Ord>(&mut self, key: impl Fn(&T) -> K);
}

impl<T> SortOn<T> for [T] {
    fn sort_on<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        if self.is_sorted_by_key(&key) {
            return;
        }
        let mut order = sorted(self.iter().map(key).zip(0..).collect());
        // Follows each cycle of the permutation; an item that is in its place points to itself.
        for start in 0..order.len() {
            let mut at = start;
            loop {
                let from = std::mem::replace(&mut order[at], at as u32) as usize;
                if from == start || from == at {
                    break;
                }
                self.swap(at, from);
                at = from;
            }
        }
    }
}

/// The positions in the order of their keys.
#[inline(never)]
fn sorted<K: Ord>(mut keys: Vec<(K, u32)>) -> Vec<u32> {
    keys.sort_unstable();
    keys.into_iter().map(|(_, at)| at).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::Rng;

    #[test]
    fn results_are_those_of_the_standard_library() {
        let mut rng = Rng::new(1);
        for len in 0..200 {
            let keys = 1 + rng.below(50);
            let items: Vec<(u64, u32)> = (0..len).map(|at| (rng.below(keys), at)).collect();
            let (mut ours, mut standard) = (items.clone(), items.clone());
            ours.sort_on(|(key, _)| *key);
            standard.sort_by_key(|(key, _)| *key);
            assert_eq!(ours, standard);
            assert_eq!(items.clone().into_tree::<BTreeMap<_, _>>(), items.into_iter().collect());
        }
        assert_eq!([Ok::<_, u8>(2), Ok(1)].try_into_tree(), Ok(BTreeSet::from([1, 2])));
        assert_eq!([Ok(2), Err(7), Err(8)].try_into_tree::<BTreeSet<u8>, _, _>(), Err(7));
    }
}
