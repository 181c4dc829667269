//! Text of files and servers stays text on the terminal, and secrets stay out of it.

use std::path::Path;

use super::systems::test;
use crate::harness::{Ran, latest, shell, turn};

/// An escape sequence and the two forms of a workflow command, as in JSON and TOML.
const TEXT: &str = r"\u001b[7mZ\n::error::Z ##[error]Z";

/// Runs danso as a GitHub runner does. Fails if the runner or a terminal would act on [`TEXT`].
#[track_caller]
fn inert(dir: &Path, args: &str) -> Ran {
    let ran = shell(dir, &format!("GITHUB_ACTIONS=true $DANSO {args} 2>&1"));
    let (first, rest) = ran.out.split_once('\n').unwrap();
    let token = first.strip_prefix("::stop-commands::").expect(first);
    let (stopped, after) = rest.split_once(&format!("::{token}::\n")).expect(rest);
    assert!(stopped.contains("[7mZ") && !stopped.contains('\u{1b}'), "{stopped}");
    assert!(!stopped.contains("##["), "{stopped}");
    assert!(!stopped.lines().any(|line| line.trim_start().starts_with("::")), "{stopped}");
    assert!(after.lines().all(|line| line.starts_with("::error ")), "{after}");
    ran
}

#[test]
fn errors_and_notes_about_files_are_inert() {
    let dir = tempfile::tempdir().unwrap();
    let write = |name: &str, text: String| std::fs::write(dir.path().join(name), text).unwrap();
    write("error.jsonl", format!(r#"{{"type": "{TEXT}", "process": 0, "f": "write"}}"#) + "\n");
    inert(dir.path(), "check error.jsonl --model register").exits(254);
    let read = |value: &str| {
        format!(
            "{{\"type\": \"invoke\", \"process\": 0, \"f\": \"read\", \"value\": null}}\n\
             {{\"type\": \"ok\", \"process\": 0, \"f\": \"read\", \"value\": {value}}}\n"
        )
    };
    let total = |balance: i32| read(&format!(r#"{{"{TEXT}": {balance}, "a": 2}}"#));
    write("note.jsonl", total(1) + &total(-5) + &total(1));
    inert(dir.path(), "check note.jsonl --model bank");
    write("value.jsonl", read(&format!("\"{TEXT}\"")));
    inert(dir.path(), "check value.jsonl --model register --certificate c.json").exits(1);
    inert(dir.path(), "verify c.json value.jsonl").exits(0);
    inert(dir.path(), "shrink value.jsonl --model register").exits(1);
}

#[test]
fn the_answer_of_a_node_that_is_not_ready_is_inert() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let ready = format!("ready = \"run echo '{TEXT}' >&2; exit 1\"\nready-timeout = \"1s\"");
    let test = test().replace(r#"ready = "GET http://{addr}/health""#, &ready);
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    inert(dir.path(), "run t.toml").exits(255);
}

#[test]
fn no_part_of_a_secret_is_written() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let token = "tok-Qh7TzL0pWx4NvB9kRd2YsM6cJf8GaE1uHn5XiK3oVb";
    let (login, encoded) = ("me:hunter2 hunter3", "bWU6aHVudGVyMiBodW50ZXIz");
    let test = test()
        .replace(r#"MODE = """#, r#"MODE = "repeat""#)
        .replace("GET /{key}", "GET /{key}?token={env:TOKEN}")
        .replace(
            "PUT /{key} {value}\"",
            "PUT /{env:LOGIN} {value}\", headers = { A = '{env:LOGIN|base64}' }",
        )
        .replace(r#"200 = "nil""#, r#"200 = "text""#);
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    let ran = shell(dir.path(), &format!("TOKEN={token} LOGIN='{login}' $DANSO run t.toml 2>&1"));
    ran.exits(2).says("{env:TOKEN}");
    let files = shell(&latest(dir.path()), "find . -type f -exec cat {} +").out;
    assert!(files.contains("{env:LOGIN}"));
    for secret in [token, login, encoded, "me%3Ahunter2%20hunter3"] {
        for part in (8..=secret.len()).map(|end| &secret[end - 8..end]) {
            assert!(!ran.out.contains(part) && !files.contains(part), "{part}");
        }
    }
}
