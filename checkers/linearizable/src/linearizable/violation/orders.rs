//! [`Orders`]: the possible orders of a few operations, each as long as possible.

use danso_checkers_common::brief::brief;
use danso_checkers_common::index::Row;
use danso_vocab::OpId;
use danso_vocab::figure::{Figure, Order, OrderStep};
use danso_vocab::words::joined;
use rustc_hash::{FxHashMap, FxHashSet};

use super::super::object::stepper::StateIdx;
use super::super::object::{Item, Object};
use super::super::search::machine::StateMachine;

/// The number of orders shown.
const MAX_SHOWN_ORDERS: usize = 8;

/// The number of steps after which the search for orders ends.
const MAX_STEPS: usize = 20_000;

/// The number of different final states described as text.
const MAX_DESCRIBED_STATES: usize = 64;

/// All maximal partial linearizations of a few operations, up to a bound.
#[derive(Default)]
pub(super) struct Orders {
    found: Vec<DeadEnd>,
    /// The operations as text.
    ops: FxHashMap<OpId, String>,
    /// The states that are shown, as text.
    states: FxHashMap<StateIdx, String>,
    /// The last change before the orders, and the state that it leaves, unless that is the initial
    /// one.
    earlier: Option<OrderStep>,
}

/// An order that cannot be continued.
struct DeadEnd {
    /// The operations that took effect, and the state after each.
    steps: Vec<(OpId, StateIdx)>,
    state: StateIdx,
    /// The operation that would have to come next, and its row.
    refused: OpId,
    row: Row,
}

/// The exhaustive search for these orders; possible because there are few operations.
struct OrderSearch<'o, 'h, 'm, 'a> {
    object: &'o Object<'h>,
    machine: &'m mut StateMachine<'a>,
    items: &'o [Item],
    steps: usize,
    /// The visited pairs of the set of operations done and the state.
    seen: FxHashSet<(u32, StateIdx)>,
    found: Vec<DeadEnd>,
}

impl Orders {
    /// The orders of these items; if a row is given, only those that end at its operation.
    pub(super) fn new(
        object: &Object<'_>,
        machine: &mut StateMachine<'_>,
        items: &[Item],
        only: Option<Row>,
    ) -> Orders {
        Orders::starting_in(StateIdx::INITIAL, object, machine, items, only)
    }

    /// As [`Orders::new`], from any state.
    pub(super) fn starting_in(
        start: StateIdx,
        object: &Object<'_>,
        machine: &mut StateMachine<'_>,
        items: &[Item],
        only: Option<Row>,
    ) -> Orders {
        if items.len() > 32 {
            return Orders::default();
        }
        let (seen, found) = (FxHashSet::default(), Vec::new());
        let mut walk = OrderSearch { object, machine, items, steps: 0, seen, found };
        walk.extend(0, start, &mut Vec::new());
        let mut found = walk.found;
        found.retain(|stuck| only.is_none_or(|row| stuck.row == row));
        found.sort_by_key(|stuck| std::cmp::Reverse(stuck.steps.len()));
        let op = |item| object.op(item);
        let ops = items.iter().map(|i| (op(i).id(), brief(op(i)))).collect();
        let steps = found.iter().take(MAX_SHOWN_ORDERS).flat_map(|stuck| &stuck.steps);
        let mut ends: Vec<StateIdx> = found.iter().map(|stuck| stuck.state).collect();
        let shown: Vec<StateIdx> = ends.iter().take(MAX_SHOWN_ORDERS).copied().collect();
        ends.sort_unstable();
        ends.dedup();
        ends.truncate(MAX_DESCRIBED_STATES);
        let all = steps.map(|(_, state)| *state).chain(shown).chain(ends);
        let mut states = FxHashMap::default();
        for state in all {
            states.entry(state).or_insert_with(|| brief(machine.describe(state)));
        }
        Orders { found, ops, states, earlier: None }
    }

    /// Begins each order of the figure with the operation that left its first state.
    pub(super) fn follow(&mut self, op: Option<OpId>, state: String) {
        self.earlier = op.map(|op| OrderStep { op, state });
    }

    /// The state at the end of the longest order in which the operation of this row was refused.
    pub(super) fn last_state_before(&self, row: Row) -> Option<StateIdx> {
        self.found.iter().find(|stuck| stuck.row == row).map(|stuck| stuck.state)
    }

    fn op(&self, id: OpId) -> &str {
        self.ops.get(&id).map_or("", String::as_str)
    }

