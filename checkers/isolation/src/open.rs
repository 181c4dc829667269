//! [`Open`]: the dependencies of a history in which the order of some versions is not known.
//!
//! A level is satisfied if *some* order of the versions of each object leaves no cycle of certain
//! classes. An order is guessed from the times of reads and writes, and the cycles in the resulting
//! graph are looked up. If there are none, the guess is a proof. Otherwise an order is looked for, first
//! around the cycles (`near`), then as a whole (`search`).

mod events;
mod forbidden;
mod known;
mod links;
mod near;
mod orders;
mod search;
mod solver;
#[cfg(test)]
mod tests;
mod timeline;

use danso_vocab::Limits;

use super::cases::{Cases, Step};
use super::classes::{Bound, Class, Cycle, Order, classify};
use super::graph::{Edges, Graph, Kinds};
use super::reach::Stopped;
use super::report::LATE;
use forbidden::forbidden;
pub(crate) use links::Link;
use links::{Index, needs};
use orders::Orders;
use search::{Found, search};

/// No transaction.
const NONE: u32 = u32::MAX;

/// A version of an object.
#[derive(Clone, Copy, Debug)]
struct Version {
    object: u32,
    writer: u32,
}

/// An object and one of its versions; `None` is the first one, whose place is known.
type Place = (u32, Option<u32>);

/// See the [module](self). The nodes are transactions.
#[derive(Clone)]
pub struct Open {
    /// Dependencies that do not depend on the order.
    pub fixed: Edges,
    /// The writer of the first version of each object, if a transaction wrote it.
    first: Vec<u32>,
    versions: Vec<Version>,
    /// Where each version is guessed to be.
    guess: Vec<u64>,
    /// When each transaction is guessed to have run; empty if that follows from its versions.
    times: Vec<u64>,
    reads: Vec<(u32, Place)>,
    /// Pairs of versions whose order is given.
    given: Vec<(u32, u32)>,
}

/// Why nothing was decided.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Undecided {
    /// Out of time.
    Stopped,
    /// The search visited as many configurations as it may.
    States,
}

impl Undecided {
    /// The reason in words.
    pub fn words(&self) -> &'static str {
        match self {
            Undecided::Stopped => LATE,
            Undecided::States => "too many orders of the versions are possible",
        }
    }
}

impl From<Stopped> for Undecided {
    fn from(_: Stopped) -> Self {
        Undecided::Stopped
    }
}

/// What was found out about the classes of cycles.
pub(crate) struct Judged {
    /// The classes that occur in every order of versions and that no other implies, each with one of
    /// its cycles. The most severe comes first.
    pub(crate) cycles: Vec<Cycle>,
    /// The evidence for those that need an order of versions, or the first version of an object.
    pub(crate) evidence: Vec<(Bound, Cases)>,
    /// Classes that could not be decided.
    pub(crate) undecided: Vec<(Bound, Undecided)>,
    /// The dependencies with the best order found: without any cycle, if there is such an order.
    pub(crate) graph: Graph,
}

impl Judged {
    /// Why a class occurs in every order of versions.
    pub(crate) fn cases(&self, cycle: &Cycle) -> Cases {
        let found = self.evidence.iter().find(|(bound, _)| *bound == cycle.bound);
        found.map_or_else(|| Cases::certain(&cycle.steps), |(_, cases)| cases.clone())
    }
}

/// Whether a kind of cycles can be avoided.
pub enum Settled {
    /// The dependencies with an order of versions that has no such cycle.
    Avoidable(Graph),
    /// Cycles of which each order of versions has one.
    Unavoidable(Vec<Vec<Link>>),
}

/// All classes in the order in which they are searched: an order without cycles of one class has none
/// of those above it, either, and G-single takes most time.
pub(crate) fn every() -> impl Iterator<Item = Bound> {
    use Class::{G0, G1c, G2Item, GNonadjacent, GSingle};
    let orders = [Order::Data, Order::Process, Order::Realtime].into_iter();
    orders.flat_map(|order| {
        [GNonadjacent, G2Item, GSingle, G1c, G0].map(|class| Bound { class, order })
    })
}

