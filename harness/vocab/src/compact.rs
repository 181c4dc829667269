//! Sorts slices and fills B-trees with little generated code.
//!
//! The standard library compiles its whole sort, about 13 kB without optimization, for each type of
//! element and each closure. Collecting into a B-tree also sorts, with a copy for each type of
//! iterator. The sorts of this module share their code, and its B-trees are filled by insertion.
//!
//! | in place of | write |
//! | --- | --- |
//! | `sort`, `sort_unstable`, `sort_by`, `sort_by_key` | the methods of [`CompactSort`] |
//! | `collect` into a B-tree | the methods of [`CompactCollect`] |
//! | `from` and `from_iter` of a B-tree | [`btree_map`], [`btree_set`] |
//!
//! Except for [`CompactSort::sort_by_u32`], they can be several times slower on long inputs. Use the
//! standard library for all operations of a history, in searches, and for each packet.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// Slices up to this length are sorted by insertion, which does not allocate.
const MAX_INSERTION_SORT: usize = 12;

/// Stable sorts that share their code among all types.
pub trait CompactSort<T> {
    /// As [`slice::sort_by`].
    fn compact_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// As [`slice::sort`].
    fn compact_sort(&mut self)
    where
        T: Ord,
    {
        self.compact_sort_by(T::cmp);
    }

    /// As [`slice::sort_by_key`].
    fn compact_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.compact_sort_by(|a, b| key(a).cmp(&key(b)));
    }

    /// As [`slice::sort_by_key`], for a key of 32 bits that is looked up, such as the rank of an
    /// operation. It is meant for long slices, and needs a copy of the slice and 8 bytes per item.
    ///
    /// # Panics
    /// If the slice has more than `u32::MAX` items.
    fn sort_by_u32<K: Into<u32>>(&mut self, key: impl FnMut(&T) -> K)
    where
        T: Copy;
}

impl<T> CompactSort<T> for [T] {
    fn compact_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        if self.len() <= MAX_INSERTION_SORT {
            return insertion_sort(self, compare);
        }
        let order = sorted_indices(self.len(), &mut |a, b| compare(&self[a], &self[b]));
        permute(order, &mut |a, b| self.swap(a, b));
    }

    fn sort_by_u32<K: Into<u32>>(&mut self, mut key: impl FnMut(&T) -> K)
    where
        T: Copy,
    {
        let mut key = |item: &T| -> u32 { key(item).into() };
        if self.len() <= MAX_INSERTION_SORT {
            return insertion_sort(self, |a, b| key(a).cmp(&key(b)));
        }
        if self.is_sorted_by_key(&mut key) {
            return;
        }
        let mut keys = Vec::with_capacity(self.len());
        for item in &*self {
            keys.push(u64::from(key(item)));
        }
        let unsorted = self.to_vec();
        for (to, from) in indices_by_key(keys).enumerate() {
            self[to] = unsorted[from];
        }
    }
}

fn insertion_sort<T>(items: &mut [T], mut compare: impl FnMut(&T, &T) -> Ordering) {
    for mut at in 1..items.len() {
        while at > 0 && compare(&items[at], &items[at - 1]).is_lt() {
            items.swap(at, at - 1);
            at -= 1;
        }
    }
}

/// The indices below `len`, in stable order.
fn sorted_indices(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut indices = Vec::from_iter(0..len);
    indices.sort_by(|a, b| compare(*a, *b));
    indices
}

/// The indices of `keys`, which fit in 32 bits, in stable order.
fn indices_by_key(mut keys: Vec<u64>) -> impl Iterator<Item = usize> {
    let len = u32::try_from(keys.len()).expect("a history has fewer than 2^32 events");
    // The index in the lower half breaks ties.
    for (key, index) in keys.iter_mut().zip(0..len) {
        *key = *key << 32 | u64::from(index);
    }
    keys.sort_unstable();
    keys.into_iter().map(|key| key as u32 as usize)
}

