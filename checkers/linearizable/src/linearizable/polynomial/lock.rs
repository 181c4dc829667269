//! Locks and semaphores: which process certainly holds what, in one sweep. The procedure is our own,
//! and takes O(*n*) without a linearization.
//!
//! Processes are sequential, so an acquire that succeeded and the release that follows it make a
//! *hold*. From the completion of the acquire to the invocation of the release the process
//! certainly holds the lock: the hold's *core*. Reduce every hold to its core: each acquire takes
//! effect at its completion, each release at its invocation, no acquire of unknown outcome takes
//! effect, and every release of unknown outcome does. At each instant no order of the same history
//! has less taken. So, if no acquire was refused, the history is linearizable exactly if the cores
//! fit together: no more than one at a time for a mutex, one writer or readers for a read-write
//! lock, no more permits than available for a semaphore. All of these are one rule: the weights of
//! what is taken at a time stay within a capacity; a writer weighs as much as all readers together
//! can. Of a reentrant lock only the outermost acquire and release of its owner count. For locks
//! with owners, an error of a single process, such as a release of a lock it does not hold, refutes
//! the history.
//!
//! Cores of a mutex follow each other in a known order, and fencing tokens only need to be compared
//! in this order.
//!
//! A refused acquire needs an instant at which the lock was not free: inside a core or, where there
//! is none, before the completion of a release, after the invocation of an acquire, or after the
//! invocation of an acquire of unknown outcome that no later operation excludes (`refused.rs`).
//! Refusals by a semaphore of several permits are left to the search.
//!
//! For locks without owners, a process might release what another one acquired. From then on more
//! may have been released than is known here, so such a history is unsupported unless the cores before
//! that point do not fit together. It is also unsupported if a release began at the same time as its
//! acquire completed, as far as the clock can show: then even their order is unknown.

mod holds;
mod refused;

#[cfg(test)]
mod tests;

use danso_checkers_common::index::Row;
use danso_vocab::History;

use super::ranks::{Endpoint, by_rank};
use super::{DecideOptions, Decision, Polynomial, Subhistory};
use holds::{Hold, HoldIdx, LockHolds};
use refused::Instants;

/// Decides locks, in O(*n*) for *n* operations, and O(*n* log *n*) if a linearization is requested
/// or the operations are a small part of their history.
#[derive(Clone, Copy, Debug)]
pub struct Lock {
    kind: LockKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LockKind {
    Mutex,
    Fenced,
    Owned,
    Reentrant,
    ReadWrite,
    Semaphore(u32),
}

impl LockKind {
    /// Whether only the process that acquired the lock can release it.
    fn has_owners(self) -> bool {
        matches!(self, LockKind::Owned | LockKind::Reentrant | LockKind::ReadWrite)
    }
}

impl Lock {
    /// For [`Mutex`](crate::models::Mutex).
    pub fn mutex() -> Lock {
        Lock { kind: LockKind::Mutex }
    }

    /// For [`FencedMutex`](crate::models::FencedMutex).
    pub fn fenced() -> Lock {
        Lock { kind: LockKind::Fenced }
    }

    /// For [`OwnedMutex`](crate::models::OwnedMutex).
    pub fn owned() -> Lock {
        Lock { kind: LockKind::Owned }
    }

    /// For [`ReentrantMutex`](crate::models::ReentrantMutex).
    pub fn reentrant() -> Lock {
        Lock { kind: LockKind::Reentrant }
    }

    /// For [`RwLock`](crate::models::RwLock).
    pub fn read_write() -> Lock {
        Lock { kind: LockKind::ReadWrite }
    }

    /// For a [`Semaphore`](crate::models::Semaphore) with this number of permits.
    pub fn semaphore(permits: u32) -> Lock {
        Lock { kind: LockKind::Semaphore(permits) }
    }
}

impl Polynomial for Lock {
    fn name(&self) -> &'static str {
        match self.kind {
            LockKind::Mutex => "mutex",
            LockKind::Fenced => "fenced-mutex",
            LockKind::Owned => "owner-aware-mutex",
            LockKind::Reentrant => "reentrant-mutex",
            LockKind::ReadWrite => "rw-lock",
            LockKind::Semaphore(_) => "semaphore",
        }
    }

