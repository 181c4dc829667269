//! Options with two names: the standard one for users, and the one that plans store.
//!
//! A seed must give the same plan in every release, so plans keep the name under which an option was
//! released. Users may write either.

use std::collections::BTreeMap;

use danso_vocab::Value;

/// Target, standard name, stored name.
const ALIASES: [(&str, &str, &str); 2] =
    [("ledger", "round-timeout-ms", "patience-ms"), ("saga", "step-timeout-ms", "patience-ms")];

/// The name to show for an option of `target`.
pub(crate) fn standard_name<'n>(target: &str, stored: &'n str) -> &'n str {
    let alias = ALIASES.iter().find(|(owner, _, name)| (*owner, *name) == (target, stored));
    alias.map_or(stored, |(_, standard, _)| standard)
}

/// These options of `target` by their stored names; the error is one line.
pub(crate) fn resolve(
    target: &str,
    given: &BTreeMap<String, Value>,
) -> Result<BTreeMap<String, Value>, String> {
    let mut options = given.clone();
    for (_, standard, stored) in ALIASES.iter().filter(|(owner, ..)| *owner == target) {
        if let Some(value) = options.remove(*standard)
            && options.insert((*stored).to_owned(), value).is_some()
        {
            return Err(format!("`{stored}` is an alias of `{standard}`: give only one of them"));
        }
    }
    Ok(options)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn either_name_sets_the_stored_option() {
        for (target, standard, stored) in ALIASES {
            let spec = crate::find(target).unwrap();
            assert!(spec.options.iter().any(|option| option.name == stored), "{target}");
            assert_eq!(spec.standard_name(stored), standard);
            let with = |names: &[&str]| names.iter().map(|n| ((*n).to_owned(), 9.into())).collect();
            assert_eq!(spec.stored_options(&with(&[standard])), Ok(with(&[stored])));
            assert_eq!(spec.stored_options(&with(&[stored])), Ok(with(&[stored])));
            assert!(spec.stored_options(&with(&[standard, stored])).is_err());
        }
    }
}
