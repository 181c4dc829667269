//! Help without a checkout: commands, pages of the manual, man pages, completions, colours.

use danso_testing::require;

use crate::harness::{danso, project, shell};

#[test]
fn pages_of_the_manual_are_in_the_binary() {
    let dir = tempfile::tempdir().unwrap();
    let page = std::fs::read_to_string(project().join("docs/reference/faults.md")).unwrap();
    let said = danso(dir.path(), &["help", "faults"]);
    said.exits(0);
    assert_eq!(said.out, page, "output that is not shown on a terminal is the page itself");
    danso(dir.path(), &["help"]).exits(0).says("Topics").says("testing-your-system").says("Usage");
    danso(dir.path(), &["help", "fautls"]).exits(254).says("fautls").says("faults");
    // A subject that has no page of its own.
    danso(dir.path(), &["help", "counterexamples"])
        .exits(254)
        .says("see `danso help linearizability`");
    danso(dir.path(), &["help", "java"]).exits(254).says("see `danso help languages`");
}

#[test]
fn topics_are_listed_by_part() {
    let all = danso(&project(), &["help"]).out;
    let (_, topics) = all.split_once("Topics (danso help TOPIC):").unwrap();
    let parts: Vec<_> = topics.lines().filter_map(|line| line.strip_suffix(':')).collect();
    assert_eq!(parts, ["Start", "Guides", "Guarantees", "Reference", "Systems", "Project"]);
    let start = danso(&project(), &["help", "start"]);
    let words = start.exits(0).out.lines().filter_map(|line| line.split_whitespace().next());
    assert_eq!(
        words.collect::<Vec<_>>(),
        ["Start:", "overview", "installation", "tutorial", "concepts", "reports"]
    );
}

#[test]
fn a_link_or_a_synonym_selects_a_page() {
    danso(&project(), &["help", "../start/concepts.md#outcomes"]).says("# Concepts");
    danso(&project(), &["help", "glossary"]).says("# Concepts");
}

#[test]
fn the_help_of_a_command_comes_before_its_page() {
    let dir = tempfile::tempdir().unwrap();
    let said = danso(dir.path(), &["help", "maelstrom"]);
    said.exits(0);
    let usage = said.out.find("Usage: danso maelstrom").unwrap();
    let page = said.out.find("\n# ").unwrap();
    assert!(usage < page);
    danso(dir.path(), &["help", "maelstrom", "test"]).exits(0).says("--time-limit");
}

#[test]
fn shells_complete_commands_and_options() {
    let dir = tempfile::tempdir().unwrap();
    let complete = r#"
        source <($DANSO completions bash)
        complete_last() {
            COMP_WORDS=(danso "$@") COMP_CWORD=$#
            _danso danso "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}"
            echo "${COMPREPLY[*]}"
        }
        complete_last hu; complete_last run --check-l; complete_last hunt --guide r"#;
    assert_eq!(shell(dir.path(), complete).exits(0).out, "hunt\n--check-live\nrandom\n");
    danso(dir.path(), &["completions", "zsh"]).exits(0).says("#compdef danso").says("--check-live");
    danso(dir.path(), &["completions", "fish"])
        .exits(0)
        .says("complete -c danso")
        .says("-l check-live");
    danso(dir.path(), &["completions", "csh"]).exits(254).says("bash");
}

#[test]
fn every_command_has_a_man_page() {
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), &["man", "--out", "man1"]).exits(0);
    let page =
        |name: &str| std::fs::read_to_string(dir.path().join(format!("man1/{name}.1"))).unwrap();
    assert_eq!(danso(dir.path(), &["man"]).exits(0).out, page("danso"));
    let help = danso(dir.path(), &["--help"]).out;
    let (_, commands) = help.split_once("Test a system:\n").unwrap();
    let lines = commands
        .lines()
        .take_while(|line| *line != "Options:")
        .filter(|line| line.starts_with("  ") && !line.starts_with("   "));
    let commands: Vec<_> = lines.filter_map(|line| line.split_whitespace().next()).collect();
    assert!(commands.contains(&"run"), "{commands:?}");
    for command in commands {
        assert!(page(&format!("danso-{command}")).contains(".SH SYNOPSIS"), "{command}");
        assert!(page("danso").contains(&format!("danso\\-{command}(1)")), "{command}");
    }
    assert!(page("danso-maelstrom-test").contains(r"\-\-time\-limit"));
    assert!(page("danso-run").contains(".nf\nExamples:\n"), "examples keep their lines");
    danso(dir.path(), &["man", "--out", "/dev/null/x"]).exits(254).says("--out /dev/null/x");
}

#[test]
fn a_terminal_has_colours_unless_they_are_turned_off() {
    let has_script = shell(&project(), "script --version").code == Some(0);
    require!(has_script, "script: install util-linux");
    for args in ["plan nothing", "help json", "help run", "--help", "list targets"] {
        let on_terminal = |variables: &str| {
            let clean = "env -u NO_COLOR -u CLICOLOR -u CLICOLOR_FORCE TERM=xterm PAGER=";
            let script = format!("{clean} {variables} script -qc \"$DANSO {args}\" /dev/null");
            shell(&project(), &script).out
        };
        assert!(on_terminal("").contains('\u{1b}'), "{args}");
        let plain = on_terminal("NO_COLOR=1") + &on_terminal("NO_COLOR=1 CLICOLOR_FORCE=1");
        assert!(!plain.is_empty() && !plain.contains('\u{1b}'), "{args}: {plain}");
    }
}
