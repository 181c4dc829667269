//! Monotonic atomic view, read atomic and causal consistency, compared with their definitions.

use danso_testing::assert_coverage;

use super::*;
use crate::tests::{checker, script, status, survey};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Visibility {
    /// Each step sees at least the transactions that the step before it saw.
    Growing,
    /// All steps see the same ones.
    Fixed,
    /// These include all that they saw themselves.
    Transitive,
}

/// Tries every order of commits, and every set of earlier commits as the visible ones.
struct Views<'h> {
    search: Search<'h>,
    visibility: Visibility,
    /// The transactions that have committed, each with those that it saw.
    commits: Vec<(usize, u32)>,
}

impl Views<'_> {
    fn finds(&mut self, committed: u32) -> bool {
        let ops = &self.search.ops;
        let left: Vec<usize> = (0..ops.len()).filter(|nth| committed >> nth & 1 == 0).collect();
        if left.iter().all(|nth| !ops[*nth].is_ok()) {
            return true;
        }
        let init = u32::from(ops[0].f() == "init") & committed;
        for nth in left {
            let earlier = self.search.earlier[nth];
            let least = if self.visibility == Visibility::Growing { init } else { earlier };
            for sees in between(least, committed).filter(|_| earlier & !committed == 0) {
                let is_closed = |(by, saw): &(usize, u32)| sees >> by & 1 == 0 || saw & !sees == 0;
                if self.visibility == Visibility::Transitive && !self.commits.iter().all(is_closed)
                    || !self.reads(nth, 0, sees, committed)
                {
                    continue;
                }
                self.commits.push((nth, sees));
                if self.finds(committed | 1 << nth) {
                    return true;
                }
                self.commits.pop();
                if self.visibility != Visibility::Transitive {
                    break;
                }
            }
        }
        false
    }

    /// Whether a transaction reads what it read from a step on, if that step sees these commits.
    fn reads(&self, nth: usize, at: usize, sees: u32, committed: u32) -> bool {
        let op = self.search.ops[nth];
        let Some(ret) = op.ret().filter(|_| op.is_ok() && op.f() == "txn") else { return true };
        let Some(mop) = mops(&ret).nth(at) else { return true };
        let mut state = Rows::new();
        for (by, _) in self.commits.iter().filter(|(by, _)| sees >> by & 1 == 1) {
            match &*self.search.ops[*by].arg() {
                Value::Map(rows) => state.extend(rows.clone()),
                txn => mops(txn).for_each(|mop| drop(step(&mut state, mop))),
            }
        }
        mops(&ret).take(at).for_each(|mop| drop(step(&mut state, mop)));
        let most = if self.visibility == Visibility::Growing { committed } else { sees };
        (!is_read(mop) || step(&mut state, mop) == mop[2])
            && between(sees, most).any(|sees| self.reads(nth, at + 1, sees, committed))
    }
}

/// The sets that contain one set and are part of another one.
fn between(least: u32, most: u32) -> impl Iterator<Item = u32> {
    (0..=most).filter(move |set| set & least == least && set & !most == 0)
}

#[test]
fn weak_levels_are_those_of_brute_force() {
    let (mut rng, mut seen) = (Rng::new(seed(8)), [0; 3]);
    for _ in 0..cases(1_500) {
        let history = random(&mut rng);
        let (finding, Some(levels)) = survey(&history, None) else { continue };
        for (name, visibility, order) in [
            ("monotonic-atomic-view", Visibility::Growing, Order::Free),
            ("strong-session-monotonic-atomic-view", Visibility::Growing, Order::Session),
            ("read-atomic", Visibility::Fixed, Order::Free),
            ("strong-session-read-atomic", Visibility::Fixed, Order::Session),
            ("causal-cerone", Visibility::Transitive, Order::Free),
            ("causal", Visibility::Transitive, Order::Session),
        ] {
            let search = Search::new(&history, order, false);
            let truth = Views { search, visibility, commits: Vec::new() }.finds(0);
            // Below read atomic, the rows of one search need not be read at one instant.
            let is_search = |op: Op<'_>| op.arg().to_string().contains("rp");
            let may_scan = visibility == Visibility::Growing && history.ops().any(is_search);
            let (place, is_right) = match status(&levels, name) {
                LevelStatus::RuledOut { .. } => (0, !truth),
                LevelStatus::Allowed => (1, truth || may_scan),
                LevelStatus::Undecided => (2, true),
            };
            assert!(is_right, "{name} {truth}\n{finding:#?}\n{}", show(&history));
            seen[place] += 1;
        }
    }
    let [ruled_out, allowed, undecided] = seen;
    assert_coverage!(ruled_out > 500 && allowed > 500 && undecided * 500 < allowed, "{seen:?}");
}

