//! The value that nodes agree on, and the changes that produced it.
//!
//! A proposer that loses its ballot in the accept phase does not know whether its change will take
//! effect: another proposer may have read it and adopted it. A safe retry must be able to detect
//! this, so a register remembers its last [`MAX_REMEMBERED_CHANGES`] changes. Two values that could both still
//! be chosen contain each change at most once, since a change is never added to a register that
//! already includes it.

use danso_vocab::Value;
use serde::{Deserialize, Serialize};

use crate::kit::json;

/// The number of changes a register remembers.
pub(super) const MAX_REMEMBERED_CHANGES: u64 = 16;

/// Identifies a change, globally unique: the node that proposes it, the number of its start, and a
/// counter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ChangeId(pub(super) u16, pub(super) u32, pub(super) u64);

/// A register.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Register {
    #[serde(with = "json")]
    pub(super) value: Value,
    /// The number of changes that produced the value.
    pub(super) version: u64,
    /// The most recent changes.
    changes: Vec<ChangeId>,
}

/// Whether a register includes a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Inclusion {
    Yes,
    No,
    /// The register may have dropped it from its list.
    Unknown,
}

impl Register {
    /// Replaces the value.
    pub(super) fn change(&mut self, id: ChangeId, value: Value) {
        self.value = value;
        self.version += 1;
        self.changes.push(id);
        if self.changes.len() as u64 > MAX_REMEMBERED_CHANGES {
            self.changes.remove(0);
        }
    }

    /// Whether the register includes the change `id`, which was never applied to a version before
    /// `since`.
    pub(super) fn has(&self, id: ChangeId, since: u64) -> Inclusion {
        match (self.changes.contains(&id), self.version <= since + MAX_REMEMBERED_CHANGES) {
            (true, _) => Inclusion::Yes,
            (false, true) => Inclusion::No,
            (false, false) => Inclusion::Unknown,
        }
    }
}
