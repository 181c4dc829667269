//! The suite that `danso new ci` selects, and the one that it writes if there is no test.

use std::path::Path;

use serde_json::Value;

use crate::harness::{Ran, danso, shell, turn};

const PIPELINES: [(&str, &str); 3] = [
    ("github", ".github/workflows/danso.yml"),
    ("gitlab", ".gitlab-ci.yml"),
    ("kubernetes", "danso-job.yml"),
];
const SUITE: &str = "[[test]]\ntarget = 'queue'\n";
const TEST: &str = "[target]\nkind = 'noop'\n";

#[test]
fn new_ci_selects_what_the_repository_has() {
    let (a, b, test) = (("my tests/a.toml", SUITE), ("z.toml", SUITE), ("test.toml", TEST));
    for (files, selected, message) in [
        (&[][..], "danso-suite.toml", "a planted bug of each"),
        (&[a], "my tests/a.toml", "runs the suite my tests/a.toml"),
        (&[b, test], "z.toml", "only the test files that this suite lists"),
        (&[test], ".", "runs every test file"),
        (&[a, b], "my tests/a.toml", "several suite files"),
        (&[a, b, test], ".", "several suite files"),
    ] {
        for (service, pipeline) in PIPELINES {
            let dir = tempfile::tempdir().unwrap();
            let dir = dir.path();
            std::fs::create_dir(dir.join("my tests")).unwrap();
            for (name, text) in files {
                std::fs::write(dir.join(name), text).unwrap();
            }
            danso(dir, &["new", "ci", service]).exits(0).says(message);
            let text = std::fs::read_to_string(dir.join(pipeline)).unwrap();
            let value = format!("\"{selected}\"");
            let lines: Vec<&str> = text.lines().filter(|line| line.contains(&value)).collect();
            assert!(matches!(lines[..], [line] if line.contains("SUITE")), "{service}: {lines:?}");
            assert_eq!(dir.join("danso-suite.toml").exists(), files.is_empty());
            danso(dir, &["suite", selected, "--list"]).exits(0);
        }
    }
}

fn starter() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), &["new", "ci", "github"]).exits(0);
    dir
}

fn run(dir: &Path, seed: u32, more: &[&str]) -> Ran {
    let args = ["suite", "danso-suite.toml", "--json", "--seed", &seed.to_string()];
    danso(dir, &[&args[..], more].concat())
}

#[test]
fn only_its_correct_systems_are_hunted() {
    let listed = run(starter().path(), 1, &["--hunt", "4m", "--list"]);
    let json: Value = serde_json::from_str(&listed.exits(0).out).unwrap();
    let tests = json["tests"].as_array().unwrap();
    assert_eq!(tests.len(), 4);
    assert!(tests.iter().all(|test| !test["reproduce"].as_str().unwrap().contains("--bug")));
}

#[test]
fn without_faults_it_misses_every_planted_bug() {
    let _turn = turn();
    let dir = starter();
    shell(dir.path(), r#"printf '[defaults]\nfaults = "none"\n' >> danso-suite.toml"#).exits(0);
    let ran = run(dir.path(), 1, &["--filter", "planted"]);
    let json: Value = serde_json::from_str(&ran.exits(1).out).unwrap();
    let tests = json["tests"].as_array().unwrap();
    assert_eq!(tests.len(), 4);
    for test in tests {
        assert_eq!(test["outcome"], "failed", "{test}");
        assert_eq!(test["tries"][0]["verdict"], "valid", "{test}");
    }
}

#[test]
#[ignore = "nightly"]
fn it_passes_with_ten_seeds() {
    let _turn = turn();
    let dir = starter();
    for seed in 1..=10 {
        run(dir.path(), seed, &[]).exits(0);
    }
}
