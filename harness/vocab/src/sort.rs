//! A stable sort for long slices whose keys are looked up, such as the ranks of operations.

/// Shorter slices are not worth an allocation.
const MIN_CACHED: usize = 13;

/// Sorts by a key of 32 bits, which is looked up once for each item.
pub trait SortByU32<T> {
    /// As [`slice::sort_by_key`]. It needs a copy of the slice and 8 bytes per item.
    ///
    /// # Panics
    /// If the slice has more than `u32::MAX` items.
    fn sort_by_u32<K: Into<u32>>(&mut self, key: impl FnMut(&T) -> K);
}

impl<T: Copy> SortByU32<T> for [T] {
    fn sort_by_u32<K: Into<u32>>(&mut self, mut key: impl FnMut(&T) -> K) {
        let mut key = |item: &T| -> u32 { key(item).into() };
        if self.len() < MIN_CACHED {
            return self.sort_by_key(key);
        }
        if self.is_sorted_by_key(&mut key) {
            return;
        }
        let keys = self.iter().map(|item| u64::from(key(item))).collect();
        let unsorted = self.to_vec();
        for (to, from) in indices_by_key(keys).enumerate() {
            self[to] = unsorted[from];
        }
    }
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

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Entries with many equal keys, on both sides of [`MIN_CACHED`].
    fn entries() -> impl Strategy<Value = Vec<(u32, u8)>> {
        let key = prop_oneof![0..4u32, Just(u32::MAX), any::<u32>()];
        proptest::collection::vec((key, any::<u8>()), 0..5 * MIN_CACHED)
    }

    proptest! {
        #[test]
        fn it_agrees_with_the_stable_sort(entries in entries()) {
            let after = |sort: fn(&mut [(u32, u8)])| {
                let mut sorted = entries.clone();
                sort(&mut sorted);
                sorted
            };
            let by_key = after(|all| all.sort_by_key(|entry| entry.0));
            prop_assert_eq!(&after(|all| all.sort_by_u32(|entry| entry.0)), &by_key);
            prop_assert_eq!(&after(|all| all.sort_by_u32(|_| 0u32)), &entries);
        }
    }
}
