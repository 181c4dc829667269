//! Finds instants for refused acquires of a lock that one process holds at a time.

use rustc_hash::FxHashMap;

use super::super::{NoOrder, Refuted};
use super::ledger::Ledger;

/// The instant of a rank: there is room for other instants between two of them.
pub(super) fn at(rank: u32) -> u64 {
    u64::from(rank) * 8
}

/// Instants that differ from the default ones.
#[derive(Default)]
pub(super) struct Places {
    /// Holds that begin before the completion of their acquire, and when.
    taken: FxHashMap<u32, u64>,
    /// Holds that end after the invocation of their release, and when.
    given: FxHashMap<u32, u64>,
    /// Operations that belong to no hold, and when they take effect.
    pub(super) others: Vec<(u64, u32)>,
}

impl Places {
    /// When this hold begins, if not at the completion of its acquire.
    pub(super) fn taken(&self, hold: usize) -> Option<u64> {
        self.taken.get(&(hold as u32)).copied()
    }

    /// When this hold ends, if not at the invocation of its release.
    pub(super) fn given(&self, hold: usize) -> Option<u64> {
        self.given.get(&(hold as u32)).copied()
    }
}

/// For each core, data about its run: a single writer, or all readers without a writer in between.
/// Holds of one run can overlap, those of different runs cannot.
struct Runs {
    /// The end of the last core of the run, up to this one.
    until: Vec<u32>,
    /// Of the run up to this core, the hold that can last longest.
    longest: Vec<u32>,
    /// Of the run from this core on, the hold that can begin first.
    earliest: Vec<u32>,
    /// The next writer, from this core on, by its position; the number of cores if there is none.
    writer: Vec<u32>,
}

impl Runs {
    fn new(ledger: &Ledger<'_>, order: &[u32]) -> Runs {
        let hold = |place: usize| &ledger.holds[order[place] as usize];
        let same = |place: usize| ledger.shares(hold(place)) && ledger.shares(hold(place + 1));
        let (mut until, mut longest) = (Vec::with_capacity(order.len()), order.to_vec());
        let mut earliest = order.to_vec();
        for place in 0..order.len() {
            until.push(ledger.until(hold(place)));
            if place == 0 || !same(place - 1) {
                continue;
            }
            until[place] = until[place].max(until[place - 1]);
            let before = &ledger.holds[longest[place - 1] as usize];
            if ledger.possibly_until(before) > ledger.possibly_until(hold(place)) {
                longest[place] = longest[place - 1];
            }
        }
        let mut writer = vec![order.len() as u32; order.len()];
        for place in (0..order.len()).rev() {
            if !ledger.shares(hold(place)) {
                writer[place] = place as u32;
            } else if place + 1 < order.len() {
                writer[place] = writer[place + 1];
            }
            if place + 1 < order.len() && same(place) {
                let after = &ledger.holds[earliest[place + 1] as usize];
                if ledger.begin(after.take) < ledger.begin(hold(place).take) {
                    earliest[place] = earliest[place + 1];
                }
            }
        }
        Runs { until, longest, earliest, writer }
    }
}

/// The first acquire of unknown outcome, either of those that request a shared hold or of the
/// others.
fn crashed(ledger: &Ledger<'_>, shares: bool) -> Option<u32> {
    let which = |row: &&u32| ledger.asks_to_share(**row) == shares;
    ledger.crashed.iter().find(which).copied()
}

/// Finds an instant for each refused acquire at which the lock is held. The cores of the holds,
/// which are in this `order`, do not change. Between two runs of them, the hold of the first run
/// that can last longest is extended for the refused acquires that began before its release
/// completed, and the hold of the second run that can begin first begins earlier for all others
/// that it can explain. The former acquires began before the latter, so the two holds still do not
/// overlap. The remaining refusals can only be explained by an acquire of unknown outcome. That
/// hold is never released, so no later hold may conflict with it.
///
/// # Errors
/// Returns the conflict, if an acquire was refused while no process can have held the lock.
pub(super) fn places(ledger: &Ledger<'_>, order: &[u32]) -> Result<Places, NoOrder> {
    let runs = Runs::new(ledger, order);
    let mut places = Places::default();
    let (reader, alone) = (crashed(ledger, true), crashed(ledger, false));
    let hold = |i: u32| &ledger.holds[i as usize];
    let mut last_resort: Option<(u64, u32)> = None;
    // The first core that begins after the current acquire; both are in order of their beginning.
    let mut after = 0;
    for &row in &ledger.refused {
        let (begin, end) = (ledger.begin(row), ledger.end(row));
        while let Some(&core) = order.get(after)
            && ledger.from(hold(core)) < begin
        {
            after += 1;
        }
        let next = order.get(after).map(|core| ledger.from(hold(*core)));
        let longest = after.checked_sub(1).map(|last| runs.longest[last]);
        let earliest = runs.earliest.get(after).copied();
        let began = |crashed: &u32| ledger.begin(*crashed) < end;
        // An acquire of unknown outcome is never released, so no later core may conflict with it.
        let nothing_follows = after == order.len();
        let no_writer_follows =
            runs.writer.get(after).is_none_or(|writer| *writer as usize == order.len());
        let crashed = alone
            .filter(|row| nothing_follows && began(row))
            .or(reader.filter(|row| no_writer_follows && began(row)));
        let instant = if after > 0 && begin < runs.until[after - 1] {
            at(begin) + 1
        } else if let Some(from) = next.filter(|from| *from < end) {
            at(from) + 1
        } else if let Some(i) = longest.filter(|i| begin < ledger.possibly_until(hold(*i))) {
            let given = places.given.entry(i).or_default();
            *given = (*given).max(at(begin) + 2);
            at(begin) + 1
        } else if let Some(i) = earliest.filter(|i| ledger.begin(hold(*i).take) < end) {
            let taken = places.taken.entry(i).or_insert(u64::MAX);
            *taken = (*taken).min(at(end) - 2);
            at(end) - 1
        } else if let Some(crashed) = crashed {
            let this = (at(end) - 2, crashed);
            last_resort = Some(last_resort.map_or(this, |other| other.min(this)));
            at(end) - 1
        } else {
            return Err(no_holder(ledger, order, &runs, after, row));
        };
        places.others.push((instant, row));
    }
    places.others.extend(last_resort);
    Ok(places)
}

/// The acquire in `row` was refused before the core at position `after`, but no process held the
/// lock. If an acquire of unknown outcome might have, the conflict includes it and the holds that
/// exclude it: its client never released it.
fn no_holder(ledger: &Ledger<'_>, order: &[u32], runs: &Runs, after: usize, row: u32) -> NoOrder {
    let began = |other: &u32| ledger.begin(*other) < ledger.end(row);
    let (reader, alone) = (crashed(ledger, true), crashed(ledger, false));
    let reader = reader.filter(|row| alone.is_none_or(|alone| *row < alone) && began(row));
    let mut in_the_way: Vec<u32> = order.get(after).copied().into_iter().collect();
    if reader.is_some()
        && let Some(writer) = runs.writer.get(after).and_then(|place| order.get(*place as usize))
    {
        // Readers in between only matter if their hold might have begun before the writer's.
        let take = ledger.holds[*writer as usize].take;
        in_the_way.retain(|first| first != writer && began(&take));
        in_the_way.push(*writer);
    }
    let mut rows = vec![row];
    if let Some(crashed) = reader.or(alone.filter(began)).filter(|_| !in_the_way.is_empty()) {
        rows.push(crashed);
        rows.extend(ledger.rows(&in_the_way));
    }
    Refuted(rows)
}
