//! The short histories of the benchmark `hard`. Limits on states stand in for its limit on time.

#[path = "../../benches/hard/models.rs"]
mod models;

use danso_checkers::models::{FifoQueue, MultiRegister, Stack};
use danso_checkers::{AnyChecker, linearizable};
use danso_vocab::{Limits, Verdict};
use models::Opaque;
use models::simulation::Shape;

const SHAPE: Shape = Shape { ops: 1_000, clients: 5, unknown: 20, repeated: 2, seed: 1 };

fn limits() -> Limits {
    Limits { states: 1_000_000, ..Limits::default() }
}

#[test]
fn every_model_is_decided_and_its_orders_are_verified() {
    for model in models::names() {
        let checker = models::checker(model);
        for (unknown, repeated) in [(0, 0), (20, 0), (0, 2), (20, 2)] {
            let shape = Shape { unknown, repeated, ..SHAPE };
            for (wanted, history) in models::histories(model, shape) {
                let finding = checker.check(&history, &limits());
                assert_eq!(finding.verdict, wanted, "{model} {shape:?}: {}", finding.reason);
                let proved = match (&checker, wanted) {
                    (AnyChecker::Whole(checker), _) => {
                        checker.txn_certifier().unwrap().prove(&history, &limits()).map(drop)
                    }
                    (_, Verdict::Valid) => {
                        checker.certifier().unwrap().prove(&history, &limits()).map(drop)
                    }
                    _ => continue,
                };
                assert_eq!(proved, Ok(()), "{model} {shape:?}");
            }
        }
    }
}

#[test]
fn the_search_orders_long_queues_and_stacks_of_a_users_model() {
    for (model, checker) in
        [("fifo-queue", linearizable(Opaque(FifoQueue))), ("stack", linearizable(Opaque(Stack)))]
    {
        for unknown in [0, 5] {
            let (_, history) =
                models::histories(model, Shape { unknown, repeated: 0, ..SHAPE }).remove(0);
            let finding = checker.check(&history, &limits());
            assert_eq!(finding.verdict, Verdict::Valid, "{model} {unknown}: {}", finding.reason);
        }
    }
}

#[test]
fn dependencies_and_the_search_agree_on_several_registers() {
    let (bundled, search) =
        (models::checker("multi-register"), linearizable(MultiRegister::default()));
    let mut by_dependencies = 0;
    for seed in 0..300 {
        let mut store = models::with_values("multi-register").unwrap();
        let mut ops = models::simulation::simulate(&mut *store, Shape { ops: 14, seed, ..SHAPE });
        // What it wrote comes from nowhere, if anything reads that.
        ops.remove(seed as usize % 14);
        let history = models::simulation::history(&ops);
        let finding = bundled.check(&history, &limits());
        assert_eq!(finding.verdict, search.check(&history, &limits()).verdict, "seed {seed}");
        by_dependencies += finding.stats.get("by-dependencies").unwrap_or(&0);
    }
    assert!((100..290).contains(&by_dependencies), "{by_dependencies}");
}

#[test]
fn stale_reads_in_long_histories_are_explained_by_few_operations() {
    for (model, words) in
        [("counter", "before it began and returned"), ("multi-register", "changed that")]
    {
        let (_, history) = models::histories(model, Shape { repeated: 0, ..SHAPE }).remove(1);
        let finding = models::checker(model).check(&history, &limits());
        assert!(finding.anomalies[0].ops.len() <= 5, "{finding:?}");
        assert!(finding.reason.contains(words), "{}", finding.reason);
    }
}

#[test]
fn an_unknown_says_what_to_change() {
    let (_, history) = models::histories("fifo-queue", Shape { clients: 20, ..SHAPE }).remove(1);
    let finding =
        linearizable(Opaque(FifoQueue)).check(&history, &Limits { states: 100, ..limits() });
    for words in ["more keys", "fewer clients", "a longer timeout", "written only once"] {
        assert!(finding.reason.contains(words), "{}", finding.reason);
    }
}
