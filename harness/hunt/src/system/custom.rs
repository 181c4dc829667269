//! The custom faults of a system that is already running. It has no others, so a hunt varies these.

use std::time::Duration;

use danso_engine::nemesis::Request;
use danso_runner::plan::spec::{Faults, Spec};
use danso_vocab::time::parse_duration;
use danso_vocab::{Rng, Value};

/// The arguments that say when a fault begins, or that tie it to others.
const STARTS: [&str; 12] = [
    "at",
    "every",
    "offset",
    "stagger",
    "on",
    "after",
    "delay",
    "label",
    "when",
    "until",
    "until-when",
    "ends-load",
];
/// The length of a fault without `for`.
const USUAL_LENGTH: Duration = Duration::from_secs(2);

/// The faults of a test that a hunt keeps, without their starts.
pub(crate) fn kept(spec: &Spec) -> Option<Vec<Request>> {
    let Faults::Requests(requests) = &spec.faults else { return None };
    let mut kept = requests.clone();
    kept.retain(|request| spec.target == "external" && request.kind == "custom");
    for request in &mut kept {
        request.args.retain(|name, _| !STARTS.contains(&name.as_str()));
        request.args.insert("at".to_owned(), "0s".into());
    }
    (!kept.is_empty()).then_some(kept)
}

/// Fills the load with the kept faults, one at a time and in random order. Each lasts from a quarter of
/// its length to all of it: the user has not allowed a longer outage.
pub(crate) fn vary(spec: &mut Spec, rng: &mut Rng) {
    let Faults::Requests(kept) = &spec.faults else { return };
    let text = |time: Duration| Value::from(format!("{}ms", time.as_millis().max(1)));
    let gap = |rng: &mut Rng| spec.time * rng.between(10, 30) as u32 / 100;
    let (mut drawn, mut at) = (Vec::new(), gap(rng));
    while at < spec.time * 4 / 5
        && let Some(mut request) = rng.pick(kept).cloned()
    {
        let given =
            request.args.get("for").and_then(Value::str).and_then(|it| parse_duration(it).ok());
        let lasts =
            (given.unwrap_or(USUAL_LENGTH) * rng.between(25, 100) as u32 / 100).min(spec.time - at);
        request.args.extend([("at".to_owned(), text(at)), ("for".to_owned(), text(lasts))]);
        drawn.push(request);
        at += lasts + gap(rng);
    }
    spec.faults = Faults::Requests(drawn);
}
