//! Derives the dependencies of cycles again.

use std::hash::Hash;

use danso_checkers_common::index::Row;
use danso_vocab::certificate::{Dependency, DependencyKind, Rejected};
use danso_vocab::{Op, OpId};
use rustc_hash::FxHashSet;

use super::facts::{HistoryFacts, KeyAccess};
use super::{ensure, on_key};
use crate::ids::KeyId;
use crate::levels::Requirement;

/// `(key, a, b)`: of the versions of this key, the transaction `a` wrote an earlier one than `b`.
pub(crate) type WriteOrder<T = Row> = (KeyId, T, T);

/// Comparisons with cycles after which the verifier gives up.
const MAX_COMPARISONS: u64 = 4_000_000;

impl<'h> HistoryFacts<'h> {
    /// Checks that every order of versions has one of these cycles, and that a level prohibits all of
    /// them.
    pub(super) fn refute(
        &self,
        cycles: &[Vec<Dependency>],
        requirement: &Requirement,
    ) -> Result<(), Rejected> {
        let needs = cycles.iter().map(|cycle| self.needs(cycle)).collect::<Result<Vec<_>, _>>()?;
        let real = cycles.iter().zip(&needs).filter(|(cycle, pairs)| !is_impossible(cycle, pairs));
        let names = |cycle: &[Dependency]| [vec![class(cycle)], self.missed_write(cycle)].concat();
        let anomalies: Vec<Vec<&str>> = real.map(|(cycle, _)| names(cycle)).collect();
        ensure(requirement.prohibits_each(&anomalies), || {
            let classes: Vec<&str> = anomalies.iter().map(|names| names[0]).collect();
            format!("what is required allows some of these cycles: {}", classes.join(", "))
        })?;
        ensure(is_certain(&needs)?, || {
            "some order of the versions has none of the cycles".to_owned()
        })
    }

    /// The pairs of versions whose order a cycle needs and no read shows.
    pub(super) fn needs(&self, cycle: &[Dependency]) -> Result<Vec<WriteOrder>, Rejected> {
        ensure(cycle.len() > 1, || "a cycle needs two transactions".to_owned())?;
        let mut pairs = Vec::new();
        for (step, next) in cycle.iter().zip(cycle.iter().cycle().skip(1)) {
            let (from, to) = (self.find(step.op)?, self.find(next.op)?);
            ensure(from.row() != to.row(), || format!("{} follows itself", from.id()))?;
            ensure(self.committed(from), || format!("{} may not have committed", from.id()))?;
            let pair = self.depends(from, to, step);
            let why = || {
                let (key, word) = (on_key(step.key.as_ref()), step.kind.word());
                format!("{} does not follow {} by {word}{key}", to.id(), from.id())
            };
            pairs.extend(pair.ok_or_else(|| Rejected::Wrong(why()))?);
        }
        Ok(pairs)
    }

    /// Whether the transaction `next` depends on that of a step, whatever the order of versions that
    /// no read shows.
    pub(crate) fn is_certain(&self, step: &Dependency, next: OpId) -> bool {
        let (Ok(from), Ok(to)) = (self.find(step.op), self.find(next)) else { return false };
        self.depends(from, to, step).is_some_and(|pairs| pairs.is_empty())
    }

    /// Whether `to` depends on `from` in this way, and if so, the pair of versions whose order that
    /// needs, unless it is certain.
    fn depends(&self, from: Op<'h>, to: Op<'h>, by: &Dependency) -> Option<Vec<WriteOrder>> {
        let certain = |condition: bool| condition.then(Vec::new);
        let key = || self.key(from, by.key.as_ref()?);
        match by.kind {
            DependencyKind::Process => {
                certain(from.process() == to.process() && from.inv_rank() < to.inv_rank())
            }
            DependencyKind::RealTime => certain(from.res_rank() < to.inv_rank()),
            DependencyKind::Wr => {
                let key = key()?;
                let is_source = |value: &u32| self.origin(to, key, *value) == Some(Row::from(from));
                certain(
                    self.on(to, key).iter().filter_map(KeyAccess::seen).flatten().any(is_source),
                )
            }
            DependencyKind::Ww => self.overwrites(key()?, from, to),
            DependencyKind::Rw => self.anti_depends(key()?, from, to, by),
        }
    }

    fn overwrites(&self, key: KeyId, from: Op<'h>, to: Op<'h>) -> Option<Vec<WriteOrder>> {
        let (earlier, later) = (self.writes(from, key), self.writes(to, key));
        if !self.has_lists() {
            return (!earlier.is_empty() && !later.is_empty()).then(|| self.pair(key, from, to));
        }
        // Elements that no read shows come after those that one shows.
        let positions = |values: &[u32]| -> Vec<Option<u32>> {
            values.iter().map(|value| self.position(key, *value)).collect()
        };
        let (earlier, later) = (positions(&earlier), positions(&later));
        let is_before =
            |a: &Option<u32>| a.is_some_and(|a| later.iter().any(|b| b.is_none_or(|b| a < b)));
        if earlier.iter().any(is_before) {
            return Some(Vec::new());
        }
        (earlier.contains(&None) && later.contains(&None)).then(|| self.pair(key, from, to))
    }

    fn anti_depends(
        &self,
        key: KeyId,
        from: Op<'h>,
        to: Op<'h>,
        by: &Dependency,
    ) -> Option<Vec<WriteOrder>> {
        let (steps, written) = (self.on(from, key), self.writes(to, key));
        let mut reads = steps.iter().filter_map(KeyAccess::seen);
        if self.has_lists() {
            let lacks = |list: &[u32]| written.iter().any(|value| !list.contains(value));
            return reads.any(lacks).then(Vec::new);
        }
        if written.is_empty() {
            return None;
        }
        let Some(version) = by.version else {
            return reads.any(|seen| self.sees_initial(from, key, seen)).then(Vec::new);
        };
        let writer = self.history.op(version)?;
        let is_source = |value: &u32| self.origin(from, key, *value) == Some(Row::from(writer));
        let reads = reads.flatten().any(is_source);
        (reads && writer.row() != to.row()).then(|| self.pair(key, writer, to))
    }

