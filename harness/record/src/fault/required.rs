//! [`RequiredEffect`]: whether a run is `unknown` if a fault has no observed effect.

use std::collections::BTreeMap;

use danso_vocab::{Fault, Value};

/// The name of the argument.
pub const EFFECT: &str = "effect";

/// The argument by which a fault has an effect only if the leader changes.
pub const FAILOVER: &str = "failover";

/// Whether a planned fault has an effect only if the leader changes.
pub fn expects_failover(fault: &Fault) -> bool {
    fault.args.get(FAILOVER).and_then(Value::bool) == Some(true)
}

/// The argument `effect` of a fault. danso draws times and nodes without knowing the traffic, so
/// some of its own faults meet no packet or file; a fault that the user scheduled has a purpose.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RequiredEffect {
    /// Each injection must take effect.
    #[default]
    Each,
    /// As [`RequiredEffect::Optional`], but at least one injection of its kind must take effect.
    Some,
    /// Half of the injections of a run that are not [`RequiredEffect::Each`] must take effect.
    Optional,
}

const WORDS: [(&str, RequiredEffect); 3] = [
    ("each", RequiredEffect::Each),
    ("some", RequiredEffect::Some),
    ("optional", RequiredEffect::Optional),
];

impl RequiredEffect {
    /// Reads it from the arguments of a fault.
    ///
    /// # Errors
    /// If it has another value: the valid ones.
    pub fn from_args(args: &BTreeMap<String, Value>) -> Result<RequiredEffect, String> {
        let Some(value) = args.get(EFFECT) else { return Ok(RequiredEffect::Each) };
        let found = WORDS.iter().find(|(word, _)| value.str() == Some(word));
        found
            .map(|(_, required)| *required)
            .ok_or_else(|| format!("invalid {EFFECT} = {value}: expected each, some or optional"))
    }

    /// That of a planned fault. An invalid value counts as the strictest.
    pub fn from_fault(fault: &Fault) -> RequiredEffect {
        fault.args.map().and_then(|args| RequiredEffect::from_args(args).ok()).unwrap_or_default()
    }

    /// Stores it in the arguments of a fault, unless it is the default.
    pub fn store(self, fault: &mut Fault) {
        let word = WORDS.iter().find(|(_, required)| *required == self);
        if let (Some((word, _)), Value::Map(args)) = (word, &mut fault.args)
            && self != RequiredEffect::Each
        {
            args.insert(EFFECT.to_owned(), (*word).into());
        }
    }
}
