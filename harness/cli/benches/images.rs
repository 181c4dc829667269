//! How much later a node starts from an unpacked image than as a plain process:
//! `cargo bench -p danso --bench images`, as root and with Java installed. The time is from the start
//! of `danso run` to the node's first output. Fails if the median is more than 100 ms later.

#![allow(clippy::unwrap_used, reason = "a benchmark may panic")]

use std::fs;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use std::time::{Duration, Instant};

const LIMIT: Duration = Duration::from_millis(100);
const ROUNDS: usize = 15;
const IMAGES: [&str; 3] = ["shell", "python", "java"];
/// The node ends at once, so the verdict means nothing.
const TEST: &str = r#"
workload = "register"
load = { time = "10ms", processes = 1 }
faults = "none"
params.mix.read = 1
client = { kind = "shell", ops.read.run = "true" }
[target]
kind = "process"
nodes = 1
command = ["/bin/sh", "-c", "echo started"]
"#;

fn main() -> ExitCode {
    let dir = tempfile::tempdir().unwrap();
    let build = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../ci/machines/images/build");
    assert!(Command::new(build).arg(dir.path()).args(IMAGES).status().unwrap().success());
    let mut tests = vec![TEST.to_owned()];
    tests.extend(IMAGES.map(|image| format!("{TEST}image = '{image}.tar'")));
    let round = || tests.iter().map(|test| start(dir.path(), test)).collect::<Vec<_>>();
    let unpacking = round();
    let rounds = [(); ROUNDS].map(|()| round());
    let median = |test: usize| {
        let mut times = rounds.each_ref().map(|round| round[test]);
        times.sort();
        times[ROUNDS / 2]
    };
    println!("{:<8} {:>7} {:>10} {:>10} {:>10}", "image", "MB", "first", "unpacked", "later");
    println!("{:<27} {:>10.1?}", "none", median(0));
    let mut exit = ExitCode::SUCCESS;
    for (image, test) in IMAGES.iter().zip(1..) {
        let size = dir.path().join(format!("{image}.tar")).metadata().unwrap().len() / 1_000_000;
        let (first, time) = (unpacking[test], median(test));
        let later = time.saturating_sub(median(0));
        println!("{image:<8} {size:>7} {first:>10.1?} {time:>10.1?} {later:>10.1?}");
        if later > LIMIT {
            exit = ExitCode::FAILURE;
        }
    }
    exit
}

fn start(dir: &Path, test: &str) -> Duration {
    fs::write(dir.join("test.toml"), test).unwrap();
    let mut danso = Command::new(env!("CARGO_BIN_EXE_danso"));
    danso.args(["run", "test.toml", "--out", "runs"]).current_dir(dir);
    danso.env("XDG_CACHE_HOME", dir.join("cache")).stdout(Stdio::null()).stderr(Stdio::piped());
    let since = Instant::now();
    let mut danso = danso.spawn().unwrap();
    let log = dir.join("runs/latest/nodes/n1/stdout.log");
    let has_started = || log.metadata().is_ok_and(|log| log.len() > 0);
    while !has_started() && danso.try_wait().unwrap().is_none() {
        std::thread::sleep(Duration::from_millis(1));
    }
    let time = since.elapsed();
    let output = danso.wait_with_output().unwrap();
    assert!(has_started(), "{}", String::from_utf8_lossy(&output.stderr));
    fs::remove_dir_all(dir.join("runs")).unwrap();
    time
}
