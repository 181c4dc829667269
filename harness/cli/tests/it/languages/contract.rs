//! One service misbehaves in each way, and every kind of client gives the same verdict.

mod rust;

use std::path::Path;

use danso::vocab::Verdict;
use danso_testing::retry;

use super::{build_java, fixture, new_app};
use crate::harness::{danso, has_programs, project, shell, turn};

/// A misbehaviour of `contract/service.py`, an exit code, and a part of the output.
type Case = (&'static str, i32, &'static str);

const CASES: [Case; 8] = [
    ("none", 0, "valid"),
    ("redirect", 0, "valid"),
    ("error", 1, "no-recovery"),
    ("timeout", 1, "no-recovery"),
    ("reset", 1, "no-recovery"),
    ("lock", 1, "no-recovery"),
    ("pool", 2, "recovered only in part"),
    ("unreadable", 2, "bad-response"),
];

/// Those of a client that does not say what its errors mean.
const UNCLASSIFIED: [Case; 5] = [
    ("none", 0, "valid"),
    ("error", 2, "expect.refusals"),
    ("lock", 2, "expect.refusals"),
    ("pool", 2, "expect.refusals"),
    ("unreadable", 2, "expect.refusals"),
];

/// The runs mostly wait for their deadlines.
const RUNS_AT_ONCE: usize = 3;

fn passes(dir: &Path, client: &str, cases: &[Case]) {
    passes_with(dir, &format!("[client]\n{client}"), cases, |case, seed| {
        let (variable, seed) = (format!("target.env.CASE={case}"), seed.to_string());
        let words = ["run", "contract.toml", "--verbose", "--out", case, "--seed", &seed];
        let ran = danso(dir, &[&words[..], &["--set", &variable]].concat());
        (ran.code, ran.describe())
    });
}

/// `perform` runs a case with a seed, and returns the exit code and the output.
fn passes_with(
    dir: &Path,
    tables: &str,
    cases: &[Case],
    perform: impl Fn(&str, u64) -> (Option<i32>, String) + Sync,
) {
    shell(dir, &format!("cp '{}'/*.* .", fixture("contract"))).exits(0);
    std::fs::write(dir.join("contract.toml"), format!("extends = 'base.toml'\n{tables}")).unwrap();
    let run = |(case, code, text): Case| {
        // A busy machine can leave a run undecided, but must not turn it into another verdict.
        retry(3, |seed| {
            let (actual, output) = perform(case, seed.into());
            assert!([Some(code), Some(2)].contains(&actual), "{case}: {output}");
            let is_expected = actual == Some(code) && output.contains(text);
            if is_expected { Ok(()) } else { Err(format!("{case}: {output}")) }
        });
    };
    let _turn = turn();
    std::thread::scope(|scope| {
        for first in 0..RUNS_AT_ONCE {
            scope.spawn(move || {
                cases.iter().copied().skip(first).step_by(RUNS_AT_ONCE).for_each(run)
            });
        }
    });
}

const GO: &str = "kind = 'command'\ncommand = ['{dir}/app', 'client']";

#[test]
fn http() {
    let client = "kind = 'http'
        ops.hold = { send = 'POST /seats/{key}/hold/{value}', ok = { 200 = 'json' } }
        ops.cancel = { send = 'POST /seats/{key}/cancel/{value}', ok = { 200 = 'json' } }
        ops.look = { send = 'GET /seats/{key}', ok = { 200 = 'json' } }";
    passes(tempfile::tempdir().unwrap().path(), client, &CASES);
}

#[test]
fn python_class() {
    passes(
        tempfile::tempdir().unwrap().path(),
        "kind = 'python'\nfile = 'seats.py:Client'",
        &CASES,
    );
}

#[test]
fn go() {
    let Some(dir) = new_app("go") else { return };
    shell(dir.path(), "go build -o app").exits(0);
    passes(dir.path(), GO, &CASES);
}

#[test]
fn typescript_shared() {
    let Some(dir) = new_app("typescript") else { return };
    shell(dir.path(), "node_modules/.bin/tsc").exits(0);
    let client = "kind = 'command'\ncommand = ['node', '{dir}/dist/client.js']\nshared = true";
    passes(dir.path(), client, &CASES);
}

#[test]
fn java_shared() {
    let Some(dir) = new_app("java") else { return };
    build_java(dir.path());
    let command = "['java', '@{dir}/target/danso.args', 'seats.Client']";
    passes(dir.path(), &format!("kind = 'command'\ncommand = {command}\nshared = true"), &CASES);
}

#[test]
fn rust() {
    let dir = tempfile::tempdir().unwrap();
    passes_with(dir.path(), "", &CASES, |case, seed| {
        let test =
            danso::Test::from_file(dir.path().join("contract.toml")).client(rust::Seats::new);
        let test = test.set("target.env.CASE", case).seed(seed).out(dir.path().join(case));
        let report = test.run().unwrap();
        let code = match report.verdict() {
            Verdict::Valid => 0,
            Verdict::Invalid => 1,
            Verdict::Unknown => 2,
        };
        (Some(code), format!("{} {:?}: {}", report.verdict(), report.anomalies(), report.reason()))
    });
}

#[test]
fn a_released_adapter_gives_unknown() {
    if !has_programs(&["go"]) {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let released = project().join("harness/cli/tests/it/released/1d9f9a9b/apps/go");
    shell(dir.path(), &format!("cp -r '{}'/* .; go build -o app", released.display())).exits(0);
    passes(dir.path(), GO, &UNCLASSIFIED);
}
