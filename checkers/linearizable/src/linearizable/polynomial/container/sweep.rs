//! One pass over the events: where no element is certainly inside, and which elements leave too
//! early.

use super::{Container, How, NONE, NoOrder, Seen};

const PUT: u32 = 0;
const INSIDE: u32 = 1;
const LEAVES: u32 = 2;
const EMPTY: u32 = 3;

/// Looks for an instant for each answer that the container is empty and, with `around`, for an
/// element during whose whole stay another one is certainly inside. Returns for each such
/// answer an event of it after which no element is certainly inside. O(n).
pub(in super::super) fn sweep(
    container: &Container,
    around: bool,
    how: &How,
) -> Result<Vec<u32>, NoOrder> {
    let mut at = vec![NONE; container.events as usize];
    for v in 0..container.len() {
        let mark = (v as u32) << 2;
        if around && container.d[v] != NONE {
            at[container.a[v] as usize] = mark | PUT;
        }
        if container.is_inside(v) {
            at[container.b[v] as usize] = mark | INSIDE;
            if let Some(at) = at.get_mut(container.c[v] as usize) {
                *at = mark | LEAVES;
            }
        }
    }
    for (e, empty) in container.empties.iter().enumerate() {
        at[empty.res as usize] = (e as u32) << 2 | EMPTY;
    }
    // Of the elements that were inside, the one that stays longest; their number; the last event
    // after which none was inside.
    let (mut longest, mut stays, mut inside, mut free) = (NONE, 0, 0_u32, NONE);
    let mut instants = vec![NONE; container.empties.len()];
    for (now, event) in at.iter().enumerate() {
        how.poll(now)?;
        let which = (event >> 2) as usize;
        match event & 3 {
            _ if *event == NONE => {}
            PUT if stays > container.d[which] => return Err(overtaken(container, longest, which)),
            INSIDE => {
                inside += 1;
                if container.c[which] > stays {
                    (longest, stays) = (which as u32, container.c[which]);
                }
            }
            LEAVES => inside -= 1,
            EMPTY => {
                if free == NONE || free < container.empties[which].inv {
                    return Err(cover(container, &container.empties[which]));
                }
                instants[which] = free;
            }
            _ => {}
        }
        if inside == 0 {
            free = now as u32;
        }
    }
    Ok(instants)
}

/// The second element is gone while the first is still inside, although it came later; if the first
/// was never taken, the dequeues of unknown result are shared among it and all remaining elements
/// before it.
fn overtaken(queue: &Container, first: u32, second: usize) -> NoOrder {
    let Container { a, b, taken, .. } = queue;
    let mut elements = vec![second as u32];
    if taken[first as usize] == NONE && !queue.crashed.is_empty() {
        let left = (0..queue.len()).filter(|v| taken[*v] == NONE && b[*v] < a[second]);
        elements.extend(left.map(|v| v as u32));
    } else {
        elements.push(first);
    }
    queue.conflict(&elements, None)
}

/// As few elements as possible such that one of them is certainly inside at every instant of
/// `empty`; if one of them was never taken out, also all other such elements that were
/// certainly inserted before the answer ended, as a removal of unknown result may have taken it.
fn cover(container: &Container, empty: &Seen) -> NoOrder {
    let Seen { inv, res, .. } = *empty;
    let Container { b, taken, .. } = container;
    let mut elements = chain(container, inv, res, |_| true);
    if !container.crashed.is_empty() && elements.iter().any(|v| taken[*v as usize] == NONE) {
        elements.retain(|v| taken[*v as usize] != NONE);
        let left = (0..container.len()).filter(|v| taken[*v] == NONE && b[*v] < res);
        elements.extend(left.map(|v| v as u32));
    }
    container.conflict(&elements, Some(empty))
}

/// As few of these elements as possible such that one of them is certainly inside at every instant
/// between two events, if that is possible.
pub(in super::super) fn chain(
    container: &Container,
    inv: u32,
    res: u32,
    of: impl Fn(usize) -> bool,
) -> Vec<u32> {
    let Container { b, c, .. } = container;
    let mut around: Vec<usize> = (0..container.len())
        .filter(|v| container.is_inside(*v) && b[*v] < res && c[*v] > inv && of(*v))
        .collect();
    around.sort_by_key(|v| b[*v]);
    let (mut covered, mut elements, mut next) = (inv, Vec::new(), 0);
    while covered < res {
        let mut best: Option<usize> = None;
        while let Some(&v) = around.get(next).filter(|v| b[**v] <= covered) {
            best = best.filter(|best| c[*best] >= c[v]).or(Some(v));
            next += 1;
        }
        let Some(best) = best.filter(|best| c[*best] > covered) else { break };
        elements.push(best as u32);
        covered = c[best];
    }
    elements
}
