//! The systems that have a script `install` beside their tests. `ci/nightly systems` runs them.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use super::works;
use crate::harness::{DANSO, project, shell};

/// What precedes the commands that install a missing system.
pub(super) const INSTALL: &str = "; to install, run: ";

macro_rules! systems {
    ($($test:ident = $system:literal,)*) => {
        pub(super) const SYSTEMS: &[&str] = &[$($system),*];
        $(
            #[test]
            #[ignore = "nightly"]
            fn $test() {
                works($system, &[]);
            }
        )*
    };
}

systems! {
    activemq = "activemq",
    bitcoin = "bitcoin",
    bittorrent = "bittorrent",
    cassandra = "cassandra",
    consul = "consul",
    couchdb = "couchdb",
    ethereum = "ethereum",
    hbase = "hbase",
    hdfs = "hdfs",
    ipfs = "ipfs",
    kafka = "kafka",
    minio = "minio",
    mongodb = "mongodb",
    patroni = "patroni",
    seaweedfs = "seaweedfs",
    spark = "spark",
    temporal = "temporal",
    valkey_cluster = "valkey-cluster",
}

/// Runs danso in `dir`, on a machine on which nothing is installed.
fn without_systems(dir: &Path, arguments: &str) -> crate::harness::Ran {
    shell(dir, &format!("env -i PATH=$PWD DANSO_EXTERNAL=$PWD TMPDIR=$PWD {DANSO} {arguments}"))
}

#[test]
fn every_system_with_a_script_is_run_at_night() {
    let pattern = project().join("targets/external/*/install");
    let scripts = glob::glob(pattern.to_str().unwrap()).unwrap().map(Result::unwrap);
    let systems = scripts.map(|path| path.parent().unwrap().file_name().unwrap().to_owned());
    assert_eq!(systems.collect::<Vec<_>>(), SYSTEMS);
}

#[test]
fn a_missing_system_is_reported_with_a_script_that_needs_no_checkout() {
    for system in SYSTEMS {
        let dir = tempfile::tempdir().unwrap();
        let test = if *system == "temporal" { "temporal-saga" } else { system };
        without_systems(dir.path(), &format!("new target mine --from {test}")).exits(0);
        for command in [format!("run {test}"), format!("hunt {test}"), "run mine.toml".to_owned()] {
            let said = without_systems(dir.path(), &command);
            said.exits(254).says("is not installed").says(INSTALL);
            let commands = said.err.split(INSTALL).nth(1).unwrap().lines().next().unwrap();
            let script = Path::new(commands.split(' ').next().unwrap());
            assert!(script.starts_with(dir.path()), "{commands}");
            assert!(script.ends_with(format!("{system}/install")), "{commands}");
            assert_ne!(script.metadata().unwrap().permissions().mode() & 0o100, 0);
            assert!(script.with_file_name("../common/packages.sh").is_file(), "{commands}");
        }
        assert!(!dir.path().join("danso-runs").exists(), "nothing has started");
    }
}
