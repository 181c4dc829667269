//! `danso hunt`: finds a planted bug, keeps its corpus, and leaves nothing behind.

mod findings;
mod nights;
mod recoveries;
mod storage;

use std::collections::BTreeSet;
use std::path::Path;

use danso_testing::wait::until;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use crate::harness::{Ran, conclusive, counted, danso, start, turn};
use crate::killed::processes;
use crate::suite::nothing_runs;

/// The hunt.json of the newest hunt.
fn stored(dir: &Path) -> Value {
    let file = dir.join("danso-hunts/latest/hunt.json");
    serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap()
}

#[test]
fn a_planted_bug_is_found_and_becomes_a_test() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    // With all faults, the schedule of this seed would depend on the user's privileges.
    let words = "hunt queue --bug phantom --faults kill,pause,partition --until-found --budget 2m \
                 --shrink 1s --time 2s --seed 1";
    let said = danso(dir.path(), &words.split(' ').collect::<Vec<_>>());
    said.exits(1).says("found ").says("unexpected-message").says("verdict     invalid");
    let hunt = stored(dir.path());
    assert_eq!((&hunt["over"], &hunt["verdict"]), (&true.into(), &"invalid".into()));
    let found = &hunt["found"][0];
    let root = dir.path().join("danso-hunts/latest");
    let run = root.join(found["folder"].as_str().unwrap());
    assert!(run.join("report.html").is_file(), "{found}");
    let words = ["shrink", run.to_str().unwrap(), "--schedule", "--anomaly", "stale-read"];
    danso(dir.path(), &words)
        .exits(254)
        .says("the run does not have it")
        .says("unexpected-message");
    let page = std::fs::read_to_string(root.join("report.html")).unwrap();
    assert!(page.contains("unexpected-message") && page.contains("/report.html\""));
    let test = found["test"].as_str().unwrap_or_else(|| panic!("{}{hunt:#}", said.out));
    danso(dir.path(), &["plan", test]).exits(0).says("queue --bug phantom");
}

/// A folder with the store that loses its log if it is killed between two calls.
fn store() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/examples/crash");
    for name in ["store.py", "store.toml", "fixed.toml"] {
        std::fs::copy(examples.join(name), dir.path().join(name)).unwrap();
    }
    dir
}

#[test]
fn a_window_between_two_calls_is_found() {
    let (_turn, dir) = (turn(), store());
    let words = "hunt store.toml --until lost-element --budget 10m --shrink 0s --time 2s --seed 1";
    let words: Vec<&str> = words.split(' ').chain(["--corpus", "kept"]).collect();
    let said = danso(dir.path(), &words);
    said.exits(1).says("lost-element").says("crash points tried").says("rename snapshot.new");
    let hunt = stored(dir.path());
    let points = hunt["crash_points"]["points"].as_array().unwrap();
    assert!(points.iter().any(|point| point["point"] == "unlink log"), "{hunt:#}");
    let page = std::fs::read_to_string(dir.path().join("danso-hunts/latest/report.html")).unwrap();
    assert!(page.contains("<code>unlink log</code>"));
    let corpus = std::fs::read_to_string(dir.path().join("kept/store/corpus.json")).unwrap();
    assert!(corpus.contains("\"unlink log\""), "{corpus}");
}

#[test]
#[ignore = "nightly"]
fn the_window_is_found_within_ten_runs_and_its_test_is_reliable() {
    let (_turn, dir) = (turn(), store());
    danso(dir.path(), &["hunt", "store.toml", "--until-found", "--seed", "2"]).exits(1);
    let found = &stored(dir.path())["found"][0];
    assert!(found["lifetime"].as_u64().unwrap() <= 10, "{found:#}");
    assert!(found["trigger"].as_str().unwrap().contains("`rename snapshot.new`"), "{found:#}");
    for _ in 0..5 {
        danso(dir.path(), &["run", found["test"].as_str().unwrap()]).exits(1).says("lost-element");
    }
}

