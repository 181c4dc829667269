//! Stable sorts that are compiled less often than those of the standard library.

use std::cmp::Ordering;

/// Stable sorts of slices. All panic if there are more than 2³² items.
pub trait SortOn<T> {
    /// As `sort_by_key`, compiled once for each type of key. Unless the items are sorted already, it
    /// stores the key of each.
    fn sort_on<K: Ord>(&mut self, key: impl Fn(&T) -> K);

    /// As `sort_by`, compiled only once. Each comparison is a call through a pointer, so use it for
    /// lists that do not grow with the history.
    fn sort_dyn_by(&mut self, compare: impl Fn(&T, &T) -> Ordering);

    /// As `sort_by_key`, with [`SortOn::sort_dyn_by`].
    fn sort_dyn_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.sort_dyn_by(|a, b| key(a).cmp(&key(b)));
    }

    /// As `sort`, with [`SortOn::sort_dyn_by`].
    fn sort_dyn(&mut self)
    where
        T: Ord,
    {
        self.sort_dyn_by(T::cmp);
    }
}

impl<T> SortOn<T> for [T] {
    fn sort_on<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        if self.is_sorted_by_key(&key) {
            return;
        }
        let order = sorted(self.iter().map(key).zip(0..).collect());
        permute(self, order);
    }

    fn sort_dyn_by(&mut self, compare: impl Fn(&T, &T) -> Ordering) {
        let order = sorted_dyn(self.len(), &|a, b| compare(&self[a], &self[b]));
        permute(self, order);
    }
}

/// The positions in the order of their keys.
#[inline(never)]
fn sorted<K: Ord>(mut keys: Vec<(K, u32)>) -> Vec<u32> {
    keys.sort_unstable();
    keys.into_iter().map(|(_, at)| at).collect()
}

/// The positions below `len` in the order that `compare` gives them.
fn sorted_dyn(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<u32> {
    let len = u32::try_from(len).expect("at most 2³² items are sorted");
    let mut order: Vec<u32> = (0..len).collect();
    order.sort_by(|a, b| compare(*a as usize, *b as usize));
    order
}

/// Moves the item at `order[i]` to `i`.
fn permute<T>(items: &mut [T], mut order: Vec<u32>) {
    // Follows each cycle of the permutation; an item that is in its place points to itself.
    for start in 0..order.len() {
        let mut at = start;
        loop {
            let from = std::mem::replace(&mut order[at], at as u32) as usize;
            if from == start || from == at {
                break;
            }
            items.swap(at, from);
            at = from;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Rng;

    #[test]
    fn results_are_those_of_the_standard_library() {
        let mut rng = Rng::new(1);
        for len in 0..200 {
            let keys = 1 + rng.below(50);
            let items: Vec<(u64, u32)> = (0..len).map(|at| (rng.below(keys), len - at)).collect();
            let after = |sort: fn(&mut [(u64, u32)])| {
                let mut items = items.clone();
                sort(&mut items);
                items
            };
            let stable = after(|items| items.sort_by_key(|(key, _)| *key));
            assert_eq!(after(|items| items.sort_on(|(key, _)| *key)), stable);
            assert_eq!(after(|items| items.sort_dyn_by_key(|(key, _)| *key)), stable);
            assert_eq!(after(<[_]>::sort_dyn), after(<[_]>::sort_unstable));
        }
    }
}
