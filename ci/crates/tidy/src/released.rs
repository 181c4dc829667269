//! The files that releases wrote. Tests use them unchanged, so no rule applies to them.

/// Whether a path is in a folder such as `tests/it/released/1d9f9a9b`, which a commit names.
pub fn is_released(path: &str) -> bool {
    let Some((_, below)) = path.split_once("tests/it/released/") else { return false };
    let folder = below.split_once('/').map_or(below, |(folder, _)| folder);
    folder.len() == 8 && folder.chars().all(|digit| digit.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tests_of_releases_are_not_released_files() {
        assert!(is_released("harness/cli/tests/it/released/1d9f9a9b/apps/rust/sums.rs"));
        assert!(!is_released("harness/cli/tests/it/released/plans.rs"));
        assert!(!is_released("harness/cli/tests/it/released/system/store.toml"));
    }
}
