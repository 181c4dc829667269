//! The fast paths for unique values agree with the definitions.

use danso_checkers_common::testing::{history, show};
use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::{Event, History, Limits, Rng};

use super::oracle::Small;
use super::random::{replicated, small};
use super::{IMPLICIT, RULES};
use crate::arrival_order::{Propagation, explains_reads};
use crate::causal_convergence;
use crate::prefix::prefix;
use crate::reads_from::ReadsFrom;
use crate::rule::Visibility;
use crate::sessions::{self, ranks};
use crate::version_order::{View, find_violation_per_process};

#[test]
fn unique_values_give_the_same_operations_as_any() {
    let (mut rng, mut seen) = (Rng::new(seed(19)), [0; 2]);
    for _ in 0..cases(25_000) {
        let history = small(&mut rng);
        let unique = ReadsFrom::from_unique_values(&history, IMPLICIT);
        seen[usize::from(unique.is_some())] += 1;
        let Some(unique) = unique else { continue };
        let any = ReadsFrom::new(&history, IMPLICIT).unwrap();
        assert!(any.unwritten_read().unwrap().is_none(), "{}", show(&history));
        let (unique, any) = (unique.only_execution().unwrap(), any.only_execution().unwrap());
        assert_eq!(unique.ops, any.ops, "{}", show(&history));
        assert_eq!((unique.keys, unique.processes), (any.keys, any.processes));
    }
    println!("repeated and unique: {seen:?}");
    assert_coverage!(seen.iter().all(|count| *count > 1_000), "{seen:?}");
}

#[test]
fn fast_paths_are_sound() {
    let limits = Limits::default();
    let mut rng = Rng::new(seed(20));
    let (mut ranked, mut explained, mut begun) = ([0; 3], [0; 3], [0; 2]);
    for _ in 0..cases(16_000) {
        let history = small(&mut rng);
        let Some(reads_from) = ReadsFrom::from_unique_values(&history, IMPLICIT) else { continue };
        let (execution, definitions) = (reads_from.only_execution().unwrap(), Small::new(&history));
        for (name, rule) in RULES {
            let holds = definitions.is_allowed(name);
            if let Visibility::Session(guarantee) = rule.visibility {
                let is_found = ranks::finds_orders(&execution, guarantee, &limits);
                assert!(holds || !is_found, "{name}\n{}", show(&history));
                ranked[usize::from(holds) + usize::from(is_found)] += 1;
            }
            let order = match name {
                "pram" => Some(Propagation::Fifo),
                "causal" => Some(Propagation::Causal),
                _ => None,
            };
            if let Some(order) = order {
                let is_explained = explains_reads(&execution, order);
                assert!(holds || !is_explained, "{name}\n{}", show(&history));
                explained[usize::from(holds) + usize::from(is_explained)] += 1;
            }
            let is_violated = |count| {
                let found = (rule.find_violation)(&prefix(&execution, count), &limits);
                found.unwrap().is_some()
            };
            let is_violated = (1..execution.ops.len()).any(is_violated);
            assert!(!holds || !is_violated, "{name}\n{}", show(&history));
            begun[usize::from(is_violated)] += usize::from(!holds);
        }
    }
    println!("violated, not found and found: {ranked:?}, {explained:?}; late and early: {begun:?}");
    assert!(ranked[0] > 100 && ranked[1] * 100 < ranked[2], "{ranked:?}");
    assert!(explained[0] > 100 && explained[1] * 100 < explained[2], "{explained:?}");
    assert!(begun.iter().all(|count| *count > 100), "{begun:?}");
}

/// A longer history of replicas, in which operations overlap.
fn long(rng: &mut Rng) -> History {
    let mut events = replicated(rng, 10, 100);
    let process = |event: &Event| match event {
        Event::Invoke { process, .. } | Event::Complete { process, .. } => process.0,
        _ => u32::MAX,
    };
    for _ in 0..rng.below(3) * events.len() as u64 {
        let at = rng.below(events.len() as u64 - 1) as usize;
        if process(&events[at].1) != process(&events[at + 1].1) {
            let (before, after) = events.split_at_mut(at + 1);
            std::mem::swap(&mut before[at].1, &mut after[0].1);
        }
    }
    history(events)
}

#[test]
fn fast_paths_are_sound_on_longer_histories() {
    let limits = Limits::default();
    let (mut rng, mut ranked, mut explained) = (Rng::new(seed(21)), [0; 3], [0; 3]);
    for _ in 0..cases(8_000) {
        let history = long(&mut rng);
        let Some(reads_from) = ReadsFrom::from_unique_values(&history, IMPLICIT) else { continue };
        let execution = reads_from.only_execution().unwrap();
        for (name, rule) in RULES {
            let Visibility::Session(guarantee) = rule.visibility else { continue };
            let holds = sessions::find_violation(&execution, guarantee, &limits).unwrap().is_none();
            let is_found = ranks::finds_orders(&execution, guarantee, &limits);
            assert!(holds || !is_found, "{name}\n{}", show(&history));
            ranked[usize::from(holds) + usize::from(is_found)] += 1;
        }
        for order in [Propagation::Fifo, Propagation::Causal, Propagation::LastWriterWins] {
            let found = match order {
                Propagation::Fifo => find_violation_per_process(&execution, View::Pram, &limits),
                Propagation::Causal => {
                    find_violation_per_process(&execution, View::Causal, &limits)
                }
                Propagation::LastWriterWins => {
                    causal_convergence::find_violation(&execution, &limits)
                }
            };
            let (holds, is_explained) =
                (found.unwrap().is_none(), explains_reads(&execution, order));
            assert!(holds || !is_explained, "{order:?}\n{}", show(&history));
            explained[usize::from(holds) + usize::from(is_explained)] += 1;
        }
    }
    println!("violated, not found and found: {ranked:?}, {explained:?}");
    assert_coverage!(ranked[0] > 100 && ranked[1] * 100 < ranked[2], "{ranked:?}");
    assert_coverage!(explained.iter().all(|count| *count > 100), "{explained:?}");
}
