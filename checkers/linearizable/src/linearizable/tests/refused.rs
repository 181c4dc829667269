//! An insertion that returned `false` has not added its element, and no explanation may say so.

use danso_vocab::{AnyOf, Call, Event, Limits, Model, Outcome, Process, Value, Verdict};

use super::fuzz::show;
use super::{history, truth};
use crate::linearizable::Algorithm;
use crate::models::{Bag, FifoQueue, PriorityQueue, Stack};

/// Checks all sequences of up to four operations on one element of which one is refused, each also
/// with its first operation open until the end.
fn explanations_are_true<M: Model>(
    model: &M,
    name: &str,
    insert: &'static str,
    take: &'static str,
) {
    let kinds = [
        (Call::new(insert, 1), Value::from(false)),
        (Call::new(insert, 1), Value::from(true)),
        (Call::new(take, ()), Value::from(1)),
    ];
    let mut checker = crate::models::testing::checker(name);
    for (len, code) in (1..=4).flat_map(|len| (0..3_usize.pow(len)).map(move |code| (len, code))) {
        let chosen: Vec<usize> = (0..len).map(|at| code / 3_usize.pow(at) % 3).collect();
        if !chosen.contains(&0) {
            continue;
        }
        let both = |(process, kind): (Process, &usize)| {
            let (call, ret) = kinds[*kind].clone();
            let outcome = Outcome::Ok(ret);
            [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }]
        };
        let in_turn: Vec<Event> = (0..).map(Process).zip(&chosen).flat_map(both).collect();
        let mut open = in_turn.clone();
        open[1..].rotate_left(1);
        for history in [history(in_turn), history(open)] {
            for algorithm in [Algorithm::Auto, Algorithm::Search] {
                checker.decide_by(algorithm);
                let finding = checker.check(&history, &Limits::default());
                assert_eq!(finding.verdict, Verdict::Invalid, "{name}\n{}", show(&history));
                for anomaly in &finding.anomalies {
                    let truth = truth::of_anomaly(model, &history, anomaly);
                    assert_eq!(truth, Ok(()), "{name}\n{}", show(&history));
                    assert_ne!(anomaly.name, "lost-element", "{name}\n{}", show(&history));
                }
            }
            let certifier = checker.certifier().unwrap();
            let proof = certifier.prove(&history, &Limits::default()).unwrap();
            assert!(certifier.verify(&history, &proof).is_ok(), "{name}\n{}", show(&history));
        }
    }
}

#[test]
fn no_container_is_said_to_have_got_a_refused_element() {
    explanations_are_true(&FifoQueue, "fifo-queue", "enqueue", "dequeue");
    explanations_are_true(&Stack, "stack", "push", "pop");
    explanations_are_true(&PriorityQueue::min(), "priority-queue", "insert", "poll");
    explanations_are_true(&AnyOf(Bag), "bag", "add", "remove");
}
