//! Points in whole runs: with clocks and disks, without root, and where they are unavailable.

use std::path::Path;

use danso_testing::require;

use super::compile;
use crate::harness::{Ran, danso, latest, project, recorded, shell, start, turn};
use crate::killed::processes;
use crate::privileges::unprivileged;

/// Writes `t.toml`: the correct example store with these faults. It prints the time of each start.
fn store(dir: &Path, faults: &[(&str, &str)]) {
    for file in ["store.py", "store.toml"] {
        std::fs::copy(project().join("docs/examples/crash").join(file), dir.join(file)).unwrap();
    }
    let mut test = "extends = 'store.toml'\nload = { time = '120s' }\n[target]\nready-timeout = '2m'\ncommand = \
        ['sh', '-c', 'date +%s; exec python3 {dir}/store.py {addr} {data} --fixed']\n"
        .to_owned();
    for (kind, args) in faults {
        test += &format!("[[fault]]\nkind = '{kind}'\nargs = {{ {args} }}\n");
    }
    std::fs::write(dir.join("t.toml"), test).unwrap();
}

/// Ends the store at a point while its clock is 10,000 hours ahead.
fn ends_with_a_wrong_clock(dir: &Path, kind: &str, run: impl Fn(&str) -> Option<Ran>) {
    let clock = "mode = 'bump', by = '10000h', at = '0s', for = '110s', label = 'clock'";
    let end = "point = 'rename snapshot.new', after = 'clock', when = 'injected', for = '100ms', \
               ends-load = true";
    store(dir, &[("clock", clock), (kind, end)]);
    let Some(ran) = run("run t.toml --points") else { return };
    ran.exits(0).says("n1     fsync snapshot.new\n").says("before `rename snapshot.new`");
    let printed = std::fs::read_to_string(latest(dir).join("nodes/n1/stdout.log")).unwrap();
    let starts: Vec<u64> = printed.lines().filter_map(|line| line.parse().ok()).collect();
    assert!(matches!(starts[..], [first, second] if second - first >= 36_000_000), "{printed}");
}

#[test]
fn points_work_together_with_clocks_and_power_failures() {
    require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let run = |args: &str| Some(shell(dir.path(), &format!("\"$DANSO\" {args}")));
    ends_with_a_wrong_clock(dir.path(), "power-failure", run);
}

#[test]
fn points_work_without_root() {
    require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
    let _turn = turn();
    let dir = tempfile::Builder::new().prefix("danso-rootless").tempdir_in("/tmp").unwrap();
    ends_with_a_wrong_clock(dir.path(), "kill", |args| unprivileged(dir.path(), args));
}

#[test]
fn a_held_call_ends_with_a_killed_controller() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    store(dir.path(), &[("stall", "point = 'rename snapshot.new', for = '100s'")]);
    let mut controller = start(dir.path(), &["run", "t.toml"]);
    recorded(dir.path(), |history| history.contains("rename snapshot.new"));
    let marker = dir.path().to_str().unwrap();
    assert!(processes(marker).len() > 1);
    controller.kill().unwrap();
    controller.wait().unwrap();
    crate::suite::nothing_runs(marker);
    assert!(latest(dir.path()).join("nodes/n1/data/snapshot.new").exists());
}

#[test]
fn under_another_listener_points_are_unavailable() {
    let dir = tempfile::tempdir().unwrap();
    let Some(listener) = compile(&["cc"], "listener.c", dir.path()) else { return };
    let under = |args: &str| shell(dir.path(), &format!("{listener} \"$DANSO\" {args}"));
    let why = "seccomp notifications are not available";
    danso(dir.path(), &["doctor"]).says("\nyes  seccomp notifications");
    under("doctor").exits(0).says("\nno   seccomp notifications").says("run danso outside it");
    store(dir.path(), &[("kill", "point = 'fsync log'")]);
    under("run t.toml").exits(254).says(why);
    under("run store.toml --points").exits(254).says(why);
}

#[test]
#[ignore = "nightly"]
fn a_hunt_continues_without_points() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let Some(listener) = compile(&["cc"], "listener.c", dir.path()) else { return };
    store(dir.path(), &[]);
    let hunt =
        shell(dir.path(), &format!("{listener} \"$DANSO\" hunt t.toml --time 3s --budget 20s"));
    hunt.exits(0).says("seccomp notifications are not available");
}
