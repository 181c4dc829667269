//! [`Layer`]: the configurations at one event that have to be kept.

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::index_types;
use index_vec::IndexVec;
use rustc_hash::FxHashMap;

use super::super::object::stepper::StateIdx;
use super::Configuration;
use super::mask::Mask;
use super::trails::Trail;
use super::used::UsedSets;

/// The configurations at one event, each once. With dominance, only those that no other one
/// dominates: of two with the same state and the same mutators linearized, the one that has more
/// observers linearized and has used fewer operations can do everything that the other can, since
/// it skips the observers and does not need the unused operations.
pub(super) struct Layer<M> {
    /// The slots of observers.
    observers: M,
    entries: IndexVec<EntryIdx, Entry<M>>,
    /// By state and mutators: the last entry.
    last: FxHashMap<(StateIdx, M), EntryIdx>,
    /// The first entry that was not taken yet.
    next: EntryIdx,
}

index_types! {
    /// A position in [`Layer::entries`].
    struct EntryIdx;
}

struct Entry<M> {
    config: Configuration<M>,
    trail: Trail,
    /// The entry before it with the same state and mutators.
    before: OptionIdx<EntryIdx>,
    dropped: bool,
}

impl<M: Mask> Layer<M> {
    /// An empty layer, where these slots belong to observers.
    pub(super) fn new(observers: M) -> Layer<M> {
        Layer {
            observers,
            entries: IndexVec::new(),
            last: FxHashMap::default(),
            next: EntryIdx::new(0),
        }
    }

    /// Whether it contains the configuration or one that dominates it.
    pub(super) fn covers(
        &self,
        config: &Configuration<M>,
        used: &UsedSets,
        dominance: bool,
    ) -> bool {
        let mut next = self.last.get(&self.core(config)).copied();
        while let Some(at) = next {
            let entry = &self.entries[at];
            if !entry.dropped && dominates(&entry.config, config, used, dominance) {
                return true;
            }
            next = entry.before.get();
        }
        false
    }

    /// Adds a configuration that the layer does not cover. Returns the trails of the replaced
    /// configurations that were not taken yet.
    pub(super) fn add(
        &mut self,
        config: Configuration<M>,
        trail: Trail,
        used: &UsedSets,
        dominance: bool,
    ) -> Vec<Trail> {
        let (mut lost, core) = (Vec::new(), self.core(&config));
        let before = self.last.get(&core).copied();
        let mut next = before;
        while let Some(at) = next {
            let entry = &mut self.entries[at];
            if !entry.dropped && dominates(&config, &entry.config, used, dominance) {
                entry.dropped = true;
                if at >= self.next {
                    lost.push(entry.trail);
                }
            }
            next = entry.before.get();
        }
        let entry = Entry { config, trail, before: before.into(), dropped: false };
        self.last.insert(core, self.entries.push(entry));
        lost
    }

    /// Takes the next configuration, with its trail.
    pub(super) fn take(&mut self) -> Option<(Configuration<M>, Trail)> {
        while let Some(entry) = self.entries.get(self.next) {
            self.next += 1;
            if !entry.dropped {
                return Some((entry.config.clone(), entry.trail));
            }
        }
        None
    }

    /// Bytes held.
    pub(super) fn bytes(&self) -> usize {
        let heap = self.observers.heap();
        self.entries.raw.capacity() * size_of::<Entry<M>>()
            + self.last.capacity() * (size_of::<((StateIdx, M), EntryIdx)>() + 1)
            + (self.entries.len() + self.last.len()) * heap
    }

    fn core(&self, config: &Configuration<M>) -> (StateIdx, M) {
        (config.key.state, config.key.mask.without(&self.observers))
    }
}

/// Whether `a` can do all that `b` can, given the same state and mutators.
fn dominates<M: Mask>(
    a: &Configuration<M>,
    b: &Configuration<M>,
    used: &UsedSets,
    dominance: bool,
) -> bool {
    match dominance {
        true => a.key.mask.covers(&b.key.mask) && used.is_within(a.used, b.used),
        false => a.key.mask == b.key.mask && a.used == b.used,
    }
}