    fn state(&self, state: StateIdx) -> &str {
        self.states.get(&state).map_or("", String::as_str)
    }

    /// The states in which the operation of this row was refused.
    pub(super) fn states_before(&self, row: Row) -> Option<String> {
        let mut states: Vec<&str> = Vec::new();
        for stuck in self.found.iter().filter(|stuck| stuck.row == row) {
            let state = self.states.get(&stuck.state)?.as_str();
            if !states.contains(&state) {
                states.push(state);
            }
        }
        (1..=5).contains(&states.len()).then(|| joined(states, "or"))
    }

    /// One line per order. The common prefix is printed once.
    pub(super) fn lines(&self) -> Vec<String> {
        let Some(first) = self.found.first() else { return Vec::new() };
        let nth = |stuck: &DeadEnd, n: usize| stuck.steps.get(n).map(|(id, _)| *id);
        let agrees = |n: &usize| self.found.iter().all(|s| nth(s, *n) == nth(first, *n));
        let mut common = (0..first.steps.len()).take_while(agrees).count();
        if self.found.len() == 1 || common < 3 {
            common = 0;
        }
        let line = |stuck: &DeadEnd| {
            let steps = &stuck.steps[common..];
            let done = match (steps.is_empty(), common) {
                (true, 0) if self.earlier.is_none() => "at first".to_owned(),
                (true, _) => "then".to_owned(),
                (false, 0) => format!("after {}", self.listed(steps)),
                (false, _) => format!("then, after {}", self.listed(steps)),
            };
            let (state, refused) = (self.state(stuck.state), self.op(stuck.refused));
            format!("{done} the state is {state}, where {refused} is impossible")
        };
        let mut lines = Vec::new();
        if common > 0 {
            lines.push(format!("every order begins with {}", self.listed(&first.steps[..common])));
        }
        lines.extend(self.found.iter().take(MAX_SHOWN_ORDERS).map(line));
        if self.found.len() > MAX_SHOWN_ORDERS {
            lines
                .push(format!("{} more orders end like this", self.found.len() - MAX_SHOWN_ORDERS));
        }
        lines
    }

    fn listed(&self, steps: &[(OpId, StateIdx)]) -> String {
        steps.iter().map(|(id, _)| self.op(*id)).collect::<Vec<_>>().join(", ")
    }

    /// The orders that are shown, as a figure.
    pub(super) fn figure(&self) -> Option<Figure> {
        let step = |(op, state): &(OpId, StateIdx)| OrderStep {
            op: *op,
            state: self.state(*state).into(),
        };
        let order = |stuck: &DeadEnd| Order {
            steps: self.earlier.iter().cloned().chain(stuck.steps.iter().map(step)).collect(),
            refused: stuck.refused,
            state: self.state(stuck.state).to_owned(),
        };
        let orders: Vec<_> = self.found.iter().take(MAX_SHOWN_ORDERS).map(order).collect();
        (!orders.is_empty()).then_some(Figure::Orders(orders))
    }
}

impl OrderSearch<'_, '_, '_, '_> {
    /// Tries every way to continue an order of the items whose bits are set in `done`.
    fn extend(&mut self, done: u32, state: StateIdx, order: &mut Vec<(usize, StateIdx)>) {
        self.steps += 1;
        if !self.seen.insert((done, state)) || self.steps > MAX_STEPS {
            return;
        }
        let todo = |i: &usize| done >> i & 1 == 0;
        let musts = (0..self.items.len()).filter(todo).filter(|i| self.items[*i].is_required());
        let Some(first) = musts.min_by_key(|i| self.items[*i].res) else { return };
        let end = self.items[first].res;
        let mut stuck = true;
        for i in (0..self.items.len()).filter(todo).filter(|i| self.items[*i].inv < end) {
            let Some(next) = self.machine.step(state, self.items[i].class) else { continue };
            if next == state && !self.items[i].is_required() {
                continue;
            }
            stuck = false;
            order.push((i, next));
            self.extend(done | 1 << i, next, order);
            order.pop();
        }
        if stuck {
            let taken =
                |(i, state): &(usize, StateIdx)| (self.object.op(&self.items[*i]).id(), *state);
            self.found.push(DeadEnd {
                steps: order.iter().map(taken).collect(),
                state,
                refused: self.object.op(&self.items[first]).id(),
                row: self.items[first].row,
            });
        }
    }
}
