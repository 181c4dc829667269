//! [`UsedSets`]: which operations of unknown outcome were used.

use danso_checkers_common::index_types;
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashMap;

use super::timeline::PoolIdx;

index_types! {
    /// A multiset in [`UsedSets`].
    pub(super) struct UsedIdx;
}

/// Pools in ascending order, each with the number of its uses.
type Counts = Box<[(PoolIdx, u32)]>;

/// Multisets of pools, interned so that a configuration holds one number.
pub(super) struct UsedSets {
    sets: IndexVec<UsedIdx, Counts>,
    /// The [`PoolIdx::bit`] of each pool that is in the multiset. Distinguishes most multisets without
    /// reading them.
    bits: IndexVec<UsedIdx, u64>,
    ids: FxHashMap<Counts, UsedIdx>,
    next: FxHashMap<(UsedIdx, PoolIdx), UsedIdx>,
    bytes: usize,
}

impl UsedSets {
    /// The empty multiset.
    pub(super) const EMPTY: UsedIdx = UsedIdx::from_raw_unchecked(0);

    pub(super) fn new() -> UsedSets {
        UsedSets {
            sets: index_vec![Box::default()],
            bits: index_vec![0],
            ids: FxHashMap::from_iter([(Box::default(), UsedSets::EMPTY)]),
            next: FxHashMap::default(),
            bytes: 0,
        }
    }

    /// The number of times `pool` is in the multiset `id`.
    pub(super) fn count(&self, id: UsedIdx, pool: PoolIdx) -> u32 {
        if self.bits(id) & pool.bit() == 0 {
            return 0;
        }
        let set = &self.sets[id];
        set.binary_search_by_key(&pool, |(pool, _)| *pool).map_or(0, |at| set[at].1)
    }

    /// The multiset `id` with one more of `pool`.
    pub(super) fn one_more(&mut self, id: UsedIdx, pool: PoolIdx) -> UsedIdx {
        if let Some(next) = self.next.get(&(id, pool)) {
            return *next;
        }
        let mut set = self.sets[id].to_vec();
        match set.binary_search_by_key(&pool, |(pool, _)| *pool) {
            Ok(at) => set[at].1 += 1,
            Err(at) => set.insert(at, (pool, 1)),
        }
        let next = self.intern(set.into());
        self.next.insert((id, pool), next);
        next
    }

    fn intern(&mut self, set: Counts) -> UsedIdx {
        if let Some(id) = self.ids.get(&set) {
            return *id;
        }
        let id = self.sets.next_idx();
        // Stored twice, with two headers and a table entry.
        self.bytes += 2 * size_of_val(&*set) + 72;
        self.bits.push(set.iter().fold(0, |bits, (pool, _)| bits | pool.bit()));
        self.sets.push(set.clone());
        self.ids.insert(set, id);
        id
    }

    /// The pools that are in the multiset, one bit each; pools share bits in rotation.
    pub(super) fn bits(&self, id: UsedIdx) -> u64 {
        self.bits[id]
    }

    /// The part of the multiset `id` that consists of the pools with these bits.
    pub(super) fn only(&mut self, id: UsedIdx, bits: u64) -> UsedIdx {
        if self.bits(id) & !bits == 0 {
            return id;
        }
        let pools = self.sets[id].iter().copied();
        let part = pools.filter(|(pool, _)| bits & pool.bit() != 0).collect();
        self.intern(part)
    }

    /// Whether `b` contains every pool of `a` at least as often as `a`.
    pub(super) fn is_within(&self, a: UsedIdx, b: UsedIdx) -> bool {
        if a == b || a == UsedSets::EMPTY {
            return true;
        }
        if self.bits[a] & !self.bits[b] != 0 {
            return false;
        }
        let (a, b) = (&self.sets[a], &self.sets[b]);
        // Both ascend, so the first greater pool ends the search.
        let mut more = b.iter();
        a.iter().all(|(pool, uses)| {
            let other = more.find(|(other, _)| other >= pool);
            other.is_some_and(|(other, more)| other == pool && more >= uses)
        })
    }

    /// Bytes held.
    pub(super) fn bytes(&self) -> usize {
        self.bytes + self.next.capacity() * 14
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn multisets_compare() {
        let mut used = UsedSets::new();
        let make = |used: &mut UsedSets, pools: &[u32]| {
            pools
                .iter()
                .fold(UsedSets::EMPTY, |id, pool| used.one_more(id, PoolIdx::from_raw(*pool)))
        };
        let (a, b) = (make(&mut used, &[3, 1, 3]), make(&mut used, &[1, 3, 3]));
        assert_eq!(a, b, "order does not matter");
        let uses = |pool| used.count(a, PoolIdx::new(pool));
        assert_eq!((uses(3), uses(2), uses(1)), (2, 0, 1));
        let less = make(&mut used, &[3, 3]);
        let other = make(&mut used, &[1, 1]);
        assert!(used.is_within(less, a) && used.is_within(UsedSets::EMPTY, less));
        assert!(!used.is_within(a, less) && !used.is_within(other, a));
    }
}
