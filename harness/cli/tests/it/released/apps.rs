//! The projects that `danso new` of 1d9f9a9b wrote, in Rust, Go and TypeScript. Users copy their
//! adapters, so those must work with every later binary.

use std::path::Path;

use danso::Test;
use danso::vocab::Verdict;
use danso_testing::{require, retry};

use super::later::{assert_keeps_verdict, copy};
use crate::harness::{finds_bug, has_programs, installed, shell, turn};

#[allow(deprecated, unreachable_pub, reason = "it is the library of a released project")]
#[path = "1d9f9a9b/apps/rust/sums.rs"]
#[rustfmt::skip]
mod sums;

const RELEASE: &str = "1d9f9a9b";

/// Runs the project's own `test` command, which also builds it. Then checks its stored runs with
/// its model, and finds its bug.
fn assert_project_works(project: &Path, test: &str) {
    // On a busy machine, a short fault may meet no request.
    let tested = retry(3, |_| match shell(project, test) {
        ran if ran.describe().contains("verdict     unknown") => Err(ran.describe()),
        ran => Ok(ran),
    });
    tested.exits(0);
    assert_keeps_verdict(project, "healthy");
    assert_keeps_verdict(project, "race");
    let with_bug = "$DANSO run seats.toml --time 3s --faults none --set target.env.BUG=race";
    finds_bug(3, |seed| shell(project, &format!("{with_bug} --seed {seed}"))).says("held");
}

#[test]
fn a_go_project_works() {
    let (_turn, dir) = (turn(), copy(RELEASE));
    if has_programs(&["go"]) {
        assert_project_works(&dir.path().join("apps/go"), "go test");
    }
}

#[test]
fn a_typescript_project_works() {
    let (_turn, dir) = (turn(), copy(RELEASE));
    let modules = installed("typescript", "node_modules");
    let modules = require!(modules, "TypeScript: ci/external/install linters");
    if has_programs(&["node", "npm"]) {
        let project = dir.path().join("apps/typescript");
        std::os::unix::fs::symlink(modules, project.join("node_modules")).unwrap();
        assert_project_works(&project, "npm test");
    }
}

#[test]
fn a_rust_project_works() {
    let (_turn, dir) = (turn(), copy(RELEASE));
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
