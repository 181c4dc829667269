//! Programs whose verdict depends on whether a fault is like that of a real host.

use danso_testing::require;

use crate::harness::{Ran, conclusive, project, shell, turn};

/// Runs a test of the folder `real_hosts`; with a `machine`, as `evidence/refuse.py` imitates it.
fn run_on(machine: Option<&str>, test: &str) -> Ran {
    let (dir, tests) = (tempfile::tempdir().unwrap(), project().join("harness/cli/tests/it"));
    let refuse =
        machine.map(|it| format!("python3 \"$T/evidence/refuse.py\" {it}")).unwrap_or_default();
    let script = format!(
        "T='{}'; cp \"$T\"/real_hosts/*.* .; {refuse} $DANSO run {test} --seed 1",
        tests.display()
    );
    shell(dir.path(), &script)
}

fn run(test: &str) -> Ran {
    conclusive(|| run_on(None, test))
}

#[test]
fn a_sleep_keeps_its_length_after_a_drift_or_the_run_warns() {
    let _turn = turn();
    let test = "lease.toml --set target.env.WAIT=event";
    let ran = run(test);
    if !ran.lacks_fault() {
        ran.exits(0);
        conclusive(|| run_on(Some("5.15"), test)).exits(0);
        run_on(Some("wsl"), test).says("timed waits of n1 may have ended too early");
    }
}

fn a_subscriber_needs_keepalives(network: &str) {
    require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
    let _turn = turn();
    let test = format!("feed.toml --network {network}");
    let ran = run(&test);
    if !ran.lacks_fault() {
        ran.exits(1).says("mirror/n2 still had a half-open connection with source/n1, port 9000");
        run(&format!("{test} --set target.env.MODE=keepalive")).exits(0);
    }
}

#[test]
fn a_power_failure_sends_no_fin_through_the_switch() {
    a_subscriber_needs_keepalives("switch");
}

#[test]
fn a_power_failure_sends_no_fin_through_the_packet_filter() {
    a_subscriber_needs_keepalives("nft");
}

#[test]
fn a_power_failure_sends_no_fin_through_a_proxy() {
    a_subscriber_needs_keepalives("proxy");
}

#[test]
fn a_test_can_exclude_half_open_connections() {
    let _turn = turn();
    let ran = run("feed.toml --set 'hunt.exclude=[\"half-open\"]'");
    if !ran.lacks_fault() {
        ran.exits(0);
    }
}

#[test]
fn traffic_that_bypasses_the_proxies_makes_a_run_unknown() {
    let _turn = turn();
    let test = "copies.toml --network proxy";
    let delayed = format!(
        "{test} --set 'fault=[{{kind=\"delay\", args={{by=\"1ms\", at=\"500ms\", for=\"2s\"}}}}]'"
    );
    for machine in [None, Some("wsl")] {
        run_on(machine, test).exits(2).says("connected to n").says("--network switch");
        conclusive(|| run_on(machine, &format!("{delayed} --set target.env.VIA=tcp"))).exits(0);
    }
    run_on(None, &format!("{delayed} --set target.env.VIA=udp"))
        .exits(2)
        .says("n1 has a UDP socket");
    run(&format!("{test} --faults none")).exits(0);
}

#[test]
fn a_power_failure_needs_the_proxies_too() {
    let _turn = turn();
    let ran = run_on(None, "copies.toml --network proxy --faults power-failure --json");
    if !ran.lacks_fault() {
        ran.says("bypasses the proxies");
    }
}

#[test]
fn the_journal_keeps_a_truncation_but_not_the_data_of_an_unsynced_rename() {
    let _turn = turn();
    let ran = run("trim.toml");
    if !ran.lacks_fault() {
        ran.exits(0);
        run("trim.toml --set target.env.STYLE=replace").exits(1).says("ext4's defaults prevent it");
    }
}

#[test]
fn the_template_of_a_target_survives_a_close_after_each_reply() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    shell(dir.path(), "$DANSO new target mykv").exits(0);
    let test = "extends = 'mykv.toml'\nload.time = '4s'\n[[fault]]\nkind = 'close-after-reply'\n\
                args = { every = '200ms', for = '10ms', point = 'peer -> peer GET /#' }";
    std::fs::write(dir.path().join("close.toml"), test).unwrap();
    let ran = conclusive(|| shell(dir.path(), "$DANSO run close.toml --seed 1"));
    if !ran.lacks_fault() {
        ran.exits(0);
    }
}
