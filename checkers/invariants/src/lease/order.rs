//! [`Order`]: an instant for each attach, each read and the end of each lease.
//!
//! Every point is as early as its interval and its predecessors allow. A read that is wrong at these
//! instants needs another constraint, and `backtrack` tries the few that can make it right. An
//! attach of unknown outcome happens only if a read needs it.

use std::collections::BTreeSet;
use std::ops::Range;

use danso_checkers_common::brief::brief;
use danso_checkers_common::finding::anomaly;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::marks;
use danso_checkers_common::objects::of_key;
use danso_vocab::words::joined;
use danso_vocab::{Anomaly, History, Limits, Op};
use rustc_hash::FxHashSet;

use super::key::{Key, is_absent};
use super::lives::Leases;
use crate::backtrack::{Branch, Problem, conflict};

/// The number of earlier reads that an explanation names, and of attaches for each read.
const MAX_NAMED: usize = 4;

/// An anomaly if no instants explain all reads.
///
/// # Errors
/// If a limit is reached.
pub(super) fn search<'h>(
    history: &History,
    keys: &[Key<'_, 'h>],
    leases: &Leases<'h>,
    limits: &Limits,
) -> Result<Option<Anomaly>, CheckError> {
    let mut order = Order::default();
    let answered = history.ops().filter(|op| op.is_ok());
    let mut ends: Vec<_> = answered.map(|op| (op.res_rank(), op.res_time())).collect();
    ends.sort_unstable();
    for life in &leases.lives {
        let promise = life.promise();
        let promised = &ends[..ends.partition_point(|(_, time)| *time < Some(promise.time))];
        let promised = promised.last().map_or(0, |(rank, _)| *rank).min(promise.rank);
        let used = life.uses.last().map_or(0, |op| op.inv_rank());
        let ended = life.ended.map_or(History::NEVER, Op::res_rank);
        order.add(life.grant, 0, promised.max(used)..ended, Kind::End(Vec::new()));
    }
    keys.iter().for_each(|key| order.add_key(key));
    let mut reads = Vec::new();
    for at in 0..order.points.len() {
        poll_stop(at, limits)?;
        let is_possible = match order.points[at].kind {
            Kind::Attach(_) => !order.points[at].op.is_ok() || order.happen(at),
            Kind::Read(shown) => {
                reads.push(at);
                shown.is_none_or(|it| {
                    order.happen(it) && order.precede(it, at) && order.precede(at, order.end(it))
                })
            }
            Kind::End(_) => true,
        };
        if !is_possible {
            return Ok(Some(order.anomaly(at, &[])));
        }
        order.trail.clear();
    }
    reads.sort_by_key(|read| order.points[*read].deadline);
    let goals: Vec<Goal> = reads.into_iter().map(|read| Goal { read, replaced: None }).collect();
    let found = conflict(&mut order, &goals, limits)?.unwrap_or_default();
    let reads: Vec<usize> = found.iter().map(|goal| goal.read).collect();
    Ok(reads.split_last().map(|(last, others)| order.anomaly(*last, others)))
}

enum Kind {
    /// With the end of its lease.
    Attach(usize),
    /// With the attach that it shows.
    Read(Option<usize>),
    /// The end of a lease, with its keys.
    End(Vec<usize>),
}

/// Something that happens at one instant. The upper half of an instant is the rank of an event.
struct Point<'h> {
    op: Op<'h>,
    key: usize,
    kind: Kind,
    instant: u64,
    deadline: u64,
    successors: Vec<usize>,
}

/// The key, the instant and the number of a point.
type Position = (usize, u64, usize);

/// A read must be right.
#[derive(Clone, Copy)]
struct Goal {
    read: usize,
    /// It must be right because another attach follows this one.
    replaced: Option<usize>,
}

/// What is chosen for a read.
#[derive(Clone, Copy)]
enum Constraint {
    /// It must stay right from now on.
    Required,
    Precedes(usize, usize),
    /// The second attach replaces the first, and its lease ends before the read.
    Replaced(usize, usize),
}

/// What `undo` reverts.
enum Edit {
    Choice,
    Instant(usize, u64),
    Successor(usize),
    Inserted(usize),
}

#[derive(Default)]
struct Order<'h> {
    /// The ends of the granted leases come first.
    points: Vec<Point<'h>>,
    /// The attaches of each key, by invocation.
    of_key: Vec<Vec<usize>>,
    /// The attaches that happen, and the reads that are required.
    attaches: BTreeSet<Position>,
    reads: BTreeSet<Position>,
    /// The reads that the current choice may have made wrong.
    affected: BTreeSet<usize>,
    trail: Vec<Edit>,
}

