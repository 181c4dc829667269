//! A store of a level is never invalid at that level, and a weaker one is caught.

use danso_checkers_common::testing::{Shape, history};

use super::*;
use crate::oracle::replicas::{self, Protocol};
use crate::oracle::stores::simulate;

fn long(rng: &mut Rng) -> Shape {
    Shape { processes: 4, ops: rng.between(10, 40) as u32, nodes: 0, ..Shape::small(rng) }
}

/// Whether a store of one level and order is also one of the other.
fn provides(
    (level, order): (OracleLevel, TimeOrder),
    (other, other_order): (OracleLevel, TimeOrder),
) -> bool {
    // These stores commit in real-time order, which is all that the weakest levels ask of time.
    let is_ordered = other < OracleLevel::ReadAtomic || level == OracleLevel::Serializable;
    other <= level && (other_order <= order || is_ordered)
}

#[test]
fn each_store_satisfies_its_levels_and_is_caught_at_the_others() {
    let mut rng = Rng::new(seed(12));
    let stores =
        OracleLevel::ALL.into_iter().flat_map(|l| [(l, TimeOrder::Free), (l, TimeOrder::Session)]);
    for ((level, order), lists) in stores.flat_map(|store| [(store, true), (store, false)]) {
        let (mut own, mut others): (Vec<(&str, OracleLevel, TimeOrder)>, Vec<_>) =
            DECIDED.iter().partition(|(_, l, o)| provides((level, order), (*l, *o)));
        own.retain(|(.., order)| *order != TimeOrder::RealTime);
        let mut rounds = 0;
        while rounds < 20 || !others.is_empty() {
            rounds += 1;
            assert!(rounds < 2_000, "{level:?} {order:?} lists {lists} passes as {others:?}");
            let kind = StoreConfig {
                level,
                order,
                lists,
                keys: 4,
                steps: 4,
                ..StoreConfig::random(&mut rng)
            };
            let shape = long(&mut rng);
            let history = history(simulate(&mut rng, shape, kind));
            let (_, Some(levels)) = survey(&history, Some(lists)) else { continue };
            for (name, ..) in &own {
                let found = status(&levels, name);
                assert_eq!(found, LevelStatus::Allowed, "{kind:?} {name}\n{}", show(&history));
            }
            others.retain(|(name, ..)| {
                !matches!(status(&levels, name), LevelStatus::RuledOut { .. })
            });
        }
    }
}

#[test]
fn replicated_stores_have_the_levels_of_their_protocols() {
    let of = |sticky, ordered| Protocol { sticky, ordered, reads_buffer: true };
    let forgetful = Protocol { reads_buffer: false, ..of(true, true) };
    let mut rng = Rng::new(seed(13));
    for (protocol, holds, violated) in [
        (of(true, true), "causal", &["parallel-snapshot-isolation"][..]),
        (of(false, true), "causal-cerone", &["strong-session-read-atomic", "causal"]),
        (of(true, false), "strong-session-read-atomic", &["causal-cerone", "causal"]),
        (of(false, false), "read-atomic", &["causal-cerone", "strong-session-read-atomic"]),
        (forgetful, "strong-session-read-uncommitted", &["read-committed"]),
    ] {
        // Registers are rows, too.
        for lists in [Some(false), None] {
            let (mut uncaught, mut rounds) = (violated.to_vec(), 0);
            while rounds < 40 || !uncaught.is_empty() {
                rounds += 1;
                assert!(rounds < 2_000, "{protocol:?} passes as {uncaught:?}");
                let kind = StoreConfig {
                    lists: false,
                    keys: 3,
                    steps: 3,
                    ..StoreConfig::random(&mut rng)
                };
                let shape = long(&mut rng);
                let history = replicas::simulate(&mut rng, shape, kind, protocol);
                let (_, Some(levels)) = survey(&history, lists) else { continue };
                let found = status(&levels, holds);
                assert_eq!(found, LevelStatus::Allowed, "{protocol:?}\n{}", show(&history));
                uncaught
                    .retain(|name| !matches!(status(&levels, name), LevelStatus::RuledOut { .. }));
            }
        }
    }
}

#[test]
fn a_transaction_reads_its_own_writes_but_may_see_new_commits() {
    let register = ["[[:w :x 1]]", "[[:r :x 1]]"];
    let list = ["[[:append :x 1]]", "[[:r :x [1]]]"];
    for (lists, [write, read], last, is_missed) in [
        (Some(true), list, "[[:append :x 2] [:r :x [1]]]", true),
        (Some(true), list, "[[:append :x 2] [:r :x [1 2]] [:r :x []]]", true),
        (Some(true), list, "[[:append :y 2] [:append :y 3] [:r :y [2]]]", true),
        (Some(true), list, "[[:r :x []] [:r :x [1]]]", false),
        (Some(true), list, "[[:r :x []] [:append :x 2] [:r :x [1 2]]]", false),
        (Some(false), register, "[[:w :x 2] [:r :x 1]]", true),
        (Some(false), register, "[[:w :y 2] [:r :y nil]]", true),
        (Some(false), register, "[[:w :y 2] [:w :y 3] [:r :y 2]]", true),
        (Some(false), register, "[[:r :x nil] [:r :x 1]]", false),
        (None, register, "[[:insert :y 2] [:rp [:= 2] {}]]", true),
        (None, register, "[[:delete :x] [:rp :true {:x 1}]]", true),
        (None, register, "[[:rp :true {}] [:rp :true {:x 1}]]", false),
    ] {
        let history = script(&[("ok", write), ("ok", read), ("ok", last)]);
        let checker = checker(lists, &[("consistency", "read-committed".into())]);
        let finding = checker.check(&history, &Limits::default());
        let names: Vec<&str> = finding.anomalies.iter().map(|anomaly| &*anomaly.name).collect();
        assert_eq!(names, ["missed-own-write"][..usize::from(is_missed)], "{last}");
        assert_ne!(finding.verdict, Verdict::Unknown, "{last}: {}", finding.reason);
        if let Some(certifier) = checker.txn_certifier().filter(|_| is_missed) {
            certifier.prove(&history, &Limits::default()).unwrap();
        }
    }
}
