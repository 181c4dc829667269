//! Maps with numeric keys, as lists of pairs: JSON keys are always strings.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub(super) fn serialize<S: Serializer>(
    map: &BTreeMap<u16, u64>,
    out: S,
) -> Result<S::Ok, S::Error> {
    map.iter().collect::<Vec<_>>().serialize(out)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<BTreeMap<u16, u64>, D::Error> {
    Vec::deserialize(from).map(|pairs: Vec<(u16, u64)>| pairs.into_iter().collect())
}
