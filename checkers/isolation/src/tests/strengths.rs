//! Stores of each strength are classified as exactly that strength.

use danso_vocab::{Call, Event, LevelStatus, Outcome, Process, Rng, Time};

use super::*;
use crate::oracle::stores::{Store, StoreConfig};
use crate::oracle::{OracleLevel, TimeOrder};

const PROCESSES: usize = 5;
const TXNS: usize = 200;

/// A store, and how its clients see it.
struct Strength {
    /// The strongest level.
    name: &'static str,
    level: OracleLevel,
    /// The earlier transactions that each transaction sees at least.
    sees: TimeOrder,
    /// What clients know of time: the whole order, that of each process, or nothing.
    time: TimeOrder,
    cursor: bool,
    /// Whether transactions also read from those that fail.
    dirty: bool,
}

const fn strength(
    name: &'static str,
    level: OracleLevel,
    sees: TimeOrder,
    time: TimeOrder,
) -> Strength {
    Strength { name, level, sees, time, cursor: false, dirty: false }
}

const fn dirty(name: &'static str, time: TimeOrder) -> Strength {
    Strength { dirty: true, ..strength(name, OracleLevel::ReadCommitted, TimeOrder::Free, time) }
}

const STRENGTHS: &[Strength] = &{
    use OracleLevel::{
        Causal, MonotonicAtomicView, ParallelSnapshot, ReadAtomic, ReadCommitted, Serializable,
        Snapshot,
    };
    use TimeOrder::{Free, RealTime, Session};
    [
        dirty("read-uncommitted", Free),
        dirty("strong-session-read-uncommitted", Session),
        dirty("strong-read-uncommitted", RealTime),
        strength("read-committed", ReadCommitted, Free, Free),
        strength("strong-session-read-committed", ReadCommitted, Free, Session),
        strength("strong-read-committed", ReadCommitted, Free, RealTime),
        strength("monotonic-atomic-view", MonotonicAtomicView, Free, Free),
        Strength { cursor: true, ..strength("cursor-stability", ReadCommitted, Free, Free) },
        strength("read-atomic", ReadAtomic, Free, Free),
        strength("strong-session-read-atomic", ReadAtomic, Session, Session),
        strength("causal-cerone", Causal, Free, Free),
        strength("causal", Causal, Session, Session),
        strength("parallel-snapshot-isolation", ParallelSnapshot, Free, Free),
        strength("snapshot-isolation", Snapshot, Free, Free),
        strength("strong-session-snapshot-isolation", Snapshot, Session, Session),
        strength("strong-snapshot-isolation", Snapshot, RealTime, RealTime),
        strength("serializable", Serializable, Free, Free),
        strength("strong-session-serializable", Serializable, Free, Session),
        strength("strict-serializable", Serializable, Free, RealTime),
    ]
};

/// Each process always has a transaction open. They commit in the order in which they begin.
fn history(rng: &mut Rng, lists: bool, strength: &Strength) -> History {
    let (level, order, cursor) = (strength.level, strength.sees, strength.cursor);
    let kind = StoreConfig { level, order, cursor, repeats: false, lists, keys: 8, steps: 6 };
    let (mut store, mut written) = (Store::new(kind), vec![0; kind.keys]);
    let txns = (0..TXNS).map(|nth| {
        let asked = kind.draw(rng, &mut written);
        let ended = (nth + 1).saturating_sub(PROCESSES);
        let answered = store.run(rng, &asked, (nth % PROCESSES) as u32, ended);
        let fails = strength.dirty && rng.chance(1, 8);
        let outcome = if fails { Outcome::Fail("no".into()) } else { Outcome::Ok(answered) };
        (Call::new("txn", asked), outcome)
    });
    let txns: Vec<(Call, Outcome)> = txns.collect();
    // The transactions in the order in which they begin for their clients.
    let mut slots: Vec<Option<usize>> = (0..TXNS).map(Some).collect();
    match strength.time {
        TimeOrder::RealTime => {}
        // Each process is later than the one before it.
        TimeOrder::Session => {
            let begin = |slot: usize| slot.checked_sub(slot % PROCESSES * PROCESSES);
            let last = TXNS + PROCESSES * PROCESSES;
            slots = (0..last).map(|slot| begin(slot).filter(|nth| *nth < TXNS)).collect();
        }
        TimeOrder::Free => slots.chunks_mut(4 * PROCESSES).for_each(|slots| rng.shuffle(slots)),
    }
    slots.extend([None; PROCESSES]);
    let mut events = Vec::new();
    let mut open: Vec<Option<Outcome>> = vec![None; PROCESSES];
    for (slot, nth) in slots.into_iter().enumerate() {
        let process = Process((slot % PROCESSES) as u32);
        if let Some(outcome) = open[slot % PROCESSES].take() {
            events.push(Event::Complete { process, outcome });
        }
        if let Some(nth) = nth {
            let (call, outcome) = txns[nth].clone();
            events.push(Event::Invoke { process, node: None, call });
            open[slot % PROCESSES] = Some(outcome);
        }
    }
    History::from_events((0..).map(Time).zip(events)).unwrap()
}

