//! [`PartialGraph`]: the dependencies of a history in which the order of some versions is not
//! known. It is a compact form of Papadimitriou's polygraph.
//!
//! A level is satisfied if *some* order of the versions of each key leaves no cycle of certain classes,
//! which is NP-complete to decide for serializability. An order is guessed from the times of reads and
//! writes, and the cycles in the resulting graph are looked up. If there are none, the guess is a
//! proof, at linear cost. Otherwise an order is searched for, first around the cycles
//! (`neighborhood`), then as a whole (`search`).

mod dynamic_order;
mod events;
mod forbidden;
mod guesses;
mod known;
mod links;
mod neighborhood;
mod orders;
mod pruning;
mod search;
mod solver;
#[cfg(test)]
mod tests;

use std::cell::LazyCell;

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::limits::LimitExceeded;
use danso_vocab::Limits;
use index_vec::{IndexVec, index_vec};

use crate::cases::{CycleCases, CycleStep};
use crate::classes::{Cycle, CycleBound, CycleClass, OrderKind, classify};
use crate::cycles::Path;
use crate::graph::{DependencyGraph, EdgeKinds, GraphBuilder};
use crate::ids::{KeyId, Span, TxnId, VersionId};
use forbidden::forbidden;
use guesses::Guesses;
use links::{AccessIndex, required_orders};
use orders::VersionOrder;
use search::{SearchResult, search};

pub(crate) use links::CycleLink;

/// The search visited as many configurations as it may.
pub(crate) const TOO_MANY_ORDERS: LimitExceeded = LimitExceeded::States("versions");

/// The number of shortest cycles around which a violation is looked for first.
const FIRST_WALKS: usize = 8;

/// A version of a key.
#[derive(Clone, Copy, Debug)]
struct Version {
    key: KeyId,
    writer: TxnId,
}

/// A key and one of its versions; `None` is the first one, whose position is known.
type KeyVersion = (KeyId, Option<VersionId>);

/// Two versions of one key, the earlier one first; `None` is the first version of that key.
type VersionStep = (Option<VersionId>, VersionId);

/// See the [module](self). The nodes are transactions.
#[derive(Clone)]
pub struct PartialGraph {
    /// Dependencies that exist in every version order.
    pub fixed: GraphBuilder,
    /// The writer of the first version of each key, if a transaction wrote it.
    first: IndexVec<KeyId, OptionIdx<TxnId>>,
    versions: IndexVec<VersionId, Version>,
    /// The guessed position of each version.
    guess: IndexVec<VersionId, u64>,
    /// When each transaction is guessed to have run; empty if that follows from its versions.
    times: IndexVec<TxnId, u64>,
    reads: Vec<(TxnId, KeyVersion)>,
    /// Pairs of versions whose order is given.
    given: Vec<(VersionId, VersionId)>,
    /// Whether the guess rests on real time, and `fixed` has only reads and the order of processes.
    pub(crate) follows_real_time: bool,
}

/// What was found out about the classes of cycles.
pub(crate) struct Classification {
    /// The classes that occur in every order of versions and that no other implies, each with one of
    /// its cycles. The most severe comes first.
    pub(crate) cycles: Vec<Cycle>,
    /// The evidence for those that need an order of versions, or the first version of a key.
    pub(crate) evidence: Vec<(CycleBound, CycleCases)>,
    /// Classes that could not be decided.
    pub(crate) undecided: Vec<(CycleBound, LimitExceeded)>,
    /// The dependencies with the best order found: without any cycle, if there is such an order.
    pub(crate) graph: DependencyGraph,
}

impl Classification {
    /// Why a class occurs in every order of versions.
    pub(crate) fn cases(&self, cycle: &Cycle) -> CycleCases {
        let found = self.evidence.iter().find(|(bound, _)| *bound == cycle.bound);
        found.map_or_else(|| CycleCases::certain(&cycle.steps), |(_, cases)| cases.clone())
    }
}