    /// The pair, unless it follows from what is assumed about registers.
    fn pair(&self, key: KeyId, a: Op<'h>, b: Op<'h>) -> Vec<WriteOrder> {
        if self.is_assumed(key, a, b) {
            return Vec::new();
        }
        vec![(key, Row::from(a), Row::from(b))]
    }

    /// Whether the version of `a` precedes that of `b` by what is assumed about registers.
    fn is_assumed(&self, key: KeyId, a: Op<'h>, b: Op<'h>) -> bool {
        let assumed = self.assumptions;
        if !assumed.linearizable_keys && !assumed.sequential_keys && !assumed.wfr_keys {
            return false;
        }
        // The transactions that write or read a version.
        let touch = |by: Op<'h>| -> Vec<Op<'h>> {
            let is_source = |value: &u32| self.writer(key, *value) == Some(Row::from(by));
            let reads = |op: &Op<'h>| {
                self.on(*op, key).iter().filter_map(KeyAccess::seen).flatten().any(is_source)
            };
            self.history.ops().filter(|op| op.row() == by.row() || reads(op)).collect()
        };
        let (earlier, later) = (touch(a), touch(b));
        let precedes = |x: &Op<'h>, y: &Op<'h>| {
            assumed.linearizable_keys && x.res_rank() < y.inv_rank()
                || assumed.sequential_keys
                    && x.process() == y.process()
                    && x.inv_rank() < y.inv_rank()
        };
        // A transaction that reads the one version and then writes the other.
        let replaces = (assumed.sequential_keys || assumed.wfr_keys)
            && earlier.iter().any(|op| op.row() == b.row());
        replaces || earlier.iter().any(|x| later.iter().any(|y| precedes(x, y)))
    }
}

/// Whether a cycle only says that an order of versions contradicts itself.
fn is_impossible(cycle: &[Dependency], pairs: &[WriteOrder]) -> bool {
    let is_same = |step: &Dependency| step.kind == DependencyKind::Ww && step.key == cycle[0].key;
    !pairs.is_empty() && cycle.iter().all(is_same)
}

/// The name of a cycle by its dependencies.
fn class(cycle: &[Dependency]) -> &'static str {
    let has = |kind| cycle.iter().any(|step| step.kind == kind);
    let is_rw = |step: &Dependency| step.kind == DependencyKind::Rw;
    let next = cycle.iter().cycle().skip(1);
    let is_adjacent = cycle.iter().zip(next).any(|(a, b)| is_rw(a) && is_rw(b));
    let names = match cycle.iter().filter(|step| is_rw(step)).count() {
        0 if !has(DependencyKind::Wr) => ["G0", "G0-process", "G0-realtime"],
        0 => ["G1c", "G1c-process", "G1c-realtime"],
        1 => ["G-single", "G-single-process", "G-single-realtime"],
        _ if is_adjacent => ["G2-item", "G2-item-process", "G2-item-realtime"],
        _ => ["G-nonadjacent", "G-nonadjacent-process", "G-nonadjacent-realtime"],
    };
    match () {
        () if has(DependencyKind::RealTime) => names[2],
        () if has(DependencyKind::Process) => names[1],
        () => names[0],
    }
}

/// Whether every order of the versions contains all pairs of one of these cycles.
fn is_certain(cycles: &[Vec<WriteOrder>]) -> Result<bool, Rejected> {
    is_certain_within(cycles, &mut { MAX_COMPARISONS })
}

/// Whether every order of the versions contains all pairs of one of these cycles, given the number of
/// comparisons that are left.
pub(crate) fn is_certain_within<T: Copy + Eq + Hash>(
    cycles: &[Vec<WriteOrder<T>>],
    left: &mut u64,
) -> Result<bool, Rejected> {
    search(cycles, FxHashSet::default(), left)
}

/// Whether every order that contains the `ordered` pairs has one of the cycles. This is DPLL on the
/// pairs: it branches on a pair of the cycle that lacks the fewest.
fn search<T: Copy + Eq + Hash>(
    cycles: &[Vec<WriteOrder<T>>],
    mut ordered: FxHashSet<WriteOrder<T>>,
    left: &mut u64,
) -> Result<bool, Rejected> {
    loop {
        let mut shortest: Option<Vec<WriteOrder<T>>> = None;
        for cycle in cycles {
            let exhausted = || Rejected::TooLarge("it has too many orders of versions".to_owned());
            *left = left.checked_sub(1).ok_or_else(exhausted)?;
            if cycle.iter().any(|(key, a, b)| ordered.contains(&(*key, *b, *a))) {
                continue;
            }
            let open = cycle.iter().filter(|pair| !ordered.contains(pair)).copied();
            let open: Vec<WriteOrder<T>> = open.collect();
            if open.is_empty() {
                return Ok(true);
            }
            if shortest.as_ref().is_none_or(|other| open.len() < other.len()) {
                shortest = Some(open);
            }
        }
        let Some(open) = shortest else { return Ok(false) };
        let (key, a, b) = open[0];
        if open.len() > 1 {
            let mut with = ordered.clone();
            with.insert((key, a, b));
            if !search(cycles, with, left)? {
                return Ok(false);
            }
        }
        ordered.insert((key, b, a));
    }
}