    fn decide(&self, part: &Subhistory<'_>, options: &DecideOptions) -> Decision {
        let lock = LockHolds::parse(self.kind, part, options)?;
        let swept = sweep(&lock);
        let certain = lock.undecided.as_ref().map_or(History::NEVER, |(rank, _)| *rank);
        let begins = |hold: &HoldIdx| lock.from(&lock.holds[*hold]);
        if let Some(last) = swept.exceeded.filter(|hold| begins(hold) < certain) {
            return Err(lock.conflict(&together(&lock, last)));
        }
        if let Some((_, reason)) = lock.undecided {
            return Err(reason);
        }
        if self.kind == LockKind::Fenced
            && let Some((first, then)) = token_regression(&lock, &swept.order)
        {
            return Err(lock.conflict(&[then, first]));
        }
        let mut instants = Instants::default();
        if !lock.refused.is_empty() {
            instants = refused::instants(&lock, &swept.order)?;
        }
        options.poll(0)?;
        Ok(options.witness.then(|| witness(&lock, &instants)))
    }
}

/// The result of [`sweep`].
struct SweepResult {
    /// The hold whose core began when more than the capacity was taken.
    exceeded: Option<HoldIdx>,
    /// The holds, by the beginning of their cores.
    order: Vec<HoldIdx>,
}

/// Adds up the weights that are certainly taken at each instant.
fn sweep(lock: &LockHolds<'_>) -> SweepResult {
    let events = |(i, hold): (usize, &Hold)| {
        [(lock.from(hold), Endpoint::start(i)), (lock.until(hold), Endpoint::end(i))]
    };
    let (mut taken, mut order) = (0_u64, Vec::with_capacity(lock.holds.len()));
    for event in by_rank(lock.holds.iter().enumerate().flat_map(events)) {
        let hold = HoldIdx::new(event.interval());
        let weight = u64::from(lock.holds[hold].weight);
        if event.is_end() {
            taken -= weight;
            continue;
        }
        taken += weight;
        order.push(hold);
        if taken > lock.capacity {
            return SweepResult { exceeded: Some(hold), order };
        }
    }
    SweepResult { exceeded: None, order }
}

/// As few holds as possible that exceed the capacity when the core of `last` begins; `last` comes
/// first.
fn together(lock: &LockHolds<'_>, last: HoldIdx) -> Vec<HoldIdx> {
    let weight = |hold: HoldIdx| u64::from(lock.holds[hold].weight);
    let at = lock.from(&lock.holds[last]);
    let others = lock.holds.indices().filter(|i| {
        let hold = &lock.holds[*i];
        *i != last && lock.from(hold) < at && at < lock.until(hold)
    });
    let mut chosen: Vec<HoldIdx> = others.collect();
    let mut taken: u64 = weight(last) + chosen.iter().map(|hold| weight(*hold)).sum::<u64>();
    chosen.retain(|hold| {
        let spare = taken - weight(*hold) > lock.capacity;
        taken -= if spare { weight(*hold) } else { 0 };
        !spare
    });
    chosen.insert(0, last);
    chosen
}

/// Two successive holds, the second with a token that is not greater.
fn token_regression(lock: &LockHolds<'_>, order: &[HoldIdx]) -> Option<(HoldIdx, HoldIdx)> {
    let mut last: Option<(HoldIdx, i64)> = None;
    for &hold in order {
        let Some(token) = lock.token(hold) else { continue };
        match last {
            Some((earlier, before)) if before >= token => return Some((earlier, hold)),
            _ => last = Some((hold, token)),
        }
    }
    None
}

/// All operations, each at its instant.
fn witness(lock: &LockHolds<'_>, instants: &Instants) -> Vec<Row> {
    let mut order: Vec<(u64, Row)> = Vec::with_capacity(2 * lock.holds.len());
    for (i, hold) in lock.holds.iter_enumerated() {
        order.push((instants.taken(i).unwrap_or(refused::at(lock.from(hold))), hold.acquire));
        if let Some(release) = hold.release.get() {
            let until = refused::at(lock.until(hold));
            order.push((instants.given(i).unwrap_or(until), release));
        }
    }
    order.extend(lock.inside.iter().map(|row| (refused::at(lock.end(*row)), *row)));
    order.extend_from_slice(&instants.others);
    order.sort_unstable();
    order.into_iter().map(|(_, row)| row).collect()
}