impl<'h> Order<'h> {
    fn add(&mut self, op: Op<'h>, key: usize, ranks: Range<u32>, kind: Kind) -> usize {
        let [instant, deadline] = [ranks.start, ranks.end].map(|rank| u64::from(rank) << 32);
        self.points.push(Point { op, key, kind, instant, deadline, successors: Vec::new() });
        self.points.len() - 1
    }

    fn add_key(&mut self, of: &Key<'_, 'h>) {
        let (key, mut attaches) = (self.of_key.len(), Vec::new());
        for attach in &of.attaches {
            let op = attach.op;
            // A lease that is not known may end at any time.
            let any = || self.add(op, key, 0..History::NEVER, Kind::End(Vec::new()));
            let end = attach.lease.unwrap_or_else(any);
            if let Kind::End(keys) = &mut self.points[end].kind
                && keys.last() != Some(&key)
            {
                keys.push(key);
            }
            attaches.push(self.add(op, key, op.inv_rank()..op.res_rank(), Kind::Attach(end)));
        }
        for read in of.reads.iter().copied() {
            let shown = match of.sources(read) {
                [only] => Some(attaches[*only]),
                _ if is_absent(read) => None,
                _ => continue,
            };
            self.add(read, key, read.inv_rank()..read.res_rank(), Kind::Read(shown));
        }
        self.of_key.push(attaches);
    }

    fn position(&self, at: usize) -> Position {
        (self.points[at].key, self.points[at].instant, at)
    }

    /// The end of the lease of an attach.
    fn end(&self, attach: usize) -> usize {
        if let Kind::Attach(end) = self.points[attach].kind { end } else { attach }
    }

    fn may_precede(&self, first: usize, second: usize) -> bool {
        self.points[first].instant < self.points[second].deadline
    }

    fn set_of(&mut self, at: usize) -> &mut BTreeSet<Position> {
        if let Kind::Read(_) = self.points[at].kind { &mut self.reads } else { &mut self.attaches }
    }

    fn insert(&mut self, at: usize) -> bool {
        let position = self.position(at);
        let is_new = self.set_of(at).insert(position);
        self.trail.extend(is_new.then_some(Edit::Inserted(at)));
        is_new
    }

    fn set_instant(&mut self, at: usize, instant: u64) {
        let old = self.position(at);
        self.points[at].instant = instant;
        if self.set_of(at).remove(&old) {
            self.set_of(at).insert((old.0, instant, at));
        }
    }

    /// Marks the reads between an attach and the next one.
    fn affect_readers(&mut self, attach: usize) {
        let all = self.position(attach)..(self.points[attach].key + 1, 0, 0);
        let next = self.attaches.range(all.clone()).nth(1).copied().unwrap_or(all.end);
        self.affected.extend(self.reads.range(all.start..next).map(|it| it.2));
    }

    /// Makes an attach happen; false if its lease cannot be alive then.
    fn happen(&mut self, attach: usize) -> bool {
        if !self.insert(attach) {
            return true;
        }
        self.affect_readers(attach);
        self.precede(attach, self.end(attach))
    }

    /// Delays `second` and its successors until after `first`; false if that is impossible.
    fn precede(&mut self, first: usize, second: usize) -> bool {
        self.points[first].successors.push(second);
        self.trail.push(Edit::Successor(first));
        let mut edges = vec![(first, second)];
        while let Some((from, to)) = edges.pop() {
            let instant = self.points[from].instant + 1;
            if instant <= self.points[to].instant {
                continue;
            }
            if to == first || instant >= self.points[to].deadline {
                return false;
            }
            self.delay(to, instant);
            edges.extend(self.points[to].successors.iter().map(|next| (to, *next)));
        }
        true
    }

    fn delay(&mut self, at: usize, instant: u64) {
        let (key, old, _) = self.position(at);
        self.trail.push(Edit::Instant(at, old));
        self.set_instant(at, instant);
        if self.reads.is_empty() {
            return;
        }
        let passed = |key: usize| (key, old, 0)..(key, instant + 1, 0);
        match &self.points[at].kind {
            Kind::Read(_) => self.affected.extend(self.reads.get(&(key, instant, at)).map(|_| at)),
            Kind::End(keys) => {
                let reads = keys.iter().flat_map(|key| self.reads.range(passed(*key)));
                self.affected.extend(reads.map(|it| it.2));
            }
            Kind::Attach(_) if self.attaches.contains(&(key, instant, at)) => {
                self.affected.extend(self.reads.range(passed(key)).map(|it| it.2));
                if self.attaches.range(passed(key)).nth(1).is_some() {
                    self.affect_readers(at);
                }
            }
            Kind::Attach(_) => {}
        }
    }

