//! Priority queues: the element with the highest priority leaves first.
//!
//! The procedure is our own, and takes O(*n* log *n*). A history is linearizable exactly if every
//! operation that returns an element has an instant at which no element before it is certainly
//! inside (and every answer that the queue is empty has one at which no element is; see
//! [`container`](super::container)). Such local conditions suffice: place the operations of an
//! element at such instants, as close as possible to the interval in which it is certainly inside.
//! Where it is inside beyond that interval, there is no such instant, so an element before it is
//! certainly inside; and it blocks no operation that could have taken effect there.
//!
//! Polls of unknown result are taken into account only as described in `container.rs`.

mod schedule;
#[cfg(test)]
mod tests;

use std::collections::BinaryHeap;

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::limits::LimitExceeded;
use danso_checkers_common::numbering::is_small;
use danso_vocab::History;
use index_vec::{IndexSlice, IndexVec, index_vec};

use super::container::ranks::Rank;
use super::container::sweep::{chain, sweep};
use super::container::{Container, Deadlines, Discipline, ElementIdx, Observation, PeekIdx};
use super::ranks::Endpoint;
use super::{DecideOptions, Decision};
use crate::alphabet::container::ContainerOp;

/// Decides [`PriorityQueue`](crate::models::PriorityQueue). Exact except for many repeated values
/// and for polls of unknown result, where it rejects some histories. Gives a
/// linearization, unless a peek can only have come before its element was certainly inside. O(n log
/// n); 1 M operations take about 110 ms.
#[derive(Clone, Copy, Debug, Default)]
pub struct PriorityQueue {
    max: bool,
}

impl PriorityQueue {
    /// For a queue whose greatest element leaves first if `max` is set, else its least one.
    pub fn new(max: bool) -> Self {
        PriorityQueue { max }
    }
}

impl Discipline for PriorityQueue {
    fn kind(&self) -> &'static str {
        "priority-queue"
    }

    fn word(&self, f: &str) -> Option<ContainerOp> {
        ContainerOp::parse_priority_queue(f, self.max)
    }

    fn takes_newest(&self) -> bool {
        self.max
    }

    fn solve(&self, history: &History, queue: &mut Container, options: &DecideOptions) -> Decision {
        let instants = sweep(queue, false, options)?;
        let priorities = priorities(history, queue, self.max);
        let peeks = peeks(queue);
        let first = first_instants(queue, &priorities, &peeks, options)?;
        let takes = queue.elements().filter_map(|v| Some((removal(queue, v)?, first.takes[v])));
        let all = takes.chain(peeks.iter().copied().zip(first.peeks.iter().copied()));
        let blocked = all.filter(|(_, instant)| *instant == Rank::NEVER).map(|(op, _)| op);
        if let Some(op) = blocked.min_by_key(|op| op.res) {
            // Of the elements before the one that was returned, one is inside at every instant.
            let priority = priorities[op.element];
            let mut elements = chain(queue, op.inv, op.res, |v| priorities[v] > priority);
            elements.push(op.element);
            return Err(queue.conflict(&elements, None));
        }
        let schedule = || schedule::schedule(queue, &priorities, &peeks, &instants, options);
        Ok(options.witness.then(schedule).flatten())
    }

    fn deadlines(&self, history: &History, queue: &Container) -> Option<Deadlines> {
        // An element that comes before another one leaves before it.
        let priorities = priorities(history, queue, self.max);
        Some(queue.deadlines(&priorities, &priorities))
    }
}

/// The greater the number, the earlier the element leaves. Equal values are ordered by insertion:
/// results do not show which of them left.
type Priorities = IndexVec<ElementIdx, u32>;

fn priorities(history: &History, queue: &Container, max: bool) -> Priorities {
    let mut order: Vec<ElementIdx> = queue.elements().collect();
    let id = |v: &ElementIdx| queue.id[*v];
    if queue.id.iter().all(|id| is_small(*id)) {
        // Ids of small integers are in order.
        order.sort_unstable_by_key(|v| u64::from(id(v)) << 32 | u64::from(v.raw()));
    } else {
        order.sort_by_cached_key(|v| history.value(id(v)).into_owned());
    }
    let mut priorities = index_vec![0; queue.len()];
    for (position, v) in (0..).zip(order) {
        priorities[v] = if max { position } else { u32::MAX - 1 - position };
    }
    priorities
}

