//! Checks during recording: a violation of a prefix is a violation of the whole history.

use danso_checkers_common::testing::{events_of, violations_remain};

use crate::oracle::stores::{StoreConfig, random};
use crate::oracle::tests::shape;
use crate::{LIST_APPEND, RW_REGISTER};

#[test]
fn a_violation_of_the_beginning_is_one_of_the_whole() {
    for (spec, lists) in [(LIST_APPEND, true), (RW_REGISTER, false)] {
        let checker = spec.checker(&Default::default()).unwrap();
        violations_remain(spec.name, &*checker, |rng| {
            let (shape, kind) = (shape(rng), StoreConfig { lists, ..StoreConfig::random(rng) });
            events_of(&random(rng, shape, kind)).into_iter().map(|(_, event)| event).collect()
        });
    }
}
