//! An algorithm portfolio: chooses the engine that decides an object, and when to run both.
//!
//! Depth first is the default: most histories are valid, and the first guess is usually right. The
//! breadth-first engine takes over where memory runs out, since it drops the configurations behind
//! its frontier; and if a thread is free, it runs in parallel once the depth-first search has taken
//! long, and the first answer counts. Both are exact, so the verdict does not depend on which one
//! is first.
//!
//! Before all that, if the first guesses fail, the guided engine and the depth-first one take turns
//! with growing limits. For a model without hints, a [`Sweep`] takes most of the time of the latter.

use danso_checkers_common::limits::LimitExceeded;
use danso_vocab::Stop;

use super::super::object::Item;
use super::super::object::erased::ErasedModel;
use super::Engine::{BreadthFirst, DepthFirst};
use super::effort::Effort;
use super::machine::StateMachine;
use super::sweep::{Sweep, Swept};
use super::timeline::{ItemIdx, Timeline};
use super::{Budget, Problem, SearchOutcome, SearchResult, guided};

/// The minimum number of configurations that the depth-first search visits alone: a fraction of a
/// second.
const MIN_HEAD_START: u64 = 200_000;

/// The number of configurations per event that it visits alone: histories that it decides with little
/// backtracking need no second thread.
const HEAD_START_PER_EVENT: u64 = 4;

/// The number of configurations that the depth-first search may visit alone.
pub(crate) fn head_start(line: &Timeline) -> u64 {
    MIN_HEAD_START.max(HEAD_START_PER_EVENT * line.len() as u64)
}

/// The moves that an engine may try without progress in each of its turns.
const TURNS: [u64; 5] = [2_000, 16_000, 64_000, 256_000, 1_000_000];

/// The work of a [`Sweep`] for each unit of the guided engine's while that is stalled; otherwise the
/// reverse.
const SWEEP_FACTOR: u64 = 2;

/// The depth-first engine may try one move for this many of the guided engine.
const DEPTH_FIRST_DIVISOR: u64 = 16;

/// Searches depth first, as long as that makes good progress.
pub(crate) fn attempt(
    problem: Problem<'_>,
    machine: &mut StateMachine<'_>,
    budget: &Budget,
) -> SearchResult {
    problem.search(DepthFirst, machine, &Budget { excess: TURNS[0], ..budget.clone() })
}

/// Continues after an [`attempt`], with the guided and the depth-first engine in turns.
pub(crate) fn take_turns(
    mut last: SearchResult,
    (model, items): (&ErasedModel, &[Item]),
    problem: Problem<'_>,
    machine: &mut StateMachine<'_>,
    budget: &Budget,
) -> SearchResult {
    let Some(mut beam) = guided::beam(model, problem, items, false, budget) else { return last };
    for &states in &TURNS[1..] {
        let (before, left) = (beam.visited, budget.states.saturating_sub(last.visited));
        let found = beam.run(4 * states, before.saturating_add(left), &budget.stop);
        budget.progress.visited(beam.visited - before);
        last.visited += beam.visited - before;
        match found {
            Ok(Some(end)) => last.outcome = SearchOutcome::Linearizable(end.order.to_vec()),
            Err(limit) => last.outcome = SearchOutcome::Undecided(limit),
            Ok(None) => {
                let budget = Budget { excess: states, ..budget.clone() };
                let next = problem.search(DepthFirst, machine, &budget);
                last = SearchResult { visited: last.visited + next.visited, ..next };
            }
        }
        if !is_open(&last, budget) {
            break;
        }
    }
    last
}

