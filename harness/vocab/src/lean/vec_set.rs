//! [`VecSet`]: a sorted list, with the methods of a `BTreeSet`. The limits are those of
//! [`VecMap`](super::VecMap).

use std::borrow::Borrow;
use std::{fmt, slice, vec};

/// A set of few items, in their order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct VecSet<T>(Vec<T>);

impl<T> VecSet<T> {
    pub const fn new() -> VecSet<T> {
        VecSet(Vec::new())
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    pub fn retain(&mut self, keep: impl FnMut(&T) -> bool) {
        self.0.retain(keep);
    }

    pub fn first(&self) -> Option<&T> {
        self.0.first()
    }

    pub fn iter(&self) -> slice::Iter<'_, T> {
        self.0.iter()
    }
}

impl<T: Ord> VecSet<T> {
    /// The place of an item, or the one where it belongs.
    fn place<Q: Ord + ?Sized>(&self, item: &Q) -> Result<usize, usize>
    where
        T: Borrow<Q>,
    {
        self.0.binary_search_by(|other| other.borrow().cmp(item))
    }

    pub fn contains<Q: Ord + ?Sized>(&self, item: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.place(item).is_ok()
    }

    /// Returns whether the item is new.
    pub fn insert(&mut self, item: T) -> bool {
        self.place(&item).map_err(|at| self.0.insert(at, item)).is_err()
    }

    /// Returns whether the item was there.
    pub fn remove<Q: Ord + ?Sized>(&mut self, item: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.place(item).map(|at| self.0.remove(at)).is_ok()
    }
}

impl<T> Default for VecSet<T> {
    fn default() -> VecSet<T> {
        VecSet::new()
    }
}

impl<T: fmt::Debug> fmt::Debug for VecSet<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_set().entries(self).finish()
    }
}

impl<'s, T> IntoIterator for &'s VecSet<T> {
    type Item = &'s T;
    type IntoIter = slice::Iter<'s, T>;

    fn into_iter(self) -> slice::Iter<'s, T> {
        self.0.iter()
    }
}

impl<T> IntoIterator for VecSet<T> {
    type Item = T;
    type IntoIter = vec::IntoIter<T>;

    fn into_iter(self) -> vec::IntoIter<T> {
        self.0.into_iter()
    }
}

impl<T: Ord> Extend<T> for VecSet<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, items: I) {
        for item in items {
            self.insert(item);
        }
    }
}

impl<T: Ord> FromIterator<T> for VecSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> VecSet<T> {
        let mut set = VecSet::new();
        set.extend(items);
        set
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::Rng;

    #[test]
    fn it_is_a_btree_set() {
        let mut rng = Rng::new(1);
        let (mut set, mut same) = (VecSet::new(), BTreeSet::new());
        for _ in 0..20_000 {
            let item = rng.below(40);
            assert_eq!(set.contains(&item), same.contains(&item));
            if rng.below(2) == 0 {
                assert_eq!(set.insert(item), same.insert(item));
            } else {
                assert_eq!(set.remove(&item), same.remove(&item));
            }
            assert!(set.iter().eq(&same));
            assert_eq!((set.len(), set.first()), (same.len(), same.first()));
        }
        assert_eq!(format!("{set:?}"), format!("{same:?}"));
        assert_eq!(same.iter().rev().chain(&same).copied().collect::<VecSet<_>>(), set);
    }
}
