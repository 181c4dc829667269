//! [`Used`]: which operations of unknown outcome were used.

use rustc_hash::FxHashMap;

/// Pools in ascending order, each with the number of its uses.
type Counts = Box<[(u32, u32)]>;

/// Multisets of pools, interned so that a configuration holds one number.
pub(super) struct Used {
    /// By id.
    sets: Vec<Counts>,
    /// By id: one bit for each pool that is in it, the pools mapped to 64 bits in rotation.
    /// Distinguishes most multisets without reading them.
    bits: Vec<u64>,
    ids: FxHashMap<Counts, u32>,
    next: FxHashMap<(u32, u32), u32>,
    bytes: usize,
}

impl Used {
    /// The empty multiset.
    pub(super) const NONE: u32 = 0;

    pub(super) fn new() -> Used {
        Used {
            sets: vec![Box::default()],
            bits: vec![0],
            ids: FxHashMap::from_iter([(Box::default(), Used::NONE)]),
            next: FxHashMap::default(),
            bytes: 0,
        }
    }

    /// The number of times `pool` is in the multiset `id`.
    pub(super) fn of(&self, id: u32, pool: u32) -> u32 {
        if self.bits(id) >> (pool % 64) & 1 == 0 {
            return 0;
        }
        let set = &self.sets[id as usize];
        set.binary_search_by_key(&pool, |(pool, _)| *pool).map_or(0, |at| set[at].1)
    }

    /// The multiset `id` with one more of `pool`.
    pub(super) fn one_more(&mut self, id: u32, pool: u32) -> u32 {
        if let Some(next) = self.next.get(&(id, pool)) {
            return *next;
        }
        let mut set = self.sets[id as usize].to_vec();
        match set.binary_search_by_key(&pool, |(pool, _)| *pool) {
            Ok(at) => set[at].1 += 1,
            Err(at) => set.insert(at, (pool, 1)),
        }
        let next = self.intern(set.into());
        self.next.insert((id, pool), next);
        next
    }

    fn intern(&mut self, set: Counts) -> u32 {
        if let Some(id) = self.ids.get(&set) {
            return *id;
        }
        let id = self.sets.len() as u32;
        // Stored twice, with two headers and a table entry.
        self.bytes += 2 * size_of_val(&*set) + 72;
        self.bits.push(set.iter().fold(0, |bits, (pool, _)| bits | 1 << (pool % 64)));
        self.sets.push(set.clone());
        self.ids.insert(set, id);
        id
    }

    /// The pools that are in the multiset, one bit each; pools share bits in rotation.
    pub(super) fn bits(&self, id: u32) -> u64 {
        self.bits[id as usize]
    }

    /// The part of the multiset `id` that consists of the pools with these bits.
    pub(super) fn only(&mut self, id: u32, bits: u64) -> u32 {
        if self.bits(id) & !bits == 0 {
            return id;
        }
        let pools = self.sets[id as usize].iter().copied();
        let part = pools.filter(|(pool, _)| bits >> (pool % 64) & 1 == 1).collect();
        self.intern(part)
    }

    /// Whether `b` contains every pool of `a` at least as often as `a`.
    pub(super) fn is_within(&self, a: u32, b: u32) -> bool {
        if a == b || a == Used::NONE {
            return true;
        }
        if self.bits[a as usize] & !self.bits[b as usize] != 0 {
            return false;
        }
        let (a, b) = (&self.sets[a as usize], &self.sets[b as usize]);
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
        let mut used = Used::new();
        let make = |used: &mut Used, pools: &[u32]| {
            pools.iter().fold(Used::NONE, |id, pool| used.one_more(id, *pool))
        };
        let (a, b) = (make(&mut used, &[3, 1, 3]), make(&mut used, &[1, 3, 3]));
        assert_eq!(a, b, "order does not matter");
        assert_eq!((used.of(a, 3), used.of(a, 2), used.of(a, 1)), (2, 0, 1));
        let less = make(&mut used, &[3, 3]);
        let other = make(&mut used, &[1, 1]);
        assert!(used.is_within(less, a) && used.is_within(Used::NONE, less));
        assert!(!used.is_within(a, less) && !used.is_within(other, a));
    }
}
