//! [`Link`]: the steps of a cycle, with the order of versions that each needs.

use super::super::classes::{Bound, Class, Cycle, Order};
use super::super::cycles::Rule;
use super::super::graph::Kinds;
use super::orders::Orders;
use super::{NONE, Open, Place};
use danso_checkers_common::rows::Rows;

/// A dependency on a cycle, perhaps through several versions of one object.
#[derive(Clone, Copy, Debug)]
pub struct Link {
    /// The transaction that comes first.
    pub from: u32,
    pub kind: Kinds,
    /// The version that this one wrote or read, `None` if it is the first one, and the later one that
    /// the next transaction wrote. Without them, the dependency does not need an order.
    pub versions: Option<(Option<u32>, u32)>,
}

/// The pairs of versions whose order a cycle needs.
pub(super) fn needs(links: &[Link]) -> Vec<(u32, u32)> {
    let pairs = links.iter().filter_map(|link| link.versions);
    let mut pairs: Vec<_> = pairs.filter_map(|(first, last)| Some((first?, last))).collect();
    pairs.sort_unstable();
    pairs.dedup();
    pairs
}

/// The strongest bound of which each order of versions has a cycle, if each has one of these.
pub(super) fn common(cycles: &[Vec<Link>]) -> Option<Bound> {
    let bound = |cycle: &Vec<Link>| {
        let has = |kind| cycle.iter().any(|link| link.kind.has(kind));
        let is_rw = |link: &Link| link.kind.has(Kinds::RW);
        let next = cycle.iter().cycle().skip(1);
        let class = match cycle.iter().filter(|link| is_rw(link)).count() {
            0 if !has(Kinds::WR) => Class::G0,
            0 => Class::G1c,
            1 => Class::GSingle,
            _ if cycle.iter().zip(next).any(|(a, b)| is_rw(a) && is_rw(b)) => Class::G2Item,
            _ => Class::GNonadjacent,
        };
        let order = match () {
            () if has(Kinds::REALTIME) => Order::Realtime,
            () if has(Kinds::PROCESS) => Order::Process,
            () => Order::Data,
        };
        Bound { class, order }
    };
    let strongest =
        |a: Bound, b: Bound| Bound { class: a.class.max(b.class), order: a.order.max(b.order) };
    cycles.iter().map(bound).reduce(strongest)
}

/// What each transaction writes and reads.
pub(super) struct Index {
    pub(super) writes: Rows<Place>,
    pub(super) reads: Rows<Place>,
    /// When each transaction is likely to have run.
    pub(super) times: Vec<u64>,
}

impl Index {
    pub(super) fn new(open: &Open) -> Index {
        let versions = (0..).zip(&open.versions);
        let versions = versions.map(|(nth, v)| (v.writer, (v.object, Some(nth))));
        let first = (0..).zip(&open.first).filter(|(_, writer)| **writer != NONE);
        let first = first.map(|(object, writer)| (*writer, (object, None)));
        let count = open.fixed.spans().len();
        let writes = Rows::new(count, versions.chain(first));
        let mut times = open.times.clone();
        if times.is_empty() {
            times = vec![0; count];
            // Those that only read run right after the latest of what they read.
            let guess = |version: u32| 2 * open.guess[version as usize];
            let reads =
                open.reads.iter().filter_map(|(txn, (_, version))| Some((*txn, (*version)?)));
            let reads = reads.map(|(txn, version)| (txn, guess(version) + 1));
            reads.for_each(|(txn, time)| times[txn as usize] = time.max(times[txn as usize]));
            let mut written = vec![0; count];
            for (number, version) in (0..).zip(&open.versions) {
                let time = &mut written[version.writer as usize];
                *time = guess(number).max(*time);
                times[version.writer as usize] = *time;
            }
        }
        Index { writes, reads: Rows::new(count, open.reads.iter().copied()), times }
    }

    /// A cycle without the steps through versions between the first and the last one of an object, if
    /// it exists in every order.
    pub(super) fn certain(&self, open: &Open, orders: &Orders, cycle: &Cycle) -> Option<Vec<Link>> {
        let links = self.links(open, orders, &cycle.steps, cycle.bound.rule());
        needs(&links).is_empty().then_some(links)
    }

    /// The steps of a walk. Several steps through the versions of one object become one from the
    /// first to the last version. With [`Rule::Apart`], a step must remain between two `rw`.
    pub(super) fn links(
        &self,
        open: &Open,
        orders: &Orders,
        walk: &[(u32, Kinds)],
        rule: Rule,
    ) -> Vec<Link> {
        let apart = rule == Rule::Apart;
        let is_rw = |at: usize| walk[at % walk.len()].1.has(Kinds::RW);
        let mut links = Vec::<Link>::new();
        for (at, (from, kind)) in walk.iter().enumerate() {
            let fixed = Link { from: *from, kind: *kind, versions: None };
            if !kind.has(Kinds::WW.and(Kinds::RW)) {
                links.push(fixed);
                continue;
            }
            let to = walk[(at + 1) % walk.len()].0;
            let places = if is_rw(at) { &self.reads } else { &self.writes };
            let steps = places.of(*from).iter().filter_map(|place| {
                let next = orders.next(*place)?;
                (open.versions[next as usize].writer == to).then_some((place.1, next))
            });
            let steps: Vec<_> = steps.collect();
            let before = links.last().and_then(|link| link.versions).map(|(_, last)| last);
            let continues =
                |(version, _): &&(Option<u32>, u32)| version.is_some() && *version == before;
            let free = steps.iter().find(|(version, _)| version.is_none());
            let Some(step) = free.or_else(|| steps.iter().find(continues)).or(steps.first()) else {
                // The kind of a fixed dependency.
                links.push(fixed);
                continue;
            };
            let joins = continues(&step) && !is_rw(at);
            match links.last_mut() {
                // A transaction does not depend on itself.
                Some(Link { from: first, kind, versions: Some((_, last)) })
                    if joins
                        && *first != to
                        && !(apart && kind.has(Kinds::RW) && is_rw(at + 1)) =>
                {
                    *last = step.1;
                }
                _ => links.push(Link { versions: Some(*step), ..fixed }),
            }
        }
        links
    }
}
