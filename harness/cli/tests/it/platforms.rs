//! danso in the default containers that `ci/machines/container.py` imitates. The table in
//! `docs/reference/platforms.md` says what must work there.

use std::path::Path;

use danso_testing::require;
use tempfile::TempDir;

use crate::docs::expected;
use crate::harness::{
    DANSO, Ran, conclusive, finds_bug, has_programs, install, project, shell, turn,
};
use crate::languages::{build_java, new_app};
use crate::tutorial::{CALLS, blocks};

/// The options of the imitation, in the order of the table's columns.
const MACHINES: [&str; 4] = ["", "--user 1000", "--before-5.19", "--before-5.19 --user 1000"];
const ROOT: &str = MACHINES[0];
const USER: &str = MACHINES[1];
const OLD_ROOT: &str = MACHINES[2];

/// A machine, and a folder that all its users can write.
struct Container {
    machine: &'static str,
    folder: TempDir,
}

impl Container {
    fn new(machine: &'static str) -> Option<Container> {
        require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
        require!(cfg!(target_arch = "x86_64"), "x86-64, for the imitation of a container");
        let folder = tempfile::Builder::new().prefix("danso-container").tempdir_in("/tmp").unwrap();
        std::fs::create_dir(folder.path().join("bin")).unwrap();
        install(Path::new(DANSO), &folder.path().join("bin/danso"));
        let container = Container { machine, folder };
        container
            .copy("harness/cli/tests/it/platforms/*.* harness/cli/tests/it/real_hosts/copies.*");
        Some(container)
    }

    fn copy(&self, files: &str) {
        shell(&project(), &format!("cp -r {files} '{}'", self.folder.path().display())).exits(0);
    }

    fn run(&self, script: &str) -> Ran {
        std::fs::write(self.folder.path().join("script"), script).unwrap();
        let imitation = project().join("ci/machines/container.py");
        let owner = if self.machine.contains("--user") { 1000 } else { 0 };
        // These containers share /tmp, where each JVM has a file named after its process id.
        let command = format!(
            "chown {owner} .; chmod -R a+rwX .; export JAVA_TOOL_OPTIONS=-XX:-UsePerfData; \
             PATH=$PWD/bin:$PATH HOME=$PWD python3 '{}' {} bash -e script",
            imitation.display(),
            self.machine
        );
        shell(self.folder.path(), &command)
    }

    #[track_caller]
    fn is_valid(&self, command: &str) -> Ran {
        let ran = conclusive(|| self.run(command));
        ran.exits(0);
        ran
    }

    /// Runs the case that a row of the table names. Returns whether it works, and is not refused.
    fn supports(&self, row: &str) -> bool {
        match row {
            "the tutorial, steps 1 to 8" => self.follows(&tutorial().0),
            "the tutorial, step 9" => {
                let (mut earlier, mut last) = tutorial();
                earlier.retain(|commands| commands.starts_with("cat > bank.py"));
                self.follows(&earlier);
                // A hunt lists the calls as left out, and spends its budget on other faults.
                last.retain(|commands| !commands.starts_with("danso hunt"));
                self.follows(&last)
            }
            "the starter suite of `danso new ci`" => {
                self.run("mkdir empty; cd empty; git init; danso new ci github").exits(0);
                self.is_valid("cd empty; danso suite danso-suite.toml");
                true
            }
            "`danso new app`, in four languages" => {
                self.runs_template("app");
                for language in ["go", "typescript", "java"] {
                    self.runs_project(language);
                }
                true
            }
            "`danso new races`, `jobs`, `replicas` and `target`" => {
                ["races", "jobs", "replicas", "target"].iter().all(|it| self.runs_template(it))
            }
            "`danso new store`" => self.runs_template("store"),
            "the four core targets, and a planted bug of each" => {
                for bug in [
                    "raft-kv/stale-read",
                    "quorum-kv/sibling-drop",
                    "queue/redeliver-never",
                    "saga/forward-order",
                ] {
                    self.finds(bug);
                }
                true
            }
            "`use = \"postgres\"`, with partitions, kills and clock faults" => {
                for faults in ["partition", "kill", "clock", "auto"] {
                    self.is_valid(&format!("danso run postgres.toml --faults {faults}"));
                }
                true
            }
            "crash points" => {
                let ran = conclusive(|| self.run("danso run postgres.toml --points"));
                ran.code != Some(254) && ran.exits(0).out.contains("pg_wal")
            }
            _ => panic!("no test has the row `{row}`"),
        }
    }

    fn follows(&self, commands: &[String]) -> bool {
        for text in commands {
            let ran = conclusive(|| self.run(text));
            if ran.code == Some(254) && ran.err.contains("--network switch") {
                return false;
            }
            ran.exits(expected(text));
        }
        true
    }

    fn runs_template(&self, template: &str) -> bool {
        self.run(&format!("mkdir {template}; cd {template}; danso new {template} x")).exits(0);
        let ran = conclusive(|| self.run(&format!("danso run {template}/x.toml")));
        if ran.code == Some(254) && ran.err.contains("run as root") {
            return false;
        }
        ran.exits(0);
        true
    }

    fn runs_project(&self, language: &str) {
        let Some(built) = new_app(language) else { return };
        match language {
            "java" => build_java(built.path()),
            "go" => {
                shell(built.path(), "go build -o app").exits(0);
            }
            _ => {
                shell(built.path(), "node_modules/.bin/tsc").exits(0);
            }
        }
        shell(built.path(), "chmod -R a+rX .").exits(0);
        self.is_valid(&format!("danso run '{}/seats.toml'", built.path().display()));
    }

