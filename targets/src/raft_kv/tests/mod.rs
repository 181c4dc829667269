//! Tests of whole clusters in the [simulator](crate::kit::sim), with clients that retry in sessions
//! and with membership changes.
//!
//! After every step the [`oracle`] checks the paper's properties (figure 3) and, at every answer,
//! linearizability against the order of commits.

mod oracle;
mod scenario;
mod workload;

use std::cell::RefCell;

use danso_testing::assert_coverage;

use self::oracle::{Oracle, Summary};
use self::scenario::RaftScenario;
use self::workload::SessionWorkload;
use super::{Kv, Rules};
use crate::kit::sim::{self, MS, SimConfig};
use crate::raft::{Bug, Host, Settings};

const CLIENTS: usize = 4;

/// The parameters of a world.
#[derive(Clone, Copy, Debug)]
struct Params {
    seed: u64,
    nodes: u16,
    bug: Option<Bug>,
    max_entries: usize,
    /// Whether faults affect only nodes that have just won an election: this is necessary for the
    /// paper's figure 8.
    isolates_new_leaders: bool,
    /// Whether the disks are real files.
    real_disks: bool,
    /// Whether a violation ends the run; otherwise the run continues.
    is_checked: bool,
}

/// A world that depends only on the seed: three, five or seven nodes, long and short logs.
fn params(seed: u64, bug: Option<Bug>) -> Params {
    Params {
        seed,
        nodes: [3, 3, 5, 7][seed as usize % 4],
        bug,
        max_entries: [256, 1, 3][seed as usize % 3],
        isolates_new_leaders: seed % 7 == 3,
        real_disks: false,
        is_checked: true,
    }
}

/// Runs a world to its end; the error is the violated property.
fn run(params: Params) -> Result<Summary, String> {
    let Params { seed, nodes, bug, max_entries, .. } = params;
    let settings = Settings {
        bug,
        election_min: 150 * MS,
        election_max: 300 * MS,
        heartbeat: 40 * MS,
        pre_vote: !seed.is_multiple_of(5),
        max_entries,
        snapshot_every: [0, 12, 100][(seed / 3) as usize % 3],
        fsync: true,
        lease: (seed % 4 == 1).then_some(150 * MS),
        request_timeout: 1_000 * MS,
        attempt_timeout: workload::ATTEMPT_TIMEOUT,
    };
    let settings = (settings, Rules::default());
    let config = SimConfig { seed, nodes, settings, clients: CLIENTS, fault_time: 12_000 * MS };
    let oracle = RefCell::new(Oracle::new(params.is_checked));
    let mut scenario = RaftScenario::new(params, &oracle);
    let ended =
        sim::run_scenario::<Host<Kv>, _>(config, SessionWorkload::new(&oracle), &mut scenario);
    let mut oracle = oracle.borrow_mut();
    oracle.check_failed_commands();
    oracle.verdict()?;
    // With a bug a cluster may never make progress again.
    if bug.is_none() {
        ended?;
        oracle.check_liveness()?;
    }
    Ok(oracle.summary())
}

#[test]
fn healthy_clusters_keep_every_promise() {
    let mut sum = Summary::default();
    let seeds = sim::seeds_or(60, 400);
    for seed in sim::healthy(seeds) {
        let summary = run(params(seed, None)).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
        sum.steps += summary.steps;
        sum.commits += summary.commits;
        sum.terms += summary.terms;
        sum.installed += summary.installed;
        sum.succeeded += summary.succeeded;
    }
    println!("{seeds} worlds: {sum:?}");
    assert!(sum.commits > 200 * seeds && sum.terms > 7 * seeds, "too little happened: {sum:?}");
    assert_coverage!(sum.installed > seeds / 2, "too few snapshots were installed: {sum:?}");
}

#[test]
fn the_same_seed_is_the_same_world() {
    assert_eq!(run(params(3, None)).unwrap(), run(params(3, None)).unwrap());
}

#[test]
fn real_files_serve_as_well() {
    for seed in 0..12 {
        let params = Params { real_disks: true, ..params(seed, None) };
        run(params).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
    }
}

/// A node with a bug behaves incorrectly, but it must not panic: its clients should observe the
/// incorrect behaviour.
#[test]
fn nodes_with_bugs_carry_on() {
    for bug in [Bug::ForgetVote, Bug::CommitMinority, Bug::NoFsyncLog, Bug::CommitOldTerm] {
        for seed in 0..sim::seeds_or(8, 24) {
            let real_disks = seed % 8 == 0;
            let params = Params { is_checked: false, real_disks, ..params(seed, Some(bug)) };
            let summary = run(params).expect("violations are ignored");
            assert!(summary.succeeded > 100, "{bug:?} {seed}: {summary:?}");
        }
    }
}

/// Asserts that the bug takes effect and that the oracle finds it.
fn is_found(bug: Bug, tune: fn(Params) -> Params, properties: &[&str]) {
    let found =
        (0..400).find_map(|seed| run(tune(params(seed, Some(bug)))).err().map(|e| (seed, e)));
    let (seed, violation) = found.unwrap_or_else(|| panic!("{bug:?} is never found"));
    println!("{bug:?}: seed {seed}: {violation}");
    assert!(properties.iter().any(|p| violation.contains(p)), "{violation}");
}

#[test]
fn stale_read_is_found() {
    is_found(Bug::StaleRead, |p| p, &["stale read"]);
}

#[test]
fn forget_vote_is_found() {
    is_found(Bug::ForgetVote, |p| p, &["election safety"]);
}

#[test]
fn commit_minority_is_found() {
    is_found(Bug::CommitMinority, |p| p, &["leader completeness", "state machine safety"]);
}

#[test]
fn no_fsync_log_is_found() {
    let properties = ["leader completeness", "state machine safety", "lost write"];
    is_found(Bug::NoFsyncLog, |p| p, &properties);
}

#[test]
fn commit_old_term_is_found() {
    // Figure 8 needs a message that contains old entries but not yet the leader's own.
    let figure_8 = |p: Params| Params { nodes: 3, max_entries: 1, isolates_new_leaders: true, ..p };
    is_found(Bug::CommitOldTerm, figure_8, &["leader completeness", "state machine safety"]);
}

#[test]
fn dup_apply_is_found() {
    is_found(Bug::DupApply, |p| p, &["wrong reply", "state machine safety"]);
}
