//! As an ordinary user, with and without user namespaces.

use std::path::Path;

use danso_testing::{require, skip};

use crate::harness::{Ran, shell, turn};

#[test]
fn an_ordinary_user_gets_the_switch_where_user_namespaces_are_allowed() {
    let _turn = turn();
    require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
    let dir = tempfile::Builder::new().prefix("danso-nobody").tempdir_in("/tmp").unwrap();
    let run = "run raft-kv --time 9s --rate 100 --seed 4 \
        --faults partition,delay,loss,kill,stop,pause,clock \
        --set 'schedule.weights={clock=1}' --set schedule.lasts='[\"500ms\", \"700ms\"]' --set schedule.gap='[\"300ms\", \"400ms\"]'";
    let Some(said) = unprivileged(dir.path(), run) else { return };
    said.exits(0).says("network: switch").says("rootless");
    for kind in ["partition", "delay", "loss", "kill", "stop", "pause", "clock"] {
        said.says(&format!(" {kind} n"));
    }
}

#[test]
fn the_hunts_of_an_ordinary_user_have_the_faults_of_the_switch() {
    let _turn = turn();
    require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
    let dir = tempfile::Builder::new().prefix("danso-nobody").tempdir_in("/tmp").unwrap();
    // A guided hunt would find this bug in its first run, which has no faults.
    let hunt = "hunt queue --bug phantom --faults duplicate --guide random \
        --until-found --shrink 0s --time 2s --seed 1";
    let Some(said) = unprivileged(dir.path(), hunt) else { return };
    said.exits(1).says("unexpected-message");
    shell(dir.path(), r#"grep -rq --include plan.json '"duplicate"' danso-hunts"#).exits(0);
}

/// Runs danso in `dir` as an ordinary user who can create user namespaces.
pub(crate) fn unprivileged(dir: &Path, args: &str) -> Option<Ran> {
    let unprivileged = "setpriv --reuid 65534 --regid 65534 --clear-groups --no-new-privs";
    require!(
        shell(dir, &format!("{unprivileged} unshare --user --net true")).code == Some(0),
        "user namespaces for ordinary users"
    );
    // The binary may be in a folder that an ordinary user cannot access.
    let script =
        format!("cp \"$DANSO\" danso; chmod 755 danso; chmod 777 .\n{unprivileged} ./danso {args}");
    Some(shell(dir, &script))
}

/// Runs danso without any privileges and without user namespaces.
pub(crate) fn confined(args: &str) -> Option<Ran> {
    let dir = tempfile::tempdir().unwrap();
    let confine = "
        echo 0 > /proc/sys/user/max_user_namespaces
        exec setpriv --securebits=+noroot --bounding-set=-all --inh-caps=-all \"$@\"";
    let confined = |command: &str| {
        shell(
            dir.path(),
            &format!("unshare --user --map-root-user sh -ec '{confine}' sh {command}"),
        )
    };
    if confined("true").code != Some(0) || confined("unshare --user true").code == Some(0) {
        skip("a limit on the number of user namespaces");
        return None;
    }
    Some(confined(&format!("env DANSO_LOAD_OPS=100 \"$DANSO\" {args}")))
}

#[test]
fn without_user_namespaces_it_says_so_and_falls_back_to_the_proxy() {
    let _turn = turn();
    let run = "run raft-kv --time 6s --rate 100 --faults partition,kill --seed 3";
    if let Some(said) = confined(run) {
        said.exits(0).says("network: proxy").says("user.max_user_namespaces");
    }
}

#[test]
fn a_missing_privilege_is_named_with_its_fix() {
    if let Some(said) = confined("run raft-kv --network switch") {
        said.exits(254).says("user.max_user_namespaces");
        assert_eq!(said.err.trim().lines().count(), 1, "{}", said.err);
    }
}
