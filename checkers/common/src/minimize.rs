//! The minimizer of counterexamples.
//!
//! **Algorithm.** Delta debugging (*ddmin*: Zeller and Hildebrandt, *Simplifying and Isolating
//! Failure-Inducing Input*, 2002), which only removes chunks and never keeps a chunk alone.
//!
//! **Invariant.** The operations that are kept prove the violation. Unless the time is up, the result
//! is 1-minimal: no single operation can be removed.
//!
//! **Cost.** O(n²) checks for n operations in the worst case, and about k · log n if k remain.

use danso_vocab::Stop;

/// Which operations of a counterexample can be removed, by their positions.
pub trait Removal {
    /// Whether it can ever be allowed to remove an operation.
    fn is_removable(&self, _: usize) -> bool {
        true
    }

    /// Unmarks every operation that cannot stay without the removed ones.
    fn release(&self, _: &mut [bool]) {}
}

/// No rules: each can be removed on its own.
impl Removal for () {}

/// Removes operations from a counterexample as long as the rules allow it and the rest still
/// `proves` the same: many at once, then fewer, then each one alone, until no single one can be
/// removed.
pub fn minimize(
    rules: &impl Removal,
    mut kept: Vec<bool>,
    stop: &Stop,
    mut proves: impl FnMut(&[bool]) -> bool,
) -> Vec<bool> {
    let mut size = count(&kept).div_ceil(2);
    // The last operation that the previous round removed on its own: those before it were tried
    // after that, so as long as nothing else is removed they have to stay.
    let mut last = None;
    while size > 0 && !stop.is_tripped() {
        let (before, mut removed) = (count(&kept), None);
        let all: Vec<usize> =
            (0..kept.len()).filter(|i| kept[*i] && rules.is_removable(*i)).collect();
        // The latest first: operations after the anomaly are irrelevant to it.
        for chunk in all.rchunks(size) {
            if last.is_some_and(|last| chunk[0] < last) {
                return kept;
            }
            let mut fewer = kept.clone();
            chunk.iter().for_each(|i| fewer[*i] = false);
            rules.release(&mut fewer);
            if fewer.contains(&true) && fewer != kept && proves(&fewer) {
                kept = fewer;
                (last, removed) = (None, (size == 1).then_some(chunk[0]));
            }
        }
        last = removed;
        // Repeat with single ones until none can be removed: removing one may make another
        // removable.
        size = if size == 1 && count(&kept) < before { 1 } else { size / 2 };
    }
    kept
}

/// The number of operations kept.
pub fn count(kept: &[bool]) -> usize {
    kept.iter().filter(|kept| **kept).count()
}
