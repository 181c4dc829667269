//! The findings that the rules add to those of the checkers.

use crate::system::{assertions, checks, logs};
use crate::{availability, coverage, crashes, late, recovery, restarts, unchanged};

/// The name of each such finding, and what it decides. They are in the order of the rules.
pub const RUN_CHECKS: &[(&str, &str)] = &[
    (late::NAME, "the final reads waited for effects that came late"),
    (unchanged::NAME, "under eventual consistency, some read shows a change"),
    (checks::NAME, "each [[check]] of the test file passed"),
    (logs::NAME, "no log has a report of a sanitizer, or a line that expect.logs-lack forbids"),
    (assertions::NAME, "the assertions of the Antithesis SDK held"),
    (crashes::NAME, "no node terminated unexpectedly"),
    (restarts::NAME, "nodes with restart = \"always\" that exited stayed up again"),
    (availability::NAME, "as many operations succeeded as the test file requires"),
    (recovery::NAME, "operations work again after each fault, and no errors keep recurring"),
    (coverage::NAME, "the run tested something: operations succeeded, faults took effect"),
];

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::*;

    /// The code in this file or below this folder, without its tests.
    fn product(path: &Path) -> String {
        if path.file_stem().unwrap().to_string_lossy().ends_with("tests") {
            String::new()
        } else if path.is_dir() {
            path.read_dir().unwrap().map(|entry| product(&entry.unwrap().path())).collect()
        } else {
            let text = std::fs::read_to_string(path).unwrap();
            text.split("#[cfg(test)]\nmod tests {").next().unwrap().to_owned()
        }
    }

    #[test]
    fn every_finding_of_the_rules_is_listed() {
        let code = product(&danso_testing::root().join("harness/judge/src"));
        for call in ["Finding::valid(", "Finding::unknown(", "Finding::invalid(", "Examined::new("]
        {
            for arguments in code.split(call).skip(1) {
                let name = arguments.split(',').next().unwrap().trim();
                let is_constant = name == "NAME" || name.ends_with("::NAME");
                assert!(is_constant || name == "name", "{call}{name}: use a constant `NAME`");
            }
        }
        let constants = code.split("const NAME: &str = \"").skip(1);
        let names: BTreeSet<_> = constants.map(|rest| rest.split('"').next().unwrap()).collect();
        assert_eq!(names, RUN_CHECKS.iter().map(|(name, _)| *name).collect());
    }
}