#[test]
#[ignore = "nightly"]
fn the_corrected_store_is_valid_at_every_point() {
    let (_turn, dir) = (turn(), store());
    let mut untried: BTreeSet<_> =
        ["write", "fsync", "rename"].map(|call| format!("{call} snapshot.new")).into();
    let mut tried = BTreeSet::new();
    // Each hunt continues the corpus, so a slower machine only needs more of them.
    for seed in 2..30 {
        let words = format!("hunt fixed.toml --budget 45s --corpus kept --seed {seed}");
        danso(dir.path(), &words.split(' ').collect::<Vec<_>>()).exits(0);
        for point in stored(dir.path())["crash_points"]["points"].as_array().unwrap() {
            let is_tried = point["trials"].as_array().unwrap().iter().any(|it| it["injected"] != 0);
            let set = if is_tried { &mut tried } else { &mut untried };
            set.insert(point["point"].as_str().unwrap().to_owned());
        }
        if untried.is_subset(&tried) {
            return;
        }
    }
    panic!("no fault was injected at {:?}", &untried - &tried);
}

#[test]
fn no_run_starts_after_the_budget_to_shrink_an_anomaly() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    // The first run spends the budget, and has an anomaly: no echo is answered with its value.
    let test = r#"
        workload = "echo"
        load = { processes = 1, rate = 20, time = "2s" }
        faults = "none"
        [target]
        kind = "process"
        nodes = 1
        command = ["sh", "-c", "echo start >> {dir}/starts; echo up; exec sleep 1000"]
        ready = "log up"
        [client]
        kind = "command"
        command = ["sed", "-u", 's/^.*"op":\([0-9]*\).*/{"op":\1,"type":"ok"}/']
    "#;
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    let said = danso(dir.path(), &["hunt", "t.toml", "--budget", "200ms", "--jobs", "1"]);
    said.exits(1).says("no time was left to confirm it");
    assert_eq!(std::fs::read_to_string(dir.path().join("starts")).unwrap(), "start\n");
    danso(dir.path(), &["plan", stored(dir.path())["found"][0]["test"].as_str().unwrap()]).exits(0);
}

#[test]
#[ignore = "nightly"]
fn a_corpus_is_continued() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let hunt = |seed| {
        let words = "hunt raft-kv --time 3s --faults kill,pause --budget 1m --corpus kept --seed";
        let words: Vec<&str> = words.split(' ').chain([seed]).collect();
        let said = counted(dir.path(), 50, &words);
        said.exits(0);
        said
    };
    hunt("1");
    let corpus = || -> Value {
        let file = dir.path().join("kept/raft-kv/corpus.json");
        serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap()
    };
    let first = corpus();
    assert!(first["behaviours"].as_object().unwrap().len() > 5, "{first:#}");
    hunt("2").says("corpus      ");
    let known = stored(dir.path())["known_behaviours"].as_u64().unwrap();
    assert_eq!(known, first["behaviours"].as_object().unwrap().len() as u64);
    assert!(corpus()["lifetimes"].as_u64() > first["lifetimes"].as_u64());
    // A kept schedule is a plan like any other.
    let plan =
        format!("kept/raft-kv/plan-{}.json", first["schedules"][0]["hash"].as_str().unwrap());
    conclusive(|| counted(dir.path(), 50, &["run", &plan])).exits(0);
}

#[test]
fn a_hunt_without_time_for_a_first_pass_names_what_it_left_out() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let words = "hunt raft-kv --time 3s --faults kill --budget 1s --jobs 1 --seed 1";
    let hunt = |words: &str| counted(dir.path(), 50, &Vec::from_iter(words.split(' ')));
    conclusive(|| hunt(&format!("{words} --set expect.waive=crash-points")))
        .exits(0)
        .says("experiments not tried: rotating majority; time for the rest")
        .says("waived: crash-points");
}

/// Starts a hunt and waits until its first cluster runs.
fn begun(dir: &Path) -> std::process::Child {
    let child = start(dir, &["hunt", "raft-kv", "--budget", "5m", "--time", "30s"]);
    let marker = dir.display().to_string();
    // The run and its three nodes. Processes that exist before hunt.json only try what the machine
    // supports.
    until("a cluster runs", || {
        dir.join("danso-hunts/latest/hunt.json").exists() && processes(&marker).len() >= 5
    });
    child
}

