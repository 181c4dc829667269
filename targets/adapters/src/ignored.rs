//! Keys of `[target]` that a kind accepts, but cannot apply. They cause warnings and not errors,
//! because `extends` passes them on from a test of another kind.

use danso_vocab::Value;

use crate::Settings;

/// The warning about the key at this path in `[target]`.
pub(crate) fn warning(path: &str, why: &str) -> String {
    format!("target.{path} has no effect: {why}")
}

/// Removes keys from `[target]`, its roles and its upgrades, and returns a warning for each.
/// `reason` says why a key with this value cannot apply.
pub(crate) fn remove(
    table: &mut Settings,
    reason: &dyn Fn(&str, &Value) -> Option<String>,
) -> Vec<String> {
    let mut warnings = Vec::new();
    let mut filter = |prefix: &str, table: &mut Settings| {
        table.retain(|key, value| {
            let Some(why) = reason(key, value) else { return true };
            warnings.push(warning(&format!("{prefix}{key}"), &why));
            false
        });
    };
    filter("", table);
    for list in ["role", "upgrade"] {
        let Some(Value::List(entries)) = table.get_mut(list) else { continue };
        for (i, entry) in entries.iter_mut().enumerate() {
            let Value::Map(entry) = entry else { continue };
            let name = entry.get("name").and_then(Value::str).map_or(i.to_string(), str::to_owned);
            filter(&format!("{list}.{name}."), entry);
        }
    }
    warnings
}
