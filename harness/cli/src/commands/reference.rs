//! Writes `docs/reference/command-line.md` from the help of the commands.

use std::collections::BTreeMap;
use std::fmt::Write;

use clap::{Arg, Command, CommandFactory};

use crate::commands::cli::Cli;

const INTRODUCTION: &str = "\
# Commands and options

`danso help COMMAND` adds details and examples. An option that several commands share is described at the first.
";

fn markdown() -> String {
    let mut danso = Cli::command();
    danso.build();
    let mut out = format!("{INTRODUCTION}\n{}\n", danso.get_after_help().unwrap());
    sections(&danso, &mut BTreeMap::new(), &mut out);
    out
}

/// Writes the subcommands of `parent`. `described` has the first command of each written item.
fn sections(parent: &Command, described: &mut BTreeMap<String, String>, out: &mut String) {
    for command in parent.get_subcommands().filter(|command| !command.is_hide_set()) {
        if command.has_subcommands() {
            sections(command, described, out);
            continue;
        }
        let name = command.get_bin_name().unwrap();
        write!(out, "\n## {name}\n\n{}.\n", command.get_about().unwrap()).unwrap();
        let mut items = String::new();
        let mut shared: BTreeMap<String, Vec<String>> = BTreeMap::new();
        let is_shown = |arg: &&Arg| !arg.is_hide_set() && arg.get_id() != "help";
        for arg in command.get_arguments().filter(is_shown) {
            let first = described.entry(item(arg)).or_insert_with(|| name.to_owned());
            match arg.get_long().filter(|_| first != name) {
                Some(long) => shared.entry(first.clone()).or_default().push(format!("`--{long}`")),
                None => items += &item(arg),
            }
        }
        for (first, options) in shared {
            let anchor = first.replace(' ', "-");
            writeln!(items, "- As in [{first}](#{anchor}): {}.", options.join(", ")).unwrap();
        }
        if !items.is_empty() {
            write!(out, "\n{items}").unwrap();
        }
    }
}

fn item(arg: &Arg) -> String {
    let short = arg.get_short().map(|short| format!("`-{short}`, ")).unwrap_or_default();
    let mut item = format!("- {short}`{arg}`: {}.", arg.get_help().unwrap());
    if arg.get_action().takes_values() {
        let values = arg.get_possible_values();
        let values: Vec<_> = values.iter().map(|value| value.get_name()).collect();
        if !values.is_empty() {
            write!(item, " One of `{}`.", values.join("`, `")).unwrap();
        }
        if let [default] = arg.get_default_values() {
            write!(item, " Default: `{}`.", default.display()).unwrap();
        }
    }
    item + "\n"
}

#[test]
fn the_reference_has_every_command_and_option() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/command-line.md");
    let generated = markdown();
    if std::env::var_os("DANSO_UPDATE_DOCS").is_some() {
        std::fs::write(path, &generated).unwrap();
    }
    assert!(
        std::fs::read_to_string(path).unwrap() == generated,
        "docs/reference/command-line.md is out of date: run this test with DANSO_UPDATE_DOCS=1"
    );
}
