//! The documentation: its commands work, its links resolve, and its examples match the repository.
//! A comment `# exit N` after a command gives its exit code, if that is not 0.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::harness::{DANSO, has_programs, latest, nightly, project, quick, results, shell, turn};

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

/// Limits the load of a `danso run` to a few seconds, unless its result depends on the duration:
/// the faults of a test file have fixed times.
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
    // `docs/systems`, the tutorial and pages about other machines have tests of their own.
    let elsewhere = |path: &Path| {
        ["ssh.md", "kubernetes.md", "tutorial.md"].iter().any(|page| path.ends_with(page))
    };
    let parts = ["docs/start", "docs/guides", "docs/guarantees", "docs/reference"];
    documents.push(project().join("docs/systems/targets.md"));
    documents.extend(parts.into_iter().flat_map(pages).filter(|page| !elsewhere(page)));
    std::thread::scope(|scope| {
        for document in &documents {
            // A skip is recorded under the name of its thread.
            let name = std::thread::current().name().unwrap_or_default().to_owned();
            std::thread::Builder::new().name(name).spawn_scoped(scope, || works(document)).unwrap();
        }
    });
}

/// The nodes of a busy machine may need longer to start and elect a leader than a document waits.
const RETRYING_CURL: &str = r#"
curl() {
    if [ "$1" = -sf ]; then set -- --retry 30 --retry-delay 1 --retry-connrefused "$@"; fi
    command curl "$@"
}"#;

/// The runs of these pages take minutes, and other tests run the same features.
const NIGHTLY_RUNS: &[&str] = &[
    "clients.md",
    "crash-points.md",
    "faults.md",
    "hunting.md",
    "maelstrom.md",
    "services.md",
    "testing-your-system.md",
    "watches-and-leases.md",
    "writing-workloads.md",
];

/// The programs that a command needs, besides those that all tests do.
fn programs(command: &str) -> Vec<&'static str> {
    let program = |word: &str| match word.trim_matches(['"', '\'']) {
        // `go build` makes `./seat`.
        "go" | "./seat" => Some("go"),
        "jq" => Some("jq"),
        word if word.ends_with(".js") || word.ends_with(".mjs") => Some("node"),
        _ => None,
    };
    command.split_whitespace().filter_map(program).collect()
}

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
        let original = project().join(folder);
        // A hunt writes the test that it finds beside its own.
        if text.contains(&format!("danso hunt {folder}/")) {
            shell(dir.path(), &format!("cp -R '{}' .", original.display())).exits(0);
        } else {
            std::os::unix::fs::symlink(original, dir.path().join(folder)).unwrap();
        }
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
        let long = ["danso run", "danso-runs", "danso suite", "danso hunt", "danso serve --port"];
        if no_runs && long.iter().any(|long| command.contains(long)) {
            println!("left for ci/nightly: {command}");
            continue;
        }
        if !has_programs(&programs(&command)) {
            continue;
        }
        let began = std::time::Instant::now();
        let ran = shell(dir.path(), &format!("PATH={bin}:$PATH{RETRYING_CURL}\n{command}"));
        println!("{command}: {:?}, {:.1?}", ran.code, began.elapsed());
        let expected = expected(&command);
        if ran.code == Some(2) && expected == [0] && command.starts_with("danso run ") {
            // A busy machine may process too few requests to test anything during some fault.
            let findings = results(&latest(dir.path()))["checkers"].clone();
            let other = |f: &&Value| f["name"] != "coverage" && f["verdict"] != "valid";
            if findings.as_array().unwrap().iter().find(other).is_none() {
                continue;
            }
        }
        ran.exits_with_any(&expected);
    }
}

#[test]
fn the_first_test_file_is_shown_as_it_is() {
    let document =
        std::fs::read_to_string(project().join("docs/guides/testing-your-system.md")).unwrap();
    let example = std::fs::read_to_string(project().join("docs/examples/kv.toml")).unwrap();
    assert!(document.contains(&example), "docs/examples/kv.toml is not shown as it is");
    assert!(example.lines().count() <= 30, "a newcomer's file is short");
}

#[test]
fn every_planted_bug_is_listed_with_the_anomalies_of_its_canary() {
    let page = std::fs::read_to_string(project().join("docs/systems/targets.md")).unwrap();
    for canary in crate::canaries::files() {
        let (target, bug) = canary.name.split_once('/').unwrap();
        if target == "modes" {
            continue;
        }
        let section = page.split("\n## ").find(|section| section.lines().next() == Some(target));
        let mut lines = section.unwrap_or_default().lines();
        let row = lines.find(|line| line.starts_with(&format!("| `{bug}` |")));
        let row =
            row.unwrap_or_else(|| panic!("docs/systems/targets.md does not list {}", canary.name));
        let listed: Vec<_> =
            row.split(" | ").nth(2).unwrap().split('`').skip(1).step_by(2).collect();

        let test: Value = toml::from_str(&std::fs::read_to_string(&canary.path).unwrap()).unwrap();
        let anomaly = &test["expect"]["anomaly"];
        let expected = anomaly.as_array().cloned().unwrap_or_else(|| vec![anomaly.clone()]);
        assert_eq!(expected, listed, "{} in docs/systems/targets.md", canary.name);
    }
}

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let mut broken = Vec::new();
    let mut checked = 0;
    let parts = ["start", "guides", "guarantees", "reference", "systems", "project"];
    let parts = parts.map(|part| format!("docs/{part}"));
    for folder in
        [".", "ci", "ci/canary", "docs"].into_iter().chain(parts.iter().map(String::as_str))
    {
        for page in pages(folder) {
            let text = std::fs::read_to_string(&page).unwrap();
            for link in relative_links(&text) {
                checked += 1;
                if !resolves(&page, link) {
                    broken.push(format!("{}: {link}", page.display()));
                }
            }
        }
    }
    assert!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
    assert!(checked > 100, "only {checked} links were found");
}

/// The Markdown files in a folder of the repository.
fn pages(folder: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(project().join(folder)).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    paths.filter(|path| path.extension().is_some_and(|extension| extension == "md")).collect()
}

/// The lines of a page outside of code blocks.
fn prose(text: &str) -> impl Iterator<Item = &str> {
    text.split("\n```").step_by(2).flat_map(str::lines)
}

/// The destinations of a page's links and images, except URLs.
fn relative_links(text: &str) -> impl Iterator<Item = &str> {
    let starts = prose(text).flat_map(|line| line.split("](").skip(1));
    starts.filter_map(|rest| rest.split(')').next()).filter(|link| !link.contains("://"))
}

/// Whether the file that a link on `page` names exists, and has the heading that it names.
fn resolves(page: &Path, link: &str) -> bool {
    let (file, fragment) = link.split_once('#').unwrap_or((link, ""));
    let file = if file.is_empty() { page.to_owned() } else { page.with_file_name(file) };
    if fragment.is_empty() {
        return file.exists();
    }
    let text = std::fs::read_to_string(file).unwrap_or_default();
    prose(&text).any(|line| line.starts_with('#') && anchor(line) == fragment)
}

/// The anchor that GitHub gives a heading.
fn anchor(heading: &str) -> String {
    let title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    title.chars().filter(|c| c.is_alphanumeric() || matches!(c, '-' | '_')).collect()
}
