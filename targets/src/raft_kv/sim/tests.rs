use super::setup::{Setup, Summary};
use super::world::World;
use crate::raft::Bug;

/// A world that depends only on the seed: three, five or seven nodes, long and short logs.
fn setup(seed: u64, bug: Option<Bug>) -> Setup {
    Setup {
        seed,
        nodes: [3, 3, 5, 7][seed as usize % 4],
        bug,
        pre_vote: !seed.is_multiple_of(5),
        lease: seed % 4 == 1,
        max_entries: [256, 1, 3][seed as usize % 3],
        snapshot_every: [0, 12, 100][(seed / 3) as usize % 3],
        haunted: seed % 7 == 3,
        real_disk: false,
        judged: true,
        trouble_ms: 12_000,
    }
}

#[test]
fn healthy_clusters_keep_every_promise() {
    let mut sum = Summary::default();
    let seeds = crate::kit::sim::seeds_or(60, 400);
    for seed in crate::kit::sim::healthy(seeds) {
        let summary = World::run(setup(seed, None)).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
        sum.steps += summary.steps;
        sum.commits += summary.commits;
        sum.terms += summary.terms;
        sum.installed += summary.installed;
        sum.succeeded += summary.succeeded;
    }
    println!("{seeds} worlds: {sum:?}");
    assert!(sum.commits > 200 * seeds && sum.terms > 7 * seeds, "too little happened: {sum:?}");
    assert!(sum.installed > seeds / 2, "too few snapshots were installed: {sum:?}");
}

#[test]
fn the_same_seed_is_the_same_world() {
    let run = || World::run(setup(3, None)).map(|s| (s.steps, s.commits, s.succeeded));
    assert_eq!(run(), run());
}

#[test]
fn real_files_serve_as_well() {
    for seed in 0..12 {
        let setup = Setup { real_disk: true, ..setup(seed, None) };
        World::run(setup).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
    }
}

/// A node with a bug behaves incorrectly, but it must not panic: its clients should observe the
/// incorrect behaviour.
#[test]
fn nodes_with_bugs_carry_on() {
    for bug in [Bug::ForgetVote, Bug::CommitMinority, Bug::NoFsyncLog, Bug::CommitOldTerm] {
        for seed in 0..crate::kit::sim::seeds_or(8, 24) {
            let setup = Setup { judged: false, real_disk: seed % 8 == 0, ..setup(seed, Some(bug)) };
            let summary = World::run(setup).expect("nobody judges");
            assert!(summary.succeeded > 100, "{bug:?} {seed}: {summary:?}");
        }
    }
}

/// Asserts that the bug takes effect and that the oracle finds it.
fn is_found(bug: Bug, tune: fn(Setup) -> Setup, promise: &[&str]) {
    let found =
        (0..400).find_map(|seed| World::run(tune(setup(seed, Some(bug)))).err().map(|e| (seed, e)));
    let (seed, violation) = found.unwrap_or_else(|| panic!("{bug:?} is never found"));
    println!("{bug:?}: seed {seed}: {violation}");
    assert!(promise.iter().any(|p| violation.contains(p)), "{violation}");
}

#[test]
fn stale_read_is_found() {
    is_found(Bug::StaleRead, |s| s, &["stale read"]);
}

#[test]
fn forget_vote_is_found() {
    is_found(Bug::ForgetVote, |s| s, &["election safety"]);
}

#[test]
fn commit_minority_is_found() {
    is_found(Bug::CommitMinority, |s| s, &["leader completeness", "state machine safety"]);
}

#[test]
fn no_fsync_log_is_found() {
    is_found(
        Bug::NoFsyncLog,
        |s| s,
        &["leader completeness", "state machine safety", "lost write"],
    );
}

#[test]
fn commit_old_term_is_found() {
    // Figure 8 needs a message that contains old entries but not yet the leader's own.
    let figure_8 = |s: Setup| Setup { nodes: 3, max_entries: 1, haunted: true, ..s };
    is_found(Bug::CommitOldTerm, figure_8, &["leader completeness", "state machine safety"]);
}

#[test]
fn dup_apply_is_found() {
    is_found(Bug::DupApply, |s| s, &["was told", "state machine safety"]);
}
