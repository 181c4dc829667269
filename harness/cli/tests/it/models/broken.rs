//! Models that throw, hang, exit, are not pure or do not follow the protocol.

use std::path::Path;

use danso_testing::wait::until;

use super::{check, check_with, class, write_history};
use crate::harness::{danso, project, start};

#[test]
fn a_broken_step_is_unknown_and_explained() {
    for (step, says) in [
        ("throw 1", &["failed at throw(1) in the state (items={}): KeyError: 1"][..]),
        ("throw 1", &["classes.py\", line", "del self.items[key]", "about to throw"]),
        ("exit", &["SystemExit: 3", "sys.exit(3)"]),
        ("crash", &["the model Broken ended (exit status: 4) at crash()"]),
        ("chance -> 1", &["the model Broken is not pure: chance()"]),
        ("clock", &["the model Broken is not pure: clock()"]),
        ("share", &["it changes Broken.shared"]),
        ("opaque", &["has no JSON form"]),
        ("throws -> ?", &["needs a method `throws`", "did you mean `throw`?"]),
    ] {
        let ran = check("Broken", &[step, "add 2"]);
        says.iter().for_each(|text| _ = ran.exits(2).says(text));
    }
}

#[test]
fn a_model_need_not_handle_orders_that_real_time_excludes() {
    check("Broken", &["add 1", "throw 1", "size -> 0"]).exits(0);
    check("Shapes", &[r#"pay-in {"account": "a"} -> 1"#, "again", r#"del "a" -> 0"#]).exits(1);
}

#[test]
fn a_file_that_cannot_be_loaded_is_bad_input() {
    let dir = tempfile::tempdir().unwrap();
    write_history(dir.path(), &["read -> 1"]);
    let check = |text: &str, model: &str| {
        std::fs::write(dir.path().join("json.py"), text).unwrap();
        danso(dir.path(), &["check", "history.jsonl", "--model", model])
    };
    let one = "class A:\r\n    def read(self): return 1\r\n";
    check(&format!("\u{feff}{one}"), "json.py").exits(0);
    check("class A(:\n", "json.py").exits(254).says("SyntaxError").says("json.py\", line 1");
    let impure = format!("import os\n{one}    def __init__(self): self.x = os.urandom(16)\n");
    check(&impure, "json.py").exits(254).says("two new objects differ");
    check("", "json.py").exits(254).says("json.py has no class with a public method");
    let two = one.to_owned() + &one.replace('A', "B");
    check(&two, "json.py").exits(254).says("name one of A, B, as in json.py:B");
    check(one, "json.py:B").exits(254).says("json.py has no class B");
    check(one, "yaml.py").exits(254).says("yaml.py is not a file");
    check(one, r#"["no-such-program"]"#).exits(254).says("cannot be started: no-such-program");
}

#[test]
fn a_command_that_breaks_the_protocol_is_unknown() {
    for (command, says) in [
        ("echo hello; cat", "answered `hello` at read(): it is not JSON"),
        ("echo oops >&2; exit 7", "oops"),
        (
            r#"read x; echo '{"need":"result"}'; read x; echo '{"need":"result"}'"#,
            "did not answer read(",
        ),
    ] {
        check_with(command, &["read"], &[]).exits(2).says(says);
    }
}

#[test]
fn too_many_states_end_at_the_memory_limit() {
    let grow: Vec<String> = (0..12).map(|key| format!("grow {key}")).collect();
    let grow = grow.join(" | ");
    let steps = [grow.as_str(), "size -> 0"];
    check_with(&class("Broken"), &steps, &["--memory", "64M", "--timeout", "10m"])
        .exits(2)
        .says("the memory limit of 64 MiB was reached; the model has reached ")
        .says("use more keys");
}

/// A copy of the class that hangs, which writes the ids of its processes beside its file.
fn hanging(dir: &Path) -> [&'static str; 4] {
    let classes = project().join("harness/cli/tests/it/models/classes.py");
    std::fs::copy(classes, dir.join("classes.py")).unwrap();
    write_history(dir, &["hang"]);
    ["check", "history.jsonl", "--model", "classes.py:Broken"]
}

fn assert_ended(dir: &Path) {
    for pid in std::fs::read_to_string(dir.join("pids")).unwrap().split_whitespace() {
        let stat = || std::fs::read_to_string(format!("/proc/{pid}/stat"));
        until("the process ends", || stat().ok().is_none_or(|stat| stat.contains(") Z ")));
    }
}

#[test]
fn a_model_that_hangs_shows_where() {
    let dir = tempfile::tempdir().unwrap();
    let args = [&hanging(dir.path())[..], &["--param", "timeout=5s"]].concat();
    let ran = danso(dir.path(), &args);
    ran.exits(2).says("the model Broken did not answer within").says(", in hang");
}

#[test]
fn no_process_of_a_model_outlives_a_killed_danso() {
    let dir = tempfile::tempdir().unwrap();
    let args = [&hanging(dir.path())[..], &["--param", "timeout=10m", "--timeout", "10m"]].concat();
    let mut danso = start(dir.path(), &args);
    until("the model starts", || dir.path().join("pids").exists());
    danso.kill().unwrap();
    danso.wait().unwrap();
    assert_ended(dir.path());
}