/// Whether a kind of cycles can be avoided.
pub enum Solution {
    /// The dependencies with an order of versions that has no such cycle.
    Avoidable(DependencyGraph),
    /// Cycles of which each order of versions has one.
    Unavoidable(Vec<Vec<CycleLink>>),
}

/// All classes in the order in which they are searched: an order without cycles of one class has none
/// of those above it, either, and G-single takes most time.
pub(crate) fn search_order() -> impl Iterator<Item = CycleBound> {
    use CycleClass::{G0, G1c, G2Item, GNonadjacent, GSingle};
    let orders = [OrderKind::Data, OrderKind::Process, OrderKind::Realtime].into_iter();
    orders.flat_map(|order| {
        [GNonadjacent, G2Item, GSingle, G1c, G0].map(|class| CycleBound { class, order })
    })
}

impl PartialGraph {
    /// For transactions that took effect within these spans, and this number of keys.
    pub fn new(spans: IndexVec<TxnId, Span>, key_count: usize) -> PartialGraph {
        PartialGraph {
            fixed: GraphBuilder::with_spans(spans),
            first: index_vec![OptionIdx::NONE; key_count],
            versions: IndexVec::new(),
            guess: IndexVec::new(),
            times: IndexVec::new(),
            reads: Vec::new(),
            given: Vec::new(),
            follows_real_time: false,
        }
    }

    /// Sets the writer of the version that precedes all others of a key.
    pub(crate) fn set_first_writer(&mut self, key: KeyId, writer: TxnId) {
        self.first[key] = writer.into();
    }

    /// Adds a version. Versions with lower guesses are assumed to be earlier.
    pub fn add_version(&mut self, key: KeyId, writer: TxnId, guess: u64) -> VersionId {
        self.guess.push(guess);
        self.versions.push(Version { key, writer })
    }

    /// Adds a read of a version, or of the first one.
    pub fn add_read(&mut self, txn: TxnId, key: KeyId, version: Option<VersionId>) {
        self.reads.push((txn, (key, version)));
    }

    /// Adds that a version precedes another one of the same key.
    pub(crate) fn add_order(&mut self, before: VersionId, after: VersionId) {
        self.given.push((before, after));
    }

    fn txn_count(&self) -> usize {
        self.fixed.spans().len()
    }

    /// The dependencies for a version order.
    fn graph(&self, orders: &VersionOrder) -> DependencyGraph {
        let mut edges = self.fixed.clone();
        for (key, first) in self.first.iter_enumerated() {
            let mut last = first.get();
            for version in orders.versions(key) {
                let writer = self.versions[*version].writer;
                if let Some(last) = last.replace(writer) {
                    edges.add(last, writer, EdgeKinds::WW);
                }
            }
        }
        for (txn, key_version) in &self.reads {
            if let Some(next) = orders.next(*key_version) {
                edges.add(*txn, self.versions[next].writer, EdgeKinds::RW);
            }
        }
        edges.finish()
    }

    /// Decides which of these classes of cycles cannot be avoided. The first ones are decided
    /// first, for the time may be up before all are.
    ///
    /// # Errors
    /// If the time is up before anything is known.
    pub(crate) fn classify(
        &self,
        wanted: &[CycleBound],
        limits: &Limits,
    ) -> Result<Classification, LimitExceeded> {
        self.classify_until(wanted, &|_| false, limits)
    }

