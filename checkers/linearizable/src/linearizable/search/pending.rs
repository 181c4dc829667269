//! [`PendingFailures`]: configurations that are dead unless one still being explored is not.
//!
//! Where uses of operations of unknown outcome are not counted, a path can return to an earlier
//! configuration. Exploring that again is useless, but the failure of the path is then only as
//! certain as the failure of the configuration it returned to. As in Tarjan's search for strongly
//! connected components, each configuration stores the lowest depth its failure depends on; when
//! one fails that depends on nothing below itself, it and all configurations that depend on it are
//! certainly dead.
//!
//! Any other operation fills a slot, which stays filled until the next event. So only
//! configurations that an operation of unknown outcome leaves can be returned to, and only by
//! another such operation.

use rustc_hash::FxHashMap;

use super::mask::Mask;
use super::{ConfigKey, Configuration};

pub(super) struct PendingFailures<M> {
    /// The lowest depth that the failure of a configuration depends on; its own depth while it is
    /// being explored.
    low: FxHashMap<ConfigKey<M>, u32>,
    /// The configurations that failed, in that order.
    failed: Vec<Configuration<M>>,
}

impl<M: Mask> PendingFailures<M> {
    pub(super) fn new() -> PendingFailures<M> {
        PendingFailures { low: FxHashMap::default(), failed: Vec::new() }
    }

    /// The number of configurations that have failed so far but are not certainly dead.
    pub(super) fn failed(&self) -> u32 {
        self.failed.len() as u32
    }

    /// The depth on which the failure of this configuration depends, if exploring it is useless
    /// because it is already here.
    pub(super) fn rests_on(&self, config: &Configuration<M>) -> Option<u32> {
        self.low.get(&config.key).copied()
    }

    /// Records that a configuration is being explored, at this depth.
    pub(super) fn enter(&mut self, config: &Configuration<M>, depth: u32) {
        self.low.insert(config.key.clone(), depth);
    }

    /// Records that a configuration failed, which depends on `low`; `since` is the value of
    /// [`PendingFailures::failed`] when it was reached. Returns the configurations that are now
    /// certainly dead.
    pub(super) fn fail(
        &mut self,
        config: Configuration<M>,
        depth: u32,
        low: u32,
        since: u32,
    ) -> impl Iterator<Item = Configuration<M>> {
        self.low.insert(config.key.clone(), low);
        self.failed.push(config);
        let certain = if low >= depth { since as usize } else { self.failed.len() };
        for config in &self.failed[certain..] {
            self.low.remove(&config.key);
        }
        self.failed.drain(certain..)
    }

    /// Removes all configurations.
    pub(super) fn clear(&mut self) {
        self.low.clear();
        self.failed.clear();
    }

    /// Bytes held.
    pub(super) fn bytes(&self, heap: usize) -> usize {
        let place = size_of::<(ConfigKey<M>, u32)>() + 1 + heap;
        self.low.capacity() * place
            + self.failed.capacity() * (size_of::<Configuration<M>>() + heap)
    }
}
