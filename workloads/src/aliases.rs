//! Parameters with two names: the standard one for users, and the one that plans store.
//!
//! A seed must give the same plan in every release, so plans keep the name under which a parameter was
//! released. Users may write either.

/// Workload, standard name, stored name.
const ALIASES: [(&str, &str, &str); 1] = [("queue", "drain-timeout", "patience")];

/// The name to show for a parameter of `workload`.
pub fn standard_name<'n>(workload: &str, stored: &'n str) -> &'n str {
    let alias = ALIASES.iter().find(|(owner, _, name)| (*owner, *name) == (workload, stored));
    alias.map_or(stored, |(_, standard, _)| standard)
}
