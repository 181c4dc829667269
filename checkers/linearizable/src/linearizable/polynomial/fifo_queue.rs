//! Queues: first in, first out.
//!
//! Without `peek`, a queue is linearizable exactly if no element is certainly inside both before
//! another one could be inside and after that one was gone (and every answer that the queue is
//! empty has its instant; see [`container`](super::container)). With `peek`, it is linearizable
//! exactly if the relation *x must come before y* has no cycle: the enqueue of *x* completed before
//! the enqueue of *y* began, or an operation that saw or took *x* completed before one that saw or
//! took *y* began. Both orders are interval orders, so peeling yields a linear extension; and if
//! every operation takes effect along it as early as the operation and its predecessors allow, none
//! misses a deadline.
//!
//! Dequeues of unknown result take the remaining elements, the *k*-th by insertion the *k*-th by
//! invocation. This is as good as any choice: a remaining element that is in the way of another
//! element or answer must be gone by some instant, and the later the element was inserted, the
//! later is that instant.
//!
//! After Henzinger, Sezgin and Vafeiadis, *Aspect-oriented linearizability proofs* (2013), and
//! Gibbons, Bruno and Phillips (2002), who do not cover unknown results. O(n).

mod order;
mod schedule;
#[cfg(test)]
mod tests;

use danso_vocab::History;

use super::container::sweep::sweep;
use super::container::{Container, Discipline};
use super::{DecideOptions, Decision};
use crate::alphabet::container::ContainerOp;

/// Decides [`FifoQueue`](crate::models::FifoQueue). Exact except for many repeated values and
/// for `peek` together with dequeues of unknown result, where it rejects some histories. Gives a
/// linearization. O(n); 1 M operations take about 60 ms and 30 bytes each.
#[derive(Clone, Copy, Debug, Default)]
pub struct FifoQueue;

impl Discipline for FifoQueue {
    fn kind(&self) -> &'static str {
        "fifo-queue"
    }

    fn word(&self, f: &str) -> Option<ContainerOp> {
        ContainerOp::parse_queue(f)
    }

    fn counts_crashed(&self, container: &Container) -> bool {
        container.peeks.is_empty()
    }

    fn solve(&self, _: &History, queue: &mut Container, options: &DecideOptions) -> Decision {
        queue.give_to_crashed();
        let instants = sweep(queue, queue.peeks.is_empty(), options)?;
        if queue.peeks.is_empty() && !options.witness {
            return Ok(None);
        }
        let order = order::extension(queue, options)?;
        Ok(options.witness.then(|| schedule::schedule(queue, order, &instants)))
    }
}
