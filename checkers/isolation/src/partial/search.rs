//! [`search`]: searches for an order of the versions of each key without cycles of a bound.
//!
//! This is SAT modulo acyclicity, in the style of DPLL(T): the variables of a CDCL solver order
//! pairs of versions, and a dynamic topological order is the theory that turns cycles into clauses.
//! Invariant: that order has the edges of exactly the literals up to the last of `marks`. The cost
//! is exponential at worst, so conflicts are limited by `Limits::states`.
//!
//! All events are ordered in time such that the known dependencies hold. If each transaction reads
//! what is current at its position, the versions are ordered as their writers, and no cycle exists.
//! Otherwise a version is written between another one and its reader, and precedes or follows both.
//! One of these is assumed, with the dependencies that follow; the other one holds if the first leads
//! to a cycle. A cycle excludes the combination of assumptions that it needs, whatever else is assumed.
//!
//! Cycles with one `rw` do not depend on an order in time. They are looked up in the order of versions
//! at hand, and excluded one by one.

use std::cmp::Reverse;

use danso_checkers_common::limits::{LimitExceeded, check_time};
use danso_vocab::Limits;
use index_vec::IndexVec;
use rustc_hash::FxHashMap;

use super::dynamic_order::{DynamicOrder, EventEdge, EventId};
use super::events::{EdgeCause, EventGraph, EventModel};
use super::forbidden::forbidden;
use super::links::{AccessIndex, CycleLink, required_orders};
use super::orders::VersionOrder;
use super::solver::{Literal, Solver, Variable};
use super::{PartialGraph, TOO_MANY_ORDERS};
use crate::classes::CycleBound;
use crate::cycles::RwRule;
use crate::graph::EdgeKinds;
use crate::ids::{Position, TxnId, VersionId, indices};

/// The maximum number of literals in all clauses. Each needs about 30 bytes.
const MAX_LITERALS: usize = 1 << 24;

/// The maximum number of transactions for which the transitive closure is computed.
const MAX_CLOSURE_TXNS: usize = 1 << 12;

/// What a search found.
pub(super) enum SearchResult {
    /// A version order without such cycles.
    Acyclic(VersionOrder),
    /// Cycles of which each version order has one.
    Cycles(Vec<Vec<CycleLink>>),
}

/// Two versions of one key, the earlier one first.
type VersionPair = (VersionId, VersionId);

/// The tag of a clause without a cycle: the order is given.
const GIVEN: u32 = u32::MAX;

/// Searches for a version order without cycles of a bound. Each conflict costs one of `states`.
pub(super) fn search(
    partial: &PartialGraph,
    index: &AccessIndex,
    bound: CycleBound,
    limits: &Limits,
    states: &mut u64,
) -> Result<SearchResult, LimitExceeded> {
    let events = EventGraph::new(partial, index, bound.class);
    let event_order = match events.event_order(index, bound) {
        Ok(event_order) => event_order,
        Err(cycle) => return Ok(SearchResult::Cycles(vec![cycle])),
    };
    let mut search = Search {
        partial,
        index,
        bound,
        orders: VersionOrder::new(partial),
        events,
        event_order,
        marks: Vec::new(),
        solver: Solver::default(),
        variables: FxHashMap::default(),
        pairs: IndexVec::new(),
        cycles: Vec::new(),
        misplaced: Vec::new(),
    };
    for (before, after) in &partial.given {
        let literal = search.literal(*before, *after);
        search.solver.add(vec![literal], GIVEN);
    }
    let mut conflicts = 0;
    loop {
        search.propagate();
        let new = search.solver.conflicts - conflicts;
        conflicts += new;
        limits.progress.visited(new);
        if search.solver.is_refuted() {
            let core = search.solver.core().into_iter().filter(|number| *number != GIVEN);
            let cycle = |tag: u32| std::mem::take(&mut search.cycles[tag as usize]);
            return Ok(SearchResult::Cycles(core.map(cycle).collect()));
        }
        check_time(&limits.stop)?;
        *states = states.checked_sub(new).ok_or(TOO_MANY_ORDERS)?;
        if search.solver.size > MAX_LITERALS {
            return Err(TOO_MANY_ORDERS);
        }
        if !search.advance(limits)? {
            return Ok(SearchResult::Acyclic(search.orders));
        }
    }
}

struct Search<'o> {
    partial: &'o PartialGraph,
    index: &'o AccessIndex,
    bound: CycleBound,
    /// The versions in the order of their events, as of the last call of `sort`.
    orders: VersionOrder,
    events: EventGraph<'o>,
    event_order: DynamicOrder<EdgeCause>,
    /// How many edges the order of events had before those of each true literal.
    marks: Vec<usize>,
    /// The variables: whether the version with the lower number is the earlier one.
    solver: Solver,
    variables: FxHashMap<VersionPair, Variable>,
    pairs: IndexVec<Variable, VersionPair>,
    /// The cycle that each clause excludes.
    cycles: Vec<Vec<CycleLink>>,
    /// Versions whose position contradicts a dependency if their order is as it is.
    misplaced: Vec<Misplaced>,
}

