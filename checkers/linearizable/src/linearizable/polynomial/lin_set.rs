//! Sets: elements that are in the set or not.
//!
//! Where no operation reads all elements at once, each element is a separate object: a bit that
//! some operations flip and others see (`flags.rs`). Where an operation does, elements must never
//! be removed: then the results of reads only grow (`growing.rs`). Both procedures are our own.

mod flags;
mod growing;
mod parse;
#[cfg(test)]
mod tests;

use super::{DecideOptions, Decision, Polynomial, Subhistory};

/// Decides [`LinSet`](crate::models::LinSet), unless elements are removed and all are read, or
/// elements are added and removed by operations that do not report whether they changed anything.
/// Gives a linearization. O(n c) with c operations open at once on an element.
#[derive(Clone, Copy, Debug, Default)]
pub struct LinSet;

impl Polynomial for LinSet {
    fn name(&self) -> &'static str {
        "lin-set"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &[
            "stale-read",
            "lost-element",
            "aborted-read",
            "from-the-future",
            "thin-air-read",
            "double-add",
            "double-remove",
            "non-linearizable",
        ]
    }

    fn decide(&self, part: &Subhistory<'_>, options: &DecideOptions) -> Decision {
        let set = parse::parse(part)?;
        let decide = if set.reads.is_empty() { flags::decide } else { growing::decide };
        decide(part, &set, options)
    }
}
