//! The projects that `danso new` of 006362dd wrote, in every language. Users copy their adapters,
//! so those must work with every later binary.

use std::path::Path;

use danso::prelude::*;
use danso_testing::{require, retry};

use super::run_folders::assert_is_judged_anew;
use super::{BASELINE, copy};
use crate::harness::{finds_bug, has_programs, installed, shell, turn};

#[allow(unreachable_pub, reason = "it is the library of a released project")]
#[path = "006362dd/apps/rust/sums.rs"]
#[rustfmt::skip]
mod sums;

/// Checks the stored runs of a project with its model, which must have been built.
fn assert_runs_keep_verdicts(release: &str, project: &Path) {
    for name in ["healthy", "race"] {
        assert_is_judged_anew(release, project, name);
    }
}

/// Runs the project's own `test` command, which also builds it. Then finds its bug.
fn assert_project_works(project: &Path, test: &str) {
    // On a busy machine, a short fault may meet no request.
    let tested = retry(3, |_| match shell(project, test) {
        ran if ran.describe().contains("verdict     unknown") => Err(ran.describe()),
        ran => Ok(ran),
    });
    tested.exits(0);
    let with_bug = "$DANSO run seats.toml --time 3s --faults none --set target.env.BUG=race";
    finds_bug(3, |seed| shell(project, &format!("{with_bug} --seed {seed}"))).says("held");
}

/// Gives a TypeScript project its compiler. Records a skip if this machine has none.
fn link_node_modules(project: &Path) -> bool {
    let modules = installed("typescript", "node_modules");
    let modules = require!(modules, "TypeScript: ci/external/install linters");
    std::os::unix::fs::symlink(modules, project.join("node_modules")).unwrap();
    has_programs(&["node", "npm"])
}

#[test]
fn a_python_project_works() {
    let (_turn, dir) = (turn(), copy(BASELINE));
    let project = dir.path().join("apps/python");
    assert_project_works(&project, "$DANSO run seats.toml --time 5s");
    assert_runs_keep_verdicts(BASELINE, &project);
}

#[test]
fn a_go_project_works() {
    let (_turn, dir) = (turn(), copy(BASELINE));
    if has_programs(&["go"]) {
        assert_project_works(&dir.path().join("apps/go"), "go test");
    }
}

#[test]
fn a_typescript_project_works() {
    let (_turn, dir) = (turn(), copy(BASELINE));
    let project = dir.path().join("apps/typescript");
    if link_node_modules(&project) {
        assert_project_works(&project, "npm test");
    }
}

#[test]
#[ignore = "nightly"]
fn a_java_project_works() {
    let (_turn, dir) = (turn(), copy(BASELINE));
    let repository = installed("java", "repository");
    let repository = require!(repository, "Jackson and JUnit: ci/external/install linters");
    if has_programs(&["javac", "mvn"]) {
        let test = format!("mvn --batch-mode --offline '-Dmaven.repo.local={repository}' test");
        assert_project_works(&dir.path().join("apps/java"), &test);
    }
}

#[test]
fn a_rust_project_works() {
    let (_turn, dir) = (turn(), copy(BASELINE));
    let file = dir.path().join("apps/rust/tests/sums.toml");
    let run = |kind| {
        // One short fault and a low rate: many additions without an outcome make the search slow.
        let fault = format!("[{{kind='{kind}', args={{nodes='n1', at=['2s'], for='300ms'}}}}]");
        retry(3, |seed| {
            let test = Test::new(file.as_path(), &sums::SUMS).processes(1).rate(10);
            let test = test.set("faults", "'none'").set("fault", &fault).seed(seed.into());
            let report = test.network("proxy").out(dir.path().join("out")).run().unwrap();
            if report.verdict() == Verdict::Unknown {
                return Err(report.reason().to_owned());
            }
            Ok(report)
        })
    };
    run("pause").assert_valid();
    // The server keeps its sum in memory.
    assert_eq!(run("kill").verdict(), Verdict::Invalid);
}

/// The runs are stored data, and only the models of their projects can check them.
#[test]
fn runs_of_the_projects_of_1d9f9a9b_are_checked() {
    let release = "1d9f9a9b";
    let dir = copy(release);
    let [go, typescript] = ["apps/go", "apps/typescript"].map(|it| dir.path().join(it));
    if has_programs(&["go"]) {
        shell(&go, "go build -o app").exits(0);
        assert_runs_keep_verdicts(release, &go);
    }
    if link_node_modules(&typescript) {
        shell(&typescript, "node_modules/.bin/tsc").exits(0);
        assert_runs_keep_verdicts(release, &typescript);
    }
}
