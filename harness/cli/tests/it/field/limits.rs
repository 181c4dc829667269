//! Limits on time and memory apply while a history is read.

use crate::harness::{Ran, shell};

const WRITE: &str = r#"{"type":"invoke","process":0,"f":"write","value":"#;

/// Runs danso with these arguments on the output of a command, which need not end.
fn piped(input: &str, args: &str) -> Ran {
    let dir = tempfile::tempdir().unwrap();
    shell(dir.path(), &format!("ulimit -v 4000000; {input} | \"$DANSO\" {args} --model register"))
}

/// A command that prints notes of 1000 bytes without end.
fn endless() -> String {
    format!(r#"yes '{{"process":"nemesis","type":"info","value":"{}"}}'"#, "x".repeat(1000))
}

#[test]
fn the_time_limit_ends_reading() {
    for command in ["check", "check --json", "check --merge", "shrink"] {
        piped(&endless(), &format!("{command} - --timeout 50ms"))
            .exits(2)
            .says("the time limit of 50.0 ms was reached; raise it with --timeout");
    }
    // The writer of the pipe stays, and writes nothing.
    let dir = tempfile::tempdir().unwrap();
    let script =
        "mkfifo p; exec 3<>p; \"$DANSO\" check p --model register --timeout 50ms --certificate c";
    shell(dir.path(), script).exits(2).says("raise it with --timeout");
    assert!(!dir.path().join("c").exists());
}

#[test]
fn the_memory_limit_ends_reading() {
    piped(&endless(), "check - --memory 16MiB --timeout 1h")
        .exits(2)
        .says("the memory limit of 16 MiB was reached; raise it with --memory");
    piped(&format!("ulimit -v 600000; {}", endless()), "check - --timeout 1h")
        .exits(2)
        .says("that `ulimit -v` allows");
}

#[test]
fn an_event_with_too_many_values_is_rejected() {
    let edn = "(echo '{:type :invoke :process 0 :f :write :value ['; yes '{1 {1 1}}')";
    let json =
        format!("(echo -n '{WRITE}['; yes '{{\"a\":{{}}}},' | head -n 3000000 | tr -d '\\n')");
    for input in [edn, &json] {
        piped(input, "check - --timeout 1h").exits(254).says("-:").says("values in one event");
    }
}
