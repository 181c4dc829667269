//! The order in which elements can have passed through a queue.

use index_vec::{IndexSlice, IndexVec, index_vec};

use super::super::container::ranks::Rank;
use super::super::container::{Container, ElementIdx};
use super::super::ranks::by_rank;
use super::super::{DecideOptions, NoOrder};

/// Bits of the progress of an element: no remaining element precedes it in the order of enqueues;
/// none does in the order at the head; it has its place in the result.
const FREE_AT_TAIL: u8 = 1;
const FREE_AT_HEAD: u8 = 2;
const ORDERED: u8 = 4;

type Progress = IndexVec<ElementIdx, u8>;

/// All elements in an order that no operation contradicts: a topological order of the union of two
/// interval orders.
///
/// This is Kahn's algorithm without explicit edges, of which there can be *n*²; that is why it does not
/// use petgraph's `toposort`, with which a test compares it. It repeatedly removes an element that no
/// remaining one must precede. For each of the two orders it suffices to compare with the remaining
/// element that ends first; all pointers only move forward. O(n).
pub(super) fn extension(
    queue: &Container,
    options: &DecideOptions,
) -> Result<Vec<ElementIdx>, NoOrder> {
    let n = queue.len();
    // The first response of an operation that saw the element at the head.
    let mut head = queue.remove_res.clone();
    for peek in &queue.peeks {
        let first = &mut head[peek.element];
        *first = peek.res.min(*first);
    }
    // Elements without a rank come last.
    let [by_put, by_inside, by_leaves, by_head] =
        [&queue.insert_inv, &queue.inside_from, &queue.inside_until, &head].map(|ranks| {
            let mut order = by_rank(queue.elements().zip(ranks).map(|(v, rank)| (rank.raw(), v)));
            order.extend(queue.elements().filter(|v| ranks[*v] == Rank::NEVER));
            order
        });
    let (mut puts, mut leaves) = (by_put.iter().peekable(), by_leaves.iter().peekable());
    let (mut inside, mut first, mut second) = (0, 0, 1);
    let mut state: Progress = index_vec![0; n];
    let (mut order, mut done) = (Vec::with_capacity(n), 0);
    while order.len() < n {
        options.poll(done)?;
        let gone =
            |at: usize, by: &[ElementIdx]| by.get(at).is_some_and(|v| state[*v] & ORDERED != 0);
        while gone(inside, &by_inside) {
            inside += 1;
        }
        while gone(first, &by_head) {
            first += 1;
        }
        second = second.max(first + 1);
        while gone(second, &by_head) {
            second += 1;
        }
        let mut ready = |v: ElementIdx, bit: u8, state: &mut Progress| {
            let state = &mut state[v];
            *state |= bit;
            if *state == FREE_AT_TAIL | FREE_AT_HEAD {
                *state |= ORDERED;
                order.push(v);
            }
        };
        let next = queue.inside_from[by_inside[inside]];
        while let Some(&v) = puts.next_if(|v| queue.insert_inv[**v] < next) {
            ready(v, FREE_AT_TAIL, &mut state);
        }
        let next = |at: usize| by_head.get(at).map_or(Rank::NEVER, |v| head[*v]);
        while let Some(&v) = leaves.next_if(|v| queue.inside_until[**v] <= next(first)) {
            ready(v, FREE_AT_HEAD, &mut state);
        }
        // The element that is seen first does not block itself.
        let alone = by_head.get(first).filter(|v| queue.inside_until[**v] <= next(second));
        if let Some(&v) = alone.filter(|v| state[**v] & FREE_AT_HEAD == 0) {
            ready(v, FREE_AT_HEAD, &mut state);
        }
        if order.len() == done {
            let cycle = cycle(queue, &head, &state, by_inside[inside], &by_head[first..]);
            return Err(queue.conflict(&cycle, None));
        }
        done = order.len();
    }
    Ok(order)
}

/// A cycle among the remaining elements, each of which has another one that must come before it:
/// `inside` or the first remaining one of `heads`.
fn cycle(
    queue: &Container,
    head: &IndexSlice<ElementIdx, [Rank]>,
    state: &Progress,
    inside: ElementIdx,
    heads: &[ElementIdx],
) -> Vec<ElementIdx> {
    let left = |v: &ElementIdx| state[*v] & ORDERED == 0;
    let heads: Vec<ElementIdx> = heads.iter().copied().filter(left).take(2).collect();
    let before = |v: ElementIdx| {
        let seen = heads.iter().find(|w| **w != v && head[**w] < queue.inside_until[v]);
        let put = queue.inside_from[inside] < queue.insert_inv[v];
        if put { Some(inside) } else { seen.copied() }
    };
    let mut path = vec![inside];
    while let Some(v) = path.last().and_then(|v| before(*v)) {
        if let Some(at) = path.iter().position(|w| *w == v) {
            return path.split_off(at);
        }
        path.push(v);
    }
    // No element precedes the last one: this is impossible, and the caller then looks at all
    // elements.
    Vec::new()
}

#[cfg(test)]
mod tests {
    use danso_checkers_common::index::{Row, indices};
    use danso_vocab::Rng;
    use petgraph::algo::toposort;
    use petgraph::graph::{DiGraph, NodeIndex};

    use super::*;

    /// Elements whose enqueues and dequeues have random intervals; a dequeue ends after the enqueue.
    fn random_queue(rng: &mut Rng) -> Container {
        let n = rng.between(2, 6) as usize;
        let mut ranks: Vec<Rank> = indices(4 * n).collect();
        rng.shuffle(&mut ranks);
        let mut queue = Container { events: ranks.len(), ..Container::default() };
        for (v, ranks) in ranks.chunks_mut(4).enumerate() {
            ranks.sort_unstable();
            if rng.chance(1, 3) {
                ranks.swap(1, 2);
            }
            queue.id.push(0);
            queue.put.push(Row::new(2 * v));
            queue.taken.push(Row::new(2 * v + 1).into());
            queue.insert_inv.push(ranks[0]);
            queue.inside_from.push(ranks[1]);
            queue.inside_until.push(ranks[2]);
            queue.remove_res.push(ranks[3]);
        }
        queue
    }

    #[test]
    fn there_is_an_order_exactly_if_petgraph_finds_one() {
        let (mut rng, mut seen) = (Rng::new(1), [0, 0]);
        for _ in 0..2_000 {
            let queue = random_queue(&mut rng);
            let pairs = queue.elements().flat_map(|v| queue.elements().map(move |w| (v, w)));
            let precedes = |&(v, w): &_| {
                queue.inside_from[v] < queue.insert_inv[w]
                    || queue.remove_res[v] < queue.inside_until[w]
            };
            let edges: Vec<(ElementIdx, ElementIdx)> = pairs.filter(precedes).collect();
            let node = |v: ElementIdx| NodeIndex::new(v.index());
            let graph = DiGraph::<(), ()>::from_edges(edges.iter().map(|e| (node(e.0), node(e.1))));
            let order = extension(&queue, &DecideOptions::default());
            assert_eq!(order.is_ok(), toposort(&graph, None).is_ok(), "{edges:?}");
            seen[usize::from(order.is_ok())] += 1;
            let Ok(order) = order else { continue };
            let position = |v| order.iter().position(|w| *w == v).unwrap();
            assert!(edges.iter().all(|(v, w)| position(*v) < position(*w)), "{order:?} {edges:?}");
        }
        assert!(seen.iter().all(|count| *count > 100), "{seen:?}");
    }
}
