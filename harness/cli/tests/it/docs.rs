//! Every command shown in the documentation works. A comment `# exit N` after it gives its exit
//! code, if that is not 0.

use std::path::Path;

use serde_json::Value;

use crate::harness::{DANSO, latest, nightly, project, quick, results, shell, turn};

/// The shell commands of a document: the lines of its `sh` blocks; a block that starts a background
/// process is one command.
pub(crate) fn commands(text: &str) -> Vec<String> {
    let mut commands = Vec::new();
    let mut block: Option<Vec<&str>> = None;
    for line in text.lines() {
        match &mut block {
            None if line == "```sh" => block = Some(Vec::new()),
            None => {}
            Some(lines) if line == "```" => {
                if lines.iter().any(|l| l.ends_with('&')) {
                    commands.push(format!("trap 'kill $(jobs -p)' EXIT\n{}", lines.join("\n")));
                } else {
                    commands.extend(lines.iter().map(ToString::to_string));
                }
                block = None;
            }
            Some(lines) => lines.push(line),
        }
    }
    commands
}

/// The allowed exit codes: `# exit 1`, or `# exit 1 or 2` where the system decides; 0 by default.
pub(crate) fn expected(command: &str) -> Vec<i32> {
    let Some((_, codes)) = command.rsplit_once("# exit ") else { return vec![0] };
    codes.split(" or ").map(|code| code.trim().parse().unwrap()).collect()
}

/// The same with a load of some seconds, if its result does not depend on that: faults of a test
/// file have their own times.
fn shortened(command: &str) -> String {
    let (run, comment) = command.split_once('#').unwrap_or((command, ""));
    let mut words: Vec<&str> = run.split_whitespace().collect();
    let is_run = words.starts_with(&["danso", "run"]);
    if !is_run || comment.contains("exit") || words.iter().any(|word| word.ends_with(".toml")) {
        return command.to_owned();
    }
    if let Some(time) = words.iter().position(|word| *word == "--time") {
        let seconds = words[time + 1].trim_end_matches('s').parse().unwrap_or(u32::MAX);
        if seconds <= 8 {
            return command.to_owned();
        }
        words.drain(time..time + 2);
    }
    format!("{} --time 5s", words.join(" "))
}

#[test]
fn every_command_shown_works() {
    let mut documents = vec![project().join("README.md")];
    for entry in std::fs::read_dir(project().join("docs")).unwrap() {
        let path = entry.unwrap().path();
        // `docs/systems` and pages about other machines have tests of their own.
        let elsewhere = ["ssh.md", "kubernetes.md"].iter().any(|page| path.ends_with(page));
        documents.extend(Some(path).filter(|p| p.is_file() && !elsewhere));
    }
    std::thread::scope(|scope| {
        for document in &documents {
            scope.spawn(|| works(document));
        }
    });
}

/// The nodes of a busy machine may need longer to start and elect a leader than a document waits.
const PATIENT_CURL: &str = r#"
curl() {
    if [ "$1" = -sf ]; then set -- --retry 30 --retry-delay 1 --retry-connrefused "$@"; fi
    command curl "$@"
}"#;

/// The runs of these pages take minutes, and other tests run the same features.
const NIGHTLY_RUNS: &[&str] =
    &["faults.md", "hunting.md", "maelstrom.md", "testing-your-system.md"];

/// Runs the commands of a document, one after the other.
fn works(document: &Path) {
    let text = std::fs::read_to_string(document).unwrap();
    let commands = commands(&text);
    if commands.is_empty() {
        return;
    }
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    // As in a checkout, but with run folders of its own.
    for folder in ["ci", "docs"] {
        std::os::unix::fs::symlink(project().join(folder), dir.path().join(folder)).unwrap();
    }
    let bin = Path::new(DANSO).parent().unwrap().display().to_string();
    let no_runs = quick() || NIGHTLY_RUNS.iter().any(|page| document.ends_with(page)) && !nightly();
    for command in commands {
        // The command that runs this very test.
        if command.contains("ci/test") {
            continue;
        }
        // Already built: cargo would run the binary under test.
        let command = command.replace("cargo run -- ", "danso ");
        let command = if nightly() { command } else { shortened(&command) };
        let long = ["danso run", "danso-runs", "danso suite", "danso hunt"];
        if no_runs && long.iter().any(|long| command.contains(long)) {
            println!("left for ci/nightly: {command}");
            continue;
        }
        let began = std::time::Instant::now();
        let said = shell(dir.path(), &format!("PATH={bin}:$PATH{PATIENT_CURL}\n{command}"));
        println!("{command}: {:?}, {:.1?}", said.code, began.elapsed());
        let expected = expected(&command);
        if said.code == Some(2) && expected == [0] && command.starts_with("danso run ") {
            // A busy machine may process too few requests to test anything during some fault.
            let findings = results(&latest(dir.path()))["checkers"].clone();
            let other = |f: &&Value| f["name"] != "coverage" && f["verdict"] != "valid";
            if findings.as_array().unwrap().iter().find(other).is_none() {
                continue;
            }
        }
        said.exits_with_any(&expected);
    }
}

#[test]
fn the_document_of_test_files_is_whole() {
    let document = std::fs::read_to_string(project().join("docs/testing-your-system.md")).unwrap();
    let example = std::fs::read_to_string(project().join("docs/examples/kv.toml")).unwrap();
    assert!(document.contains(&example), "docs/examples/kv.toml is not shown as it is");
    assert!(example.lines().count() <= 30, "a newcomer's file is short");
    // All keys, as the error about an unknown key lists them.
    let dir = tempfile::tempdir().unwrap();
    for (table, keys) in [
        ("[target]\nkind = \"process\"\nx = 1\n", 16),
        ("[target]\nkind = \"process\"\n[[target.role]]\nx = 1\n", 9),
        ("[target]\nkind = \"external\"\nx = 1\n", 7),
        ("[target]\nkind = \"process\"\ncommand = [\"x\"]\n[client]\nkind = \"http\"\nx = 1\n", 4),
        (
            "[target]\nkind = \"process\"\ncommand = [\"x\"]\n[client]\nkind = \"tcp-line\"\nx = 1\n",
            4,
        ),
        (
            "[target]\nkind = \"process\"\ncommand = [\"x\"]\n[client]\nkind = \"command\"\nx = 1\n",
            3,
        ),
        ("x = 1\n", 12),
    ] {
        std::fs::write(dir.path().join("t.toml"), table).unwrap();
        let said = crate::harness::danso(dir.path(), &["plan", "t.toml"]);
        let (_, known) = said.err.split_once("expected one of ").unwrap_or_default();
        let known: Vec<&str> = known.split('`').skip(1).step_by(2).collect();
        assert!(known.len() >= keys, "{table}: {}", said.err);
        for key in known {
            let forms = [format!("`{key}`"), format!("{key} "), format!("{key}]")];
            assert!(forms.iter().any(|form| document.contains(form)), "{key} is not documented");
        }
    }
}
