//! [`Solver`]: a SAT solver with conflict-driven clause learning (CDCL).
//!
//! It has two watched literals for each clause, learns the clause of the first unique implication point
//! (1UIP), and saves phases. A literal gets the lowest decision level at which it is implied, and
//! backtracking keeps it if that level remains. Invariant: every literal on the trail is a decision, or
//! is implied by its reason and by literals before it. Propagation visits only the clauses that watch a
//! false literal; the number of conflicts is exponential at worst.
//!
//! No crate is used, because the caller makes the decisions, adds clauses at any time and needs the
//! unsatisfiable core; batsat and varisat make the decisions themselves.

use std::cmp::Reverse;
use std::ops::Not;

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::index_types;
use index_vec::IndexVec;
use rustc_hash::FxHashSet;

index_types! {
    /// A propositional variable.
    pub(super) struct Variable;
}

index_types! {
    /// A variable × 2, plus 1 if it is negated.
    pub(super) struct Literal;
}

index_types! {
    /// A clause that was added or learned.
    pub(super) struct ClauseId;
}

impl Variable {
    /// The literal that is true if this variable has this value.
    pub(super) fn literal(self, value: bool) -> Literal {
        Literal::from_raw(self.raw() << 1 | u32::from(!value))
    }
}

impl Literal {
    pub(super) fn variable(self) -> Variable {
        Variable::from_raw(self.raw() >> 1)
    }

    pub(super) fn is_positive(self) -> bool {
        self.raw() & 1 == 0
    }
}

impl Not for Literal {
    type Output = Literal;

    fn not(self) -> Literal {
        Literal::from_raw(self.raw() ^ 1)
    }
}

/// See the [module](self).
#[derive(Default)]
pub(super) struct Solver {
    clauses: IndexVec<ClauseId, Clause>,
    /// The clauses that must be visited when a literal becomes false.
    watches: IndexVec<Literal, Vec<ClauseId>>,
    /// The value of each variable if it has one, and the one that it had last.
    values: IndexVec<Variable, Option<bool>>,
    phases: IndexVec<Variable, bool>,
    /// The decision level of each assigned variable, and the clause that implied its value.
    levels: IndexVec<Variable, u32>,
    reasons: IndexVec<Variable, OptionIdx<ClauseId>>,
    /// When each variable last occurred in a conflict.
    stamps: IndexVec<Variable, u64>,
    clock: u64,
    /// The true literals in the order in which they became true, and where each decision is.
    trail: Vec<Literal>,
    decisions: Vec<usize>,
    /// The length of the prefix of the trail that has been propagated.
    propagated: usize,
    /// The length of the prefix of the trail that is unchanged since [`Solver::kept`] was called, if
    /// the solver has backtracked.
    kept: Option<usize>,
    /// A clause that cannot be true.
    refuted: Option<ClauseId>,
    /// The conflicts so far, and the literals in all clauses.
    pub(super) conflicts: u64,
    pub(super) size: usize,
}

struct Clause {
    literals: Vec<Literal>,
    origin: Origin,
}

enum Origin {
    /// The tag that the caller gave it.
    Added(u32),
    /// The clauses from which it follows.
    Learned(Vec<ClauseId>),
}

impl Solver {
    /// Adds a variable, whose value is likely to be `phase`.
    pub(super) fn add_variable(&mut self, phase: bool) -> Variable {
        self.phases.push(phase);
        self.levels.push(0);
        self.reasons.push(OptionIdx::NONE);
        self.stamps.push(0);
        self.watches.extend([Vec::new(), Vec::new()]);
        self.values.push(None)
    }

    /// Whether a literal is true, if its variable is assigned.
    pub(super) fn value(&self, literal: Literal) -> Option<bool> {
        self.values[literal.variable()].map(|value| value == literal.is_positive())
    }

    pub(super) fn is_assigned(&self, variable: Variable) -> bool {
        self.values[variable].is_some()
    }

    /// Whether a variable has its value without any decision.
    pub(super) fn is_certain(&self, variable: Variable) -> bool {
        self.is_assigned(variable) && self.levels[variable] == 0
    }

    fn level(&self, literal: Literal) -> u32 {
        self.levels[literal.variable()]
    }

    /// The literal of a variable that was true last.
    pub(super) fn saved_phase(&self, variable: Variable) -> Literal {
        variable.literal(self.phases[variable])
    }

    /// When a variable last occurred in a conflict; later ones have greater numbers.
    pub(super) fn stamp(&self, variable: Variable) -> u64 {
        self.stamps[variable]
    }

    /// The literal at this position of the trail.
    pub(super) fn at(&self, position: usize) -> Option<Literal> {
        self.trail.get(position).copied()
    }

    /// How many literals at the start of the trail are unchanged since the last call.
    pub(super) fn kept(&mut self) -> usize {
        self.kept.take().unwrap_or(usize::MAX)
    }