    /// As [`PartialGraph::classify`], but the result says nothing about other classes once it has one
    /// that `is_enough`.
    pub(crate) fn classify_until(
        &self,
        wanted: &[CycleBound],
        is_enough: &dyn Fn(CycleBound) -> bool,
        limits: &Limits,
    ) -> Result<Classification, LimitExceeded> {
        let mut guesses = Guesses::new(self);
        let serial = CycleBound { class: CycleClass::G2Item, order: OrderKind::Process };
        guesses.select(self, serial, &limits.stop);
        let mut graph = self.graph(&guesses.orders);
        let mut found = classify(&graph, &limits.stop)?;
        let (mut cycles, mut evidence) = (Vec::<Cycle>::new(), Vec::new());
        let mut add = |cycles: &mut Vec<Cycle>, bound: CycleBound, links: &[Vec<CycleLink>]| {
            let steps = links.iter().take(1).flatten().map(|link| (link.from, link.kind)).collect();
            cycles.push(Cycle { bound, steps });
            evidence.push((bound, self.cases(links)));
        };
        let (mut avoidable, mut undecided) = (Vec::<CycleBound>::new(), Vec::new());
        let (mut best, mut is_new) = (found.len(), true);
        // Most histories have an order without any cycle, or a cycle in every order.
        let strictest = CycleBound { class: CycleClass::G2Item, order: OrderKind::Realtime };
        let is_fixed =
            |cycle: &Cycle| guesses.index.certain(self, &guesses.orders, cycle).is_some();
        let mut lead = (!found.iter().any(is_fixed)).then_some(strictest);
        if !guesses.is_timely() {
            // Then reads probably contradict real time, which settles most bounds that include it.
            lead = Some(CycleBound { class: CycleClass::G1c, ..strictest });
        }
        lead = lead.filter(|lead| wanted.contains(lead));
        loop {
            // Cycles that need no order of versions exist anyway.
            for cycle in found.iter().filter(|_| is_new) {
                let is_known = is_implied(&cycles, cycle.bound)
                    || avoidable.iter().any(|b| b.covers(cycle.bound));
                if !is_known
                    && let Some(links) = guesses.index.certain(self, &guesses.orders, cycle)
                {
                    add(&mut cycles, cycle.bound, &[links]);
                }
            }
            if cycles.iter().any(|cycle| is_enough(cycle.bound)) {
                break;
            }
            avoidable.extend(CycleBound::all().filter(|bound| !is_implied(&found, *bound)));
            let mut pending: Vec<CycleBound> =
                lead.into_iter().chain(wanted.iter().copied()).collect();
            pending.retain(|bound| {
                !is_implied(&cycles, *bound)
                    && !avoidable.iter().any(|b| b.covers(*bound))
                    && !undecided.iter().any(|(b, _): &(CycleBound, LimitExceeded)| b == bound)
            });
            let Some(next) = pending.first().copied() else { break };
            is_new = false;
            guesses.select(self, next, &limits.stop);
            let (mut tried, mut seen) = (guesses.orders.clone(), Vec::new());
            match self
                .find_order(&guesses.index, &mut tried, next, limits, &mut |cycle| seen.push(cycle))
            {
                Ok(Some(other)) => {
                    avoidable.push(next);
                    if next.class == CycleClass::G0 {
                        // Such an order ignores all reads, so it proves nothing else.
                        continue;
                    }
                    let Ok(classes) = classify(&other, &limits.stop) else {
                        pending.retain(|bound| !next.covers(*bound));
                        undecided.extend(pending.into_iter().map(|b| (b, LimitExceeded::Time)));
                        break;
                    };
                    found = classes;
                    if found.len() <= best {
                        (best, graph) = (found.len(), other);
                    }
                    (guesses.orders, is_new) = (tried, true);
                }
                Ok(None) => {
                    let common = links::common(&seen).filter(|bound| next.covers(*bound));
                    add(&mut cycles, common.unwrap_or(next), &seen);
                }
                Err(why) => undecided.push((next, why)),
            }
        }
        undecided.retain(|(bound, _)| !is_implied(&cycles, *bound));
        let bounds: Vec<CycleBound> = cycles.iter().map(|cycle| cycle.bound).collect();
        let is_implied =
            |by: CycleBound| bounds.iter().any(|other| by != *other && by.covers(*other));
        cycles.retain(|cycle| !is_implied(cycle.bound));
        cycles.sort_by_key(|cycle| cycle.bound);
        Ok(Classification { cycles, evidence, undecided, graph })
    }

