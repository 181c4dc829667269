//! Comparison with trying every order of versions.

use danso_testing::random::cases;
use danso_vocab::Rng;

use super::*;
use crate::ids::indices;

struct Case {
    partial: PartialGraph,
    /// By object: the versions, as number and writer.
    versions: Vec<Vec<(VersionId, TxnId)>>,
}

fn random(rng: &mut Rng) -> Case {
    let (txns, keys) = (rng.between(2, 5) as u32, rng.between(1, 3) as usize);
    let spans = (0..txns).map(|txn| {
        let begin = 2 * txn + rng.below(6) as u32;
        Span::new(
            2 * begin,
            if rng.chance(1, 8) { u32::MAX } else { 2 * begin + 1 + 2 * rng.below(6) as u32 },
        )
    });
    let mut partial = PartialGraph::new(spans.collect(), keys);
    let mut versions = vec![Vec::new(); keys];
    for (key, versions) in indices::<KeyId>(keys).zip(&mut versions) {
        if rng.chance(1, 4) {
            partial.set_first_writer(key, TxnId::new(rng.below(txns.into()) as usize));
        }
        for txn in indices::<TxnId>(txns as usize) {
            if rng.chance(1, 2) {
                continue;
            }
            versions.push((partial.add_version(key, txn, rng.below(4)), txn));
        }
        for txn in indices::<TxnId>(txns as usize) {
            if rng.chance(1, 2) {
                continue;
            }
            let version = if rng.chance(2, 3) { rng.pick(versions).copied() } else { None };
            if let Some((_, writer)) = version {
                partial.fixed.add(writer, txn, EdgeKinds::WR);
            }
            partial.add_read(txn, key, version.map(|(number, _)| number));
        }
        if versions.len() > 1 && rng.chance(1, 4) {
            partial.add_order(versions[1].0, versions[0].0);
        }
    }
    for txn in indices::<TxnId>(txns as usize).skip(1) {
        if rng.chance(1, 4) {
            partial.fixed.add(txn - 1, txn, EdgeKinds::PROCESS);
        }
    }
    Case { partial, versions }
}

/// All orders of the versions of all objects that are allowed.
fn every_order(case: &Case) -> Vec<VersionOrder> {
    let mut all = vec![Vec::<VersionId>::new()];
    for versions in &case.versions {
        let mut next = Vec::new();
        for order in permutations(versions.iter().map(|(number, _)| *number).collect()) {
            let at = |version: VersionId| order.iter().position(|v| *v == version);
            if case.partial.given.iter().all(|(a, b)| at(*a) <= at(*b)) {
                next.extend(all.iter().map(|begin| [begin.as_slice(), &order].concat()));
            }
        }
        all = next;
    }
    all.into_iter().map(|order| VersionOrder::fixed(&case.partial, &order)).collect()
}

fn permutations(items: Vec<VersionId>) -> Vec<Vec<VersionId>> {
    if items.is_empty() {
        return vec![items];
    }
    let mut all = Vec::new();
    for at in 0..items.len() {
        let mut rest = items.clone();
        let first = rest.remove(at);
        all.extend(permutations(rest).into_iter().map(|rest| [vec![first], rest].concat()));
    }
    all
}

#[test]
fn it_agrees_with_trying_every_order() {
    let (mut rng, mut seen) = (Rng::new(3), [0; 3]);
    for _ in 0..cases(4_000) / 8 {
        let case = random(&mut rng);
        let limits = Limits::default();
        let classification =
            case.partial.classify(&search_order().collect::<Vec<_>>(), &limits).unwrap();
        assert!(classification.undecided.is_empty());
        let classes =
            |orders: &VersionOrder| classify(&case.partial.graph(orders), &limits.stop).unwrap();
        let every: Vec<Vec<Cycle>> = every_order(&case).iter().map(classes).collect();
        for bound in CycleBound::all() {
            let occurs = |found: &Vec<Cycle>| found.iter().any(|c| bound.covers(c.bound));
            let want = every.iter().all(occurs);
            let got = classification.cycles.iter().any(|cycle| bound.covers(cycle.bound));
            assert_eq!(got, want, "{bound:?} {:?} {:?}", classification.cycles, case.versions);
            seen[usize::from(want)] += 1;
            seen[2] += u32::from(!want && every.iter().any(occurs));
        }
        assert!(classification.cycles.iter().all(|cycle| !cycle.steps.is_empty()));
    }
    println!("{seen:?} avoidable, unavoidable, and avoidable by some orders only");
    assert!(seen.iter().all(|count| *count > 20));
}

#[test]
fn it_gives_up_at_the_limits() {
    let mut partial = PartialGraph::new((0..6).map(|txn| Span::new(txn, 99)).collect(), 3);
    // Write skew on registers that other transactions write, too.
    for txn in indices::<TxnId>(6) {
        let [reads, writes] = [0, 1].map(|offset| KeyId::new((txn.index() + offset) % 3));
        partial.add_version(writes, txn, txn.raw().into());
        partial.add_read(txn, reads, None);
    }
    let all: Vec<CycleBound> = search_order().collect();
    let classification =
        partial.classify(&all, &Limits { states: 0, ..Limits::default() }).unwrap();
    assert!(classification.undecided.iter().all(|(_, why)| *why == TOO_MANY_ORDERS));
    assert_eq!(partial.classify(&all, &Limits::default()).unwrap().cycles.len(), 1);
    let limits = Limits::default();
    limits.stop.trip();
    assert!(partial.classify(&all, &limits).is_err());
}
