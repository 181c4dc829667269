//! [`NameLog`]: which changes of directories are not durable yet, in each model, and which of them
//! can survive together.
//!
//! With a journal they survive in order, and any sync commits all of them. POSIX commits only those
//! of the synced directory, and orders only those that would otherwise leave no valid tree.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;

/// A name in the directory with this inode number.
pub(super) type Name = (u64, OsString);

/// A file or directory that a name refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Target {
    pub(super) id: u64,
    pub(super) is_directory: bool,
}

/// What a change did to one name.
#[derive(Debug)]
pub(super) struct Effect {
    pub(super) name: Name,
    pub(super) before: Option<Target>,
    pub(super) after: Option<Target>,
}

/// A change that is not durable.
#[derive(Debug)]
pub(in crate::disk) struct Logged {
    /// Its description.
    pub(in crate::disk) text: String,
    /// Set by a power failure: whether it survives.
    pub(in crate::disk) is_kept: bool,
    /// Empty unless the model `posix` is tracked.
    effects: Vec<Effect>,
    /// The changes without which it cannot survive in that model.
    needs: BTreeSet<u64>,
}

/// See the [module](self). Changes are identified by their positions among all changes of the disk.
#[derive(Debug, Default)]
pub(in crate::disk) struct NameLog {
    pub(in crate::disk) changes: BTreeMap<u64, Logged>,
    /// The position up to which a journal would have been committed.
    pub(in crate::disk) committed: u64,
    /// The last change of each name.
    last: BTreeMap<Name, u64>,
    /// The change that created each directory.
    created: BTreeMap<u64, u64>,
    /// The last change that moved a directory to another one.
    last_move: u64,
}

impl NameLog {
    pub(super) fn push(&mut self, order: u64, text: String, effects: Vec<Effect>) {
        let mut needs = BTreeSet::new();
        let crosses = effects.iter().any(|effect| effect.name.0 != effects[0].name.0);
        for Effect { name, before, after } in &effects {
            needs.extend(self.last.insert(name.clone(), order));
            needs.extend(self.created.get(&name.0));
            if let Some(Target { id, is_directory: true }) = before
                && effects.iter().all(|effect| effect.after != *before)
            {
                // Only an empty directory can be removed.
                needs.extend(self.last_in(*id));
            }
            match after {
                Some(Target { id, is_directory: true }) if effects.len() == 1 => {
                    self.created.insert(*id, order);
                }
                // In another order, a directory could end up inside itself.
                Some(Target { is_directory: true, .. }) if crosses => {
                    needs.insert(std::mem::replace(&mut self.last_move, order));
                }
                _ => {}
            }
        }
        self.changes.insert(order, Logged { text, is_kept: false, effects, needs });
    }

    /// The last change of each name in a directory.
    fn last_in(&self, dir: u64) -> Vec<u64> {
        let names = self.last.range((dir, OsString::new())..);
        names.take_while(|(name, _)| name.0 == dir).map(|(_, order)| *order).collect()
    }

    /// The changes that a sync of this directory makes durable. If the directory itself is not
    /// durable, there are none: from now on they survive if it does.
    pub(super) fn sync(&mut self, dir: u64) -> Vec<u64> {
        let inside = self.last_in(dir);
        let creation = self.created.get(&dir).and_then(|order| self.changes.get_mut(order));
        let Some(creation) = creation else { return inside };
        creation.needs.extend(inside);
        Vec::new()
    }

    /// Removes these changes and those that they need. Returns all of them.
    pub(super) fn remove(&mut self, mut left: Vec<u64>) -> Vec<u64> {
        let mut removed = Vec::new();
        while let Some(order) = left.pop() {
            let Some(change) = self.changes.remove(&order) else { continue };
            for Effect { name, after, .. } in change.effects {
                if self.last.get(&name) == Some(&order) {
                    self.last.remove(&name);
                }
                if let Some(made) = after.filter(|it| self.created.get(&it.id) == Some(&order)) {
                    self.created.remove(&made.id);
                }
            }
            left.extend(change.needs);
            removed.push(order);
        }
        removed
    }

    /// The changes that survive, or those that do not.
    pub(in crate::disk) fn those(&self, is_kept: bool) -> Vec<u64> {
        let those = self.changes.iter().filter(|(_, change)| change.is_kept == is_kept);
        those.map(|(order, _)| *order).collect()
    }

    /// Keeps exactly the changes up to this position.
    pub(in crate::disk) fn keep_until(&mut self, last: u64) {
        self.changes.iter_mut().for_each(|(order, change)| change.is_kept = *order <= last);
    }

    /// Also keeps what the kept changes need; or with `false`, also loses what needs the lost ones.
    pub(in crate::disk) fn propagate(&mut self, is_kept: bool) {
        let mut edges = BTreeMap::<u64, Vec<u64>>::new();
        for (order, change) in &self.changes {
            for needed in &change.needs {
                let (from, to) = if is_kept { (order, needed) } else { (needed, order) };
                edges.entry(*from).or_default().push(*to);
            }
        }
        let mut left = self.those(is_kept);
        while let Some(order) = left.pop() {
            if let Some(change) = self.changes.get_mut(&order) {
                change.is_kept = is_kept;
                left.extend(edges.remove(&order).unwrap_or_default());
            }
        }
    }

    /// Whether a journal that is written at least up to the position `least`, but not up to `end`, can
    /// leave the same names as the kept changes do.
    pub(in crate::disk) fn fits_journal(&self, least: u64, end: u64) -> bool {
        let (mut wanted, mut first) = (BTreeMap::new(), BTreeMap::new());
        for change in self.changes.values() {
            for Effect { name, before, after } in &change.effects {
                first.entry(name).or_insert(*before);
                let target = wanted.entry(name).or_insert(*before);
                *target = if change.is_kept { *after } else { *target };
            }
        }
        let mut differing: BTreeSet<_> =
            first.keys().copied().filter(|name| first[name] != wanted[name]).collect();
        for (order, change) in self.changes.range(..end) {
            if differing.is_empty() && *order > least.max(self.committed) {
                break;
            }
            for Effect { name, after, .. } in &change.effects {
                match *after == wanted[name] {
                    true => differing.remove(name),
                    false => differing.insert(name),
                };
            }
        }
        differing.is_empty() && least.max(self.committed) < end
    }
}
