//! Finds instants for refused acquires of a lock that one process holds at a time.

use danso_checkers_common::index::Row;
use rustc_hash::FxHashMap;

use super::super::{NoOrder, Refuted};
use super::holds::{HoldIdx, LockHolds};

/// The instant of a rank: there is room for other instants between two of them.
pub(super) fn at(rank: u32) -> u64 {
    u64::from(rank) * 8
}

/// Instants that differ from the default ones.
#[derive(Default)]
pub(super) struct Instants {
    /// Holds that begin before the completion of their acquire, and when.
    taken: FxHashMap<HoldIdx, u64>,
    /// Holds that end after the invocation of their release, and when.
    given: FxHashMap<HoldIdx, u64>,
    /// Operations that belong to no hold, and when they take effect.
    pub(super) others: Vec<(u64, Row)>,
}

impl Instants {
    /// When this hold begins, if not at the completion of its acquire.
    pub(super) fn taken(&self, hold: HoldIdx) -> Option<u64> {
        self.taken.get(&hold).copied()
    }

    /// When this hold ends, if not at the invocation of its release.
    pub(super) fn given(&self, hold: HoldIdx) -> Option<u64> {
        self.given.get(&hold).copied()
    }
}

/// For each core, data about its run: a single writer, or all readers without a writer in between.
/// Holds of one run can overlap, those of different runs cannot.
struct Runs {
    /// The end of the last core of the run, up to this one.
    until: Vec<u32>,
    /// Of the run up to this core, the hold that can last longest.
    longest: Vec<HoldIdx>,
    /// Of the run from this core on, the hold that can begin first.
    earliest: Vec<HoldIdx>,
    /// The next writer, from this core on, by its position; the number of cores if there is none.
    writer: Vec<u32>,
}

impl Runs {
    fn new(lock: &LockHolds<'_>, order: &[HoldIdx]) -> Runs {
        let hold = |place: usize| &lock.holds[order[place]];
        let same = |place: usize| lock.shares(hold(place)) && lock.shares(hold(place + 1));
        let (mut until, mut longest) = (Vec::with_capacity(order.len()), order.to_vec());
        let mut earliest = order.to_vec();
        for place in 0..order.len() {
            until.push(lock.until(hold(place)));
            if place == 0 || !same(place - 1) {
                continue;
            }
            until[place] = until[place].max(until[place - 1]);
            let before = &lock.holds[longest[place - 1]];
            if lock.possibly_until(before) > lock.possibly_until(hold(place)) {
                longest[place] = longest[place - 1];
            }
        }
        let mut writer = vec![order.len() as u32; order.len()];
        for place in (0..order.len()).rev() {
            if !lock.shares(hold(place)) {
                writer[place] = place as u32;
            } else if place + 1 < order.len() {
                writer[place] = writer[place + 1];
            }
            if place + 1 < order.len() && same(place) {
                let after = &lock.holds[earliest[place + 1]];
                if lock.begin(after.acquire) < lock.begin(hold(place).acquire) {
                    earliest[place] = earliest[place + 1];
                }
            }
        }
        Runs { until, longest, earliest, writer }
    }
}

/// The first acquire of unknown outcome, either of those that request a shared hold or of the
/// others.
fn crashed(lock: &LockHolds<'_>, shares: bool) -> Option<Row> {
    let which = |row: &&Row| lock.asks_to_share(**row) == shares;
    lock.crashed.iter().find(which).copied()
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
pub(super) fn instants(lock: &LockHolds<'_>, order: &[HoldIdx]) -> Result<Instants, NoOrder> {
    let runs = Runs::new(lock, order);
    let mut instants = Instants::default();
    let (reader, alone) = (crashed(lock, true), crashed(lock, false));
    let hold = |i: HoldIdx| &lock.holds[i];
    let mut last_resort: Option<(u64, Row)> = None;
    // The first core that begins after the current acquire; both are in order of their beginning.
    let mut after = 0;
    for &row in &lock.refused {
        let (begin, end) = (lock.begin(row), lock.end(row));
        while let Some(&core) = order.get(after)
            && lock.from(hold(core)) < begin
        {
            after += 1;
        }
        let next = order.get(after).map(|core| lock.from(hold(*core)));
        let longest = after.checked_sub(1).map(|last| runs.longest[last]);
        let earliest = runs.earliest.get(after).copied();
        let began = |crashed: &Row| lock.begin(*crashed) < end;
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
        } else if let Some(i) = longest.filter(|i| begin < lock.possibly_until(hold(*i))) {
            let given = instants.given.entry(i).or_default();
            *given = (*given).max(at(begin) + 2);
            at(begin) + 1
        } else if let Some(i) = earliest.filter(|i| lock.begin(hold(*i).acquire) < end) {
            let taken = instants.taken.entry(i).or_insert(u64::MAX);
            *taken = (*taken).min(at(end) - 2);
            at(end) - 1
        } else if let Some(crashed) = crashed {
            let this = (at(end) - 2, crashed);
            last_resort = Some(last_resort.map_or(this, |other| other.min(this)));
            at(end) - 1
        } else {
            return Err(no_holder(lock, order, &runs, after, row));
        };
        instants.others.push((instant, row));
    }
    instants.others.extend(last_resort);
    Ok(instants)
}

/// The acquire in `row` was refused before the core at position `after`, but no process held the
/// lock. If an acquire of unknown outcome might have, the conflict includes it and the holds that
/// exclude it: its client never released it.
fn no_holder(
    lock: &LockHolds<'_>,
    order: &[HoldIdx],
    runs: &Runs,
    after: usize,
    row: Row,
) -> NoOrder {
    let began = |other: &Row| lock.begin(*other) < lock.end(row);
    let (reader, alone) = (crashed(lock, true), crashed(lock, false));
    let reader = reader.filter(|row| alone.is_none_or(|alone| *row < alone) && began(row));
    let mut in_the_way: Vec<HoldIdx> = order.get(after).copied().into_iter().collect();
    if reader.is_some()
        && let Some(writer) = runs.writer.get(after).and_then(|place| order.get(*place as usize))
    {
        // Readers in between only matter if their hold might have begun before the writer's.
        let take = lock.holds[*writer].acquire;
        in_the_way.retain(|first| first != writer && began(&take));
        in_the_way.push(*writer);
    }
    let mut rows = vec![row];
    if let Some(crashed) = reader.or(alone.filter(began)).filter(|_| !in_the_way.is_empty()) {
        rows.push(crashed);
        rows.extend(lock.rows(&in_the_way));
    }
    Refuted(rows)
}
