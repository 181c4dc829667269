//! The words allowed in the project, see [`danso_tidy::words`].

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::path::{Path, PathBuf};
use std::process::Command;

use danso_tidy::released::is_released;
use danso_tidy::source::{Kind, pieces, product};
use danso_tidy::wording::searches;
use danso_tidy::words::{BANNED, BANNED_IN_TEXTS, banned};

/// The number of banned words left in texts for users, and in names and comments. These numbers may
/// only decrease: lower them when you remove some.
const IN_TEXTS: usize = 0;
/// Uses of the released field `bit` of the results of a fault.
const IN_CODE: usize = 10;

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").canonicalize().unwrap()
}

/// The project's files with this extension, and their text.
fn files(extension: &str) -> Vec<(String, String)> {
    let list = ["ls-files", "-co", "--exclude-standard", &format!("*.{extension}")];
    let output = Command::new("git").args(list).current_dir(root()).output().unwrap();
    let names = String::from_utf8(output.stdout).unwrap();
    let read =
        |name: &str| Some((name.to_owned(), std::fs::read_to_string(root().join(name)).ok()?));
    let files: Vec<_> = names.lines().filter(|name| !is_released(name)).filter_map(read).collect();
    assert!(!files.is_empty(), "git lists no *.{extension} files");
    files
}

/// Fails if there are more than allowed, and lists them.
fn at_most(allowed: usize, found: &[String]) {
    let instead: Vec<_> = BANNED
        .iter()
        .chain(BANNED_IN_TEXTS)
        .map(|(word, other)| format!("{word}: {other}"))
        .collect();
    let (all, count) = (found.join("\n"), found.len());
    assert!(
        count <= allowed,
        "{all}\n{count} banned words, {allowed} allowed; write instead\n{}",
        instead.join("\n")
    );
    println!("{count} banned words, {allowed} allowed");
}

/// A format string without the names of its arguments.
fn without_names(text: &str) -> String {
    let parts = text.split('{').enumerate();
    let kept =
        parts.map(
            |(i, part)| if i == 0 { part } else { part.split_once('}').unwrap_or((part, part)).1 },
        );
    // A digit, so that `{n}bit` remains a single word.
    kept.collect::<Vec<_>>().join("0")
}

#[test]
fn texts_for_users_have_no_more_banned_words() {
    let (mut found, list) = (Vec::new(), [BANNED, BANNED_IN_TEXTS].concat());
    let banned = |text: &str| banned(&list, text);
    // Users read and copy test files, so their comments count.
    for (name, text) in [files("md"), files("toml")].concat() {
        let counts = |(_, line): &(usize, &str)| name.ends_with(".md") || line.starts_with('#');
        for (i, line) in text.lines().enumerate().filter(counts) {
            found.extend(banned(line).into_iter().map(|word| format!("{name}:{}: {word}", i + 1)));
        }
    }
    let is_test =
        |name: &str| name.contains("test") || name.contains("/benches/") || name.starts_with("ci/");
    for (name, text) in files("rs").iter().filter(|(name, _)| !is_test(name)) {
        for piece in pieces(product(text)).iter().filter(|piece| piece.kind == Kind::Text) {
            let words = banned(&without_names(&piece.text)).into_iter();
            found.extend(words.map(|word| format!("{name}:{}: {word}", piece.line)));
        }
    }
    at_most(IN_TEXTS, &found);
}

#[test]
fn names_and_comments_have_no_more_banned_words() {
    let mut found = Vec::new();
    for (name, text) in files("rs").iter().filter(|(name, _)| !name.starts_with("ci/crates/tidy")) {
        for piece in pieces(text).iter().filter(|piece| piece.kind != Kind::Text) {
            let words = banned(BANNED, &piece.text).into_iter();
            found.extend(words.map(|word| format!("{name}:{}: {word}", piece.line)));
        }
    }
    at_most(IN_CODE, &found);
}

/// The code that may search messages, and whose messages these are.
const MESSAGE_READERS: &[(&str, &str)] = &[
    ("harness/vocab/src/error_code.rs", "the codes of errors in histories"),
    ("harness/vocab/src/plan/inspection.rs", "the errors that a test declares as refusals"),
    ("workloads/src/optional.rs", "the mark of a user's optional operation"),
    ("harness/migrate/src/results", "the results of earlier releases"),
    ("harness/record/src/notes/fault.rs", "the mark of an assumed effect in a stored note"),
    ("checkers/common/src/truth", "the sentences of anomalies, in tests"),
    ("targets/adapters/src/client/sql/outcomes.rs", "SQL, in tests"),
    ("targets/adapters/src/client/sql/stand_in.rs", "SQL, in tests"),
    ("harness/runner/src/check/load/effects/traces/text.rs", "the errors of serde_json"),
    ("harness/sandbox/src/clock/remote.rs", "the limits in /proc"),
    ("harness/vocab/src/codec.rs", "the errors of serde_json"),
    ("harness/programs/src/session.rs", "the errors of Python"),
    ("harness/programs/src/steps.rs", "the errors of Python"),
    ("harness/cli/src/commands/exit.rs", "the errors of the standard library"),
    ("harness/record/src/symptom/crash_message.rs", "the errors of crashed nodes"),
    ("harness/record/src/fatal.rs", "the errors of crashed nodes"),
    ("harness/record/src/stack.rs", "the stacks that runtimes print"),
    ("harness/sandbox/src/process/python_report.rs", "the stacks that Python prints"),
    ("harness/engine/src/cluster/inspect/", "the errors of shells and sanitizers"),
    ("targets/adapters/src/client/mysql/", "the errors of mysql_async"),
    ("targets/adapters/src/client/redis/", "the errors of Redis"),
    ("targets/adapters/src/kubernetes/", "the errors of kubectl"),
    ("targets/adapters/src/ssh/hosts.rs", "the two lines that a script prints on a host"),
    ("harness/runner/src/plan/schema.rs", "descriptions, to capitalize them"),
    ("targets/src/kit/args.rs", "the errors of clap"),
];

#[test]
fn no_decision_depends_on_the_wording_of_a_message() {
    let mut found = Vec::new();
    for (name, source) in files("rs") {
        let is_product =
            name.contains("/src/") && !name.contains("tests") && !name.starts_with("ci/");
        if is_product {
            found.extend(searches(product(&source)).iter().map(|line| format!("{name}:{line}")));
        }
    }
    for (path, whose) in MESSAGE_READERS {
        let before = found.len();
        found.retain(|place| !place.starts_with(path));
        assert!(found.len() < before, "{path} no longer reads {whose}: remove the exception");
    }
    assert!(
        found.is_empty(),
        "{}\nreturn an enum instead, or add readers of foreign text to MESSAGE_READERS",
        found.join("\n")
    );
}
