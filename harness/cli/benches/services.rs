//! How many histories of users' models in Python are decided within 10 s and 1 GiB on one thread: `cargo
//! bench -p danso --bench services [-- WORD…]`. Words select the histories whose names contain all of
//! them. `DANSO_BENCH_SEED` replaces the seed of `shapes/services.py`, which simulates the services.

#![allow(clippy::unwrap_used, reason = "a benchmark may panic")]

use std::process::Command;
use std::time::Instant;

const SERVICES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/benches/shapes/services.py");

fn main() {
    let words: Vec<String> = std::env::args().skip(1).filter(|it| !it.starts_with("--")).collect();
    let seed = std::env::var("DANSO_BENCH_SEED").unwrap_or_else(|_| "1".to_owned());
    let dir = tempfile::tempdir().unwrap();
    let status = Command::new("python3").arg(SERVICES).arg(dir.path()).arg(seed).status().unwrap();
    assert!(status.success(), "the simulation failed");
    let files = std::fs::read_dir(dir.path()).unwrap().map(|entry| entry.unwrap().file_name());
    let mut names: Vec<String> = files.map(|name| name.into_string().unwrap()).collect();
    names.retain(|name| words.iter().all(|word| name.contains(word)));
    names.sort();
    let mut decided = 0;
    for name in &names {
        let (model, start) = (name.split('-').next().unwrap(), Instant::now());
        let output = Command::new(env!("CARGO_BIN_EXE_danso"))
            .args(["check", name, "--json", "--model", &format!("{SERVICES}:{model}")])
            .args(["--threads", "1", "--timeout", "10s", "--memory", "1GiB"])
            .current_dir(dir.path())
            .output()
            .unwrap();
        let results: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        let verdict = results["verdict"].as_str().unwrap();
        let is_decided = name.ends_with(&format!("-{verdict}.jsonl"));
        assert!(is_decided || verdict == "unknown", "{name} is {verdict}");
        decided += usize::from(is_decided);
        let steps = &results["checkers"][0]["stats"]["model-steps"];
        println!("{name:<28} {verdict:<8} {:5.2} s, {steps} steps", start.elapsed().as_secs_f64());
    }
    println!("{decided} of {} decided", names.len());
}
