//! Failures of the environment: one clear line, the right exit code, no data lost.

mod clients;
mod responses;
mod startup;
mod systems;
mod text;

use danso_testing::require;

use crate::harness::{shell, shell_in_own_network, turn};

#[test]
fn a_taken_port_is_named() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    // The wildcard address occupies the port on every loopback address.
    let script = r#"python3 -c 'import socket, subprocess, sys
with socket.create_server(("0.0.0.0", 7400)):
    sys.exit(subprocess.call(sys.argv[1:]))' "$DANSO" run raft-kv --network none --faults none --time 2s"#;
    let Some(said) = shell_in_own_network(dir.path(), script) else { return };
    said.exits(255).says("7400");
    assert_eq!(said.err.trim().lines().count(), 1, "{}", said.err);
}

#[test]
fn a_full_disk_ends_the_run_and_keeps_the_history() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    // Node data is on the full disk too, so a target without nodes tests only the recorder.
    let script = "
        mkdir small
        unshare --mount sh -ec '
            mount -t tmpfs -o size=3m tmpfs small
            set +e
            \"$DANSO\" run noop --time 600s --network none --out small; echo \"run $?\"
            rm -f small/noop/*/results.json small/noop/*/report.html
            \"$DANSO\" check small/noop/*; echo \"check $?\"
        '";
    let said = shell(dir.path(), script);
    require!(said.code == Some(0), "mount namespaces: {}", said.err);
    said.says("run 255").says("No space left on device").says("check 2");
    said.says("operations, checked in");
}
