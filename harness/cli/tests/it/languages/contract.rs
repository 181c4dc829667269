//! One service misbehaves in each way, and every kind of client gives the same verdict.

mod rust;

use std::path::Path;

use danso_testing::retry;
use danso_vocab::Verdict;

use super::{build_java, fixture, new_app};
use crate::harness::{danso, is_seriously_doubted, results, shell, turn};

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

/// The runs mostly wait for their deadlines.
const RUNS_AT_ONCE: usize = 3;

fn passes(dir: &Path, client: &str, cases: &[Case]) {
    passes_with(dir, &format!("[client]\n{client}"), cases, |case, attempt| {
        let seed = attempt.to_string();
        let mut words = vec!["run", "contract.toml", "--verbose", "--out", case, "--seed", &seed];
        let settings = settings(case, attempt).map(|(key, value)| format!("--set={key}={value}"));
        words.extend(settings.iter().map(String::as_str));
        let ran = danso(dir, &words);
        (ran.code, ran.describe())
    });
}

/// Later attempts have a longer load. On a busy machine, a client that has just started may need seconds
/// for its first request, and the kill waits only so long for operations.
fn settings(case: &str, attempt: u64) -> [(&'static str, String); 3] {
    [
        ("target.env.CASE", case.to_owned()),
        ("load.time", format!("{}s", 5 * attempt * attempt)),
        ("fault.0.args.at", format!("{}ms", 1_500 * attempt * attempt)),
    ]
}

/// `perform` makes an attempt at a case, counted from 1, and returns the exit code and the output.
fn passes_with(
    dir: &Path,
    tables: &str,
    cases: &[Case],
    perform: impl Fn(&str, u64) -> (Option<i32>, String) + Sync,
) {
    shell(dir, &format!("cp '{}'/*.* .", fixture("contract"))).exits(0);
    std::fs::write(dir.join("contract.toml"), format!("extends = 'base.toml'\n{tables}")).unwrap();
    let run = |(case, code, text): Case| {
        retry(3, |attempt| {
            let (actual, output) = perform(case, attempt.into());
            if actual == Some(code) && output.contains(text) {
                return Ok(());
            }
            // On a busy machine a run can test too little, or miss the kill that each case needs.
            assert_eq!(actual, Some(2), "{case}: {output}");
            let run = dir.join(case).join("latest");
            let has_missed_kill = results(&run)["faults"][0]["bit"] == false;
            assert!(has_missed_kill || !is_seriously_doubted(&run), "{case}: {output}");
            Err(format!("{case}: {output}"))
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
    let command = "['java', '-XX:TieredStopAtLevel=1', '@{dir}/target/danso.args', 'seats.Client']";
    passes(dir.path(), &format!("kind = 'command'\ncommand = {command}\nshared = true"), &CASES);
}

#[test]
fn rust() {
    let dir = tempfile::tempdir().unwrap();
    passes_with(dir.path(), "", &CASES, |case, attempt| {
        let mut test =
            danso::Test::from_file(dir.path().join("contract.toml")).client(rust::Seats::new);
        for (key, value) in settings(case, attempt) {
            test = test.set(key, value.as_str());
        }
        let report = test.seed(attempt).out(dir.path().join(case)).run().unwrap();
        let code = match report.verdict() {
            Verdict::Valid => 0,
            Verdict::Invalid => 1,
            Verdict::Unknown => 2,
        };
        let names = report.anomalies();
        (Some(code), format!("{} {names:?}: {}", report.verdict(), report.reason()))
    });
}
