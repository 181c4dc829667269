//! [`ObjectKind`]: the kinds of objects that have consistency levels.

/// The kinds of objects that differ in the levels they have, or in how these are decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ObjectKind {
    /// Registers, and keys of a store.
    Register,
    /// Lists that only grow at their end.
    Log,
    /// Sets from which nothing is removed.
    GrowingSet,
    GrowingCounter,
    Counter,
    Set,
    /// Anything whose elements are taken out: also stacks and bags.
    Queue,
    /// Anything else that can be linearizable.
    Other,
}

/// The objects whose reads show which writes they include. They have all levels.
pub(super) const TRACEABLE: &[ObjectKind] =
    &[ObjectKind::Register, ObjectKind::Log, ObjectKind::GrowingSet];

/// The objects of which one read can be older than another one.
pub(super) const VERSIONED: &[ObjectKind] =
    &[ObjectKind::Register, ObjectKind::Log, ObjectKind::GrowingSet, ObjectKind::GrowingCounter];

/// The objects with more levels than linearizability.
pub(super) const REPLICATED: &[ObjectKind] = &[
    ObjectKind::Register,
    ObjectKind::Log,
    ObjectKind::GrowingSet,
    ObjectKind::GrowingCounter,
    ObjectKind::Counter,
    ObjectKind::Set,
    ObjectKind::Queue,
];