/// Two versions, the earlier one first, and two events: the first of these must precede the second one
/// if the versions keep their order.
#[derive(Clone, Copy)]
struct Misplaced {
    versions: VersionPair,
    events: (EventId, EventId),
}

impl Search<'_> {
    /// The literal that is true if a version precedes another one.
    fn literal(&mut self, before: VersionId, after: VersionId) -> Literal {
        let ascends = before < after;
        let pair = (before.min(after), before.max(after));
        let variable = *self.variables.entry(pair).or_insert_with(|| {
            self.pairs.push(pair);
            self.solver.add_variable(ascends)
        });
        variable.literal(ascends)
    }

    /// The order of two versions that a literal asserts.
    fn pair(&self, literal: Literal) -> VersionPair {
        let (a, b) = self.pairs[literal.variable()];
        if literal.is_positive() { (a, b) } else { (b, a) }
    }

    /// Excludes a cycle.
    fn exclude(&mut self, cycle: Vec<CycleLink>) {
        let needs = required_orders(&cycle);
        let clause = needs.into_iter().map(|(before, after)| self.literal(after, before)).collect();
        self.solver.add(clause, self.cycles.len() as u32);
        self.cycles.push(cycle);
    }

    /// Adds what follows from the assumptions, and retracts those that lead to conflicts.
    fn propagate(&mut self) {
        while !self.solver.is_refuted() {
            let kept = self.solver.kept();
            if let Some(mark) = self.marks.get(kept) {
                self.event_order.truncate(*mark);
                self.marks.truncate(kept);
            }
            if let Some(conflict) = self.solver.propagate() {
                self.solver.learn(conflict);
                continue;
            }
            let Some(literal) = self.solver.at(self.marks.len()) else { return };
            let (before, after) = self.pair(literal);
            let mark = self.event_order.edge_count();
            let mut edges = self.events.order(before, after).into_iter();
            match edges.find(|edge| !self.event_order.add(*edge)) {
                None => self.marks.push(mark),
                Some(edge) => {
                    let cycle = self.cycle(edge);
                    self.event_order.truncate(mark);
                    self.exclude(cycle);
                }
            }
        }
    }

    /// The cycle that an edge would complete.
    fn cycle(&self, edge: EventEdge<EdgeCause>) -> Vec<CycleLink> {
        let path = self.event_order.path(edge.to, edge.from, |why| self.is_open(why));
        self.events.links(&[edge].into_iter().chain(path).collect::<Vec<_>>())
    }

    /// Whether a dependency needs an assumption.
    fn is_open(&self, why: EdgeCause) -> bool {
        let (EdgeCause::Dependency(_, versions) | EdgeCause::LaterPart(versions)) = why else {
            return false;
        };
        let Some((Some(before), after)) = versions else { return false };
        self.variable(before, after).is_some_and(|variable| !self.solver.is_certain(variable))
    }

    /// A cycle if a version precedes another one.
    fn contradiction(&mut self, before: VersionId, after: VersionId) -> Option<Vec<CycleLink>> {
        let mut edges = self.events.order(before, after).into_iter();
        let edge = edges.find(|edge| self.event_order.has_path(edge.to, edge.from))?;
        Some(self.cycle(edge))
    }

    /// Makes the next assumption; `false` if none is needed.
    fn advance(&mut self, limits: &Limits) -> Result<bool, LimitExceeded> {
        let mut next = self.next();
        if next.is_none() {
            self.sort();
            if self.events.kind == EventModel::Commits {
                return match self.bound.rule() {
                    RwRule::AtMostOne => Ok(self.exclude_forced() || self.exclude_all(limits)?),
                    _ => Ok(false),
                };
            }
            self.misplaced = self.find_misplaced();
            next = self.next();
        }
        let Some((before, after)) = next else { return Ok(false) };
        for (a, b) in [(before, after), (after, before)] {
            if let Some(cycle) = self.contradiction(a, b) {
                self.exclude(cycle);
                return Ok(true);
            }
        }
        let variable = self.literal(before, after).variable();
        self.solver.decide(self.solver.saved_phase(variable));
        Ok(true)
    }

    /// Orders the versions as the commits of their writers.
    fn sort(&mut self) {
        let commits = indices(self.partial.versions.len()).map(|version| self.commit(version));
        let commits: IndexVec<VersionId, Position> = commits.collect();
        self.orders.sort_by(|version| commits[version]);
    }

    /// The position of the commit of the transaction that wrote a version.
    fn commit(&self, version: VersionId) -> Position {
        self.event_order.position(self.events.commit(self.partial.versions[version].writer))
    }

    /// Two misplaced versions whose order is open: those that were in a conflict last, then the
    /// earliest.
    fn next(&mut self) -> Option<VersionPair> {
        let mut all = std::mem::take(&mut self.misplaced);
        all.retain(|Misplaced { versions: (before, after), events: (first, second) }| {
            self.variable(*before, *after).is_none_or(|v| !self.solver.is_assigned(v))
                && self.event_order.position(*second) < self.event_order.position(*first)
                && self.commit(*before) < self.commit(*after)
        });
        let next = all.iter().map(|found| found.versions).min_by_key(|(before, after)| {
            let variable = self.variable(*before, *after);
            let stamp = variable.map_or(0, |variable| self.solver.stamp(variable));
            (Reverse(stamp), self.commit(*after), *before)
        });
        self.misplaced = all;
        next
    }

    fn variable(&self, a: VersionId, b: VersionId) -> Option<Variable> {
        self.variables.get(&(a.min(b), a.max(b))).copied()
    }

    /// A version between another one and its reader; in snapshots also one whose transaction starts
    /// before the transaction of the version before it commits.
    fn find_misplaced(&self) -> Vec<Misplaced> {
        let (partial, events) = (self.partial, &self.events);
        let writer = |version: VersionId| partial.versions[version].writer;
        let reads = partial.reads.iter().filter_map(|(txn, key_version)| {
            let versions = (key_version.1?, self.orders.next(*key_version)?);
            let by = writer(versions.1);
            let events = (events.start(*txn), events.commit(by));
            (by != *txn).then_some(Misplaced { versions, events })
        });
        let snapshots = events.kind == EventModel::Snapshots;
        let versions = partial.versions.iter_enumerated().filter(|_| snapshots);
        let writes = versions.filter_map(|(before, version)| {
            let after = self.orders.next((version.key, Some(before)))?;
            let events = (events.commit(version.writer), events.start(writer(after)));
            let is_other = writer(after) != version.writer;
            is_other.then_some(Misplaced { versions: (before, after), events })
        });
        let is_late = |found: &Misplaced| {
            self.event_order.position(found.events.1) < self.event_order.position(found.events.0)
        };
        reads.chain(writes).filter(is_late).collect()
    }

    /// Excludes that a version precedes one that a reader of the first has seen, as far as that follows
    /// from the assumptions; `false` if there is nothing of this kind.
    fn exclude_forced(&mut self) -> bool {
        let partial = self.partial;
        let count = partial.txn_count();
        if count > MAX_CLOSURE_TXNS {
            return false;
        }
        let (events, ancestors) = (&self.events, self.event_order.ancestors(count));
        let precedes = |a: TxnId, b: TxnId| {
            let a = events.commit(a).index();
            ancestors[events.commit(b)][a / 64] >> (a % 64) & 1 == 1
        };
        let writer = |version: VersionId| partial.versions[version].writer;
        // The latest such version; the others follow from it, or are found later.
        let found = partial.reads.iter().filter_map(|(reader, (key, version))| {
            let (version, by) = ((*version)?, writer((*version)?));
            let mut later = self.orders.versions(*key).iter().rev().copied();
            let late = later.find(|other| {
                let other = writer(*other);
                other != by && other != *reader && precedes(other, *reader) && !precedes(other, by)
            })?;
            Some((*reader, version, late))
        });
        let found: Vec<_> = found.collect();
        for (reader, version, late) in &found {
            let is_open = |why: EdgeCause| self.is_open(why);
            let (from, to) = (self.events.commit(writer(*late)), self.events.start(*reader));
            let path = self.event_order.path(from, to, is_open);
            let mut cycle = self.events.links(&path);
            let versions = Some((Some(*version), *late));
            cycle.push(CycleLink { from: *reader, kind: EdgeKinds::RW, versions });
            self.exclude(cycle);
            // The rest may follow from assumptions that were retracted.
            if self.solver.is_refuted() || self.solver.has_backtracked() {
                break;
            }
        }
        !found.is_empty()
    }

    /// Excludes cycles with one `rw` in the order of versions at hand; `false` if there are none.
    fn exclude_all(&mut self, limits: &Limits) -> Result<bool, LimitExceeded> {
        let (index, partial) = (self.index, self.partial);
        let walks = forbidden(&partial.graph(&self.orders), self.bound, &limits.stop)?;
        let links =
            walks.iter().map(|walk| index.links(partial, &self.orders, walk, RwRule::AtMostOne));
        let cycles: Vec<Vec<CycleLink>> = links.collect();
        let all: Vec<Vec<VersionPair>> =
            cycles.iter().map(|cycle| required_orders(cycle)).collect();
        cycles.into_iter().for_each(|cycle| self.exclude(cycle));
        // One of the pairs of each cycle must be reversed.
        for needs in all {
            let reversed = needs.into_iter().map(|(a, b)| (self.literal(b, a), (b, a)));
            let reversed: Vec<(Literal, VersionPair)> = reversed.collect();
            let value = |(literal, _): &(Literal, _)| self.solver.value(*literal);
            if reversed.iter().any(|pair| value(pair) == Some(true)) {
                continue;
            }
            let pending = reversed.iter().filter(|pair| value(pair).is_none());
            let last =
                pending.max_by_key(|(literal, _)| self.solver.stamp(literal.variable())).copied();
            let Some((literal, (before, after))) = last else { continue };
            match self.contradiction(before, after) {
                Some(cycle) => self.exclude(cycle),
                None => self.solver.decide(literal),
            }
            break;
        }
        Ok(!walks.is_empty())
    }
}