/// As [`take_turns`], for a model without hints: continues as long as a [`Sweep`] may decide.
pub(crate) fn with_sweep(
    mut last: SearchResult,
    (model, items): (&ErasedModel, &[Item]),
    problem: Problem<'_>,
    machine: &mut StateMachine<'_>,
    budget: &Budget,
) -> SearchResult {
    if !is_open(&last, budget) {
        return last;
    }
    let Some(mut beam) = guided::beam(model, problem, items, true, budget) else { return last };
    let (mut sweep, mut moves) = (Sweep::new(items), TURNS[0]);
    while is_open(&last, budget) && (sweep.is_open() || moves <= 4 * TURNS[4]) {
        let (before, spent) = (beam.visited, budget.share.spent());
        let left = budget.states.saturating_sub(last.visited);
        let found = beam.run(moves, before.saturating_add(left), &budget.stop);
        last.visited += beam.visited - before;
        if let Ok(Some(end)) = found {
            return SearchResult {
                outcome: SearchOutcome::Linearizable(end.order.to_vec()),
                ..last
            };
        }
        // The object is probably linearizable, until one response takes half of the guided search.
        let is_stalled = 2 * beam.stalled() >= beam.visited || beam.visited == before;
        let work = (budget.share.spent() - spent).max(moves);
        let work = if is_stalled { work * SWEEP_FACTOR } else { work / SWEEP_FACTOR };
        let (mut effort, stuck) = (Effort::new(machine, budget), beam.layers.longest());
        let swept = sweep.resume(work, &mut effort).or_else(|| {
            let end = items[stuck?.0.index()].res;
            Some(Swept::Refuted(sweep.windows(end, work, &mut effort)?, None))
        });
        budget.progress.visited(beam.visited - before + effort.visited);
        last.visited += effort.visited;
        last.bytes = last.bytes.max((effort.bytes + machine.bytes()) as u64);
        let response = |item: ItemIdx| problem.line.entry(item).end;
        match swept {
            Some(Swept::Ordered(order)) => last.outcome = SearchOutcome::Linearizable(order),
            Some(Swept::Refuted(x, order)) => {
                let guided = stuck.filter(|(item, _)| *item == x);
                last.longest = order.or_else(|| Some(guided?.1.to_vec()));
                (last.outcome, last.furthest) = (SearchOutcome::Refuted, response(x));
            }
            None => {
                let budget = Budget { excess: moves / DEPTH_FIRST_DIVISOR, ..budget.clone() };
                let next = problem.search(DepthFirst, machine, &budget);
                let furthest = stuck.iter().map(|(item, _)| response(*item));
                let furthest = furthest.fold(next.furthest.max(last.furthest), Ord::max);
                last = SearchResult { visited: last.visited + next.visited, furthest, ..next };
            }
        }
        moves += moves / 2;
    }
    last
}

/// Whether another engine may decide what this one did not.
pub(crate) fn is_open(searched: &SearchResult, budget: &Budget) -> bool {
    !decided(searched) && searched.visited <= budget.states && !budget.stop.is_tripped()
}

/// Looks for a linearization, on two threads after `alone` configurations were visited,
/// if that is given.
pub(crate) fn decide(
    alone: Option<u64>,
    model: &ErasedModel,
    problem: Problem<'_>,
    machine: &mut StateMachine<'_>,
    budget: &Budget,
) -> SearchResult {
    let states = alone.unwrap_or(u64::MAX).min(budget.states);
    let first = problem.search(DepthFirst, machine, &Budget { states, ..budget.clone() });
    let mut next = match first.outcome {
        SearchOutcome::Undecided(LimitExceeded::Memory(_)) => {
            problem.search(BreadthFirst, machine, budget)
        }
        SearchOutcome::Undecided(LimitExceeded::States(_)) if states < budget.states => {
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
    model: &ErasedModel,
    problem: Problem<'_>,
    machine: &mut StateMachine<'_>,
    budget: &Budget,
) -> SearchResult {
    let share = |quarters: u64, stop: &Stop| Budget {
        memory: budget.memory / 4 * quarters,
        stop: stop.clone(),
        ..budget.clone()
    };
    let (depth, breadth) = (budget.stop.child(), budget.stop.child());
    let (by_depth, by_breadth) = std::thread::scope(|scope| {
        let wide = scope.spawn(|| {
            let mut machine = StateMachine::new(model, &problem.object.classes);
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
    SearchResult { visited, bytes, ..best }
}

fn decided(searched: &SearchResult) -> bool {
    !matches!(searched.outcome, SearchOutcome::Undecided(_))
}
