//! [`Reason`]: why unused fields probably carry meaning.

use super::survey::Place;

/// One reason for doubt.
pub(super) struct Reason<'s> {
    pub(super) fields: Vec<&'s str>,
    pub(super) place: Place,
    /// What is suspicious, and what to try.
    pub(super) text: String,
}
