//! The example on Django: a login, pages, and objects that the server creates.

use danso_testing::require;

use crate::harness::{alone, project, shell};

#[test]
#[ignore = "nightly"]
fn the_tracker_is_valid_unless_it_lacks_locks_or_durable_commits() {
    let (dir, project) = (tempfile::tempdir().unwrap(), project().display().to_string());
    let env = format!("'{project}/targets/external/common/env' django");
    let found = shell(dir.path(), &format!("chmod 755 . && {env} python3 -c 'import django'"));
    require!(found.code == Some(0), "Django: ci/external/install postgres django");
    let _turn = alone();
    let run = |words: &str| {
        let folder = format!("'{project}/docs/examples/django'");
        shell(dir.path(), &format!("{env} \"$DANSO\" run {folder}/{words} --seed 1"))
    };
    run("issues.toml").exits(0);
    run("issues.toml --set target.env.BUG=unlocked --faults none").exits(1);
    run("data-loss.toml").exits(1);
    run("data-loss.toml --set 'target.role.0.args=[]'").exits(0);
}
