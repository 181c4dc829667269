//! Causality on more transactions than brute force can order, and the evidence of each level.

use danso_testing::assert_coverage;
use danso_testing::random::cases;
use danso_vocab::{Rng, Stop};

use super::*;
use crate::ids::indices;

/// Transactions that read from earlier ones, mostly from the latest writer.
fn random(rng: &mut Rng) -> ReadsFrom {
    let (keys, txns, processes) = (rng.between(1, 5), rng.between(2, 40), rng.between(1, 6));
    let (mut reads_from, mut writers) =
        (ReadsFrom::new(keys as usize), vec![Vec::new(); keys as usize]);
    for txn in indices::<TxnId>(txns as usize) {
        for _ in 0..rng.below(4) {
            let key = KeyId::new(rng.below(keys) as usize);
            let all = &writers[key.index()];
            let from = if rng.chance(4, 5) { all.last() } else { rng.pick(all) };
            reads_from.read(key, from.copied().unwrap_or(TxnId::INITIAL));
        }
        for _ in 0..rng.below(3) {
            let key = KeyId::new(rng.below(keys) as usize);
            reads_from.write(key);
            writers[key.index()].push(txn);
        }
        reads_from.end_txn();
    }
    let process: IndexVec<TxnId, _> =
        (0..txns).map(|_| Process(rng.below(processes) as u32)).collect();
    reads_from.set_sessions(|txn| process[txn]);
    reads_from
}

/// The definition: what each transaction sees, and an order of all that it requires.
fn is_causal(reads_from: &ReadsFrom, sessions: bool) -> bool {
    let count = reads_from.len();
    let mut sees = vec![vec![false; count]; count];
    for txn in 0..count {
        let reads = reads_from.reads[TxnId::new(txn)].iter().map(|read| read.from);
        let mut direct: Vec<TxnId> = reads.filter(|from| *from != TxnId::INITIAL).collect();
        if sessions {
            let own = reads_from.by_session().find(|session| session.contains(&TxnId::new(txn)));
            direct.extend(own.unwrap().iter().take_while(|other| **other != txn));
        }
        for other in direct {
            sees[txn][other.index()] = true;
            (0..count).for_each(|at| sees[txn][at] |= sees[other.index()][at]);
        }
    }
    let mut before = sees.clone();
    for (txn, seen) in sees.iter().enumerate() {
        for read in &reads_from.reads[TxnId::new(txn)] {
            for other in (0..count).filter(|other| seen[*other]) {
                if reads_from.writes[TxnId::new(other)].contains(&read.key) && other != read.from {
                    match before.get_mut(read.from.index()) {
                        Some(before) => before[other] = true,
                        None => return false,
                    }
                }
            }
        }
    }
    for via in 0..count {
        for txn in 0..count {
            if before[txn][via] {
                (0..count).for_each(|at| before[txn][at] |= before[via][at]);
            }
        }
    }
    (0..count).all(|txn| !before[txn][txn])
}

#[test]
fn causality_is_what_its_definition_says() {
    let (mut rng, mut seen) = (Rng::new(4), [0; 2]);
    for _ in 0..cases(4_000) / 2 {
        let (reads_from, sessions) = (random(&mut rng), rng.chance(1, 2));
        let want = is_causal(&reads_from, sessions);
        let got =
            find_violation(&reads_from, WeakLevel::Causal, sessions, &Stop::default()).unwrap();
        assert_eq!(got.is_none(), want, "{got:?}");
        seen[usize::from(want)] += 1;
    }
    assert_coverage!(seen.iter().all(|count| *count > 100), "{seen:?}");
}

const T0: TxnId = TxnId::from_raw_unchecked(0);
const T1: TxnId = TxnId::from_raw_unchecked(1);
const T2: TxnId = TxnId::from_raw_unchecked(2);
const X: KeyId = KeyId::from_raw_unchecked(0);
const Y: KeyId = KeyId::from_raw_unchecked(1);

/// Two objects; `T0` writes both.
fn two_objects() -> ReadsFrom {
    let mut reads_from = ReadsFrom::new(2);
    reads_from.write(X);
    reads_from.write(Y);
    reads_from.end_txn();
    reads_from
}

#[test]
fn a_violation_names_the_transactions() {
    let check = |reads_from: &ReadsFrom, level| {
        find_violation(reads_from, level, true, &Stop::default()).unwrap()
    };
    // T1 reads one object from T0, and the other one as it was before.
    let mut reads_from = two_objects();
    reads_from.read(Y, TxnId::INITIAL);
    reads_from.read(X, T0);
    reads_from.end_txn();
    reads_from.set_sessions(|txn| Process(txn.raw()));
    assert_eq!(check(&reads_from, WeakLevel::MonotonicAtomicView), None);
    let violation = WeakViolation::InitialRead { reader: T1, seen: T0, key: Y };
    assert_eq!(check(&reads_from, WeakLevel::ReadAtomic), Some(violation));
    // T1 replaces what T0 wrote, T2 reads both from T1 and then from T0.
    let mut reads_from = two_objects();
    reads_from.read(X, T0);
    reads_from.write(X);
    reads_from.write(Y);
    reads_from.end_txn();
    reads_from.read(X, T1);
    reads_from.read(Y, T0);
    reads_from.end_txn();
    reads_from.set_sessions(|txn| Process(txn.raw()));
    let cycle = vec![(T0, CommitReason::Reads(X)), (T1, CommitReason::Seen { reader: T2, key: Y })];
    assert_eq!(
        check(&reads_from, WeakLevel::MonotonicAtomicView),
        Some(WeakViolation::Cycle(cycle))
    );
    assert_eq!(check(&reads_from, WeakLevel::ReadCommitted), None);
}