impl Open {
    /// For transactions with these ranks of invocation and completion, and this number of objects.
    pub fn new(spans: Vec<(u32, u32)>, objects: usize) -> Open {
        Open {
            fixed: Edges::new(spans),
            first: vec![NONE; objects],
            versions: Vec::new(),
            guess: Vec::new(),
            times: Vec::new(),
            reads: Vec::new(),
            given: Vec::new(),
        }
    }

    /// Sets the writer of the version that precedes all others of an object.
    pub(crate) fn first(&mut self, object: u32, writer: u32) {
        self.first[object as usize] = writer;
    }

    /// Adds a version, and returns its number. Versions with lower guesses are assumed to be earlier.
    pub fn version(&mut self, object: u32, writer: u32, guess: u64) -> u32 {
        self.versions.push(Version { object, writer });
        self.guess.push(guess);
        self.versions.len() as u32 - 1
    }

    /// Adds a read of a version, or of the first one.
    pub fn read(&mut self, txn: u32, object: u32, version: Option<u32>) {
        self.reads.push((txn, (object, version)));
    }

    /// Adds that a version precedes another one of the same object.
    pub(crate) fn precede(&mut self, before: u32, after: u32) {
        self.given.push((before, after));
    }

    /// The dependencies for an order of versions.
    fn graph(&self, orders: &Orders) -> Graph {
        let mut edges = self.fixed.clone();
        for (object, first) in (0..).zip(&self.first) {
            let mut last = *first;
            for version in orders.of(object) {
                let writer = self.versions[*version as usize].writer;
                if last != NONE {
                    edges.add(last, writer, Kinds::WW);
                }
                last = writer;
            }
        }
        for (txn, place) in &self.reads {
            if let Some(next) = orders.next(*place) {
                edges.add(*txn, self.versions[next as usize].writer, Kinds::RW);
            }
        }
        edges.finish()
    }

    /// Decides which of these classes of cycles cannot be avoided. The first ones are decided first, for
    /// the time may be up before all are.
    ///
    /// # Errors
    /// If the time is up before anything is known.
    pub(crate) fn judge(&self, wanted: &[Bound], limits: &Limits) -> Result<Judged, Stopped> {
        let mut orders = Orders::new(self);
        let index = Index::new(self);
        let mut graph = self.graph(&orders);
        let mut found = classify(&graph, &limits.stop)?;
        let (mut cycles, mut evidence) = (Vec::<Cycle>::new(), Vec::new());
        let mut add = |cycles: &mut Vec<Cycle>, bound: Bound, links: &[Vec<Link>]| {
            let steps = links.iter().take(1).flatten().map(|link| (link.from, link.kind)).collect();
            cycles.push(Cycle { bound, steps });
            evidence.push((bound, self.cases(links)));
        };
        let (mut avoidable, mut undecided) = (Vec::<Bound>::new(), Vec::new());
        let mut best = found.len();
        // Most histories have an order without any cycle, or a cycle in every order.
        let strictest = Bound { class: Class::G2Item, order: Order::Realtime };
        let is_fixed = |cycle: &Cycle| index.certain(self, &orders, cycle).is_some();
        let lead = wanted.contains(&strictest) && !found.iter().any(is_fixed);
        loop {
            // Cycles that need no order of versions exist anyway.
            for cycle in &found {
                let is_known = is_implied(&cycles, cycle.bound)
                    || avoidable.iter().any(|b| b.covers(cycle.bound));
                if !is_known && let Some(links) = index.certain(self, &orders, cycle) {
                    add(&mut cycles, cycle.bound, &[links]);
                }
            }
            avoidable.extend(Bound::all().filter(|bound| !is_implied(&found, *bound)));
            let mut open: Vec<Bound> =
                lead.then_some(strictest).into_iter().chain(wanted.iter().copied()).collect();
            open.retain(|bound| {
                !is_implied(&cycles, *bound)
                    && !avoidable.iter().any(|b| b.covers(*bound))
                    && !undecided.iter().any(|(b, _): &(Bound, Undecided)| b == bound)
            });
            let Some(next) = open.first().copied() else { break };
            let (mut tried, mut seen) = (orders.clone(), Vec::new());
            match self.avoid(&index, &mut tried, next, limits, &mut |cycle| seen.push(cycle)) {
                Ok(Some(other)) => {
                    avoidable.push(next);
                    let Ok(classes) = classify(&other, &limits.stop) else {
                        open.retain(|bound| !next.covers(*bound));
                        undecided.extend(open.into_iter().map(|b| (b, Undecided::Stopped)));
                        break;
                    };
                    found = classes;
                    if found.len() <= best {
                        (best, graph) = (found.len(), other);
                    }
                    orders = tried;
                }
                Ok(None) => {
                    let common = links::common(&seen).filter(|bound| next.covers(*bound));
                    add(&mut cycles, common.unwrap_or(next), &seen);
                }
                Err(why) => undecided.push((next, why)),
            }
        }
        undecided.retain(|(bound, _)| !is_implied(&cycles, *bound));
        let bounds: Vec<Bound> = cycles.iter().map(|cycle| cycle.bound).collect();
        let is_implied = |by: Bound| bounds.iter().any(|other| by != *other && by.covers(*other));
        cycles.retain(|cycle| !is_implied(cycle.bound));
        cycles.sort_by_key(|cycle| cycle.bound);
        Ok(Judged { cycles, evidence, undecided, graph })
    }

