//! One application over many nights: findings, their tests, and known bugs.

use std::path::Path;

use danso_testing::retry;
use serde_json::Value;

use super::stored;
use crate::harness::{project, shell, turn};

/// A folder with the example, if this user can inject faults at calls.
fn shop() -> Option<tempfile::TempDir> {
    let dir = tempfile::tempdir().unwrap();
    let copy =
        format!("cp '{}'/docs/examples/nights/*.* .; $DANSO plan known.toml", project().display());
    (!shell(dir.path(), &copy).lacks_fault()).then_some(dir)
}

fn change(dir: &Path, routes: &str, bugs: &str) {
    shell(
        dir,
        &format!(
            r#"sed -i 's/ROUTES.*AMOUNT/ROUTES = "{routes}", BUGS = "{bugs}", AMOUNT/' shop.toml"#
        ),
    )
    .exits(0);
}

/// The routes of the findings of the last hunt. The heading, the diagram and the test of each agree.
fn found(dir: &Path) -> Vec<String> {
    let route = |found: &Value| {
        let route = found["cause"]
            .as_str()
            .and_then(|it| it.rsplit_once(' '))
            .unwrap_or_else(|| panic!("{found:#}"))
            .1;
        let text = std::fs::read_to_string(dir.join(found["test"].as_str().unwrap())).unwrap();
        assert!(
            text.contains("\nextends = \"shop.toml\"\n")
                && !text.contains("[target]")
                && !text.contains("[[check]]"),
            "{text}"
        );
        let mut lines =
            text.lines().take(1).chain(text.lines().filter(|it| it.contains("point = ")));
        assert!(lines.all(|line| line.contains(route)), "{text}");
        assert!(
            ["reason", "diagram"].iter().all(|it| found[it].to_string().contains(route)),
            "{found:#}"
        );
        route.to_owned()
    };
    stored(dir)["found"].as_array().unwrap().iter().map(route).collect()
}

#[test]
#[ignore = "nightly"]
fn five_nights_have_the_right_exit_codes() {
    let (_turn, Some(dir)) = (turn(), shop()) else { return };
    let dir = dir.path();
    let hunt = |budget: &str| {
        shell(
            dir,
            &format!(
                "$DANSO hunt shop.toml --known . --corpus corpus --until-found --jobs 1 --shrink 1ms --seed 1 --budget {budget}"
            ),
        )
    };
    // On a busy machine, a short budget may not suffice for a run with each fault.
    let conclusive_hunt = |seconds: u32| {
        retry(3, |attempt| match hunt(&format!("{}s", seconds * attempt)) {
            ran if ran.code == Some(2) => Err(ran.describe()),
            ran => Ok(ran),
        })
    };
    let suite = || shell(dir, "$DANSO suite . --filter check-violated");
    let expect = |verdict: &str| {
        shell(dir, &format!(r#"sed -i 's/^verdict.*/verdict = "{verdict}"/' shop-check-*.toml"#))
            .exits(0);
    };
    std::fs::remove_file(dir.join("known.toml")).unwrap();

    // A bug is found.
    hunt("3m").exits(1);
    assert_eq!(found(dir), ["/charges"]);
    suite().exits(1);

    // It is tolerated.
    expect("invalid");
    suite().exits(0);
    conclusive_hunt(25).exits(0).says("no new anomaly");
    assert!(stored(dir)["known"][0]["times"].as_u64() > Some(0));

    // A second one has the same symptom.
    change(dir, "charges points", "charges points");
    hunt("3m").exits(1);
    assert_eq!(found(dir), ["/points"]);
    expect("invalid");

    // A route is renamed.
    change(dir, "charge points", "charge points");
    suite().exits(2).says("the closest name is `shop -> bank POST /charge`");
    hunt("3m").exits(1).says("no longer reproduced");
    assert_eq!(found(dir), ["/charge"]);
    std::fs::remove_file(dir.join("shop-check-violated.toml")).unwrap();

    // Both are fixed.
    change(dir, "charge points", "");
    conclusive_hunt(15).exits(0).says("no longer reproduced");
    suite().exits(1).says("if the bug is fixed");
    expect("valid");
    suite().exits(0).says("2 passed");
}

#[test]
fn the_test_of_a_known_bug_fails_for_another_check() {
    let (_turn, Some(dir)) = (turn(), shop()) else { return };
    let run = |script: &str| shell(dir.path(), script);
    run(r#"sed -i 's/AMOUNT = "1"/AMOUNT = "-1"/' shop.toml; $DANSO suite . --filter known"#)
        .exits(1)
        .says("does not list `check-violated: no amount is negative`");
    run("$DANSO hunt shop.toml --known known.toml --until-found --shrink 0s")
        .exits(1)
        .says("no amount is negative");
    run("sed -i 's/^finding.*/anomaly = \"check-violated\"/' known.toml; $DANSO suite . --filter known").exits(0);
    run("$DANSO hunt shop.toml --known known.toml").exits(254).says("does not name its anomaly");
}

#[test]
fn only_a_test_file_must_reach_its_points() {
    let (_turn, Some(dir)) = (turn(), shop()) else { return };
    change(dir.path(), "charge", "");
    let kill = r#"printf '[[fault]]\nkind = "kill"\nargs = { at = ["1s"], for = "10ms" }\n' >> known.toml"#;
    shell(dir.path(), &format!("{kill}; $DANSO run known.toml"))
        .exits(2)
        .says("hunt again and delete it");
    let stored = "sed -i '/names_points/s/true/false/' danso-runs/latest/plan.json; $DANSO check danso-runs/latest";
    shell(dir.path(), stored).exits(0);
}

#[test]
#[ignore = "nightly"]
fn two_bugs_behind_one_check_get_one_test_each() {
    let (_turn, Some(dir)) = (turn(), shop()) else { return };
    std::fs::remove_file(dir.path().join("known.toml")).unwrap();
    change(dir.path(), "charges points", "charges points");
    for _ in 0..2 {
        shell(dir.path(), "$DANSO hunt shop.toml --budget 150s --shrink 1ms").exits(1);
        let mut routes = found(dir.path());
        routes.sort();
        assert_eq!(routes, ["/charges", "/points"]);
        assert_eq!(shell(dir.path(), "ls shop-*.toml").out.lines().count(), 2);
    }
}

#[test]
fn the_test_of_a_known_crash_fails_for_another_message() {
    let (_turn, Some(dir)) = (turn(), shop()) else { return };
    let test = "extends = 'shop.toml'\nfaults = 'none'\ncheck = [{ run = 'true' }]\n[expect]\nverdict = 'invalid'\ndeadline = '1s'\nfinding = ['no-recovery', 'node-crashed: fatal: page # is lost']";
    std::fs::write(dir.path().join("known.toml"), test).unwrap();
    let crash = r#"sed -i 's/^    for attempt/    print("fatal: page 7 is lost", file=sys.stderr); os._exit(1)\n&/' shop.py"#;
    shell(dir.path(), &format!("{crash}; $DANSO suite . --filter known")).exits(0);
    // As if two threads had printed it at once.
    shell(dir.path(), r#"sed -i 's/is lost"/& * 2/' shop.py; $DANSO suite . --filter known"#)
        .exits(0);
    shell(dir.path(), "sed -i 's/is lost/is torn/' shop.py; $DANSO suite . --filter known")
        .exits(1)
        .says("does not list `node-crashed: fatal: page # is torn`");
}
