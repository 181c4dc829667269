//! The oracles agree with each other, with the simulated stores, and with recorded truth.

use danso_checkers_common::testing::{Shape, show};
use danso_import::history;
use danso_testing::assert_coverage;
use danso_testing::histories;
use danso_testing::random::cases;
use danso_vocab::codec::json;
use danso_vocab::{History, Rng, Value};

use super::stores::{StoreConfig, random, simulate};
use super::{OracleLevel, SmallHistory, TimeOrder, axioms, replay};

/// A few transactions, some of unknown outcome.
pub(crate) fn shape(rng: &mut Rng) -> Shape {
    Shape { ops: rng.between(1, 5) as u32, nodes: 0, ..Shape::small(rng) }
}

#[test]
fn both_oracles_agree() {
    let (mut rng, mut seen) = (Rng::new(1), [0; 2]);
    for _ in 0..cases(4_000) {
        let (shape, kind) = (shape(&mut rng), StoreConfig::random(&mut rng));
        let history = random(&mut rng, shape, kind);
        let small = SmallHistory::new(&history);
        for order in TimeOrder::ALL {
            let levels = OracleLevel::ALL.map(|level| axioms::holds(&small, level, order));
            let show = || format!("{order:?} {levels:?}\n{}", show(&history));
            assert!(levels.is_sorted_by(|weak, strong| weak >= strong), "{}", show());
            assert_eq!(levels[5], replay::snapshot(&small, order), "{}", show());
            assert_eq!(levels[6], replay::serializable(&small, order), "{}", show());
            levels.iter().for_each(|holds| seen[usize::from(*holds)] += 1);
        }
    }
    println!("{seen:?} levels do not hold and hold");
    assert_coverage!(seen.iter().all(|count| *count > 1_000));
}

#[test]
fn stores_keep_their_level() {
    let (mut rng, mut weaker) = (Rng::new(2), [0; 7]);
    for _ in 0..cases(4_000) / 4 {
        let (shape, kind) = (shape(&mut rng), StoreConfig::random(&mut rng));
        let shape = Shape { ops: shape.ops + 2, ..shape };
        let history = danso_checkers_common::testing::history(simulate(&mut rng, shape, kind));
        let small = SmallHistory::new(&history);
        let order =
            if kind.level == OracleLevel::Serializable { TimeOrder::RealTime } else { kind.order };
        assert!(axioms::holds(&small, kind.level, order), "{kind:?}\n{}", show(&history));
        let fails = !axioms::holds(&small, OracleLevel::Serializable, TimeOrder::Free);
        weaker[kind.level as usize] += u32::from(fails);
    }
    println!("{weaker:?} histories are not serializable");
    assert_coverage!(weaker[..6].iter().sum::<u32>() > 20);
    assert_eq!(weaker[6], 0);
}

/// Histories recorded with the truth about one or several levels.
pub(crate) fn recorded(name: &str) -> Vec<(History, Value)> {
    let file = std::fs::File::open(histories::own("elle").join(name)).unwrap();
    let text = match name.ends_with(".zst") {
        true => std::io::read_to_string(zstd::Decoder::new(file).unwrap()),
        false => std::io::read_to_string(file),
    };
    let read = |line: &str| {
        let row = json::from_str(line).unwrap();
        let events = json::to_string(row.get("history").unwrap());
        let history = history::read(events.as_bytes(), &history::Options::default());
        (history.unwrap().history, row)
    };
    text.unwrap().lines().map(read).collect()
}

#[test]
fn replay_agrees_with_recorded_truth() {
    for name in ["random-list-append.jsonl.zst", "random-rw-register.jsonl.zst"] {
        let step = if danso_testing::is_nightly() { 1 } else { 10 };
        for (history, row) in recorded(name).into_iter().step_by(step) {
            let small = SmallHistory::new(&history);
            let truth = |level: &str| row.get("truth").and_then(|t| t.get(level)?.bool());
            let show = || format!("{:?}\n{}", row.get("id"), show(&history));
            let strict = replay::serializable(&small, TimeOrder::RealTime);
            assert_eq!(truth("strict-serializable"), Some(strict), "{}", show());
            let serializable = replay::serializable(&small, TimeOrder::Free);
            assert_eq!(truth("serializable"), Some(serializable), "{}", show());
            if let Some(snapshot) = truth("snapshot-isolation") {
                assert_eq!(snapshot, replay::snapshot(&small, TimeOrder::Free), "{}", show());
            }
        }
    }
}
