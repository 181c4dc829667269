//! The checker of a workload that requires eventual consistency, and has no model.

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers::eventual::documents::{Documents, Edit};
use danso_checkers::pairs::general_path;
use danso_config::ConfigError;

use super::config::{Occurs, WorkloadConfig};
use super::values::ValueSpec;
use crate::levels;

const NEEDS_EVENTUAL: &str =
    "needs params = { consistency = \"eventual\" } in [workload], and no model";

/// Whether a table asks for this checker.
pub(super) fn is_required(config: &WorkloadConfig) -> bool {
    let level =
        config.params.as_ref().filter(|it| it.len() == 1).and_then(|it| it.get(levels::NAME));
    config.model.0.is_nil() && level.and_then(|level| level.0.str()) == Some("eventual")
}

/// The checker, if the table asks for it. `values` has those of the edits that are called.
pub(super) fn checker(
    config: &WorkloadConfig,
    values: &BTreeMap<&str, &ValueSpec>,
) -> Result<Option<Documents>, ConfigError> {
    let declared = config.ops.iter().filter_map(|(name, op)| Some((name, op.occurs?)));
    if !is_required(config) {
        let mistake = |at: &[&str]| {
            let why = format!("`{}` {NEEDS_EVENTUAL}: add that, or remove it", at[at.len() - 1]);
            Err(ConfigError::new(why).within(at))
        };
        return match declared.clone().next() {
            Some((name, _)) => mistake(&["ops", name, "occurs"]),
            None if config.unordered.is_some() => mistake(&["unordered"]),
            None => Ok(None),
        };
    }
    let reads = config.ops.iter().filter(|(_, op)| op.reads);
    let closing = reads.clone().filter(|(_, op)| op.closing != Some(false));
    let compared: BTreeSet<_> = closing.map(|(name, _)| name.clone()).collect();
    if compared.is_empty() {
        let why = "without a model, `eventual` needs an operation that returns the whole state, as in \
                   read = { reads = true }";
        return Err(ConfigError::new(why).at("ops"));
    }
    let mut edits = BTreeMap::new();
    for (name, occurs) in declared {
        let paths = unique_paths(values.get(name.as_str()).copied())
            .map_err(|why| ConfigError::new(why).within(&["ops", name, "occurs"]))?;
        edits.insert(name.clone(), Edit { paths, is_once: occurs == Occurs::Once });
    }
    let of_reads = |key: &str, given| paths(given, &compared).map_err(|error| error.at(key));
    let (ignored, unordered) =
        (of_reads("ignore", &config.ignore)?, of_reads("unordered", &config.unordered)?);
    let reads: BTreeSet<_> = reads.map(|(name, _)| name.clone()).collect();
    let unique = values
        .iter()
        .filter(|(name, value)| !edits.contains_key(**name) && !value.unique_parts().is_empty());
    let undeclared = unique.map(|(name, _)| (*name).to_owned()).collect();
    Ok(Some(Documents { reads, compared, ignored, unordered, edits, undeclared }))
}

/// Where the value of an operation with `occurs` has unique texts.
fn unique_paths(value: Option<&ValueSpec>) -> Result<Vec<Vec<String>>, &'static str> {
    let value =
        value.ok_or("only an edit that the load makes can occur in the state: remove `occurs`")?;
    let parts = value.unique_parts();
    // A plain number may also be a count or a position in the state.
    let has_prefix = |prefix: &str| prefix.ends_with(|c: char| !c.is_ascii_digit());
    if parts.is_empty() || parts.iter().any(|(_, prefix)| !has_prefix(prefix)) {
        return Err(
            "`occurs` needs a unique text outside any one-of, whose prefix does not end with a \
             digit: write value = { unique = \"todo-\" }",
        );
    }
    Ok(parts.into_iter().map(|(path, _)| path).collect())
}

/// Paths without the positions of elements. Each must begin with one of these operations.
pub(super) fn paths(
    given: &Option<Vec<String>>,
    ops: &BTreeSet<String>,
) -> Result<BTreeSet<String>, ConfigError> {
    let paths: BTreeSet<_> = given.iter().flatten().map(|path| general_path(path)).collect();
    let has_operation =
        |path: &&String| path.split(['.', '[']).next().is_some_and(|op| ops.contains(op));
    match paths.iter().find(|path| !has_operation(path)) {
        Some(path) => Err(ConfigError::new(format!(
            "`{path}` must begin with the name of an operation whose result is compared, as in \"{}.{path}\"",
            ops.first().map_or("read", String::as_str)
        ))),
        None => Ok(paths),
    }
}
