//! Proofs say what brute force says, and so does each changed proof that still holds.

use danso_checkers_common::testing::{events_of, show};
use danso_import::history::{Options, read};
use danso_testing::assert_coverage;
use danso_testing::random::cases;
use danso_vocab::certificate::{Claim, DependencyKind, Rejected, TxnProof};
use danso_vocab::{Checker, History, Limits, OpId, Rng, Time, Verdict};

use crate::oracle::stores::{StoreConfig, random};
use crate::oracle::tests::shape;
use crate::oracle::{DECIDED, OracleLevel, SmallHistory, axioms};
use crate::{LIST_APPEND, RW_REGISTER};

fn checker(lists: bool, level: &str) -> Box<dyn Checker> {
    let spec = if lists { LIST_APPEND } else { RW_REGISTER };
    spec.checker(&[("consistency".to_owned(), level.into())].into()).unwrap()
}

fn verify(checker: &dyn Checker, history: &History, proof: &TxnProof) -> Result<Claim, Rejected> {
    checker.txn_certifier().unwrap().verify(history, proof)
}

#[test]
fn proofs_say_what_brute_force_says() {
    let (mut rng, mut seen, mut changes) = (Rng::new(5), [[0; 3]; 2], [0; 2]);
    for _ in 0..cases(8_000) {
        let (shape, kind) = (shape(&mut rng), StoreConfig::random(&mut rng));
        let kind = StoreConfig { repeats: rng.chance(1, 4), ..kind };
        // Events with the same timestamp would be concurrent even within a process.
        let events = events_of(&random(&mut rng, shape, kind));
        let history =
            History::from_events((0..).map(Time).zip(events.into_iter().map(|(_, event)| event)));
        let history = history.unwrap();
        let small = SmallHistory::new(&history);
        let (name, level, order) = *rng.pick(&DECIDED).unwrap();
        // A history that satisfies a weaker level has a proof only if it satisfies one of these.
        let is_strong = level >= OracleLevel::Snapshot;
        let truth = axioms::holds(&small, level, order);
        let checker = checker(kind.lists, name);
        let proof = checker.txn_certifier().unwrap().prove(&history, &Limits::default());
        let show = || format!("{name} {truth} {proof:?}\n{}", show(&history));
        let proof = match &proof {
            Ok(proof) => proof,
            Err(why) => {
                assert!(!why.contains("does not hold"), "{}", show());
                let verdict = checker.check(&history, &Limits::default()).verdict;
                let is_proved = verdict == Verdict::Invalid && !kind.repeats
                    || is_strong && verdict == Verdict::Valid;
                assert!(!is_proved, "{}", show());
                seen[usize::from(truth)][2] += 1;
                continue;
            }
        };
        assert_eq!(proof.verdict() == Verdict::Valid, truth, "{}", show());
        assert!(verify(&*checker, &history, proof).is_ok(), "{}", show());
        seen[usize::from(truth)][usize::from(is_strong)] += 1;
        for _ in 0..4 {
            let changed = change(&mut rng, proof, &history);
            let (name, level, order) = *rng.pick(&DECIDED).unwrap();
            let claim = verify(&*self::checker(kind.lists, name), &history, &changed);
            changes[usize::from(claim.is_ok())] += 1;
            if let Ok(claim) = claim {
                let truth = axioms::holds(&small, level, order);
                let is_right = (claim.verdict == Verdict::Valid) == truth;
                assert!(is_right, "{name} {truth} {changed:?}\n{}", show());
            }
        }
    }
    println!(
        "{seen:?} false and true: proofs of weak levels, of others, none; {changes:?} changes"
    );
    assert_coverage!(seen.iter().flat_map(|seen| &seen[..2]).all(|count| *count > 50));
    assert_coverage!(changes.iter().all(|count| *count > 500));
}

/// Changes a proof at random, or not at all.
fn change(rng: &mut Rng, proof: &TxnProof, history: &History) -> TxnProof {
    let mut proof = proof.clone();
    let any = |rng: &mut Rng| history.row(rng.below(history.len() as u64) as usize).id();
    let order = |rng: &mut Rng, ops: &mut Vec<OpId>| {
        let (a, b) = (rng.below(ops.len() as u64) as usize, rng.below(ops.len() as u64) as usize);
        match rng.below(4) {
            0 => ops.swap(a, b),
            1 => _ = ops.remove(a),
            2 => ops[a] = any(rng),
            _ => {}
        }
    };
    match &mut proof {
        TxnProof::Serial(ops) | TxnProof::Snapshots(ops) => order(rng, ops),
        TxnProof::Anomaly { name, ops, .. } => {
            order(rng, ops);
            let names = [
                "internal",
                "missed-own-write",
                "G1a",
                "G1b",
                "lost-update",
                "future-read",
                "invented-value",
            ];
            if rng.chance(1, 2) {
                name.clear();
                name.push_str(rng.pick(&names).unwrap());
            }
        }
        TxnProof::Cycles(cycles) => {
            let nth = rng.below(cycles.len() as u64) as usize;
            let at = rng.below(cycles[nth].len() as u64) as usize;
            match rng.below(5) {
                0 => _ = cycles.remove(nth),
                1 => _ = cycles[nth].remove(at),
                2 => cycles[nth][at].op = any(rng),
                3 => cycles[nth][at].kind = *rng.pick(&DependencyKind::ALL).unwrap(),
                _ => {}
            }
        }
        _ => {}
    }
    proof
}

/// Write skew: each transaction reads what the other one writes.
const SKEW: &str = r#"
{:process 0, :type :invoke, :f :txn, :value [[:r :x nil] [:append :y 1]]}
{:process 1, :type :invoke, :f :txn, :value [[:r :y nil] [:append :x 1]]}
{:process 0, :type :ok, :f :txn, :value [[:r :x []] [:append :y 1]]}
{:process 1, :type :ok, :f :txn, :value [[:r :y []] [:append :x 1]]}
{:process 0, :type :invoke, :f :txn, :value [[:r :x nil] [:r :y nil]]}
{:process 0, :type :ok, :f :txn, :value [[:r :x [1]] [:r :y [1]]]}
"#;

#[test]
fn what_is_changed_matters() {
    let history = read(SKEW.as_bytes(), &Options::default()).unwrap().history;
    let (strong, weak) = (checker(true, "serializable"), checker(true, "snapshot-isolation"));
    let prove = |checker: &dyn Checker| {
        checker.txn_certifier().unwrap().prove(&history, &Limits::default()).unwrap()
    };
    let refused = |checker: &dyn Checker, proof: &TxnProof, why: &str| {
        let error = verify(checker, &history, proof).unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
    };
    let cycle = prove(&*strong);
    refused(&*weak, &cycle, "allows some of these cycles: G2-item");
    let TxnProof::Cycles(mut cycles) = cycle else { panic!("{cycle:?}") };
    assert_eq!((cycles.len(), cycles[0].len()), (1, 2));
    cycles[0].pop();
    refused(&*strong, &TxnProof::Cycles(cycles), "a cycle needs two transactions");

    let order = prove(&*weak);
    refused(&*strong, &order, "its order proves strong-snapshot-isolation, which is not enough");
    let TxnProof::Snapshots(mut events) = order else { panic!("{order:?}") };
    let last = events.pop().unwrap();
    refused(&*weak, &TxnProof::Snapshots(events.clone()), "is not in it");
    events.insert(0, last);
    refused(&*weak, &TxnProof::Snapshots(events), "cannot have read that in this order");
}
