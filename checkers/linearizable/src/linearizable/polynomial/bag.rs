//! Bags: elements leave in no particular order.
//!
//! The procedure is our own. Only single elements and answers that the bag is empty can be wrong (see
//! [`container`](super::container)). Removals of unknown result take the remaining elements: the
//! *k*-th removal by invocation takes the *k*-th element by insertion. This is sufficient because
//! only answers that the bag is empty constrain it, and each requires a prefix of the remaining
//! elements to be gone. O(n).

#[cfg(test)]
mod tests;

use danso_checkers_common::index::Row;
use danso_vocab::History;

use super::container::ranks::Rank;
use super::container::sweep::sweep;
use super::container::{Container, Discipline, ElementIdx};
use super::{DecideOptions, Decision};
use crate::alphabet::container::ContainerOp;

/// Decides [`Bag`](crate::models::Bag). Exact except for many repeated values, with a
/// linearization, in linear time.
#[derive(Clone, Copy, Debug, Default)]
pub struct Bag;

impl Discipline for Bag {
    fn kind(&self) -> &'static str {
        "bag"
    }

    fn word(&self, f: &str) -> Option<ContainerOp> {
        ContainerOp::parse_bag(f)
    }

    fn counts_crashed(&self, _: &Container) -> bool {
        true
    }

    fn solve(&self, _: &History, bag: &mut Container, options: &DecideOptions) -> Decision {
        bag.give_to_crashed();
        let instants = sweep(bag, false, options)?;
        Ok(options.witness.then(|| schedule(bag, &instants)))
    }
}

/// An element that is not certainly inside yet at an answer that the bag is empty comes after the
/// answer, else it is gone. Apart from that every operation takes effect as early as possible.
fn schedule(bag: &Container, instants: &[Rank]) -> Vec<Row> {
    let mut cuts = instants.to_vec();
    cuts.sort_unstable();
    cuts.dedup();
    // By the event after which it takes effect; then removals, answers that the bag is empty, and
    // insertions together with removals that cannot wait.
    let mut steps = Vec::with_capacity(2 * bag.len() + instants.len());
    for v in bag.elements() {
        let cut = cuts.partition_point(|cut| *cut < bag.inside_from[v]);
        let start = cut.checked_sub(1).map_or(Rank::FIRST, |at| cuts[at]);
        let put = bag.insert_inv[v].max(start);
        steps.push((put, 2, v, bag.put[v]));
        if let Some(taker) = bag.taker(v) {
            let taken = bag.inside_until[v].max(start);
            let step = if taken == put { 2 } else { 0 };
            steps.push((taken, step, v, taker));
        }
    }
    let empties = bag.empties.iter().zip(instants);
    steps.extend(empties.map(|(empty, instant)| (*instant, 1, ElementIdx::new(0), empty.row)));
    // Stable: the insertion of an element stays before its removal.
    steps.sort_by_key(|(at, step, v, _)| (*at, *step, *v));
    steps.into_iter().map(|(.., row)| row).collect()
}