#[test]
fn an_interrupted_hunt_ends_in_good_order() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let child = begun(dir.path());
    kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).unwrap();
    let said = Ran::new(&child.wait_with_output().unwrap());
    said.exits(2).says("interrupted (SIGINT)");
    assert_eq!(stored(dir.path())["over"], true);
    assert!(processes(&dir.path().display().to_string()).is_empty());
}

#[test]
fn a_killed_hunt_leaves_no_cluster() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let mut child = begun(dir.path());
    kill(Pid::from_raw(child.id() as i32), Signal::SIGKILL).unwrap();
    child.wait().unwrap();
    nothing_runs(&dir.path().display().to_string());
    assert_eq!(stored(dir.path())["over"], false, "its page says that it did not end");
}

#[test]
fn mistakes_are_refused_before_anything_starts() {
    let dir = tempfile::tempdir().unwrap();
    for (words, say) in [
        ("raft-vk", "did you mean `raft-kv`"),
        ("raft-kv --bug stale-raed", "did you mean `stale-read`"),
        ("raft-kv --budget 0s", "tests nothing"),
        ("raft-kv --budget soon", "--budget"),
        ("raft-kv --jobs 0", "--jobs"),
        ("raft-kv --until stale-raed", "did you mean `stale-read`"),
        ("raft-kv --guide luck", "coverage"),
        ("raft-kv --faults kil", "kill"),
        ("plan.json", "danso replay"),
        ("raft-kv --corpus /dev/null/x", "--corpus"),
    ] {
        let words: Vec<&str> = ["hunt"].into_iter().chain(words.split(' ')).collect();
        danso(dir.path(), &words).exits(254).says(say);
    }
    assert!(!dir.path().join("danso-hunts").exists(), "nothing has started");
}

#[test]
#[ignore = "nightly"]
fn a_suite_can_contain_hunts() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let suite = "[defaults]\ntime = \"20s\"\n\
                 [[test]]\ntarget = \"raft-kv\"\nworkload = \"register\"\nfaults = \"kill\"\nhunt = \"20s\"\ntime = \"3s\"\n\
                 [[test]]\nname = \"found\"\ntarget = \"queue\"\nbug = \"phantom\"\nhunt = \"3s\"\n\
                 time = \"2s\"\nexpect = { verdict = \"invalid\", anomaly = \"unexpected-message\" }\n";
    std::fs::write(dir.path().join("s.toml"), suite).unwrap();
    let said = danso(dir.path(), &["suite", "s.toml", "--seed", "1"]);
    said.exits(0).says("raft-kv/register/kill/hunt/seed-").says("2 passed");
    let folder = dir.path().join("danso-suites/latest");
    let page = std::fs::read_to_string(folder.join("index.html")).unwrap();
    let reports: Vec<&str> =
        page.split("href=\"./").skip(1).map(|rest| rest.split('"').next().unwrap()).collect();
    assert!(reports.len() >= 2 && reports.iter().all(|report| folder.join(report).is_file()));
    std::fs::write(dir.path().join("s.toml"), "[[test]]\ntarget = \"noop\"\nhunt = \"soon\"\n")
        .unwrap();
    danso(dir.path(), &["suite", "s.toml"]).exits(254).says("s.toml:3:").says("soon");
}

#[test]
fn a_named_fault_that_never_takes_effect_makes_a_hunt_unknown() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    // The nodes never use their disks.
    let test = "load = { processes = 2, rate = 50, time = '2s', timeout = '5s' }\n\
        workload.ops.get = { reads = true }\n\
        check = [{ name = 'nothing', run = 'true' }]\n\
        client = { kind = 'http', ops.get = { send = 'GET /', ok = { 200 = 'nil' } } }\n\
        [target]\nkind = 'process'\nnodes = 2\nports = [8080]\nready = 'tcp {addr}'\n\
        command = ['python3', '-m', 'http.server', '--bind', '{ip}', '{port}']";
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    let words = "hunt t.toml --faults pause,disk-error --budget 25s --jobs 1 --seed 1";
    let said = danso(dir.path(), &Vec::from_iter(words.split(' ')));
    if !said.lacks_fault() {
        said.exits(2).says("no disk-error took effect").says("needs about --budget");
    }
}
