//! Reads and runs the commands of a page. A comment `# exit N` after a command gives its exit code, if
//! that is not 0.

use std::collections::BTreeSet;
use std::path::Path;

use danso_testing::{retry, skip};

use crate::harness::{
    DANSO, Ran, briefly, conclusive, has_programs, latest, nightly, project, shell,
    shell_in_own_network, turn,
};

/// The operations that must succeed before the load of a valid run ends.
const LOAD_OPS: u32 = 20;

/// When the commands of a page that start runs, or read them, are tested.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Runs {
    Always,
    /// They take minutes, and other tests run the same features.
    Nightly,
}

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
                if lines.iter().any(|line| starts_server(line)) {
                    commands.push(lines.join("\n"));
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

/// The exit code of a command.
pub(crate) fn expected(command: &str) -> i32 {
    let code = command.rsplit_once("# exit ").map_or(Ok(0), |(_, code)| code.trim().parse());
    code.unwrap_or_else(|_| panic!("a command must have exactly one exit code: {command}"))
}

fn starts_server(command: &str) -> bool {
    command.lines().any(|line| line.ends_with('&'))
}

fn starts_runs(command: &str) -> bool {
    let starts = ["danso run ", "danso replay ", "danso suite ", "danso hunt ", "danso maelstrom "];
    starts.iter().any(|start| command.starts_with(start))
}

/// Whether [`Runs`] applies to a command.
fn is_long(command: &str) -> bool {
    let long = [
        "danso run",
        "danso-runs",
        "danso suite",
        "danso hunt",
        "danso-hunts",
        "danso serve --port",
    ];
    long.iter().any(|long| command.contains(long))
}

/// The programs that a command needs, besides those that all tests do.
fn programs(command: &str) -> Vec<&'static str> {
    let program = |word: &str| match word.trim_matches(['"', '\'']) {
        // `go build` makes `./seat`.
        "go" | "./seat" => Some("go"),
        word if word.ends_with(".js") || word.ends_with(".mjs") => Some("node"),
        word => ["curl", "git", "jq"].into_iter().find(|program| *program == word),
    };
    command.split_whitespace().filter_map(program).collect()
}

/// Limits the load of a `danso run` to a few seconds, unless its result depends on the duration:
/// the faults of a test file have fixed times. A suite of targets runs only one of them.
fn shortened(command: &str) -> String {
    if command.starts_with("danso suite raft-kv ") {
        return format!("{command} --filter queue");
    }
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

/// The ports of the nodes that a block starts and uses.
fn ports(block: &str) -> BTreeSet<u16> {
    let ends = ["127.0.0.1:", "localhost:"].into_iter().flat_map(|host| block.split(host).skip(1));
    ends.filter_map(|end| end.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()).collect()
}

/// A script that waits until the nodes of a block serve where the block sleeps, and stops them.
fn with_servers(block: &str) -> String {
    let wait = |port| {
        format!("timeout 120 sh -c 'until curl -sf 127.0.0.1:{port}/health; do sleep 0.1; done'\n")
    };
    let waits: String = ports(block).into_iter().map(wait).collect();
    format!(
        "trap 'kill $(jobs -p)' EXIT\n{}",
        block.replace("&\nsleep 2\n", &format!("&\n{waits}"))
    )
}

/// A script in which `danso` is the binary under test.
fn with_path(script: &str) -> String {
    format!("PATH={}:$PATH\n{script}", Path::new(DANSO).parent().unwrap().display())
}

/// Runs a block that starts servers on fixed ports; `None` if it is skipped.
fn run_with_servers(dir: &Path, block: &str) -> Option<Ran> {
    // A request fails with an HTTP error if the leader changes at that moment.
    const HTTP_ERROR: i32 = 22;
    retry(3, |_| match shell_in_own_network(dir, &with_path(&with_servers(block))) {
        Some(ran) if ran.code == Some(HTTP_ERROR) => Err(format!("{block}\n{}", ran.out)),
        ran => Ok(ran),
    })
}

/// Runs a command of a page in `dir`. The caller compares its exit code.
pub(crate) fn run(dir: &Path, command: &str) -> Ran {
    assert!(!starts_server(command), "only `works` runs blocks with servers: {command}");
    let run = |script: &str| briefly(dir, &with_path(script));
    if !starts_runs(command) || expected(command) != 0 {
        return run(command);
    }
    conclusive(|| {
        let ran = run(&format!("DANSO_LOAD_OPS={LOAD_OPS} {command}"));
        if ran.code == Some(2) && command.starts_with("danso run ") {
            // Later commands expect one run folder for each run.
            std::fs::remove_dir_all(latest(dir)).unwrap();
        }
        ran
    })
}

/// The commands of a page that can run here and now. Records a skip for the others.
fn selected(page: &Path, text: &str, runs: Runs) -> Vec<String> {
    // cargo would run the binary under test, and `ci/test` this very test.
    let mut commands = commands(&text.replace("cargo run -- ", "danso "));
    commands.retain(|command| !command.contains("ci/test"));
    let long = commands.iter().filter(|command| is_long(command)).count();
    let is_left = long > 0 && runs == Runs::Nightly && !nightly();
    if is_left {
        let (all, page) = (commands.len(), page.strip_prefix(project()).unwrap().display());
        skip(&format!("ci/nightly: it runs {long} of the {all} commands of {page}"));
    }
    if is_left {
        commands.retain(|command| !is_long(command));
    }
    let needed: BTreeSet<_> = commands.iter().flat_map(|command| programs(command)).collect();
    for missing in needed.into_iter().filter(|program| !has_programs(&[program])) {
        commands.retain(|command| !programs(command).contains(&missing));
    }
    commands
}

/// Runs the commands of a page, one after the other.
pub(super) fn works(page: &Path, runs: Runs) {
    let text = std::fs::read_to_string(page).unwrap();
    assert!(!commands(&text).is_empty(), "{} shows no command", page.display());
    let commands = selected(page, &text, runs);
    let _turn = commands.iter().any(|it| starts_runs(it) || starts_server(it)).then(turn);
    let dir = tempfile::tempdir().unwrap();
    // The reader of these parts has only the binary. Others are as in a checkout.
    let is_for_newcomers =
        ["start", "guides"].iter().any(|it| page.parent().unwrap().ends_with(it));
    for folder in ["ci", "docs", "targets"].into_iter().filter(|_| !is_for_newcomers) {
        let original = project().join(folder);
        // A hunt writes the test that it finds beside its own.
        if text.contains(&format!("danso hunt {folder}/")) {
            shell(dir.path(), &format!("cp -R '{}' .", original.display())).exits(0);
        } else {
            std::os::unix::fs::symlink(original, dir.path().join(folder)).unwrap();
        }
    }
    for command in commands {
        let command = if nightly() { command } else { shortened(&command) };
        let began = std::time::Instant::now();
        let ran = match starts_server(&command) {
            true => run_with_servers(dir.path(), &command),
            false => Some(run(dir.path(), &command)),
        };
        let Some(ran) = ran else { continue };
        println!("{command}: {:?}, {:.1?}", ran.code, began.elapsed());
        if expected(&command) == 254 || !ran.lacks_fault() {
            ran.exits(expected(&command));
        }
    }
}
