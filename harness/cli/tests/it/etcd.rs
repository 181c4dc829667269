//! The bundled tests of etcd, with the version that is installed (`ci/external/install etcd`).

use danso_testing::require;

use crate::harness::{counted, danso, latest, turn};
use crate::systems::installed;

#[test]
fn watches_deliver_every_kind_of_change() {
    require!(installed("etcd"), "etcd: ci/external/install etcd");
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    // Without compactions, after which older versions omit deletions.
    let mix = "--param=mix={put=2,batch=2,delete=2,read=2,watch=1,poll=3}";
    let load = ["--nodes=1", "--faults=none", "--time=3s", "--rate=40", "--set=load.timeout=30s"];
    let ran =
        counted(dir.path(), 60, &[&["run", "etcd-watch", "--seed=1", mix], &load[..]].concat());
    ran.exits(0).says("in order, once and without gaps");
}

#[test]
#[ignore = "nightly"]
fn every_action_succeeds_and_the_leader_is_known() {
    require!(installed("etcd") && installed("etcdctl"), "etcd: ci/external/install etcd");
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let actions =
        ["compact", "defragment", "snapshot", "add-learner", "update-member", "move-leader"];
    let mut test = "extends = \"etcd-set\"\nload = { time = \"22s\", rate = 30 }\n".to_owned();
    test += "settings = { strict-reconfig-check = false }\n";
    for (i, name) in actions.iter().enumerate() {
        let args = format!("name = \"{name}\", at = [\"{}s\"]", 3 * i + 2);
        test += &format!("[[fault]]\nkind = \"action\"\nargs = {{ {args} }}\n");
    }
    std::fs::write(dir.path().join("actions.toml"), test).unwrap();
    danso(dir.path(), &["run", "actions.toml"]).exits(0).says("6 of 6 faults took effect");
    let history = std::fs::read_to_string(latest(dir.path()).join("history.jsonl")).unwrap();
    let is_leader = |line: &&str| line.contains(r#""f":"leader""#) && line.contains(r#"["n"#);
    assert!(history.lines().filter(is_leader).count() >= 2, "the leader did not change");
}
