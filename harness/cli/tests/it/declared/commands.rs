//! The rules of `docs/reference/syntax.md`, in every place that takes a command.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use danso_testing::wait::until;

use super::{read, warnings};
use crate::harness::{DANSO, Ran, danso, latest, turn};
use crate::killed::processes;

/// The name of the folder of each test, and a secret.
const FOLDER: &str = r#"my runs 'a' "b" $(touch MARK) `touch MARK`;{id}"#;
const SECRET: &str = r#"hu'nter2 "x" $(touch MARK);\"#;

/// A test with one key on each line. Later lines replace earlier ones.
const BASE: &str = r#"
    workload = "unique-ids"
    load = { processes = 1, rate = 40, time = "500ms", timeout = "60s" }
    expect.min-ops = 1
    target.kind = "process"
    target.nodes = 1
    target.command = ["sleep", "600"]
    client = { kind = "command", command = ["sh", "ids.sh"] }"#;
const EXTERNAL: &str =
    "target.kind = 'external'\ntarget.addresses = ['127.0.0.1:1']\ntarget.command = ";

/// The name of each place, and the lines that put `CMD` there.
const PLACES: &[(&str, &str)] = &[
    ("requires", "target.requires = [{ what = 'it', install = 'x', check = '''CMD''' }]"),
    (
        "node",
        "target.command = ['sh', '-c', '''CMD; echo up; sleep 600''']\ntarget.ready = 'log up'",
    ),
    (
        "node's script",
        "target.command = ['sh', '{conf}/s']\ntarget.files.s = '''CMD; echo up; sleep 600'''\ntarget.ready = 'log up'",
    ),
    ("ready", "target.ready = '''run CMD'''"),
    ("primary", "target.primary = '''run CMD'''"),
    ("setup", "target.setup = '''CMD'''"),
    ("setup of several nodes", "target.setup = '''CMD'''\ntarget.nodes = 2"),
    ("external setup", "EXTERNAL\ntarget.setup = '''CMD'''"),
    ("teardown", "target.teardown = '''CMD'''"),
    (
        "hook",
        "target.hooks = { leave = '''CMD''', join = 'true' }\nfault = [{ kind = 'membership', args = { mode = 'leave', NOW } }]",
    ),
    (
        "action",
        "actions.a.run = '''run CMD'''\nfault = [{ kind = 'action', args = { name = 'a', NOW } }]",
    ),
    ("fault", "fault = [{ kind = 'custom', args = { inject = '''CMD''', heal = 'true', NOW } }]"),
    ("fault's heal", HEAL),
    ("operation", "client = { kind = 'shell', ops.generate.run = '''CMD; echo $$''' }"),
    ("client", "client = { kind = 'command', command = ['sh', '-c', '''CMD; sh ids.sh'''] }"),
    ("check", "check = [{ run = '''CMD''' }]"),
];
const HEAL: &str =
    "fault = [{ kind = 'custom', args = { inject = 'true', heal = '''CMD''', NOW } }]";

struct Test {
    parent: tempfile::TempDir,
    dir: PathBuf,
}

impl Test {
    fn new(lines: &str, command: &str) -> Test {
        let parent = tempfile::tempdir().unwrap();
        let dir = parent.path().canonicalize().unwrap().join(FOLDER);
        std::fs::create_dir(&dir).unwrap();
        let text = format!("{BASE}\n{lines}").replace("EXTERNAL", EXTERNAL).replace("CMD", command);
        let text = text.replace("NOW", "at = ['0s'], for = '300ms'");
        let mut keys: BTreeMap<_, _> =
            text.lines().filter_map(|line| line.trim_start().split_once(" = ")).collect();
        keys.retain(|_, value| !value.is_empty());
        let lines: Vec<_> = keys.iter().map(|(key, value)| format!("{key} = {value}")).collect();
        std::fs::write(dir.join("t.toml"), lines.join("\n")).unwrap();
        std::fs::write(dir.join("ids.sh"), include_str!("ids.sh")).unwrap();
        Test { parent, dir }
    }

    fn command(&self) -> Command {
        let mut command = Command::new(DANSO);
        command.args(["run", "t.toml"]).current_dir(&self.dir).env("PW", SECRET);
        command
    }

    fn run(&self) -> Ran {
        Ran::new(&self.command().output().unwrap())
    }

    /// Sends danso SIGKILL when a command has created the file `began`.
    fn kill(&self, place: &str) {
        let mut controller = self.command().stdout(Stdio::null()).spawn().unwrap();
        until(place, || {
            self.dir.join("began").exists() || controller.try_wait().unwrap().is_some()
        });
        controller.kill().unwrap();
        assert_eq!(controller.wait().unwrap().code(), None, "{place}");
    }

    fn has_processes(&self) -> bool {
        !processes(self.dir.to_str().unwrap()).is_empty()
    }
}

fn any_file(dir: &Path, matches: &dyn Fn(&Path) -> bool) -> bool {
    let mut paths = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    paths.any(|path| if path.is_dir() { any_file(&path, matches) } else { matches(&path) })
}

/// Keeps a run going until the command has created the file `done`, however slow the machine is.
const AWAIT: &str = "client = { kind = 'command', command = ['sh', '-c', '''echo '{\"ready\":true}'; until test -e done; do sleep 0.02; done; sh ids.sh'''] }";

