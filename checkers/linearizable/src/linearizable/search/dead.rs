//! [`DeadSet`]: configurations proved dead.

use std::collections::hash_map::Entry;

use danso_checkers_common::index_types;
use index_vec::IndexVec;
use rustc_hash::FxHashMap;

use super::mask::Mask;
use super::used::{UsedIdx, UsedSets};
use super::{ConfigKey, Configuration};

/// The configurations proved dead, exactly. Only dead ones are stored: a valid history that needs
/// no backtracking stores nothing.
///
/// A configuration that has used more operations is dead if an otherwise equal one that has used
/// fewer is dead: every continuation of the former is also possible for the latter. So for each
/// key only the minimal multisets of used operations are kept, and in them only the pools whose
/// exhaustion mattered: where none of a pool was missing, a search with all of it would have taken
/// the same steps.
pub(super) struct DeadSet<M> {
    by_key: FxHashMap<ConfigKey<M>, PackedUses>,
    /// Multisets with their bits: most are ruled out by these alone.
    lists: IndexVec<ListIdx, Vec<(u64, UsedIdx)>>,
    /// The number of multisets in `lists`.
    listed: usize,
}

index_types! {
    /// A position in [`DeadSet::lists`].
    struct ListIdx;
}

/// The multisets of used operations with which a key is dead.
enum Uses {
    One(UsedIdx),
    Several(ListIdx),
}

/// [`Uses`] in four bytes, since the table takes most of the memory of a search.
#[derive(Clone, Copy)]
struct PackedUses(u32);

impl PackedUses {
    const SEVERAL: u32 = 1 << 31;

    fn new(uses: Uses) -> PackedUses {
        PackedUses(match uses {
            Uses::One(id) => id.raw(),
            Uses::Several(list) => PackedUses::SEVERAL | list.raw(),
        })
    }

    fn get(self) -> Uses {
        match self.0.checked_sub(PackedUses::SEVERAL) {
            None => Uses::One(UsedIdx::from_raw(self.0)),
            Some(list) => Uses::Several(ListIdx::from_raw(list)),
        }
    }
}

impl<M: Mask> DeadSet<M> {
    pub(super) fn new() -> DeadSet<M> {
        DeadSet { by_key: FxHashMap::default(), lists: IndexVec::new(), listed: 0 }
    }

    /// If the configuration is known to be dead: the uses that suffice for that.
    pub(super) fn has(
        &self,
        config: &Configuration<M>,
        used: &UsedSets,
        dominance: bool,
    ) -> Option<UsedIdx> {
        if self.by_key.is_empty() {
            return None;
        }
        let covers = |dead: &UsedIdx| match dominance {
            true => used.is_within(*dead, config.used),
            false => *dead == config.used,
        };
        match self.by_key.get(&config.key)?.get() {
            Uses::One(id) => Some(id).filter(covers),
            Uses::Several(list) => {
                let absent = !used.bits(config.used);
                let mut likely = self.lists[list].iter().filter(|(bits, _)| bits & absent == 0);
                likely.find(|(_, dead)| covers(dead)).map(|(_, dead)| *dead)
            }
        }
    }

    /// Adds a configuration for which [`DeadSet::has`] returns `None`.
    pub(super) fn add(&mut self, config: Configuration<M>, used: &UsedSets, dominance: bool) {
        let id = config.used;
        let entry = match self.by_key.entry(config.key) {
            Entry::Vacant(vacant) => {
                vacant.insert(PackedUses::new(Uses::One(id)));
                return;
            }
            Entry::Occupied(occupied) => occupied.into_mut(),
        };
        let list = match entry.get() {
            Uses::One(known) if dominance && used.is_within(id, known) => {
                *entry = PackedUses::new(Uses::One(id));
                return;
            }
            Uses::One(known) => {
                let list = self.lists.push(vec![(used.bits(known), known)]);
                self.listed += 1;
                *entry = PackedUses::new(Uses::Several(list));
                list
            }
            Uses::Several(list) => list,
        };
        let list = &mut self.lists[list];
        let (before, own) = (list.len(), used.bits(id));
        let within = |(bits, dead): &(u64, UsedIdx)| own & !bits == 0 && used.is_within(id, *dead);
        list.retain(|dead| !(dominance && within(dead)));
        list.push((own, id));
        self.listed = self.listed + list.len() - before;
    }

    /// Bytes held, including the expected cost of growth.
    pub(super) fn bytes(&self, heap: usize) -> usize {
        let slot = size_of::<(ConfigKey<M>, PackedUses)>() + 1;
        // A full table doubles: count the old and the new one before that happens.
        let full = self.by_key.len() + 1024 >= self.by_key.capacity();
        let table = self.by_key.capacity() * 8 / 7 * slot * if full { 3 } else { 1 };
        table + self.by_key.len() * heap + self.lists.len() * 48 + self.listed * 16
    }
}