    /// These cycles, with the keys and writers of their versions.
    pub(crate) fn cases(&self, cycles: &[Vec<CycleLink>]) -> CycleCases {
        let step = |link: &CycleLink| {
            let version = |number: VersionId| self.versions[number];
            let key = link.versions.map(|(_, later)| version(later).key);
            let earlier = link.versions.and_then(|(earlier, _)| Some(version(earlier?).writer));
            CycleStep { from: link.from, kind: link.kind, key, earlier }
        };
        CycleCases(cycles.iter().map(|cycle| cycle.iter().map(step).collect()).collect())
    }

    /// Searches for a version order without cycles of a bound. If there is none, returns cycles of
    /// which each order has one.
    ///
    /// # Errors
    /// If the time is up, or too many orders are possible.
    pub fn solve(&self, bound: CycleBound, limits: &Limits) -> Result<Solution, LimitExceeded> {
        let mut guesses = Guesses::new(self);
        guesses.select(self, bound, &limits.stop);
        let Guesses { index, mut orders, .. } = guesses;
        let mut cycles = Vec::new();
        let mut seen = |cycle| cycles.push(cycle);
        if let Some(graph) = self.find_order(&index, &mut orders, bound, limits, &mut seen)? {
            return Ok(Solution::Avoidable(graph));
        }
        // One that needs no order is enough, and ends the search.
        let last = cycles.pop_if(|cycle| required_orders(cycle).is_empty());
        Ok(Solution::Unavoidable(last.map_or(cycles, |cycle| vec![cycle])))
    }

    /// Searches for an order of versions without cycles of a bound, and returns its dependencies;
    /// `None` if there is none. `seen` gets every cycle on the way.
    fn find_order(
        &self,
        index: &AccessIndex,
        orders: &mut VersionOrder,
        bound: CycleBound,
        limits: &Limits,
        seen: &mut dyn FnMut(Vec<CycleLink>),
    ) -> Result<Option<DependencyGraph>, LimitExceeded> {
        let (mut states, mut radius, mut is_sure) =
            (limits.states, neighborhood::INITIAL_RADIUS, false);
        let by_time = LazyCell::new(|| {
            let mut txns: Vec<TxnId> = index.times.indices().collect();
            txns.sort_by_key(|txn| index.is_reordered.then(|| index.times[*txn]));
            txns
        });
        loop {
            let graph = self.graph(orders);
            let mut walks = forbidden(&graph, bound, &limits.stop)?;
            if walks.is_empty() {
                return Ok(Some(graph));
            }
            debug_assert!(!is_sure, "a search returned an order with cycles of {bound:?}");
            if is_sure {
                return Err(TOO_MANY_ORDERS);
            }
            states = states.checked_sub(walks.len() as u64).ok_or(TOO_MANY_ORDERS)?;
            limits.progress.visited(walks.len() as u64);
            let around =
                |walks: &[Path]| neighborhood::nodes(index, self, &graph, &by_time, walks, radius);
            // One small violation saves correcting everything else.
            if index.is_reordered && walks.len() > FIRST_WALKS {
                walks.sort_by_key(Vec::len);
                if let Some(nodes) = around(&walks[..FIRST_WALKS])
                    && !self.find_order_among(
                        index,
                        &mut orders.clone(),
                        &nodes,
                        bound,
                        limits,
                        seen,
                    )?
                {
                    return Ok(None);
                }
            }
            if radius <= neighborhood::MAX_RADIUS
                && let Some(nodes) = around(&walks)
            {
                radius = radius * 2 + 1;
                if !self.find_order_among(index, orders, &nodes, bound, limits, seen)? {
                    return Ok(None);
                }
                continue;
            }
            match search(self, index, bound, limits, &mut states)? {
                SearchResult::Acyclic(found) => (*orders, is_sure) = (found, true),
                SearchResult::Cycles(cycles) => {
                    cycles.into_iter().for_each(seen);
                    return Ok(None);
                }
            }
        }
    }
}

/// Whether one of these cycles is one of a bound.
fn is_implied(cycles: &[Cycle], by: CycleBound) -> bool {
    cycles.iter().any(|cycle| by.covers(cycle.bound))
}
