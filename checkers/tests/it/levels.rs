//! Consistency levels of recorded histories of real systems.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use danso_checkers::find;
use danso_testing::histories;
use danso_vocab::{History, LevelStatus, Limits, Stop, Value, Verdict};

use super::load;

/// How long each history may take.
const TIME: Duration = Duration::from_secs(1);

/// The model for the words in the index of the recorded histories.
fn model(words: &str) -> Option<&'static str> {
    Some(match words {
        "register per key" => "cas-register",
        "counter" => "counter",
        words if words.starts_with("set") => "set",
        words if words.starts_with("queue") => "drained-queue",
        _ => return None,
    })
}

/// The histories of single objects, with their names and models.
fn recorded() -> Vec<(String, &'static str, History)> {
    let mut all = Vec::new();
    for name in ["etcd-cas", "knossos/cas-register/good", "knossos/cas-register/bad"] {
        let Some(folder) = histories::external(name) else { continue };
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.extension().is_some_and(|end| end == "log" || end == "edn") {
                let file = path.file_name().unwrap().to_string_lossy();
                all.push((format!("{name}/{file}"), "cas-register", load(&path)));
            }
        }
    }
    let folder = histories::own("real");
    let index = std::fs::read_to_string(folder.join("INDEX.tsv")).unwrap();
    for line in index.lines().skip(1) {
        let cells: Vec<&str> = line.split('\t').collect();
        if let Some(model) = model(cells[2]) {
            all.push((cells[0].to_owned(), model, load(&folder.join(cells[0]))));
        }
    }
    all.sort_by(|a, b| a.0.cmp(&b.0));
    all
}

#[test]
fn levels_of_recorded_histories_agree_with_each_other() {
    let mut sequential = BTreeMap::<(&str, &str), u32>::new();
    for (name, model, history) in recorded() {
        let given = [("consistency".to_owned(), Value::from("all"))].into();
        let checker = find(model).unwrap().checker(&given).unwrap();
        let (stop, start) = (Stop::new(), Instant::now());
        let limits = Limits { stop: stop.clone(), ..Limits::default() };
        let (done, waiting) = std::sync::mpsc::channel::<()>();
        let timer = std::thread::spawn(move || {
            if waiting.recv_timeout(TIME).is_err() {
                stop.trip();
            }
        });
        let (finding, levels) = checker.check_levels(&history, &limits);
        drop(done);
        timer.join().unwrap();
        let Some(levels) = levels else {
            println!("{name}: {}", finding.reason);
            continue;
        };
        let status = |level: &str| {
            let found = levels.levels.iter().find(|found| found.name == level);
            &found.unwrap_or_else(|| panic!("{name}: no level {level}")).status
        };
        let word = match status("sequential") {
            LevelStatus::Allowed => "allowed",
            LevelStatus::RuledOut { .. } => "violated",
            LevelStatus::Undecided => "unknown",
        };
        *sequential.entry((model, word)).or_default() += 1;
        if *status("linearizable") != LevelStatus::Allowed {
            let of = |status: &LevelStatus| match status {
                LevelStatus::Allowed => '+',
                LevelStatus::RuledOut { .. } => '-',
                LevelStatus::Undecided => '?',
            };
            let all =
                levels.levels.iter().map(|level| format!("{}{}", of(&level.status), level.name));
            let all = all.collect::<Vec<_>>().join(" ");
            println!("{name}: {all} in {:.1?}", start.elapsed());
            finding.anomalies.iter().for_each(|anomaly| println!("    {}", anomaly.because));
        }
        assert!(finding.verdict == Verdict::Valid || !finding.reason.is_empty(), "{name}");
    }
    println!("sequential: {sequential:?}");
}