    /// Finds a planted bug, but none in its healthy twin.
    fn finds(&self, bug: &str) {
        self.copy(&format!("targets/bundled/{bug}.toml"));
        let (target, name) = bug.split_once('/').unwrap();
        finds_bug(3, |seed| self.run(&format!("danso run {name}.toml --seed {seed}")));
        self.is_valid(&format!("danso run {target} --faults partition,kill,clock --rate 100"));
    }
}

/// The blocks of commands in steps 1 to 8 of the tutorial, and those in step 9.
fn tutorial() -> (Vec<String>, Vec<String>) {
    let commands = |text: &str| {
        let scripts = blocks(text).into_iter().filter(|(language, _)| *language == "sh");
        scripts.map(|(_, commands)| commands.to_owned()).collect()
    };
    let page = std::fs::read_to_string(project().join("docs/start/tutorial.md")).unwrap();
    let (earlier, last) = page.split_at(page.find(CALLS).unwrap());
    (commands(earlier), commands(last))
}

/// Checks a column of the table.
fn table_holds_on(machine: &'static str) {
    let page = std::fs::read_to_string(project().join("docs/reference/platforms.md")).unwrap();
    let (_, table) = page.split_once("\n| test | root |").unwrap();
    let column = MACHINES.iter().position(|it| *it == machine).unwrap();
    for row in table.lines().skip(2).take_while(|row| row.starts_with('|')) {
        let fields = Vec::from_iter(row.trim_matches('|').split('|').map(str::trim));
        let _turn = turn();
        let Some(container) = Container::new(machine) else { return };
        let answer = if container.supports(fields[0]) { "yes" } else { "refused" };
        assert_eq!(answer, fields[1 + column], "{}", fields[0]);
    }
}

#[test]
#[ignore = "nightly"]
fn the_table_holds_for_root() {
    table_holds_on(MACHINES[0]);
}

#[test]
#[ignore = "nightly"]
fn the_table_holds_for_a_user() {
    table_holds_on(MACHINES[1]);
}

#[test]
#[ignore = "nightly"]
fn the_table_holds_for_root_before_linux_5_19() {
    table_holds_on(MACHINES[2]);
}

#[test]
#[ignore = "nightly"]
fn the_table_holds_for_a_user_before_linux_5_19() {
    table_holds_on(MACHINES[3]);
}

#[test]
fn root_gives_postgres_partitions_and_a_clock_although_it_has_another_user() {
    let _turn = turn();
    let Some(container) = Container::new(ROOT) else { return };
    if has_programs(&["psql"]) {
        let ran = container.is_valid("danso run faults.toml");
        ran.says("2 of 2 faults took effect");
        assert!(!ran.describe().contains("timed waits"), "{}", ran.describe());
    }
    container.run("danso doctor").says("no   after a change of user").says("CAP_SYS_PTRACE");
}

#[test]
fn a_bypass_is_found_although_the_node_has_another_user_or_hides_its_sockets() {
    let _turn = turn();
    let Some(container) = Container::new(ROOT) else { return };
    let test = "danso run copies.toml --set target.user=nobody";
    container.run(test).exits(2).says("n1 connected to n2");
    container
        .run(&format!("{test} --set target.env.HIDES=yes"))
        .exits(2)
        .says("a process connected to n");
    let delay = r#"--set 'fault=[{kind="delay", args={by="1ms", at="500ms", for="2s"}}]'"#;
    let correct = "--set target.env.VIA=tcp --set 'target.ready=tcp {addr}'";
    container.is_valid(&format!("{test} {delay} {correct} --set target.env.HIDES=yes"));
}

#[test]
fn a_single_node_with_a_numeric_user_can_be_cut_off_from_its_clients() {
    let _turn = turn();
    let Some(container) = Container::new(ROOT) else { return };
    container.run("danso new target kv").exits(0);
    let test = "extends = 'kv.toml'\nload.time = '3s'\ntarget = { nodes = 1, user = '1234' }\n\
                fault = [{ kind = 'partition', args = { with = 'clients', at = '1s', for = '1s' } }]";
    std::fs::write(container.folder.path().join("one.toml"), test).unwrap();
    let ran = container.is_valid("DANSO_VERBOSE= danso run one.toml");
    ran.says("1 of 1 faults took effect").says("network: proxy, the best one that works here");
}

#[test]
fn a_datagram_counts_only_if_a_peer_receives_it() {
    let _turn = turn();
    let Some(container) = Container::new(USER) else { return };
    let delay = r#"--set 'fault=[{kind="delay", args={by="1ms", at="500ms", for="2s"}}]'"#;
    let test = format!("danso run copies.toml {delay} --set target.env.VIA");
    container.is_valid(&format!("{test}=metrics"));
    container.run(&format!("{test}=announced-udp")).exits(2).says("has a UDP socket");
}

#[test]
fn the_example_and_the_template_of_a_target_are_valid_before_linux_5_19() {
    let _turn = turn();
    let Some(container) = Container::new(OLD_ROOT) else { return };
    container.run("danso new example replicas; danso new target kv").exits(0);
    container.is_valid("danso run replicas/store.toml --faults delay --time 3s");
    container.is_valid("danso run kv.toml --time 3s");
}

#[test]
fn nodes_clients_and_checks_reach_the_nodes_in_spite_of_an_http_proxy() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let fixtures = project().join("harness/cli/tests/it/platforms");
    // Nothing listens on that port in the networks of the run.
    let proxy = format!("http://127.0.0.1:{}", crate::harness::free_port());
    for network in ["auto", "proxy"] {
        let script = format!(
            "http_proxy={proxy} NO_PROXY=localhost $DANSO run '{}/fetch.toml' --network {network}",
            fixtures.display()
        );
        shell(dir.path(), &script).exits(0);
    }
}