#[test]
fn values_arrive_unchanged_and_background_programs_last_for_the_run() {
    let _turn = turn();
    for (place, lines) in PLACES {
        let is_node = place.starts_with("node");
        let command = r#"cd {dir}; test -e done || { exec 9>lock; flock 9; setsid sleep 600 >&- 2>&- &
            printf '%s\n' {dir} '{dir}' "{dir}" "$(sh -c 'printf %s {dir}')" '{date}' %{http_code} {env:PW} |
            awk '{print}' >said; touch done; }"#;
        let command = command.replace('\n', " ");
        let command = if is_node { command.replace("{env:PW}", "\"$PW\"") } else { command };
        let is_check = *place == "check";
        let command =
            if is_check { command.replace("{date}", "{open-brace}date}") } else { command };
        let wait = if *place == "primary" { AWAIT } else { "" };
        let teardown = "target.teardown = 'flock -n lock true || touch lasted'";
        let test = Test::new(&format!("{wait}\n{teardown}\n{lines}"), &command);
        test.run().exits(0);
        let paths = format!("{}\n", test.dir.display()).repeat(4);
        let expected = format!("{paths}{{date}}\n%{{http_code}}\n{SECRET}\n");
        assert_eq!(read(test.dir.join("said")), expected, "{place}");
        let run = latest(&test.dir);
        let has_warned = warnings(&run).iter().any(|text| text.contains("no `{date}`"));
        assert_eq!(has_warned, !is_check, "{place}");
        assert!(!any_file(test.parent.path(), &|path| path.ends_with("MARK")), "{place}");
        assert!(!any_file(&run, &|path| read(path).contains("nter2")), "{place}");
        // Those of a client program end with it.
        let is_seen = !["teardown", "client"].contains(place);
        assert!(!is_seen || test.dir.join("lasted").exists(), "{place}");
        until(place, || !test.has_processes());
    }
}

#[test]
fn no_process_outlives_a_killed_controller() {
    let _turn = turn();
    let command = "cd {dir}; (setsid env -i sleep 600 &); sleep 600 | (touch began; cat)";
    for (place, lines) in PLACES {
        let wait = if ["teardown", "check"].contains(place) {
            ""
        } else {
            "load = { processes = 1, rate = 10, time = '100s' }"
        };
        let test = Test::new(&format!("{wait}\n{lines}"), command);
        test.kill(place);
        until(place, || !test.has_processes());
    }
}

#[test]
fn a_misspelt_placeholder_is_reported() {
    let _turn = turn();
    for (place, lines) in PLACES {
        let code = match *place {
            "fault" | "fault's heal" => 0,
            _ => 254,
        };
        Test::new(lines, "! grep -q bad {dri}/f").run().exits(code).says("did you mean `{dir}`?");
        if *place == "check" {
            let quoted = Test::new(lines, "! grep -q bad \"{dri}/f\"").run();
            quoted.exits(254).says("did you mean `{dir}`?").says("write `{open-brace}dri}`");
        }
    }
}

#[test]
fn a_path_that_cannot_be_escaped_is_rejected_before_the_run() {
    let _turn = turn();
    for (place, lines) in PLACES {
        let lines = format!("target.ready = 'run touch began'\n{lines}");
        let test = Test::new(&lines, "touch began; d={dir}; ls $d");
        test.run().exits(254).says("cannot be escaped in a variable");
        assert!(!test.dir.join("began").exists(), "{place}");
    }
}

#[test]
fn the_path_of_the_run_does_not_change_the_verdict() {
    let _turn = turn();
    let lines = "target.setup = \"touch '{data}/corrupt-1'\"\ncheck = [{ run = 'CMD' }]";
    Test::new(lines, "! ls {data}/corrupt-*").run().exits(1);
    // `ls` prints an error, which would count if the `$(` of the path did.
    Test::new(lines, "! ls {data}/other-*").run().exits(0);
}

#[test]
fn what_heal_starts_on_an_external_system_survives() {
    let _turn = turn();
    // It prints after danso has ended, and ends at the latest with its folder.
    let server =
        "(while test -e t.toml -a ! -e go; do sleep 0.02; done; echo log; touch served) & true";
    let check = "check = [{ run = 'touch began; sleep 600' }]";
    let test = Test::new(&format!("EXTERNAL\n{HEAL}\n{check}"), server);
    test.kill("heal");
    std::fs::write(test.dir.join("go"), "").unwrap();
    until("the server survives", || test.dir.join("served").exists());
    until("all processes end", || !test.has_processes());
}

#[test]
fn doctor_heals_in_the_folder_of_the_run_with_its_secrets() {
    let _turn = turn();
    let fault = "fault = [{ kind = 'custom', args = { inject = 'touch began; sleep 600', heal = 'CMD', NOW } }]";
    let test = Test::new(fault, "rm -f began; printf %s {env:PW} >{dir}/said");
    test.kill("inject");
    until("all processes end", || !test.has_processes());
    let out = test.dir.join("danso-runs");
    let clean = ["doctor", "--clean", "--out", out.to_str().unwrap()];
    danso(test.parent.path(), &clean).exits(255).says("PW is not set");
    let mut doctor = Command::new(DANSO);
    doctor.args(clean).current_dir(&test.parent).env("PW", SECRET);
    Ran::new(&doctor.output().unwrap()).exits(0).says("healed by");
    assert!(!test.dir.join("began").exists());
    assert_eq!(read(test.dir.join("said")), SECRET);
}
