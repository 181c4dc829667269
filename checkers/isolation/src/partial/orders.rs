//! [`VersionOrder`]: a total order of the versions of each key.

use index_vec::IndexVec;
use rustc_hash::FxHashMap;

use super::{KeyVersion, PartialGraph};
use crate::ids::{KeyId, Position, VersionId, indices, positions};
use crate::index_rows::IndexRows;
use crate::topological::toposort_by_key;

/// See the [module](self).
#[derive(Clone)]
pub(super) struct VersionOrder {
    versions: IndexRows<KeyId, VersionId>,
    /// The position of each version among those of all keys.
    positions: IndexVec<VersionId, Position>,
}

impl VersionOrder {
    /// The guessed order, as far as it agrees with the given one.
    pub(super) fn new(partial: &PartialGraph) -> VersionOrder {
        let mut versions: Vec<VersionId> = indices(partial.versions.len()).collect();
        versions.sort_unstable_by_key(|version| (partial.guess[*version], *version));
        let by_key = versions.iter().map(|version| (partial.versions[*version].key, *version));
        let versions = IndexRows::new(partial.first.len(), by_key);
        let mut orders = VersionOrder { positions: positions(versions.items()), versions };
        orders.apply_given(partial);
        orders
    }

    /// These versions, ordered by key.
    #[cfg(test)]
    pub(super) fn fixed(partial: &PartialGraph, versions: &[VersionId]) -> VersionOrder {
        let mut orders =
            VersionOrder { positions: positions(versions), ..VersionOrder::new(partial) };
        orders.versions.items_mut().copy_from_slice(versions);
        orders
    }

    /// The versions of a key, in order.
    pub(super) fn versions(&self, key: KeyId) -> &[VersionId] {
        &self.versions[key]
    }

    /// The position of a version among those of all keys.
    pub(super) fn position(&self, version: VersionId) -> Position {
        self.positions[version]
    }

    fn put(&mut self, version: VersionId, position: Position) {
        self.versions.items_mut()[position.index()] = version;
        self.positions[version] = position;
    }

    /// Puts some versions of one key in this order, at the positions that they have together.
    pub(super) fn permute(&mut self, versions: &[VersionId]) {
        let mut positions: Vec<_> =
            versions.iter().map(|version| self.position(*version)).collect();
        positions.sort_unstable();
        versions.iter().zip(positions).for_each(|(version, position)| self.put(*version, position));
    }

    /// The version after this one.
    pub(super) fn next(&self, (key, version): KeyVersion) -> Option<VersionId> {
        let range = self.versions.range(key);
        let next = version.map_or(range.start, |version| self.position(version).index() + 1);
        (next < range.end).then(|| self.versions.items()[next])
    }

    /// Sorts the versions of each key.
    pub(super) fn sort_by<K: Ord>(&mut self, position: impl Fn(VersionId) -> K) {
        for key in self.versions.indices() {
            self.versions[key].sort_by_key(|version| position(*version));
        }
        self.positions = positions(self.versions.items());
    }

    /// Changes the order such that it includes the given one. Where that contradicts itself, nothing
    /// changes.
    pub(super) fn apply_given(&mut self, partial: &PartialGraph) {
        // The range of each key that has to be sorted again.
        let mut windows = FxHashMap::<KeyId, (Position, Position)>::default();
        for (before, after) in &partial.given {
            let (first, last) = (self.position(*after), self.position(*before));
            if first < last {
                let window = windows.entry(partial.versions[*before].key).or_insert((first, last));
                *window = (window.0.min(first), window.1.max(last));
            }
        }
        if windows.is_empty() {
            return;
        }
        // The given pairs in each range, as positions relative to its start.
        let mut inside = FxHashMap::<KeyId, Vec<(Position, Position)>>::default();
        for (before, after) in &partial.given {
            let key = partial.versions[*before].key;
            let Some(&(first, last)) = windows.get(&key) else { continue };
            let (a, b) = (self.position(*before), self.position(*after));
            if (first..=last).contains(&a) && (first..=last).contains(&b) {
                inside.entry(key).or_default().push((a - first, b - first));
            }
        }
        for (key, (first, last)) in windows {
            let edges = inside.remove(&key).unwrap_or_default();
            let old = self.versions.items()[first.index()..=last.index()].to_vec();
            let sorted = toposort_by_key(&IndexRows::new(old.len(), edges.iter().copied()), |_| ());
            if sorted.len() == old.len() {
                for (offset, from) in sorted.into_iter().enumerate() {
                    self.put(old[from.index()], first + offset);
                }
            }
        }
    }
}
