//! The events do not depend on how a stream is divided, and are well-formed for any stream.

use danso_protocols::{Decoder, Event};
use proptest::prelude::*;

/// Connections of the drivers in `tests/real`.
const RECORDED: [&str; 8] = [
    "mysql",
    "mysql-prepared",
    "mariadb-prepared",
    "kafka-metadata",
    "kafka-produce",
    "kafka-fetch",
    "nats",
    "mongodb",
];

fn seed(name: impl std::fmt::Display) -> Vec<u8> {
    std::fs::read(danso_testing::root().join(format!("ci/crates/fuzz/corpus/calls/seed-{name}")))
        .expect("a seed")
}

/// The corpus of the fuzz target, which starts with HTTP, PostgreSQL and Redis.
fn seeds() -> Vec<Vec<u8>> {
    (0..5).map(seed).collect()
}

fn events(seed: &[u8], sizes: &[usize]) -> Vec<Event> {
    let (mut decoder, mut events, mut sizes) =
        (Decoder::default(), Vec::new(), sizes.iter().cycle());
    for (side, turn) in danso_protocols::turns(seed) {
        let mut turn = turn.as_slice();
        while let Some(size) = sizes.next().filter(|_| !turn.is_empty()) {
            let (used, mut event) = decoder.feed(side, &turn[..turn.len().min(*size)]);
            turn = &turn[used..];
            // The values of an HTTP reply are those that have arrived with its head.
            if let (Some(Event::Reply(reply)), b'P') = (&mut event, seed[0]) {
                reply.values.clear();
            }
            events.extend(event.filter(|_| !decoder.is_opaque()));
        }
    }
    events
}

proptest! {
    #[test]
    fn any_division_gives_the_same_events(
        seed in prop::sample::select(seeds()[..3].to_vec()),
        sizes in prop::collection::vec(1..40_usize, 1..20),
    ) {
        let whole = events(&seed, &[usize::MAX]);
        // PostgreSQL, which starts with a zero, also has a login.
        prop_assert_eq!(whole.len(), if seed[0] == 0 { 8 } else { 6 });
        prop_assert_eq!(events(&seed, &sizes), whole);
    }
}

#[test]
fn recorded_streams_are_decoded_in_any_division() {
    for name in RECORDED {
        let seed = seed(name);
        let whole = events(&seed, &[usize::MAX]);
        assert!(!whole.is_empty(), "{name}");
        (1..40).for_each(|size| assert_eq!(events(&seed, &[size]), whole, "{name}"));
        danso_vocab::fuzz::mutate(&[&seed], 200, danso_protocols::fuzz);
    }
}

#[test]
fn multiplexed_streams_are_decoded_in_any_division() {
    for (name, count) in [("http2", 6), ("grpc", 6), ("amqp-publish", 6), ("amqp-consume", 7)] {
        let seed = seed(name);
        let whole = events(&seed, &[usize::MAX]);
        assert_eq!(whole.len(), count, "{name}");
        (1..40).for_each(|size| assert_eq!(events(&seed, &[size]), whole, "{name}"));
        danso_vocab::fuzz::mutate(&[&seed], 1_000, danso_protocols::fuzz);
    }
}

#[test]
fn mutated_streams_are_decoded() {
    let seeds = seeds();
    let seeds: Vec<&[u8]> = seeds.iter().map(Vec::as_slice).collect();
    danso_vocab::fuzz::mutate(&seeds, 10_000, danso_protocols::fuzz);
}