    /// Whether the solver has backtracked since the last call of [`Solver::kept`].
    pub(super) fn has_backtracked(&self) -> bool {
        self.kept.is_some()
    }

    /// Whether the clauses are known to be unsatisfiable.
    pub(super) fn is_refuted(&self) -> bool {
        self.refuted.is_some()
    }

    /// The tags of an unsatisfiable core: some clauses that contradict each other.
    pub(super) fn core(&self) -> Vec<u32> {
        let (mut open, mut core) = (Vec::from_iter(self.refuted), Vec::new());
        let mut seen = FxHashSet::default();
        while let Some(clause) = open.pop() {
            if !seen.insert(clause) {
                continue;
            }
            let Clause { literals, origin } = &self.clauses[clause];
            match origin {
                Origin::Added(tag) => core.push(*tag),
                Origin::Learned(from) => open.extend(from),
            }
            // What is known without any decision was left out of the clauses that follow.
            let variables = literals.iter().map(|literal| literal.variable());
            let certain = variables.filter(|variable| self.is_certain(*variable));
            open.extend(certain.filter_map(|variable| self.reasons[variable].get()));
        }
        core
    }

    /// Makes an unassigned literal true, at a new decision level.
    pub(super) fn decide(&mut self, literal: Literal) {
        self.decisions.push(self.trail.len());
        self.assign(literal, None, self.decisions.len() as u32);
    }

    /// Adds a clause: one of these literals must be true, each of which occurs once. Decisions that
    /// contradict it are retracted.
    pub(super) fn add(&mut self, mut literals: Vec<Literal>, tag: u32) {
        if let [literal] = literals[..]
            && self.value(literal) == Some(true)
        {
            // A unit clause is not watched, so its literal must be true without any decision.
            self.backtrack(0);
        }
        // Those that can be true come first, then those that became false last.
        let rank = |literal: &Literal| match self.value(*literal) {
            Some(false) => self.level(*literal),
            _ => u32::MAX,
        };
        literals.sort_by_key(|literal| Reverse(rank(literal)));
        let (first, second) = (literals.first().copied(), literals.get(1).map(rank));
        let is_open = first.is_some_and(|literal| self.value(literal) != Some(false));
        let is_true = literals.iter().any(|literal| self.value(*literal) == Some(true));
        let clause = self.store(literals, Origin::Added(tag));
        match first.filter(|_| is_open) {
            None => self.learn(clause),
            Some(_) if is_true || second == Some(u32::MAX) => {}
            Some(literal) => self.assign(literal, Some(clause), second.unwrap_or(0)),
        }
    }

    fn store(&mut self, literals: Vec<Literal>, origin: Origin) -> ClauseId {
        let id = self.clauses.next_idx();
        if literals.len() > 1 {
            literals[..2].iter().for_each(|literal| self.watches[*literal].push(id));
        }
        self.size += literals.len();
        self.clauses.push(Clause { literals, origin })
    }

    /// Makes a literal true at a decision level.
    fn assign(&mut self, literal: Literal, reason: Option<ClauseId>, level: u32) {
        let variable = literal.variable();
        self.values[variable] = Some(literal.is_positive());
        self.phases[variable] = literal.is_positive();
        self.levels[variable] = level;
        self.reasons[variable] = reason.into();
        self.trail.push(literal);
    }

    /// Retracts all literals above a decision level.
    fn backtrack(&mut self, level: u32) {
        let Some(start) = self.decisions.get(level as usize).copied() else { return };
        for literal in self.trail.split_off(start) {
            match self.level(literal) <= level {
                true => self.trail.push(literal),
                false => self.values[literal.variable()] = None,
            }
        }
        self.decisions.truncate(level as usize);
        self.propagated = self.propagated.min(start);
        self.kept = Some(self.kept.map_or(start, |kept| kept.min(start)));
    }

    /// Unit propagation. Returns a clause that is false then, if there is one.
    pub(super) fn propagate(&mut self) -> Option<ClauseId> {
        while let Some(literal) = self.at(self.propagated) {
            let falsified = !literal;
            self.propagated += 1;
            let visited = std::mem::take(&mut self.watches[falsified]);
            let mut conflict = None;
            for (at, id) in visited.iter().copied().enumerate() {
                let mut clause = std::mem::take(&mut self.clauses[id].literals);
                if clause[0] == falsified {
                    clause.swap(0, 1);
                }
                let first = clause[0];
                let value = self.value(first);
                let free = || (2..clause.len()).find(|at| self.value(clause[*at]) != Some(false));
                let other = if value == Some(true) { None } else { free() };
                if let Some(other) = other {
                    clause.swap(1, other);
                    self.watches[clause[1]].push(id);
                } else {
                    self.watches[falsified].push(id);
                    match value {
                        None => {
                            let levels = clause[1..].iter().map(|literal| self.level(*literal));
                            self.assign(first, Some(id), levels.max().unwrap_or(0));
                        }
                        Some(false) => conflict = Some(id),
                        Some(true) => {}
                    }
                }
                self.clauses[id].literals = clause;
                if conflict.is_some() {
                    self.watches[falsified].extend(&visited[at + 1..]);
                    return conflict;
                }
            }
        }
        None
    }

