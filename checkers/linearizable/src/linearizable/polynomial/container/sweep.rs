//! One pass over the events: where no element is certainly inside, and which elements leave too
//! early.

use danso_vocab::sort::SortByU32;
use index_vec::{IndexVec, index_vec};

use super::ranks::Rank;
use super::{Container, DecideOptions, ElementIdx, NoOrder, OpInterval};

/// The kinds of events, in the two lowest bits of an entry of the sweep. The other bits hold the
/// element, or the position of the answer that the container is empty.
const INSERT_BEGINS: u32 = 0;
const ENTERS: u32 = 1;
const LEAVES: u32 = 2;
const EMPTY_ANSWER: u32 = 3;

/// The entry of a rank at which nothing happens.
const NO_EVENT: u32 = u32::MAX;

/// Looks for an instant for each answer that the container is empty and, with `around`, for an
/// element during whose whole stay another one is certainly inside. Returns for each such
/// answer an event of it after which no element is certainly inside. O(n).
pub(in super::super) fn sweep(
    container: &Container,
    around: bool,
    options: &DecideOptions,
) -> Result<Vec<Rank>, NoOrder> {
    let mut at: IndexVec<Rank, u32> = index_vec![NO_EVENT; container.events];
    for v in container.elements() {
        let mark = v.raw() << 2;
        if around && container.remove_res[v] != Rank::NEVER {
            at[container.insert_inv[v]] = mark | INSERT_BEGINS;
        }
        if container.is_inside(v) {
            at[container.inside_from[v]] = mark | ENTERS;
            if let Some(at) = at.get_mut(container.inside_until[v]) {
                *at = mark | LEAVES;
            }
        }
    }
    for (e, empty) in (0..).zip(&container.empties) {
        at[empty.res] = e << 2 | EMPTY_ANSWER;
    }
    // Of the elements that were inside, the one that stays longest and until when.
    let (mut longest, mut stays) = (ElementIdx::new(0), Rank::FIRST);
    // The number of elements inside, and the last event after which there was none.
    let (mut inside, mut free) = (0_u32, None);
    let mut instants = vec![Rank::NEVER; container.empties.len()];
    for (now, &event) in at.iter_enumerated() {
        options.poll(now.index())?;
        let v = ElementIdx::from_raw(event >> 2);
        match event & 3 {
            _ if event == NO_EVENT => {}
            INSERT_BEGINS if stays > container.remove_res[v] => {
                return Err(overtaken(container, longest, v));
            }
            ENTERS => {
                inside += 1;
                if container.inside_until[v] > stays {
                    (longest, stays) = (v, container.inside_until[v]);
                }
            }
            LEAVES => inside -= 1,
            EMPTY_ANSWER => {
                let answer = (event >> 2) as usize;
                let empty = &container.empties[answer];
                let instant = free.filter(|free| *free >= empty.inv);
                instants[answer] = instant.ok_or_else(|| cover(container, empty))?;
            }
            _ => {}
        }
        if inside == 0 {
            free = Some(now);
        }
    }
    Ok(instants)
}

/// The second element is gone while the first is still inside, although it came later; if the first
/// was never taken, the dequeues of unknown result are shared among it and all remaining elements
/// before it.
fn overtaken(queue: &Container, first: ElementIdx, second: ElementIdx) -> NoOrder {
    let remains = |v: ElementIdx| queue.taken[v].is_none();
    let mut elements = vec![second];
    if remains(first) && !queue.crashed.is_empty() {
        elements.extend(
            queue
                .elements()
                .filter(|v| remains(*v) && queue.inside_from[*v] < queue.insert_inv[second]),
        );
    } else {
        elements.push(first);
    }
    queue.conflict(&elements, None)
}

/// As few elements as possible such that one of them is certainly inside at every instant of
/// `empty`; if one of them was never taken out, also all other such elements that were
/// certainly inserted before the answer ended, as a removal of unknown result may have taken it.
fn cover(container: &Container, empty: &OpInterval) -> NoOrder {
    let remains = |v: &ElementIdx| container.taken[*v].is_none();
    let mut elements = chain(container, empty.inv, empty.res, |_| true);
    if !container.crashed.is_empty() && elements.iter().any(remains) {
        elements.retain(|v| !remains(v));
        let left = container.elements().filter(remains);
        elements.extend(left.filter(|v| container.inside_from[*v] < empty.res));
    }
    container.conflict(&elements, Some(empty))
}

/// As few of the `eligible` elements as possible such that one of them is certainly inside at every
/// instant between two events, if that is possible: the greedy algorithm for covering an interval.
pub(in super::super) fn chain(
    container: &Container,
    inv: Rank,
    res: Rank,
    eligible: impl Fn(ElementIdx) -> bool,
) -> Vec<ElementIdx> {
    let Container { inside_from: from, inside_until: until, .. } = container;
    let mut around: Vec<ElementIdx> = container
        .elements()
        .filter(|v| container.is_inside(*v) && from[*v] < res && until[*v] > inv && eligible(*v))
        .collect();
    around.sort_by_u32(|v| from[*v]);
    let (mut covered, mut elements, mut next) = (inv, Vec::new(), 0);
    while covered < res {
        let mut best: Option<ElementIdx> = None;
        while let Some(&v) = around.get(next).filter(|v| from[**v] <= covered) {
            best = best.filter(|best| until[*best] >= until[v]).or(Some(v));
            next += 1;
        }
        let Some(best) = best.filter(|best| until[*best] > covered) else { break };
        elements.push(best);
        covered = until[best];
    }
    elements
}
