//! Entry points for fuzzers: each passes any bytes to a parser, and panics only if that has a bug.
//! The readers of histories have theirs in `ci/crates/fuzz`.

use crate::codec::{self, json};
use crate::{Rng, Timestamp};

/// A JSON value, which must be read back as it is written.
pub fn json_value(data: &[u8]) {
    if let Ok(value) = json::from_slice(data) {
        assert_eq!(json::from_str(&json::to_string(&value)).ok(), Some(value));
    }
}

/// A traffic log, which has at most one message in each line.
pub fn traffic(data: &[u8]) {
    if let Ok(traffic) = codec::traffic::read(data) {
        assert!(traffic.messages.len() < data.split(|byte| *byte == b'\n').count());
    }
}

/// A certificate of either kind, which must be readable after it is written again.
pub fn certificate(data: &[u8]) {
    use codec::certificate::{read, txns, write};
    if let Ok(certificate) = read(data) {
        assert!(read(&write(&certificate)).is_ok());
    }
    if let Ok(Some(certificate)) = txns::read(data) {
        assert!(matches!(txns::read(&txns::write(&certificate)), Ok(Some(_))));
    }
}

/// A plan, whose schedule must be read back as it is written.
pub fn plan(data: &[u8]) {
    if let Ok(plan) = codec::plan::read(data) {
        let again = codec::plan::read(&codec::plan::write(&plan));
        assert_eq!(again.ok().map(|plan| plan.schedule), Some(plan.schedule));
    }
}

/// A duration, and a timestamp, which must be read back as it is written.
pub fn time(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    drop(crate::time::parse_duration(&text));
    if let Some((timestamp, rest)) = Timestamp::read(&text) {
        assert!(text.ends_with(rest));
        assert_eq!(format!("{timestamp:.9}").parse(), Ok(timestamp));
    }
}

/// Calls `target` with each seed, and with `count` inputs that are random or mutated seeds. They
/// are the same in every call.
pub fn mutate(seeds: &[&[u8]], count: usize, target: impl Fn(&[u8])) {
    seeds.iter().for_each(|seed| target(seed));
    let mut rng = Rng::new(0);
    for _ in 0..count {
        let mut input = match rng.pick(seeds) {
            Some(seed) if rng.chance(9, 10) => seed.to_vec(),
            _ => (0..rng.below(200)).map(|_| rng.bits() as u8).collect(),
        };
        for _ in 0..rng.between(1, 4) {
            mutate_once(&mut input, &mut rng);
        }
        target(&input);
    }
}

fn mutate_once(input: &mut Vec<u8>, rng: &mut Rng) {
    if input.is_empty() {
        return;
    }
    let at = rng.below(input.len() as u64) as usize;
    let end = input.len().min(at + (1 << rng.below(5)));
    match rng.below(8) {
        0 => input[at] ^= 1 << rng.below(8),
        1 => input[at] = rng.bits() as u8,
        2 => input[at] = input[rng.below(input.len() as u64) as usize],
        3 => input[at..end].fill(0xff),
        4 => input[at..end].fill(0),
        5 => drop(input.drain(at..end)),
        6 => drop(input.splice(at..at, input[at..end].to_vec())),
        _ => input.truncate(end),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_values_survive_mutation() {
        let seed = r#"{"a":[1,-2.50,3e400,null,true],"b\u00e9":{"c":"\ud800\n"},"":[[]]}"#;
        assert!(json::from_str(seed).is_ok());
        mutate(&[seed.as_bytes(), b"-9223372036854775808", b"1e-99999"], 5_000, json_value);
    }

    #[test]
    fn times_survive_mutation() {
        let seeds: [&[u8]; 7] = [
            b"2026-11-21T22:54:11.123+01:00",
            b"20261121T215411Z",
            b"21 Nov 2026 21:54:60,5",
            b"1m 10,25s",
            b"2562047788015215h 30.9m",
            b"PT1M30.5S",
            b"1:30:00",
        ];
        mutate(&seeds, 10_000, time);
    }
}
