//! [`Dead`]: configurations proved dead.

use rustc_hash::FxHashMap;

use super::mask::Mask;
use super::used::Used;
use super::{Config, Place};

/// The configurations proved dead, exactly. Only dead ones are stored: a valid history that needs
/// no backtracking stores nothing.
///
/// A configuration that has used more operations is dead if an otherwise equal one that has used
/// fewer is dead: every continuation of the former is also possible for the latter. So for each
/// place only the minimal multisets of used operations are kept, and in them only the pools whose
/// exhaustion mattered: where none of a pool was missing, a search with all of it would have taken
/// the same steps.
pub(super) struct Dead<M> {
    /// By place: the id of a multiset, or an index into `several` with the top bit set.
    places: FxHashMap<Place<M>, u32>,
    /// Multisets with their bits: most are ruled out by these alone.
    several: Vec<Vec<(u64, u32)>>,
    /// Multisets held in `several`.
    extra: usize,
}

const SEVERAL: u32 = 1 << 31;

impl<M: Mask> Dead<M> {
    pub(super) fn new() -> Dead<M> {
        Dead { places: FxHashMap::default(), several: Vec::new(), extra: 0 }
    }

    /// If the configuration is known to be dead: the uses that suffice for that.
    pub(super) fn has(&self, config: &Config<M>, used: &Used, dominance: bool) -> Option<u32> {
        if self.places.is_empty() {
            return None;
        }
        let is_it = |dead: &u32| match dominance {
            true => used.is_within(*dead, config.used),
            false => *dead == config.used,
        };
        match self.places.get(&config.place)? {
            id if id & SEVERAL == 0 => Some(*id).filter(is_it),
            several => {
                let absent = !used.bits(config.used);
                let several = self.several[(several & !SEVERAL) as usize].iter();
                let mut likely = several.filter(|(bits, _)| bits & absent == 0);
                likely.find(|(_, dead)| is_it(dead)).map(|(_, dead)| *dead)
            }
        }
    }

    /// Adds a configuration for which [`Dead::has`] returns `None`.
    pub(super) fn add(&mut self, config: Config<M>, used: &Used, dominance: bool) {
        let id = config.used;
        let entry = match self.places.entry(config.place) {
            std::collections::hash_map::Entry::Vacant(vacant) => {
                vacant.insert(id);
                return;
            }
            std::collections::hash_map::Entry::Occupied(occupied) => occupied.into_mut(),
        };
        if *entry & SEVERAL == 0 {
            if dominance && used.is_within(id, *entry) {
                *entry = id;
                return;
            }
            self.several.push(vec![(used.bits(*entry), *entry)]);
            self.extra += 1;
            *entry = SEVERAL | (self.several.len() as u32 - 1);
        }
        let several = &mut self.several[(*entry & !SEVERAL) as usize];
        let (before, own) = (several.len(), used.bits(id));
        let within = |(bits, dead): &(u64, u32)| own & !bits == 0 && used.is_within(id, *dead);
        several.retain(|dead| !(dominance && within(dead)));
        several.push((own, id));
        self.extra = self.extra + several.len() - before;
    }

    /// Bytes held, including the expected cost of growth.
    pub(super) fn bytes(&self, heap: usize) -> usize {
        let slot = size_of::<(Place<M>, u32)>() + 1;
        // A full table doubles: count the old and the new one before that happens.
        let full = self.places.len() + 1024 >= self.places.capacity();
        let table = self.places.capacity() * 8 / 7 * slot * if full { 3 } else { 1 };
        table + self.places.len() * heap + self.several.len() * 48 + self.extra * 16
    }
}
