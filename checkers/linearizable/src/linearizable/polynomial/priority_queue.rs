//! Priority queues: the element with the highest priority leaves first.
//!
//! A history is linearizable exactly if every operation that returns an element has an instant at
//! which no element before it is certainly inside (and every answer that the queue is empty has one
//! at which no element is; see [`container`](super::container)). Such local conditions suffice:
//! place the operations of an element at such instants, as close as possible to the interval in
//! which it is certainly inside. Where it is inside beyond that interval, there is no such instant,
//! so an element before it is certainly inside; and it blocks no operation that could have taken
//! effect there.
//!
//! Polls of unknown result are taken into account only as described for
//! [`decide`](super::container::decide).

mod schedule;
#[cfg(test)]
mod tests;

use std::collections::BinaryHeap;

use danso_checkers_common::numbering::is_small;
use danso_vocab::History;

use super::container::sweep::{chain, sweep};
use super::container::{Container, Discipline, Seen};
use super::{Decision, How, NONE, Stopped};
use crate::models::PriorityQueue as Model;
use crate::models::words::Word;

/// Decides [`PriorityQueue`](crate::models::PriorityQueue) where no element is inserted twice.
/// Exact except for polls of unknown result, where it rejects some histories. Gives a
/// linearization, unless a peek can only have come before its element was certainly inside. O(n log
/// n); 1 M operations take about 110 ms.
#[derive(Clone, Copy, Debug, Default)]
pub struct PriorityQueue {
    model: Model,
}

impl PriorityQueue {
    /// For histories of such a queue.
    pub fn new(model: Model) -> Self {
        PriorityQueue { model }
    }
}

impl Discipline for PriorityQueue {
    fn kind(&self) -> &'static str {
        "priority-queue"
    }

    fn word(&self, f: &str) -> Option<Word> {
        self.model.word(f)
    }

    fn solve(&self, history: &History, queue: &mut Container, how: &How) -> Decision {
        let instants = sweep(queue, false, how)?;
        let places = places(history, queue, self.model.is_max());
        let peeks = peeks(queue);
        let good = first_good(queue, &places, &peeks, how).ok_or(Stopped)?;
        let takes = takes(queue).zip(&good.takes).filter(|(take, _)| take.row != NONE);
        let all = takes.chain(peeks.iter().copied().zip(&good.peeks));
        let bad = all.filter(|(_, good)| **good == NONE).map(|(ask, _)| ask);
        if let Some(ask) = bad.min_by_key(|ask| ask.res) {
            // Of the elements before the one that was returned, one is inside at every instant.
            let place = places[ask.element as usize];
            let mut elements = chain(queue, ask.inv, ask.res, |v| places[v] > place);
            elements.push(ask.element);
            return Err(queue.conflict(&elements, None));
        }
        Ok(how
            .witness
            .then(|| schedule::schedule(queue, &places, &peeks, &instants, how))
            .flatten())
    }

    fn guess(&self, history: &History, queue: &mut Container) -> bool {
        // An element that comes before another one leaves before it.
        let places = places(history, queue, self.model.is_max());
        queue.give_if_needed(&places, &places)
    }
}

/// By element: the greater the number, the earlier the element leaves.
fn places(history: &History, queue: &Container, max: bool) -> Vec<u32> {
    let mut order: Vec<u32> = (0..queue.len() as u32).collect();
    let id = |v: &u32| queue.id[*v as usize];
    if queue.id.iter().all(|id| is_small(*id)) {
        // Ids of small integers are in order.
        order.sort_unstable_by_key(id);
    } else {
        order.sort_by_cached_key(|v| history.value(id(v)).into_owned());
    }
    let mut places = vec![0; queue.len()];
    for (place, v) in order.into_iter().enumerate() {
        places[v as usize] = if max { place as u32 } else { NONE - 1 - place as u32 };
    }
    places
}

/// By element: its removal, with the ranks between which it can have taken effect.
fn takes(queue: &Container) -> impl Iterator<Item = Seen> {
    let take = |v| Seen {
        row: queue.taker(v).unwrap_or(NONE),
        element: v as u32,
        inv: queue.c[v],
        res: queue.d[v],
    };
    (0..queue.len()).map(take)
}

/// The peeks, with the ranks between which they can have taken effect.
fn peeks(queue: &Container) -> Vec<Seen> {
    let peek = |peek: &Seen| {
        let v = peek.element as usize;
        Seen { inv: peek.inv.max(queue.a[v]), res: peek.res.min(queue.d[v]), ..*peek }
    };
    queue.peeks.iter().map(peek).collect()
}

/// The events before the first instants at which no element before the given one is certainly
/// inside; [`NONE`] where there is no such instant.
struct Good {
    /// By element: within its removal.
    takes: Vec<u32>,
    /// By peek.
    peeks: Vec<u32>,
}

/// Looks for the first such instants; `None` if it was stopped. O(n log n).
fn first_good(queue: &Container, places: &[u32], peeks: &[Seen], how: &How) -> Option<Good> {
    const TAKEN: u32 = 1 << 31;
    let mut at = vec![NONE; queue.events as usize];
    for v in 0..queue.len() {
        if queue.is_inside(v) {
            at[queue.b[v] as usize] = v as u32;
        }
        if let Some(at) = at.get_mut(queue.c[v] as usize) {
            *at = v as u32 | TAKEN;
        }
    }
    // Several peeks may begin with the same event.
    let mut begins: Vec<(u32, u32)> = Vec::with_capacity(peeks.len());
    begins.extend(peeks.iter().enumerate().map(|(i, peek)| (peek.inv, i as u32)));
    begins.sort_unstable();
    let mut begins = begins.into_iter().peekable();
    let mut good = Good { takes: vec![NONE; queue.len()], peeks: vec![NONE; peeks.len()] };
    let mut gone = vec![false; queue.len()];
    // The highest priority first. Waiting are elements that are taken, and peeks, which are marked.
    let mut inside: BinaryHeap<u64> = BinaryHeap::new();
    let mut waiting: BinaryHeap<u64> = BinaryHeap::new();
    let key = |v: u32, i: u32| u64::from(places[v as usize]) << 32 | u64::from(i);
    for (now, event) in at.iter().enumerate() {
        how.poll(now).ok()?;
        let now = now as u32;
        if *event == NONE && begins.peek().is_none_or(|(inv, _)| *inv > now) {
            continue;
        }
        if *event < TAKEN {
            inside.push(key(*event, *event));
        } else if *event != NONE {
            let v = *event - TAKEN;
            gone[v as usize] = true;
            while inside.peek().is_some_and(|top| gone[*top as u32 as usize]) {
                inside.pop();
            }
            waiting.push(key(v, v));
        }
        while let Some((_, i)) = begins.next_if(|(inv, _)| *inv <= now) {
            waiting.push(key(peeks[i as usize].element, i | TAKEN));
        }
        let foremost = inside.peek().map_or(0, |top| top >> 32);
        while let Some(asks) = waiting.peek().filter(|asks| **asks >> 32 >= foremost) {
            let i = *asks as u32;
            let (good, end) = match i.checked_sub(TAKEN) {
                Some(i) => (&mut good.peeks[i as usize], peeks[i as usize].res),
                None => (&mut good.takes[i as usize], queue.d[i as usize]),
            };
            if now < end {
                *good = now;
            }
            waiting.pop();
        }
    }
    Some(good)
}