    /// Conflict analysis: learns the 1UIP clause, and backjumps to the level at which it is unit.
    pub(super) fn learn(&mut self, conflict: ClauseId) {
        let literals = self.clauses[conflict].literals.iter();
        let level = literals.map(|literal| self.level(*literal)).max().unwrap_or(0);
        if level == 0 {
            self.refuted = Some(conflict);
            return;
        }
        self.conflicts += 1;
        self.backtrack(level);
        let (mut clause, mut open, mut at) = (vec![Literal::default()], 0, self.trail.len());
        let (mut next, mut from, mut seen) = (Some(conflict), Vec::new(), FxHashSet::default());
        // Only the decision of this level has no reason, and it is the last literal that can be open.
        while let Some(reason) = next {
            from.push(reason);
            for literal in self.clauses[reason].literals.iter().copied() {
                if self.level(literal) == 0 || !seen.insert(literal.variable()) {
                    continue;
                }
                if self.level(literal) == level {
                    open += 1;
                } else {
                    clause.push(literal);
                }
            }
            // The latest literal of this level that contributed.
            let contributed = |literal: Literal| {
                self.level(literal) == level && seen.contains(&literal.variable())
            };
            at -= 1;
            while !contributed(self.trail[at]) {
                at -= 1;
            }
            open -= 1;
            clause[0] = !self.trail[at];
            next = self.reasons[self.trail[at].variable()].get().filter(|_| open > 0);
        }
        assert_eq!(open, 0, "every implied literal has a reason");
        for variable in seen {
            self.clock += 1;
            self.stamps[variable] = self.clock;
        }
        let last = (1..clause.len()).max_by_key(|at| self.level(clause[*at]));
        let level = last.map_or(0, |last| {
            clause.swap(1, last);
            self.level(clause[1])
        });
        self.backtrack(level);
        let first = clause[0];
        let id = self.store(clause, Origin::Learned(from));
        self.assign(first, Some(id), level);
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::Rng;

    use super::*;

    /// Whether all clauses can be true together.
    fn solve(solver: &mut Solver) -> bool {
        while !solver.is_refuted() {
            if let Some(conflict) = solver.propagate() {
                solver.learn(conflict);
                continue;
            }
            let Some(open) = solver.values.position(Option::is_none) else { return true };
            solver.decide(solver.saved_phase(open));
        }
        false
    }

    #[test]
    fn it_agrees_with_trying_all_values() {
        let (mut rng, mut seen) = (Rng::new(5), [0; 2]);
        for _ in 0..2_000 {
            let variables = rng.between(1, 8);
            let mut solver = Solver::default();
            (0..variables).for_each(|_| _ = solver.add_variable(rng.chance(1, 2)));
            let mut clauses = Vec::<Vec<u32>>::new();
            for _ in 0..rng.between(1, 6) {
                for _ in 0..rng.between(1, 8) {
                    let length = rng.between(1, 3);
                    let literal = |_| rng.below(variables * 2) as u32;
                    let mut clause: Vec<u32> = (0..length).map(literal).collect();
                    clause.sort_unstable();
                    clause.dedup_by_key(|literal| *literal >> 1);
                    clauses.push(clause.clone());
                    let literals = clause.into_iter().map(Literal::from_raw).collect();
                    solver.add(literals, clauses.len() as u32 - 1);
                }
                let holds =
                    |values: u32, literal: &u32| values >> (literal >> 1) & 1 != literal & 1;
                let some = |values: u32, clause: &[u32]| clause.iter().any(|l| holds(values, l));
                let all = |values: u32| clauses.iter().all(|clause| some(values, clause));
                let want = (0..1 << variables).any(all);
                let got = solve(&mut solver);
                assert_eq!(got, want, "{clauses:?}");
                if got {
                    let value =
                        |v: u32| u32::from(solver.values[Variable::from_raw(v)] == Some(true)) << v;
                    assert!(all((0..variables as u32).map(value).sum()), "{clauses:?}");
                } else {
                    let core = solver.core();
                    let all = |v: u32| core.iter().all(|n| some(v, &clauses[*n as usize]));
                    assert!(!(0..1 << variables).any(all), "{clauses:?} {core:?}");
                }
                seen[usize::from(got)] += 1;
            }
        }
        assert!(seen.iter().all(|count| *count > 500), "{seen:?}");
    }
}