/// The removal of an element, with the ranks between which it can have taken effect.
fn removal(queue: &Container, v: ElementIdx) -> Option<Observation> {
    Some(Observation {
        row: queue.taker(v)?,
        element: v,
        inv: queue.inside_until[v],
        res: queue.remove_res[v],
    })
}

/// The peeks, with the ranks between which they can have taken effect.
fn peeks(queue: &Container) -> IndexVec<PeekIdx, Observation> {
    let peek = |peek: &Observation| {
        let v = peek.element;
        Observation {
            inv: peek.inv.max(queue.insert_inv[v]),
            res: peek.res.min(queue.remove_res[v]),
            ..*peek
        }
    };
    queue.peeks.iter().map(peek).collect()
}

/// The events before the first instants at which no element before the given one is certainly
/// inside; [`Rank::NEVER`] where there is no such instant.
struct FirstInstants {
    /// Within the removal of each element.
    takes: IndexVec<ElementIdx, Rank>,
    /// Within each peek.
    peeks: IndexVec<PeekIdx, Rank>,
}

/// Looks for the first such instants. O(n log n).
fn first_instants(
    queue: &Container,
    priorities: &Priorities,
    peeks: &IndexSlice<PeekIdx, [Observation]>,
    options: &DecideOptions,
) -> Result<FirstInstants, LimitExceeded> {
    /// Marks a peek in the heap of waiting operations; its other entries are elements.
    const PEEK: u32 = 1 << 31;
    let mut at: IndexVec<Rank, OptionIdx<Endpoint>> = index_vec![OptionIdx::NONE; queue.events];
    for v in queue.elements() {
        if queue.is_inside(v) {
            at[queue.inside_from[v]] = Endpoint::start(v.index()).into();
        }
        if let Some(at) = at.get_mut(queue.inside_until[v]) {
            *at = Endpoint::end(v.index()).into();
        }
    }
    // Several peeks may begin with the same event.
    let mut begins: Vec<_> = peeks.iter_enumerated().map(|(i, peek)| (peek.inv, i)).collect();
    begins.sort_unstable();
    let mut begins = begins.into_iter().peekable();
    let mut first = FirstInstants {
        takes: index_vec![Rank::NEVER; queue.len()],
        peeks: index_vec![Rank::NEVER; peeks.len()],
    };
    let mut gone = index_vec![false; queue.len()];
    // The highest priority first: it is the upper half of an entry, and an index the lower half.
    let mut inside: BinaryHeap<u64> = BinaryHeap::new();
    let mut waiting: BinaryHeap<u64> = BinaryHeap::new();
    let key = |v: ElementIdx, index: u32| u64::from(priorities[v]) << 32 | u64::from(index);
    for (now, event) in at.iter_enumerated() {
        options.poll(now.index())?;
        if event.is_none() && begins.peek().is_none_or(|(inv, _)| *inv > now) {
            continue;
        }
        if let Some(event) = event.get() {
            let v = ElementIdx::new(event.interval());
            if event.is_end() {
                gone[v] = true;
                while inside.peek().is_some_and(|top| gone[ElementIdx::from_raw(*top as u32)]) {
                    inside.pop();
                }
                waiting.push(key(v, v.raw()));
            } else {
                inside.push(key(v, v.raw()));
            }
        }
        while let Some((_, i)) = begins.next_if(|(inv, _)| *inv <= now) {
            waiting.push(key(peeks[i].element, i.raw() | PEEK));
        }
        let foremost = inside.peek().map_or(0, |top| top >> 32);
        while let Some(&top) = waiting.peek().filter(|top| **top >> 32 >= foremost) {
            let index = top as u32;
            let (instant, end) = match index.checked_sub(PEEK).map(PeekIdx::from_raw) {
                Some(i) => (&mut first.peeks[i], peeks[i].res),
                None => {
                    let v = ElementIdx::from_raw(index);
                    (&mut first.takes[v], queue.remove_res[v])
                }
            };
            if now < end {
                *instant = now;
            }
            waiting.pop();
        }
    }
    Ok(first)
}
