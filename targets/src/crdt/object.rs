//! The value under a key: a counter or a set.

use std::hash::{Hash, Hasher};

use danso_vocab::Value;
use fnv::FnvHasher;
use serde::{Deserialize, Serialize};

use super::counter::Counter;
use super::set::Set;
use super::settings::Bug;

/// A replicated object. Its kind is the first part of its key: `counter/x`, `set/y`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Object {
    Counter(Counter),
    Set(Set),
}

impl Object {
    /// The initial value of a new key of this kind.
    pub(super) fn empty(key: &str) -> Object {
        match key.starts_with("set/") {
            true => Object::Set(Set::default()),
            false => Object::Counter(Counter::default()),
        }
    }

    /// The value that clients see.
    pub(super) fn value(&self) -> Value {
        match self {
            Object::Counter(counter) => counter.value(),
            Object::Set(set) => set.value(),
        }
    }

    /// The join of both states: commutative, associative and idempotent, so that the order and the
    /// number of times in which states arrive do not matter. Objects of different kinds are never
    /// joined.
    pub(super) fn join(&mut self, other: &Object, bug: Option<Bug>) {
        match (self, other) {
            (Object::Counter(ours), Object::Counter(theirs)) => ours.join(theirs, bug),
            (Object::Set(ours), Object::Set(theirs)) => ours.join(theirs, bug),
            _ => {}
        }
    }

    /// A digest of the updates this state consists of: equal for equal states.
    pub(super) fn digest(&self) -> u64 {
        // FNV-1a returns the same digest in every process of a cluster, which is all it must do.
        let mut hasher = FnvHasher::default();
        self.hash(&mut hasher);
        hasher.finish()
    }
}
