//! Locks and semaphores: which process certainly holds what, in one sweep.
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
//! may have been released than is known here, so such a history is unfit unless the cores before
//! that point do not fit together. It is also unfit if a release began at the same time as its
//! acquire completed, as far as the clock can show: then even their order is unknown.

pub(crate) mod alphabet;
mod ledger;
mod refused;

#[cfg(test)]
mod tests;

use danso_vocab::History;

use super::ranks::by_rank;
use super::{Decision, How, NONE, Part, Polynomial};
use ledger::{Hold, Ledger};
use refused::Places;

/// Decides locks, in O(*n*) for *n* operations, and O(*n* log *n*) if a linearization is requested
/// or the operations are a small part of their history.
#[derive(Clone, Copy, Debug)]
pub struct Lock {
    kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Mutex,
    Fenced,
    Owned,
    Reentrant,
    ReadWrite,
    Semaphore(u32),
}

impl Kind {
    /// Whether only the process that acquired the lock can release it.
    fn has_owners(self) -> bool {
        matches!(self, Kind::Owned | Kind::Reentrant | Kind::ReadWrite)
    }
}

impl Lock {
    /// For [`Mutex`](crate::models::Mutex).
    pub fn mutex() -> Lock {
        Lock { kind: Kind::Mutex }
    }

    /// For [`FencedMutex`](crate::models::FencedMutex).
    pub fn fenced() -> Lock {
        Lock { kind: Kind::Fenced }
    }

    /// For [`OwnedMutex`](crate::models::OwnedMutex).
    pub fn owned() -> Lock {
        Lock { kind: Kind::Owned }
    }

    /// For [`ReentrantMutex`](crate::models::ReentrantMutex).
    pub fn reentrant() -> Lock {
        Lock { kind: Kind::Reentrant }
    }

    /// For [`RwLock`](crate::models::RwLock).
    pub fn read_write() -> Lock {
        Lock { kind: Kind::ReadWrite }
    }

    /// For a [`Semaphore`](crate::models::Semaphore) with this number of permits.
    pub fn semaphore(permits: u32) -> Lock {
        Lock { kind: Kind::Semaphore(permits) }
    }
}

impl Polynomial for Lock {
    fn name(&self) -> &'static str {
        match self.kind {
            Kind::Mutex => "mutex",
            Kind::Fenced => "fenced-mutex",
            Kind::Owned => "owner-aware-mutex",
            Kind::Reentrant => "reentrant-mutex",
            Kind::ReadWrite => "rw-lock",
            Kind::Semaphore(_) => "semaphore",
        }
    }

    fn decide(&self, part: &Part<'_>, how: &How) -> Decision {
        let ledger = Ledger::read(self.kind, part, how)?;
        let swept = sweep(&ledger);
        let certain = ledger.doubt.as_ref().map_or(History::NEVER, |(rank, _)| *rank);
        let begins = |hold: &u32| ledger.from(&ledger.holds[*hold as usize]);
        if let Some(last) = swept.exceeded.filter(|hold| begins(hold) < certain) {
            return Err(ledger.conflict(&together(&ledger, last)));
        }
        if let Some((_, reason)) = ledger.doubt {
            return Err(reason);
        }
        if self.kind == Kind::Fenced
            && let Some((first, then)) = unfenced(&ledger, &swept.order)
        {
            return Err(ledger.conflict(&[then, first]));
        }
        let mut places = Places::default();
        if !ledger.refused.is_empty() {
            places = refused::places(&ledger, &swept.order)?;
        }
        how.poll(0)?;
        Ok(how.witness.then(|| witness(&ledger, &places)))
    }
}

struct Swept {
    /// The hold whose core began when more than the capacity was taken.
    exceeded: Option<u32>,
    /// The holds, by the beginning of their cores.
    order: Vec<u32>,
}

/// Adds up the weights that are certainly taken at each instant.
fn sweep(ledger: &Ledger<'_>) -> Swept {
    let events =
        |(hold, i): (&Hold, u32)| [(ledger.from(hold), i << 1 | 1), (ledger.until(hold), i << 1)];
    let (mut taken, mut order) = (0_u64, Vec::with_capacity(ledger.holds.len()));
    for event in by_rank(ledger.holds.iter().zip(0..).flat_map(events)) {
        let hold = event >> 1;
        let weight = u64::from(ledger.holds[hold as usize].weight);
        if event & 1 == 0 {
            taken -= weight;
            continue;
        }
        taken += weight;
        order.push(hold);
        if taken > ledger.capacity {
            return Swept { exceeded: Some(hold), order };
        }
    }
    Swept { exceeded: None, order }
}

/// As few holds as possible that exceed the capacity when the core of `last` begins; `last` comes
/// first.
fn together(ledger: &Ledger<'_>, last: u32) -> Vec<u32> {
    let weight = |hold: u32| u64::from(ledger.holds[hold as usize].weight);
    let at = ledger.from(&ledger.holds[last as usize]);
    let others = (0..ledger.holds.len() as u32).filter(|i| {
        let hold = &ledger.holds[*i as usize];
        *i != last && ledger.from(hold) < at && at < ledger.until(hold)
    });
    let mut chosen: Vec<u32> = others.collect();
    let mut taken: u64 = weight(last) + chosen.iter().map(|hold| weight(*hold)).sum::<u64>();
    chosen.retain(|hold| {
        let spare = taken - weight(*hold) > ledger.capacity;
        taken -= if spare { weight(*hold) } else { 0 };
        !spare
    });
    chosen.insert(0, last);
    chosen
}

/// Two successive holds, the second with a token that is not greater.
fn unfenced(ledger: &Ledger<'_>, order: &[u32]) -> Option<(u32, u32)> {
    let mut last: Option<(u32, i64)> = None;
    for &hold in order {
        let Some(token) = ledger.token(hold) else { continue };
        match last {
            Some((earlier, before)) if before >= token => return Some((earlier, hold)),
            _ => last = Some((hold, token)),
        }
    }
    None
}

/// All operations, each at its instant.
fn witness(ledger: &Ledger<'_>, places: &Places) -> Vec<u32> {
    let mut order: Vec<(u64, u32)> = Vec::with_capacity(2 * ledger.holds.len());
    for (i, hold) in ledger.holds.iter().enumerate() {
        order.push((places.taken(i).unwrap_or(refused::at(ledger.from(hold))), hold.take));
        if hold.give != NONE {
            let until = refused::at(ledger.until(hold));
            order.push((places.given(i).unwrap_or(until), hold.give));
        }
    }
    order.extend(ledger.inside.iter().map(|row| (refused::at(ledger.end(*row)), *row)));
    order.extend_from_slice(&places.others);
    order.sort_unstable();
    order.into_iter().map(|(_, row)| row).collect()
}
