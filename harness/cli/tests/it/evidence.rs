//! A fault takes effect only if it reaches its subject: the data of a node, the clock of its server,
//! the leader. `containers.rs` has the cases with images.

use std::path::Path;

use danso_testing::require;
use tempfile::TempDir;

use crate::harness::{Ran, latest, results, shell, turn};

const STORE: &str = "python3 {dir}/store.py {ip} {port}";
const POWER_FAILURE: &str =
    "kind = 'power-failure'\nargs = { nodes = 'n1', at = '1s', for = '100ms' }";

fn folder() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("store.py"), include_str!("evidence/store.py")).unwrap();
    std::fs::write(dir.path().join("refuse.py"), include_str!("evidence/refuse.py")).unwrap();
    dir
}

/// Writes a test of one node that runs `script`, with more keys of `[target]` and one fault.
fn write_test(dir: &Path, script: &str, target: &str, fault: &str) {
    let test = format!(
        r#"
        workload = "register"
        params = {{ keys = 1, ops-per-key = 0, mix = {{ read = 1, write = 1 }} }}
        load = {{ processes = 2, rate = 60, time = "2s", timeout = "3s" }}
        [client]
        kind = "http"
        role = "store"
        ops.read = {{ send = "GET /{{key}}", ok = {{ 200 = "json" }} }}
        ops.write = {{ send = "PUT /{{key}} {{value}}", ok = {{ 200 = "nil" }} }}
        [target]
        kind = "process"
        command = ["/bin/sh", "-c", "{script}"]
        ready = "tcp {{addr}}"
        [[target.role]]
        name = "store"
        nodes = 1
        {target}
        [[fault]]
        {fault}
        "#
    );
    std::fs::write(dir.join("test.toml"), test).unwrap();
}

fn run(dir: &Path) -> Ran {
    shell(dir, "$DANSO run test.toml --seed 1")
}

/// Whether this machine can inject the fault of the test.
fn is_possible(dir: &Path) -> bool {
    shell(dir, "$DANSO plan test.toml").code == Some(0)
}

fn effect(dir: &Path) -> String {
    results(&latest(dir))["faults"][0]["effect"].as_str().unwrap().to_owned()
}

#[test]
fn a_clock_fault_must_reach_the_child_of_a_script() {
    let (_turn, dir) = (turn(), folder());
    let fault = "kind = 'clock'\nargs = { mode = 'bump', by = '-60s', at = '800ms', for = '1s' }";
    // `env` tries each folder, so that some calls fail.
    write_test(dir.path(), &format!("env PATH=/none:$PATH {STORE}; exit"), "", fault);
    let on = |machine| {
        shell(dir.path(), &format!("python3 refuse.py {machine} $DANSO run test.toml --seed 1"))
    };
    on("5.15").exits(1);
    on("wsl").exits(2).says("it has the machine's clocks").says("reach only the first program");
}

#[test]
fn doctor_names_what_a_refused_call_prevents() {
    let dir = folder();
    let usual = shell(dir.path(), "$DANSO doctor").out;
    for (refused, feature, fix) in [
        ("wsl", "programs that it starts", "mirrored networking"),
        ("pidfd_getfd", "send points", "--cap-add SYS_PTRACE"),
        ("pivot_root", "mounts of an image", "seccomp=unconfined"),
    ] {
        let works = usual.contains(&format!("yes  {feature}")) && nix::unistd::geteuid().is_root();
        require!(works, "root: run the tests with sudo");
        let doctor = shell(dir.path(), &format!("python3 refuse.py {refused} $DANSO doctor"));
        doctor.exits(0).says(&format!("no   {feature}")).says(fix);
    }
}

#[test]
fn a_power_failure_must_reach_the_data() {
    let (_turn, dir) = (turn(), folder());
    let second = "[[target.role]]\nname = 'idle'\nnodes = 1";
    let private = format!("/tmp/log{}", dir.path().file_name().unwrap().display());
    for (log, target, file) in [
        (&*private, second, &*private),
        ("{dir}/open 3>>{dir}/open", "", "/open"),
        ("{data}/../../shared 3>>{data}/../../shared", "", "/shared"),
    ] {
        write_test(dir.path(), &format!("exec {STORE} {log}"), target, POWER_FAILURE);
        require!(is_possible(dir.path()), "FUSE: load the kernel module `fuse`");
        run(dir.path()).exits(2).says(&format!("{file}, but nothing to its disk"));
    }
}

#[test]
fn a_failover_test_without_a_failover_is_unknown() {
    let (_turn, dir) = (turn(), folder());
    let fault =
        "kind = 'pause'\nargs = { nodes = 'primaries', at = '1s', for = '100ms', failover = true }";
    write_test(dir.path(), STORE, "primary = 'run true'", fault);
    run(dir.path()).exits(2).says("no other node became the leader");
}

#[test]
fn stop_waits_for_the_grace_period_of_the_node() {
    let (_turn, dir) = (turn(), folder());
    // Only the first stop is slow, and takes longer than the default of 5 s.
    let script = format!("trap 'mkdir once && sleep 5.5; exit 7' TERM; {STORE} log & wait");
    let fault = "kind = 'stop'\nargs = { at = '1s', for = '100ms' }";
    write_test(dir.path(), &script, "stop = { grace = '1m' }", fault);
    run(dir.path()).exits(0);
    assert!(effect(dir.path()).ends_with(" 7"), "{}", effect(dir.path()));
    let fault = &results(&latest(dir.path()))["faults"][0];
    let lasted = fault["stop_ns"].as_u64().unwrap() - fault["start_ns"].as_u64().unwrap();
    assert!(lasted >= 5_500_000_000, "the fault includes the shutdown: {fault}");
    shell(dir.path(), "$DANSO run test.toml --set fault.0.args.grace=200ms")
        .exits(0)
        .says("after its grace period of 200ms");
}

#[test]
fn a_limit_that_is_not_reached_is_only_applied() {
    let (_turn, dir) = (turn(), folder());
    let fault = "kind = 'limit-file-size'\nargs = { at = '1s', for = '100ms' }";
    write_test(dir.path(), STORE, "", fault);
    run(dir.path()).exits(0).says("all faults were applied, not observed");
}

#[test]
fn data_in_a_closed_file_of_the_machine_is_out_of_reach() {
    let (_turn, dir) = (turn(), folder());
    write_test(dir.path(), &format!("exec {STORE} {{dir}}/closed"), "", POWER_FAILURE);
    let may_watch = "python3 -c 'import ctypes; assert ctypes.CDLL(None).fanotify_init(0, 0) >= 0'";
    require!(
        shell(dir.path(), may_watch).code == Some(0) && is_possible(dir.path()),
        "root, FUSE and fanotify"
    );
    run(dir.path()).exits(2).says("/closed, but nothing to its disk");
}

#[test]
fn no_other_fault_adds_a_node_that_is_being_replaced() {
    let (_turn, dir) = (turn(), folder());
    let faults = ["replace", "leave"].map(|mode| {
        format!("kind = 'membership'\nargs = {{ mode = '{mode}', at = '500ms', for = '1s' }}")
    });
    let hooks =
        "[target.hooks]\nleave = 'echo leave >>{dir}/calls'\njoin = 'echo join >>{dir}/calls'";
    // The registers are outside of the data folder, which the replacement empties.
    let store = format!("{STORE} {{dir}}/log");
    write_test(dir.path(), &store, hooks, &faults.join("\n[[fault]]\n"));
    run(dir.path()).exits(0);
    let calls = std::fs::read_to_string(dir.path().join("calls")).unwrap();
    assert_eq!(calls, "leave\njoin\nleave\njoin\n");
}
