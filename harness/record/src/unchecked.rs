//! Words for the properties that were not checked.

use std::collections::BTreeSet;

use danso_vocab::words::joined;
use danso_vocab::{Property, Unchecked, Value, codec, property};

use crate::notes::Recorded;

/// The most subjects that a sentence names, and the most waivers.
const MAX_NAMED: usize = 12;

impl Recorded for Unchecked {
    const NOTE: &str = property::NOTE;
}

/// The reasons of these, each once and after its subjects. Equal reasons must be adjacent.
pub fn described(all: &[Unchecked]) -> String {
    let sentence = |alike: &[Unchecked]| {
        let mut subjects: Vec<_> = alike.iter().filter_map(|it| it.subject.clone()).collect();
        if subjects.len() > MAX_NAMED {
            let more = subjects.split_off(MAX_NAMED).len();
            subjects.push(format!("{more} more"));
        }
        if subjects.is_empty() {
            alike[0].reason.clone()
        } else {
            format!("{}: {}", joined(subjects, "and"), alike[0].reason)
        }
    };
    let sentences: Vec<_> = all.chunk_by(|a, b| a.reason == b.reason).map(sentence).collect();
    sentences.join("; ")
}

/// The same, with the line or the option that waives them.
pub fn with_waivers(all: &[Unchecked], has_test_file: bool) -> String {
    // These have a key of their own, which says more than a waiver.
    if all
        .iter()
        .all(|it| matches!(it.property, Property::OrphanCompensations | Property::VaryingFields))
    {
        return described(all);
    }
    let waivers: BTreeSet<_> = all.iter().map(|it| it.waiver().to_string()).collect();
    let quoted =
        waivers.iter().take(MAX_NAMED).map(|it| codec::json::to_string(&Value::from(it.as_str())));
    let quoted: Vec<_> = quoted.collect();
    let mut advice = if has_test_file {
        format!("waive = [{}] to [expect]", quoted.join(", "))
    } else {
        format!("--waive {}", quoted.join(" --waive "))
    };
    if waivers.len() > MAX_NAMED {
        advice += ", and the others; * stands for any characters";
    }
    format!("{}; to do without this check, add {advice}", described(all))
}
