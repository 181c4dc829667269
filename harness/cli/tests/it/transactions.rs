//! Transactions on real databases, where they are installed (`ci/external/install`): the isolation
//! levels that their histories show.

mod recorded;

use std::path::Path;

use danso_testing::require;

use crate::harness::{danso, latest, results, turn};
use crate::sql::postgres;
use crate::systems::installed;

/// Runs a bundled test; returns its exit code and the isolation levels that it rules out.
fn ruled_out(dir: &Path, name: &str, more: &[&str]) -> (Option<i32>, Vec<String>) {
    let ran = danso(dir, &[&["run", name, "--seed", "1"], more].concat());
    let results = results(&latest(dir));
    let levels = results["checkers"][0]["levels"]["levels"].as_array();
    let levels = levels.unwrap_or_else(|| panic!("{results}\n{}", ran.err));
    let out = levels.iter().filter(|level| level["status"] == "ruled-out");
    (ran.code, out.map(|level| level["name"].as_str().unwrap().to_owned()).collect())
}

#[test]
#[ignore = "nightly"]
fn each_level_of_postgres_is_recognized() {
    if !postgres() {
        return;
    }
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    for (isolation, workload, promised, stronger) in [
        ("read committed", "txn-list-append", "read-committed", "snapshot-isolation"),
        ("read committed", "phantom", "read-committed", "snapshot-isolation"),
        ("repeatable read", "write-skew", "snapshot-isolation", "serializable"),
        ("serializable", "write-skew", "serializable", ""),
    ] {
        let set = format!("client.isolation={isolation:?}");
        let promised = format!("params.consistency={promised}");
        let more = ["--workload", workload, "--time", "2s", "--set", &set, "--set", &promised];
        let (code, out) = ruled_out(dir.path(), "postgres-txn", &more);
        assert_eq!(code, Some(0), "{isolation}: {out:?}");
        assert!(
            stronger.is_empty() || out.iter().any(|level| level == stronger),
            "{isolation}: {out:?}"
        );
    }
}

#[test]
#[ignore = "nightly"]
fn transactions_of_etcd_are_strictly_serializable() {
    require!(installed("etcd"), "etcd: ci/external/install etcd");
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), &["run", "etcd-txn", "--seed", "1", "--time", "5s"]).exits(0);
}