    fn anomaly(&self, wrong: usize, others: &[usize]) -> Anomaly {
        let result = |at: &usize| {
            let op = self.points[*at].op;
            let did = match op.ret().filter(|_| op.f() == "read") {
                Some(value) if value.is_nil() => "found no key".to_owned(),
                Some(value) => format!("shows {}", brief(value)),
                None => "succeeded".to_owned(),
            };
            format!(
                "{}'s {}{} ({}) {did}",
                op.process(),
                op.f(),
                of_key(op.key().as_deref()),
                op.id()
            )
        };
        let named = &others[others.len().saturating_sub(MAX_NAMED)..];
        let because = format!(
            "{}, but no order of the attaches and of the ends of their leases explains this together \
             with the other results",
            joined([&wrong].into_iter().chain(named).map(result), "and")
        );
        let mut points = [&[wrong], others].concat();
        for read in points.clone() {
            let attaches = self.of_key[self.points[read].key].iter().rev().copied();
            let last = attaches.filter(|it| self.may_precede(*it, read)).take(MAX_NAMED);
            points.extend(last.flat_map(|attach| [attach, self.end(attach)]));
        }
        let mut seen = FxHashSet::default();
        let ops = points.iter().map(|at| self.points[*at].op).filter(|op| seen.insert(op.id()));
        let key = self.points[wrong].op.key().map(|key| key.into_owned());
        marks::with_label(Anomaly { name: "non-linearizable".into(), ..anomaly(key, ops, because) })
    }
}

impl Problem for Order<'_> {
    type Goal = Goal;
    type Choice = (usize, Constraint);

    fn branches(&self, Goal { read, replaced }: Goal) -> Option<Vec<Branch<Self>>> {
        let position @ (key, instant, _) = self.position(read);
        let choose = |constraint| Branch::Choose((read, constraint));
        if !self.reads.contains(&position) {
            return Some(vec![choose(Constraint::Required)]);
        }
        if let Some(last) = replaced {
            let is_between = |at: usize| self.may_precede(last, at) && self.may_precede(at, read);
            let others = self.of_key[key].iter().rev().copied();
            let others =
                others.filter(|it| *it != last && is_between(*it) && is_between(self.end(*it)));
            return Some(others.map(|other| choose(Constraint::Replaced(last, other))).collect());
        }
        let last = self.attaches.range((key, 0, 0)..position).next_back()?.2;
        let (pair, more) = match self.points[read].kind {
            Kind::Read(Some(shown)) if shown == last => return None,
            Kind::Read(Some(shown)) => ((last, shown), None),
            _ if self.points[self.end(last)].instant < instant => return None,
            _ => ((self.end(last), read), Some(Branch::More(Goal { read, replaced: Some(last) }))),
        };
        let pairs = [pair, (read, last)].into_iter().filter(|(a, b)| self.may_precede(*a, *b));
        Some(pairs.map(|(a, b)| choose(Constraint::Precedes(a, b))).chain(more).collect())
    }

    fn choose(&mut self, (read, constraint): Self::Choice) -> Option<Vec<Goal>> {
        self.trail.push(Edit::Choice);
        self.affected = BTreeSet::from([read]);
        let is_possible = match constraint {
            Constraint::Required => self.insert(read),
            Constraint::Precedes(first, second) => self.precede(first, second),
            Constraint::Replaced(last, by) => {
                self.precede(last, by) && self.happen(by) && self.precede(self.end(by), read)
            }
        };
        let goals = self.affected.iter().map(|read| Goal { read: *read, replaced: None });
        is_possible.then(|| goals.collect())
    }

    fn undo(&mut self) {
        while let Some(edit) = self.trail.pop() {
            match edit {
                Edit::Choice => return,
                Edit::Instant(at, old) => self.set_instant(at, old),
                Edit::Successor(at) => _ = self.points[at].successors.pop(),
                Edit::Inserted(at) => {
                    let position = self.position(at);
                    self.set_of(at).remove(&position);
                }
            }
        }
    }
}
