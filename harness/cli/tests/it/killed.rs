//! SIGKILL of the controller during a partition: nothing that danso created remains.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use danso_testing::wait::until_ok;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::harness::{alone, danso, latest, nightly, recorded, start};

/// Resources of the machine that a run might leave behind.
#[derive(Debug, PartialEq, Eq)]
struct Traces {
    processes: BTreeSet<String>,
    interfaces: BTreeSet<String>,
    mounts: BTreeSet<String>,
}

fn read(path: impl AsRef<Path>) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

/// Processes that carry the run folder in their arguments or working directory.
pub(crate) fn processes(marker: &str) -> Vec<PathBuf> {
    let ours = |path: &PathBuf| {
        // A zombie has neither: it only waits to be reaped by its parent.
        let cmdline = std::fs::read(path.join("cmdline")).unwrap_or_default();
        let cwd = std::fs::read_link(path.join("cwd")).unwrap_or_default();
        String::from_utf8_lossy(&cmdline).contains(marker) || cwd.starts_with(marker)
    };
    let pids = std::fs::read_dir("/proc").unwrap().flatten().map(|entry| entry.path());
    pids.filter(|path| path.join("ns").exists()).filter(ours).collect()
}

/// The network namespaces of these processes' threads.
fn namespaces(processes: &[PathBuf]) -> BTreeSet<PathBuf> {
    let threads = processes.iter().flat_map(|p| std::fs::read_dir(p.join("task")));
    let links = threads.flatten().flatten().map(|t| std::fs::read_link(t.path().join("ns/net")));
    links.flatten().collect()
}

/// The network namespaces of all processes.
fn all_namespaces() -> BTreeSet<PathBuf> {
    namespaces(&processes(""))
}

fn traces(marker: &str) -> Traces {
    let names = |p: PathBuf| format!("{} {}", p.display(), read(p.join("cmdline")));
    let interface = |l: &str| l.split_once(':').map(|(name, _)| name.trim().to_owned());
    Traces {
        processes: processes(marker).into_iter().map(names).collect(),
        interfaces: read("/proc/net/dev").lines().filter_map(interface).collect(),
        mounts: read("/proc/self/mounts").lines().map(str::to_owned).collect(),
    }
}

#[test]
fn a_killed_controller_leaves_nothing() {
    let _turn = alone();
    let dir = tempfile::tempdir().unwrap();
    let test = r#"
        load = { time = "30s", rate = 200 }
        [target]
        kind = "raft-kv"
        [[fault]]
        kind = "partition"
        args = { shape = "one", at = ["100ms"], for = "25s" }
    "#;
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    let marker = dir.path().display().to_string();
    let rounds = if nightly() { 20 } else { 3 };
    let before = traces(&marker);
    for round in 0..rounds {
        let mut child = start(dir.path(), &["run", "t.toml"]);
        // During the partition, and later in each round.
        const LINES: usize = 20;
        recorded(dir.path(), |history| {
            let after = history.split_once("\"partition\"").unwrap_or_default().1;
            after.matches('\n').count() >= LINES + 3 * round
        });
        let own = std::fs::read_link("/proc/self/ns/net").unwrap();
        let mut made = namespaces(&processes(&marker));
        made.remove(&own);
        assert!(processes(&marker).len() >= 4, "the controller and three nodes");
        kill(Pid::from_raw(child.id() as i32), Signal::SIGKILL).unwrap();
        child.wait().unwrap();
        until_ok(|| match (traces(&marker), &all_namespaces() & &made) {
            (now, left) if now == before && left.is_empty() => Ok(()),
            (now, left) => Err(format!("round {round}: {left:?} and {now:?}, not {before:?}")),
        });
        let said = danso(dir.path(), &["check", "danso-runs/latest"]);
        said.exits(2).says("the controller died");
        let run = latest(dir.path());
        let lines = read(run.join("history.jsonl"));
        let complete = lines.matches('\n').count();
        assert!(complete >= LINES, "round {round}: {complete} lines");
        std::fs::remove_file(dir.path().join("danso-runs/latest")).unwrap();
    }
    println!("{rounds} controllers killed, nothing left");
}
