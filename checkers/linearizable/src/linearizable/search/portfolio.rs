//! Chooses the engine that decides an object, and when to run both.
//!
//! Depth first is the default: most histories are valid, and the first guess is usually right. The
//! breadth-first engine takes over where memory runs out, since it drops the configurations behind
//! its frontier; and if a thread is free, it runs in parallel once the depth-first search has taken
//! long, and the first answer counts. Both are exact, so the verdict does not depend on which one
//! is first.

use danso_vocab::Stop;

use super::super::object::erased::Erased;
use super::Engine::{BreadthFirst, DepthFirst};
use super::machine::Machine;
use super::timeline::Timeline;
use super::{Bound, Budget, Outcome, Problem, Searched};

/// The minimum number of configurations that the depth-first search visits alone: a fraction of a
/// second.
const ALONE: u64 = 200_000;

/// The same per event: histories that it decides with few detours need no second thread.
const ALONE_EACH: u64 = 4;

/// The number of configurations that the depth-first search may visit alone.
pub(crate) fn patience(line: &Timeline) -> u64 {
    ALONE.max(ALONE_EACH * u64::from(line.len()))
}

/// Looks for a linearization, on two threads after `alone` configurations were visited,
/// if that is given.
pub(crate) fn decide(
    alone: Option<u64>,
    model: &Erased,
    problem: Problem<'_>,
    machine: &mut Machine<'_>,
    budget: &Budget,
) -> Searched {
    let states = alone.unwrap_or(u64::MAX).min(budget.states);
    let first = problem.search(DepthFirst, machine, &Budget { states, ..budget.clone() });
    let mut next = match first.outcome {
        Outcome::OutOf(Bound::Memory) => problem.search(BreadthFirst, machine, budget),
        Outcome::OutOf(Bound::States) if states < budget.states => {
            race(model, problem, machine, budget)
        }
        _ => return first,
    };
    next.visited += first.visited;
    next.bytes = next.bytes.max(first.bytes);
    next
}

/// Runs both engines at once. The breadth-first one gets a quarter of the memory; each has the full
/// limit of states. The configurations visited before are visited again: the harder the object, the
/// less that matters.
fn race(
    model: &Erased,
    problem: Problem<'_>,
    machine: &mut Machine<'_>,
    budget: &Budget,
) -> Searched {
    let share = |quarters: u64, stop: &Stop| Budget {
        memory: budget.memory / 4 * quarters,
        stop: stop.clone(),
        ..budget.clone()
    };
    let (depth, breadth) = (budget.stop.child(), budget.stop.child());
    let (by_depth, by_breadth) = std::thread::scope(|scope| {
        let wide = scope.spawn(|| {
            let mut machine = Machine::new(model, &problem.object.classes);
            let searched = problem.search(BreadthFirst, &mut machine, &share(1, &breadth));
            if decided(&searched) {
                depth.trip();
            }
            searched
        });
        let deep = problem.search(DepthFirst, machine, &share(3, &depth));
        if decided(&deep) {
            breadth.trip();
        }
        // A panic of the other engine is propagated like a panic of this one.
        (deep, wide.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    });
    let visited = by_depth.visited + by_breadth.visited;
    let bytes = by_depth.bytes + by_breadth.bytes;
    // If both have decided, the depth-first result is used: it is the usual one. If neither has, it
    // reports how far it got and which bound it reached, unless the other engine merely stopped it.
    let best = match decided(&by_breadth) && !decided(&by_depth) {
        true => by_breadth,
        false => by_depth,
    };
    Searched { visited, bytes, ..best }
}

fn decided(searched: &Searched) -> bool {
    !matches!(searched.outcome, Outcome::OutOf(_))
}
