//! The arguments and results of registers.

use danso_vocab::Value;

/// Keys under which a result may contain the version of the object; the first one present counts. A
/// version is an integer that grows with every change.
const VERSIONS: [&str; 6] = ["version", "revision", "offset", "token", "zxid", "lsn"];

/// The version in a result.
pub(crate) fn version(ret: &Value) -> Option<i64> {
    let map = ret.map()?;
    VERSIONS.iter().find_map(|key| map.get(*key)?.int())
}

/// A value without its version: 3 of `{value: 3, version: 7}`. Only a map of exactly these two
/// entries counts as a versioned value; that is why a register cannot *hold* such a map (it would
/// be ambiguous).
pub fn plain(value: &Value) -> &Value {
    versioned(value).unwrap_or(value)
}

/// The value of a versioned value.
pub(crate) fn versioned(value: &Value) -> Option<&Value> {
    let map = value.map().filter(|map| map.len() == 2)?;
    version(value)?;
    map.get("value")
}

/// Whether the result of a compare-and-set means that it was refused.
pub fn refused(ret: &Value) -> bool {
    let ret = plain(ret);
    *ret == Value::Bool(false) || ret.str() == Some("mismatch")
}

/// What a compare-and-set needs and what it leaves.
pub fn swap(arg: &Value) -> Option<(&Value, &Value)> {
    arg.pair().filter(|(old, new)| versioned(old).is_none() && versioned(new).is_none())
}
