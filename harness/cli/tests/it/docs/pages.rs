//! One test for each page of the manual or of `targets/bundled` that shows commands.

use std::path::{Path, PathBuf};

use super::commands::{Runs, commands, expected, run, works};
use super::documents;
use crate::harness::{finds_bug, project, turn};

macro_rules! pages {
    ($($name:ident: $runs:ident,)*) => {
        const PAGES: &[&str] = &[$(stringify!($name)),*];
        $(
            #[test]
            fn $name() {
                works(&page(stringify!($name)), Runs::$runs);
            }
        )*
    };
}

// The name of each page, in any part of the manual, and when its runs are tested.
pages! {
    administration: Always,
    calls: Nightly,
    certificates: Always,
    checks: Always,
    ci: Nightly,
    client_classes: Nightly,
    clients: Nightly,
    consistency: Always,
    containers: Always,
    crash_points: Nightly,
    eventual_consistency: Nightly,
    faults: Nightly,
    histories: Always,
    hunting: Nightly,
    installation: Always,
    invariants: Always,
    known_bugs: Nightly,
    isolation: Always,
    jobs: Nightly,
    json: Always,
    languages: Always,
    linearizability: Always,
    maelstrom: Nightly,
    model_protocol: Always,
    models: Always,
    overview: Always,
    python_classes: Always,
    races: Always,
    replay_and_shrink: Always,
    reports: Always,
    rust: Always,
    replicas: Nightly,
    report_pages: Always,
    saga_guarantees: Nightly,
    saga_table: Always,
    sagas: Always,
    services: Nightly,
    settings: Always,
    shrinking: Always,
    skip_idle: Always,
    storage: Nightly,
    suites: Nightly,
    targets: Always,
    test_file: Always,
    testing_your_system: Nightly,
    traces: Always,
    watches_and_leases: Nightly,
    writing_workloads: Nightly,

    // The pages in `targets/bundled`.
    bundled: Always,
    batch: Always,
    cache: Always,
    crdt: Always,
    files: Always,
    ledger: Always,
    lock: Always,
    paxos_register: Always,
    primary_kv: Always,
    queue: Always,
    quorum_kv: Always,
    raft_kv: Always,
    saga: Always,
    shard_kv: Always,
    shop: Always,
    two_phase: Always,
}

/// These pages are tested by the modules of the same names.
const ELSEWHERE: &[&str] = &["kubernetes", "ssh", "tutorial"];

#[test]
fn readme() {
    works(&project().join("README.md"), Runs::Always);
}

/// The command that passes and the one that finds a planted bug, from a target's row in the README.
fn core_commands(target: &str) -> (String, String) {
    let readme = std::fs::read_to_string(project().join("README.md")).unwrap();
    let start = format!("| `{target}` |");
    let row = readme.lines().find(|line| line.starts_with(&start));
    let row = row.unwrap_or_else(|| panic!("the README has no row for {target}"));
    let prefix = format!("danso run {target} ");
    let commands: Vec<&str> = row.split('`').filter(|code| code.starts_with(&prefix)).collect();
    assert_eq!(commands.len(), 2, "{row}");
    (commands[0].to_owned(), commands[1].to_owned())
}

#[test]
#[ignore = "nightly"]
fn the_readme_shows_each_core_target_pass_and_fail() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    for target in ["raft-kv", "quorum-kv", "queue", "saga"] {
        let (passing, failing) = core_commands(target);
        run(dir.path(), &passing).exits(0);
        // Each attempt has a random seed, as the reader's run does.
        finds_bug(3, |_| run(dir.path(), &format!("{failing} # exit 1")));
    }
}

#[test]
fn every_command_has_a_test_and_one_exit_code() {
    let systems: Vec<_> = crate::systems::pages().map(|name| name.replace('-', "_")).collect();
    for page in documents() {
        let name = test_name(&page);
        let is_tested = [PAGES, ELSEWHERE].concat().contains(&&*name) || systems.contains(&name);
        for command in commands(&std::fs::read_to_string(&page).unwrap()) {
            assert!(is_tested, "{}: add `{name}: Always,` to {}", page.display(), file!());
            assert!((0..=255).contains(&expected(&command)), "{command}");
        }
    }
}

/// The name of a page's file, or for a README that of its folder. A README in `docs` keeps the name
/// of its file, because the folders of examples have the same names as guides.
fn test_name(page: &Path) -> String {
    let is_beside_tests = page.ends_with("README.md") && !page.starts_with(project().join("docs"));
    let named = if is_beside_tests { page.parent().unwrap() } else { page };
    named.file_stem().unwrap().to_str().unwrap().replace('-', "_")
}

fn page(name: &str) -> PathBuf {
    let mut found: Vec<_> = documents().filter(|page| test_name(page) == name).collect();
    assert_eq!(found.len(), 1, "the pages with the name {name}: {found:?}");
    found.remove(0)
}
