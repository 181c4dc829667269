//! A linearization, chain by chain.
//!
//! Ordering the chains by the starts of their zones is correct: a forward chain takes effect in its
//! zone, a backward one at its start or, if that is inside a forward zone, right after that zone.

use danso_checkers_common::index::Row;
use danso_checkers_common::rows::Rows;

use super::super::ranks::{begins, ends};
use super::super::register_ops::{INITIAL, RegisterAlphabet};
use super::super::{DecideOptions, Decision, NoOrder, Subhistory, Unsupported};
use super::chains::{Chains, Conflict, ValueUse};
use super::in_conflict;
use crate::linearizable::object::ValueIdx;

/// The number of refused compare-and-sets that are examined one by one.
const MAX_EXAMINED_REFUSALS: usize = 16;

/// One value in the order.
struct Stay {
    value: ValueIdx,
    /// The instant at which it is written.
    at: u32,
    /// The interval in which its readers take effect.
    from: u32,
    to: u32,
}

/// The decision about a register whose zones fit.
pub(super) fn linearize(
    alphabet: &RegisterAlphabet,
    part: &Subhistory<'_>,
    chains: &Chains,
    options: &DecideOptions,
) -> Decision {
    if !options.witness && chains.misses.is_empty() {
        return Ok(None);
    }
    let stays = stays(chains);
    let misses =
        misses(part, chains, &stays).map_err(|left| undecided(alphabet, part, chains, &left))?;
    Ok(options.witness.then(|| order(part, chains, &stays, &misses)))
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
            let slot = &chains.slots[value];
            now = now.max(slot.begins);
            stays.push(Stay { value, at: now.clamp(from, to), from: now.clamp(from, to), to });
            now = now.max(slot.last);
        }
    }
    stays
}

/// Where a refused compare-and-set takes effect: the number of the stay, the instant, the row.
type RefusalPosition = (u32, u32, Row);

/// The places of refused compare-and-sets, in order.
///
/// # Errors
/// Returns those that have no place.
fn misses(
    part: &Subhistory<'_>,
    chains: &Chains,
    stays: &[Stay],
) -> Result<Vec<RefusalPosition>, Vec<(Row, ValueIdx)>> {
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
/// value was there before and no other operation began in time to replace it, else unsupported.
fn undecided(
    alphabet: &RegisterAlphabet,
    part: &Subhistory<'_>,
    chains: &Chains,
    unplaced: &[(Row, ValueIdx)],
) -> NoOrder {
    let held = chains.held();
    for &(row, value) in unplaced.iter().take(MAX_EXAMINED_REFUSALS) {
        let op = part.op(row);
        let (from, since) = (held[value].0, chains.slots[value].begins);
        // An operation whose value no other one saw may still have taken effect.
        let replaces =
            |other: &ValueUse| other.exists && other.begins < ends(op) && other.ends > since;
        let others = chains.slots.iter_enumerated().filter(|(v, _)| *v != value);
        if from < begins(op) && !others.into_iter().any(|(_, other)| replaces(other)) {
            let conflict = Conflict { values: vec![value], refused: Some(row) };
            return in_conflict(alphabet, part, chains, &conflict);
        }
    }
    Unsupported("whether a refused compare-and-set fits in takes a search".to_owned())
}

/// The order itself.
fn order(
    part: &Subhistory<'_>,
    chains: &Chains,
    stays: &[Stay],
    misses: &[RefusalPosition],
) -> Vec<Row> {
    let reads =
        chains.reads.iter().zip(part.rows).filter_map(|(read, row)| Some((read.get()?, *row)));
    let readers = Rows::new(chains.slots.len(), reads);
    let mut order = Vec::with_capacity(part.rows.len());
    let mut misses = misses.iter().peekable();
    for (k, stay) in stays.iter().enumerate() {
        order.extend(chains.slots[stay.value].row.get());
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