/// The strongest levels that allow a history of this store. Its own one must be proved.
fn strongest(rng: &mut Rng, lists: bool, strength: &Strength) -> Vec<String> {
    let history = history(rng, lists, strength);
    let (finding, levels) = check(&history, lists);
    let levels = levels.unwrap();
    let status = &level(&levels, strength.name).status;
    assert_eq!(*status, LevelStatus::Allowed, "{} {}", strength.name, finding.reason);
    // Nothing shows in which order registers were written, so any order in time is possible.
    let counts = |name: &String| lists || !name.ends_with("read-uncommitted");
    levels.strongest().map(|level| level.name.to_string()).filter(counts).collect()
}

#[test]
fn stores_are_classified_as_what_they_are() {
    let mut rng = Rng::new(9);
    for strength in STRENGTHS {
        for lists in [true, false].into_iter().filter(|lists| *lists || !strength.dirty) {
            // Some histories of a weak store are those of a stronger one.
            let is_exact = (0..10).any(|_| strongest(&mut rng, lists, strength) == [strength.name]);
            assert!(is_exact, "{} lists {lists}", strength.name);
        }
    }
}

/// The history of a store of registers whose transactions run up to `delay` transactions before their
/// clients send them, so that these know almost nothing of time.
fn delayed(rng: &mut Rng, strength: &Strength, txns: usize, delay: u64) -> History {
    let (level, order, cursor) = (strength.level, strength.sees, strength.cursor);
    let kind =
        StoreConfig { level, order, cursor, repeats: false, lists: false, keys: 8, steps: 6 };
    let (mut store, mut written) = (Store::new(kind), vec![0; kind.keys]);
    let txns = (0..txns).map(|nth| {
        let asked = kind.draw(rng, &mut written);
        let answered = store.run(rng, &asked, (nth % PROCESSES) as u32, 0);
        (nth as u64 + rng.below(delay), Call::new("txn", asked), Outcome::Ok(answered))
    });
    let mut txns: Vec<(u64, Call, Outcome)> = txns.collect();
    txns.sort_by_key(|(time, ..)| *time);
    let events = (0..).zip(txns).flat_map(|(nth, (_, call, outcome))| {
        let process = Process(nth);
        [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }]
    });
    History::from_events((0..).map(Time).zip(events)).unwrap()
}

#[test]
fn registers_are_decided_although_clients_disagree_about_time() {
    for (name, txns, delay) in [
        ("read-committed", 300, 60),
        ("causal-cerone", 300, 60),
        ("parallel-snapshot-isolation", 100, 30),
        ("snapshot-isolation", 300, 60),
        ("serializable", 300, 60),
    ] {
        let strength = STRENGTHS.iter().find(|strength| strength.name == name).unwrap();
        let history = delayed(&mut Rng::new(0), strength, txns, delay);
        let (finding, levels) = check(&history, false);
        let levels = levels.unwrap();
        assert_eq!(level(&levels, name).status, LevelStatus::Allowed, "{name}");
        let open = levels.levels.iter().filter(|level| level.status == LevelStatus::Undecided);
        assert_eq!(open.count(), 0, "{name}: {}", finding.reason);
    }
}
