//! [`Prober`]: checks whether parts of an object are also refuted.

use super::super::object::{Item, NEVER, Object};
use super::super::search::machine::StateMachine;
use super::super::search::portfolio::{attempt, with_sweep};
use super::super::search::reduce::{Reductions, reduce};
use super::super::search::timeline::Timeline;
use super::super::search::{Budget, Engine, Problem, SearchOutcome};
use super::RecordedObject;
use super::kinds::is_opaque;

/// The number of configurations that all searches for one explanation may visit, at least.
const MIN_STATES: u64 = 1_000_000;

/// The number of further configurations for each operation of a linearization.
const STATES_PER_OP: u64 = 100;

/// The number of configurations that a search of a few operations without reductions may visit.
const MAX_PLAIN_STATES: u64 = 200_000;

/// The number of configurations of the whole object that are visited again without reasoning about
/// values: at least, for each operation, and at most.
const RECHECK_STATES: (u64, u64, u64) = (100, 4, 20_000);

/// The memory of that search. Each state of a large set is a copy of the set.
const RECHECK_BYTES: u64 = 16 << 20;

/// Searches parts of an object, within a budget. A part that is not refuted within it counts as not
/// refuted: that can only make an anomaly larger.
pub(in crate::linearizable) struct Prober<'p> {
    pub(super) whole: RecordedObject<'p, 'p>,
    pub(super) object: &'p Object<'p>,
    pub(super) machine: StateMachine<'p>,
    pub(super) budget: Budget,
    /// The number of configurations that may still be visited.
    left: u64,
    /// That number at the beginning.
    pub(super) allowance: u64,
    /// The first operation whose response no order passes, and an order that reaches it.
    pub(in crate::linearizable) longest: Option<(Item, Vec<Item>)>,
}

impl<'p> Prober<'p> {
    pub(crate) fn new(
        whole: RecordedObject<'p, 'p>,
        object: &'p Object<'p>,
        budget: Budget,
    ) -> Self {
        let machine = StateMachine::new(whole.model, &object.classes);
        Prober {
            whole,
            object,
            machine,
            budget,
            left: MIN_STATES,
            allowance: MIN_STATES,
            longest: None,
        }
    }

    /// Continues with the states of the search that refuted the object, and a few times its cost.
    pub(crate) fn after(self, machine: StateMachine<'p>, visited: u64) -> Self {
        let left = visited.saturating_mul(10).saturating_add(MIN_STATES);
        Prober { machine, left, allowance: left, ..self }
    }

    /// Whether these items are certainly not linearizable.
    pub(crate) fn refuted(&mut self, items: &[Item]) -> bool {
        if self.left == 0 || self.budget.stop.is_tripped() {
            return false;
        }
        let (outcome, visited) = self.decide(items, self.left);
        // Preparing a search costs as well.
        self.left = self.left.saturating_sub(visited.max(items.len() as u64));
        outcome == SearchOutcome::Refuted
    }

    /// A linearization of these items, which precede the response of `x`, if one is found. Earlier
    /// searches do not reduce its budget.
    pub(super) fn order_before(&mut self, x: &Item, items: &[Item]) -> Option<Vec<Item>> {
        if let Some((_, order)) = self.longest.as_ref().filter(|(last, _)| last.row == x.row) {
            return Some(until(order, x.res));
        }
        let states = self.allowance + STATES_PER_OP * items.len() as u64;
        let SearchOutcome::Linearizable(order) = self.decide(items, states).0 else {
            return None;
        };
        let items = reduce(self.object, items, Reductions::ALL);
        Some(order.iter().map(|at| items[at.index()]).collect())
    }

    /// Whether the search without any reduction refutes these items; `None` if it takes too long.
    pub(super) fn plainly_refuted(&mut self, items: &[Item]) -> Option<bool> {
        match self.search(items, Reductions::NONE, MAX_PLAIN_STATES, u64::MAX).0 {
            SearchOutcome::Refuted => Some(true),
            SearchOutcome::Linearizable(_) => Some(false),
            SearchOutcome::Undecided(_) => None,
        }
    }

    /// Whether a search that does not reason about values finds a linearization of the whole,
    /// within moderate bounds.
    pub(super) fn contradicted(&mut self) -> bool {
        let object = self.object;
        let (least, each, most) = RECHECK_STATES;
        let ops = object.items.len() as u64;
        if ops > most {
            // No order of so many operations is found within the limit.
            return false;
        }
        let states = most.min(least + each * ops);
        let memory = self.machine.bytes() as u64 + RECHECK_BYTES;
        let (outcome, _) = self.search(&object.items, Reductions::CLASSIC, states, memory);
        matches!(outcome, SearchOutcome::Linearizable(_))
    }

    /// Searches with the engines that suit the model.
    fn decide(&mut self, items: &[Item], states: u64) -> (SearchOutcome, u64) {
        let (model, reductions) = (self.whole.model, Reductions::ALL);
        if !is_opaque(model, self.object) {
            return self.search(items, reductions, states, u64::MAX);
        }
        let line = Timeline::new(self.object, items, reductions.pools);
        let problem = Problem { object: self.object, line: &line, reductions };
        let budget = Budget { states: self.budget.states.min(states), ..self.budget.clone() };
        let first = attempt(problem, &mut self.machine, &budget);
        let searched = with_sweep(first, (model, items), problem, &mut self.machine, &budget);
        (searched.outcome, searched.visited)
    }

    fn search(
        &mut self,
        items: &[Item],
        reductions: Reductions,
        states: u64,
        memory: u64,
    ) -> (SearchOutcome, u64) {
        let items = reduce(self.object, items, reductions);
        let line = Timeline::new(self.object, &items, reductions.pools);
        // A configuration costs more the more operations are open.
        let wide = 1 + line.slots.max(line.pools.len()) as u64 / 16;
        let states = self.budget.states.min(states / wide);
        let memory = self.budget.memory.min(memory);
        let budget = Budget { states, memory, ..self.budget.clone() };
        let problem = Problem { object: self.object, line: &line, reductions };
        let searched = problem.search(Engine::DepthFirst, &mut self.machine, &budget);
        (searched.outcome, searched.visited)
    }

    /// The items up to the first response at which they are refuted; those open there may not have
    /// taken effect, but if they did, then with the result they had. `stuck_at` is a good guess.
    pub(crate) fn shortest_bad_prefix(&mut self, stuck_at: u64) -> Vec<Item> {
        let all = self.object.items.clone();
        let mut ends: Vec<u64> = all.iter().filter(|i| i.is_required()).map(|i| i.res).collect();
        ends.sort_unstable();
        // The prefix that ends at `bad` is refuted (all of it is), the one before `good` is not.
        let (mut good, mut bad) = (0, ends.len() - 1);
        let guess = ends.partition_point(|end| *end < stuck_at).min(bad);
        let mut probe = guess;
        while good < bad {
            if self.refuted(&until(&all, ends[probe])) {
                bad = probe;
                // A good guess is confirmed by the prefix just before it.
                probe = if probe == guess && probe > good { probe - 1 } else { (good + bad) / 2 };
            } else {
                good = probe + 1;
                probe = (good + bad) / 2;
            }
        }
        until(&all, ends[bad])
    }
}

/// The items invoked before `end`; of those that respond after it, the observers are left out,
/// since they constrain nothing, and the others may not have taken effect.
pub(in crate::linearizable) fn until(items: &[Item], end: u64) -> Vec<Item> {
    let cut = |item: &Item| Item { res: if item.res > end { NEVER } else { item.res }, ..*item };
    items.iter().filter(|item| item.inv < end).map(cut).collect()
}
