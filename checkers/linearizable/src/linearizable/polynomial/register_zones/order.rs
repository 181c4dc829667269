//! A linearization, chain by chain.
//!
//! Ordering the chains by the starts of their zones is correct: a forward chain takes effect in its
//! zone, a backward one at its start or, if that is inside a forward zone, right after that zone.

use danso_checkers_common::rows::Rows;

use super::super::ranks::{begins, ends};
use super::super::register_acts::{Alphabet, INITIAL};
use super::super::{Decision, How, NONE, NoOrder, Part, Unfit};
use super::chains::{Chains, Conflict, Slot};
use super::in_conflict;

/// The number of refused compare-and-sets that are examined one by one.
const SCANS: usize = 16;

/// One value in the order.
struct Stay {
    value: u32,
    /// The instant at which it is written.
    at: u32,
    /// The interval in which its readers take effect.
    from: u32,
    to: u32,
}

/// The decision about a register whose zones fit.
pub(super) fn linearize(of: &Alphabet, part: &Part<'_>, chains: &Chains, how: &How) -> Decision {
    if !how.witness && chains.misses.is_empty() {
        return Ok(None);
    }
    let stays = stays(chains);
    let misses = misses(part, chains, &stays).map_err(|left| undecided(of, part, chains, &left))?;
    Ok(how.witness.then(|| order(part, chains, &stays, &misses)))
}

/// The values in order, with instants that never decrease.
fn stays(chains: &Chains) -> Vec<Stay> {
    let mut stays = Vec::with_capacity(chains.slots.len());
    if chains.zones.first().is_none_or(|zone| zone.root != INITIAL) {
        stays.push(Stay { value: INITIAL, at: 0, from: 0, to: 0 });
    }
    let mut free = 0;
    for zone in &chains.zones {
        let (from, to) = match zone.forward() {
            true => (zone.first_end, zone.last_begin),
            false => (zone.last_begin.max(free), zone.last_begin.max(free)),
        };
        free = to;
        let mut now = 0;
        for value in chains.walk(zone.root) {
            let slot = &chains.slots[value as usize];
            now = now.max(slot.begins);
            stays.push(Stay { value, at: now.clamp(from, to), from: now.clamp(from, to), to });
            now = now.max(slot.last);
        }
    }
    stays
}

/// Where a refused compare-and-set takes effect: the number of the stay, the instant, the row.
type Place = (u32, u32, u32);

/// The places of refused compare-and-sets, in order.
///
/// # Errors
/// Returns those that have no place.
fn misses(part: &Part<'_>, chains: &Chains, stays: &[Stay]) -> Result<Vec<Place>, Vec<(u32, u32)>> {
    let (mut places, mut k) = (Vec::with_capacity(chains.misses.len()), 0);
    let mut unplaced = Vec::new();
    for &(row, value) in &chains.misses {
        let op = part.op(row);
        while stays.get(k + 1).is_some_and(|next| next.at <= begins(op)) {
            k += 1;
        }
        if stays[k].value != value {
            places.push((k as u32, begins(op), row));
            continue;
        }
        // The next value is different, since none is written twice.
        match stays.get(k + 1).filter(|next| next.at <= ends(op)) {
            Some(next) => places.push((k as u32 + 1, next.at, row)),
            None => unplaced.push((row, value)),
        }
    }
    places.sort_unstable();
    if unplaced.is_empty() { Ok(places) } else { Err(unplaced) }
}

/// The decision about refused compare-and-sets that have no place in the order: refuted if the
/// value was there before and no other operation began in time to replace it, else unfit.
fn undecided(of: &Alphabet, part: &Part<'_>, chains: &Chains, unplaced: &[(u32, u32)]) -> NoOrder {
    let held = chains.held();
    for &(row, value) in unplaced.iter().take(SCANS) {
        let op = part.op(row);
        let (from, since) = (held[value as usize].0, chains.slots[value as usize].begins);
        // An operation whose value no other one saw may still have taken effect.
        let replaces = |other: &Slot| other.exists && other.begins < ends(op) && other.ends > since;
        let others = chains.slots.iter().enumerate().filter(|(v, _)| *v != value as usize);
        if from < begins(op) && !others.into_iter().any(|(_, other)| replaces(other)) {
            let conflict = Conflict { values: vec![value], refused: Some(row) };
            return in_conflict(of, part, chains, &conflict);
        }
    }
    Unfit("whether a refused compare-and-set fits in takes a search".to_owned())
}

/// The order itself.
fn order(part: &Part<'_>, chains: &Chains, stays: &[Stay], misses: &[Place]) -> Vec<u32> {
    let reads = chains.reads.iter().copied().zip(part.rows.iter().copied());
    let readers = Rows::new(chains.slots.len(), reads.filter(|(value, _)| *value != NONE));
    let mut order = Vec::with_capacity(part.rows.len());
    let mut misses = misses.iter().peekable();
    for (k, stay) in stays.iter().enumerate() {
        order.extend(Some(chains.slots[stay.value as usize].row).filter(|row| *row != NONE));
        for &reader in readers.of(stay.value) {
            let at = || begins(part.op(reader)).clamp(stay.from, stay.to);
            while let Some(miss) = misses.next_if(|miss| miss.0 == k as u32 && miss.1 <= at()) {
                order.push(miss.2);
            }
            order.push(reader);
        }
        while let Some(miss) = misses.next_if(|miss| miss.0 == k as u32) {
            order.push(miss.2);
        }
    }
    order
}
