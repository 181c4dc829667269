//! [`Path`]: one linearization of all operations before the impossible one, with its states.
//!
//! Operations are named by their positions in it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use super::super::super::object::stepper::StateIdx;
use super::super::super::object::{ClassIdx, Item};
use super::super::super::search::effort::{Effort, Exhausted};
use super::super::super::search::machine::StateMachine;
use super::fewest::{fewest, union};

/// Whether a state is as good as the last one of the path.
pub(super) type Goal<'g> = &'g dyn Fn(&mut StateMachine<'_>, StateIdx) -> bool;

/// A linearization.
pub(super) struct Path {
    pub(super) items: Vec<Item>,
    /// The state before each operation, and after the last one.
    pub(super) states: Vec<StateIdx>,
}

impl Path {
    /// `None` if the model does not accept this order.
    pub(super) fn new(items: Vec<Item>, machine: &mut StateMachine<'_>) -> Option<Path> {
        let mut states = vec![StateIdx::INITIAL];
        for (at, item) in items.iter().enumerate() {
            states.push(machine.step(states[at], item.class)?);
        }
        Some(Path { items, states })
    }

    pub(super) fn len(&self) -> usize {
        self.items.len()
    }

    pub(super) fn last_state(&self) -> StateIdx {
        self.states[self.len()]
    }

    /// Whether this operation changes the state.
    pub(super) fn changes(&self, at: usize) -> bool {
        self.states[at] != self.states[at + 1]
    }

    /// The operation since which one of `class` is impossible, if it is among the last `changes`.
    pub(super) fn cause(
        &self,
        class: ClassIdx,
        changes: usize,
        machine: &mut StateMachine<'_>,
    ) -> Option<usize> {
        let mut latest = (0..self.len()).rev().filter(|at| self.changes(*at)).take(changes);
        latest.find(|at| machine.step(self.states[*at], class).is_some())
    }

    /// The states before each of these operations and after the last, if they alone follow the
    /// state before the operation `from`.
    pub(super) fn replay(
        &self,
        from: usize,
        some: &[usize],
        machine: &mut StateMachine<'_>,
    ) -> Option<Vec<StateIdx>> {
        let mut states = vec![self.states[from]];
        for (done, at) in some.iter().enumerate() {
            states.push(machine.step(states[done], self.items[*at].class)?);
        }
        Some(states)
    }

    /// The operations from `from` on, without stretches that return to the state in which they
    /// began and have no `fixed` operation (loop erasure). They lead to the same last state.
    pub(super) fn without_loops(
        &self,
        from: usize,
        fixed: &[usize],
        machine: &mut StateMachine<'_>,
    ) -> Vec<usize> {
        let mut kept: Vec<usize> = Vec::new();
        // The states since the last fixed operation, each with the number of operations before it.
        let mut seen = FxHashMap::from_iter([(self.states[from], 0)]);
        let mut base = 0;
        for at in from..self.len() {
            let state = self.states[at + 1];
            if fixed.binary_search(&at).is_ok() {
                kept.push(at);
                base = kept.len();
                seen = FxHashMap::from_iter([(state, base)]);
            } else if let Some(&before) = seen.get(&state) {
                for gone in kept.drain(before..) {
                    seen.remove(&self.states[gone + 1]);
                }
                // Of two writes of one value, the later one is the reason for the state.
                if before > base && self.changes(at) {
                    let earlier = if before > 1 { kept[before - 2] + 1 } else { from };
                    if machine.step(self.states[earlier], self.items[at].class) == Some(state) {
                        kept[before - 1] = at;
                    }
                }
            } else {
                kept.push(at);
                seen.insert(state, kept.len());
            }
        }
        kept
    }

    /// As few operations as possible, with the `fixed` ones, that lead from the state before the
    /// operation `from` to the `goal`. The operation `guess` is tried first.
    pub(super) fn slice(
        &self,
        from: usize,
        fixed: &[usize],
        guess: Option<usize>,
        goal: Goal<'_>,
        effort: &mut Effort<'_, '_>,
    ) -> Vec<usize> {
        let all = self.without_loops(from, fixed, effort.machine);
        let mut reaches = |some: &[usize]| -> Result<Option<Vec<usize>>, Exhausted> {
            effort.spend(some.len())?;
            let found = self.possible(from, some, fixed, effort.machine);
            Ok(found.filter(|(_, state)| goal(effort.machine, *state)).map(|(done, _)| done))
        };
        let guessed = union(fixed, guess.filter(|at| *at >= from));
        let mut least = reaches(&guessed).ok().flatten().unwrap_or(all);
        fewest(&least.clone(), fixed, |some| {
            let done = reaches(some)?;
            Ok(done.map(|done| least = done).is_some())
        });
        least
    }

    /// The fewest of the operations before `end` that lead from the initial state to the same state
    /// as all of them: a shortest path, by dynamic programming over the operations outside loops.
    pub(super) fn shortcut(
        &self,
        end: usize,
        effort: &mut Effort<'_, '_>,
    ) -> Result<Vec<usize>, Exhausted> {
        let before =
            Path { items: self.items[..end].to_vec(), states: self.states[..=end].to_vec() };
        let mut shortest = BTreeMap::from([(StateIdx::INITIAL, Vec::<usize>::new())]);
        for at in before.without_loops(0, &[], effort.machine) {
            let mut reached = Vec::new();
            for (state, some) in &shortest {
                effort.spend(1 + some.len() / 16)?;
                let Some(next) = effort.machine.step(*state, self.items[at].class) else {
                    continue;
                };
                if shortest.get(&next).is_none_or(|known| known.len() > some.len()) {
                    reached.push((next, union(some, [at])));
                }
            }
            // Of several ways to one state, the shortest is inserted last.
            reached.sort_by_key(|(_, some)| Reverse(some.len()));
            shortest.extend(reached);
        }
        shortest.remove(&self.states[end]).ok_or(Exhausted)
    }

    /// Those of these operations that are `fixed` or change the state if they run in order, and the
    /// last state. `None` if a fixed one is impossible.
    fn possible(
        &self,
        from: usize,
        some: &[usize],
        fixed: &[usize],
        machine: &mut StateMachine<'_>,
    ) -> Option<(Vec<usize>, StateIdx)> {
        let (mut done, mut state) = (Vec::new(), self.states[from]);
        for at in some {
            let next = machine.step(state, self.items[*at].class);
            if fixed.binary_search(at).is_ok() || next.is_some_and(|next| next != state) {
                state = next?;
                done.push(*at);
            }
        }
        Some((done, state))
    }
}