    /// These cycles, with the objects and writers of their versions.
    pub(crate) fn cases(&self, cycles: &[Vec<Link>]) -> Cases {
        let step = |link: &Link| {
            let version = |number: u32| self.versions[number as usize];
            let key = link.versions.map(|(_, later)| version(later).object);
            let earlier = link.versions.and_then(|(earlier, _)| Some(version(earlier?).writer));
            Step { from: link.from, kind: link.kind, key, earlier }
        };
        Cases(cycles.iter().map(|cycle| cycle.iter().map(step).collect()).collect())
    }

    /// Looks for an order of versions without cycles of a bound. If there is none, returns cycles of
    /// which each order has one.
    pub fn settle(&self, bound: Bound, limits: &Limits) -> Result<Settled, Undecided> {
        let (index, mut orders) = (Index::new(self), Orders::new(self));
        let mut cycles = Vec::new();
        let mut seen = |cycle| cycles.push(cycle);
        if let Some(graph) = self.avoid(&index, &mut orders, bound, limits, &mut seen)? {
            return Ok(Settled::Avoidable(graph));
        }
        // One that needs no order is enough, and ends the search.
        let last = cycles.pop_if(|cycle| needs(cycle).is_empty());
        Ok(Settled::Unavoidable(last.map_or(cycles, |cycle| vec![cycle])))
    }

    /// Looks for an order of versions without cycles of a bound, and returns its dependencies; `None`
    /// if there is none. `seen` gets every cycle on the way.
    fn avoid(
        &self,
        index: &Index,
        orders: &mut Orders,
        bound: Bound,
        limits: &Limits,
        seen: &mut dyn FnMut(Vec<Link>),
    ) -> Result<Option<Graph>, Undecided> {
        let (mut states, mut radius, mut is_sure) = (limits.states, near::RADIUS, false);
        loop {
            let graph = self.graph(orders);
            let walks = forbidden(&graph, bound, &limits.stop)?;
            if walks.is_empty() {
                return Ok(Some(graph));
            }
            debug_assert!(!is_sure, "a search returned an order with cycles of {bound:?}");
            if is_sure {
                return Err(Undecided::States);
            }
            states = states.checked_sub(walks.len() as u64).ok_or(Undecided::States)?;
            limits.progress.visited(walks.len() as u64);
            if radius <= near::GREATEST
                && let Some(nodes) = near::nodes(index, self, &graph, &walks, radius)
            {
                radius = radius * 2 + 1;
                if !self.avoid_near(index, orders, &nodes, bound, limits, seen)? {
                    return Ok(None);
                }
                continue;
            }
            match search(self, index, bound, limits, &mut states)? {
                Found::Orders(found) => (*orders, is_sure) = (found, true),
                Found::Cycles(cycles) => {
                    cycles.into_iter().for_each(seen);
                    return Ok(None);
                }
            }
        }
    }
}

/// Whether one of these cycles is one of a bound.
fn is_implied(cycles: &[Cycle], by: Bound) -> bool {
    cycles.iter().any(|cycle| by.covers(cycle.bound))
}
