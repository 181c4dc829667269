//! The limit on the values of one event.

use danso_vocab::reading::Quota;

/// The greatest number of values. Tests reach a smaller one.
pub(crate) const MAX_VALUES: usize = if cfg!(test) { 200_000 } else { Quota::MAX_VALUES };

/// The quota of a new event.
pub(crate) fn new() -> Quota {
    Quota::new(MAX_VALUES)
}