#[test]
fn a_transaction_that_was_seen_does_not_vanish() {
    let verdict = |reader: &str, level: &str| {
        let history = script(&[("ok", "[[:insert :a 3] [:insert :b 4]]"), ("ok", reader)]);
        let finding =
            checker(None, &[("consistency", level.into())]).check(&history, &Limits::default());
        finding
            .anomalies
            .first()
            .map_or(finding.verdict.to_string(), |found| found.name.to_string())
    };
    let (level, vanishes) = ("monotonic-atomic-view", "observed-transaction-vanishes");
    assert_eq!(verdict("[[:r :a 3] [:r :b nil]]", level), vanishes);
    assert_eq!(verdict("[[:r :b nil] [:r :a 3]]", level), "valid");
    assert_eq!(verdict("[[:rp :true {:a 3}]]", level), "valid");
    assert_eq!(verdict("[[:rp :true {:a 3}]]", "read-atomic"), "fractured-read");
    let phantom = "[[:r :a 3] [:rp [:= 4] {}]]";
    assert_eq!(verdict(phantom, level), vanishes);
    assert_eq!(verdict(phantom, "strong-session-repeatable-read"), "valid");
}

#[test]
fn the_order_of_a_process_does_not_make_repeatable_read_prohibit_phantoms() {
    let txn =
        |kind: &str, mops: &str| format!("{{:process 0, :type :{kind}, :f :txn, :value {mops}}}\n");
    let text = ["[[:insert :a 3]]", "[[:rp :true {}]]"].map(|m| txn("invoke", m) + &txn("ok", m));
    let history = read(text.concat().as_bytes(), &Options::default()).unwrap().history;
    let levels = survey(&history, None).1.unwrap();
    assert_eq!(status(&levels, "strong-session-repeatable-read"), LevelStatus::Allowed);
    let anomaly = "G-single-process".into();
    assert_eq!(
        status(&levels, "strong-session-consistent-view"),
        LevelStatus::RuledOut { anomaly }
    );
}

/// Transactions that an anomaly does not name lose their results, so they may or may not have happened.
#[test]
fn the_named_transactions_are_invalid_whatever_the_others_did() {
    let (mut rng, mut checked) = (Rng::new(seed(9)), 0);
    for _ in 0..cases(2_500) {
        let history = random(&mut rng);
        let finding = ClosedPredicate::default().check(&history, &Limits::default());
        for anomaly in &finding.anomalies {
            let mut events = events_of(&history);
            let (mut named, mut ops) = (BTreeMap::new(), history.ops());
            events.retain_mut(|(_, event)| match event {
                Event::Invoke { process, .. } => {
                    let op = ops.next().unwrap();
                    let is_kept = anomaly.ops.contains(&op.id()) || op.f() == "init";
                    let is_kept = is_kept || op.status() == Status::Fail;
                    named.insert(*process, is_kept);
                    if !is_kept {
                        *process = Process(100 + op.id().0);
                    }
                    true
                }
                Event::Complete { process, .. } => named[process],
                _ => true,
            });
            let part = History::from_events(events).unwrap();
            let holds = Search::new(&part, Order::RealTime, false).finds(0, 0, &Rows::new());
            assert!(!holds, "{anomaly:#?}\n{}", show(&history));
            checked += 1;
        }
    }
    assert_coverage!(checked > 200, "{checked}");
}