/// Moves the item at `order[i]` to `i`, one cycle of the permutation at a time.
fn permute(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..order.len() {
        let mut to = start;
        loop {
            let from = std::mem::replace(&mut order[to], to);
            if from == start {
                break;
            }
            swap(to, from);
            to = from;
        }
    }
}

/// As `BTreeMap::from_iter`: a repeated key gets its last value.
///
/// Of keys that are equal but not identical, such as the paths `a` and `a/`, it keeps the first.
pub fn btree_map<K: Ord, V>(entries: impl IntoIterator<Item = (K, V)>) -> BTreeMap<K, V> {
    let mut map = BTreeMap::new();
    for (key, value) in entries {
        map.insert(key, value);
    }
    map
}

/// As `BTreeSet::from_iter`. Of items that are equal but not identical, it keeps the first.
pub fn btree_set<T: Ord>(items: impl IntoIterator<Item = T>) -> BTreeSet<T> {
    let mut set = BTreeSet::new();
    for item in items {
        set.insert(item);
    }
    set
}

/// Collects into B-trees by insertion.
pub trait CompactCollect: Iterator + Sized {
    /// See [`btree_map`].
    fn collect_map<K: Ord, V>(self) -> BTreeMap<K, V>
    where
        Self: Iterator<Item = (K, V)>,
    {
        btree_map(self)
    }

    /// See [`btree_set`].
    fn collect_set(self) -> BTreeSet<Self::Item>
    where
        Self::Item: Ord,
    {
        btree_set(self)
    }

    /// As [`CompactCollect::collect_map`], for entries that can fail.
    ///
    /// # Errors
    /// The first error, after which no entry is read.
    fn try_collect_map<K: Ord, V, E>(self) -> Result<BTreeMap<K, V>, E>
    where
        Self: Iterator<Item = Result<(K, V), E>>,
    {
        let mut map = BTreeMap::new();
        for entry in self {
            let (key, value) = entry?;
            map.insert(key, value);
        }
        Ok(map)
    }
}

impl<I: Iterator> CompactCollect for I {}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Entries with many equal keys, on both sides of [`MAX_INSERTION_SORT`].
    fn entries() -> impl Strategy<Value = Vec<(u32, u8)>> {
        let key = prop_oneof![0..4u32, Just(u32::MAX), any::<u32>()];
        proptest::collection::vec((key, any::<u8>()), 0..5 * MAX_INSERTION_SORT)
    }

    proptest! {
        #[test]
        fn sorts_agree_with_the_stable_sort(entries in entries()) {
            let after = |sort: fn(&mut [(u32, u8)])| {
                let mut sorted = entries.clone();
                sort(&mut sorted);
                sorted
            };
            prop_assert_eq!(after(|all| all.compact_sort()), after(|all| all.sort()));
            let by_key = after(|all| all.sort_by_key(|entry| entry.0));
            prop_assert_eq!(&after(|all| all.compact_sort_by_key(|entry| entry.0)), &by_key);
            prop_assert_eq!(&after(|all| all.sort_by_u32(|entry| entry.0)), &by_key);
            prop_assert_eq!(&after(|all| all.sort_by_u32(|_| 0u32)), &entries);
        }

        #[test]
        fn trees_agree_with_collect(entries in entries()) {
            let all = || entries.iter().copied();
            prop_assert_eq!(all().collect_map(), BTreeMap::from_iter(all()));
            prop_assert_eq!(all().collect_set(), BTreeSet::from_iter(all()));
            let checked = all().map(Ok::<_, ()>).try_collect_map();
            prop_assert_eq!(checked, Ok(BTreeMap::from_iter(all())));
        }
    }

    #[test]
    fn collecting_stops_at_the_first_error() {
        let mut entries = [Ok((1, 1)), Err("first"), Err("second")].into_iter();
        assert_eq!(entries.by_ref().try_collect_map(), Err("first"));
        assert_eq!(entries.next(), Some(Err("second")));
    }
}
