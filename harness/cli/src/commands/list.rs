//! `danso list`: targets, workloads, faults, checkers and models, or the details of some.

mod entries;
mod entry;

use std::io::{IsTerminal, stdout};

use console::style;
use danso_reports::explanation::text::{COLUMNS, wrap};
use danso_runner::common::error::usage;
use danso_runner::plan::spec::no_such;
use danso_vocab::suggest::similar;

use self::entries::{Group, LISTS, List};
use self::entry::Entry;
use crate::commands::exit::Exit;
use crate::terminal::{json, table};

/// Examples for `danso list --help`.
pub(crate) const EXAMPLES: &str = "\
Examples:
  danso list targets              what each one checks, and the verdict to expect
  danso list raft-kv              its workloads, options and planted bugs
  danso list faults --details     all faults with their arguments";

const DETAILS_HINT: &str = "\n`danso list NAME` shows the details of an entry";

/// The command line of `danso list`.
#[derive(clap::Args)]
pub(crate) struct ListArgs {
    /// `targets`, `workloads`, `faults`, `checkers` or `models`, or names from these lists.
    #[arg(value_name = "WHAT")]
    what: Vec<String>,
    /// Show the details of all entries.
    #[arg(long)]
    details: bool,
    /// Print the entries with their details as JSON (see `danso help json`).
    #[arg(long)]
    json: bool,
}

/// Prints lists, or entries of them.
///
/// # Errors
/// If there is no such entry.
pub(crate) fn list(args: &ListArgs) -> anyhow::Result<Exit> {
    let scope = args.what.first().and_then(|word| LISTS.iter().find(|list| list.name == word));
    let (lists, names) = match scope {
        Some(list) => (std::slice::from_ref(list), &args.what[1..]),
        None => (LISTS.as_slice(), args.what.as_slice()),
    };
    match (scope, names) {
        _ if args.json => {
            let entries: Vec<_> =
                select(lists, names)?.into_iter().map(|(_, entry)| entry).collect();
            json::print(&serde_json::json!({ "entries": entries }))?;
        }
        (None, []) => {
            for List { name, about, .. } in lists {
                println!("danso list {name:<10} {about}");
            }
            eprintln!("{DETAILS_HINT}");
        }
        (Some(list), []) if list.name == "targets" && !args.details && stdout().is_terminal() => {
            print_targets_briefly(&(list.groups)()?);
        }
        (Some(list), []) => print_groups(&(list.groups)()?, args.details),
        _ => {
            for (list, entry) in select(lists, names)? {
                let label = format!("{} {}:", list.one, entry.name);
                print_lines(table::row(0, &label, label.len() + 1, &entry.about));
                print_lines(entry.details());
            }
        }
    }
    Ok(Exit::Valid)
}

fn print_lines(lines: Vec<String>) {
    lines.iter().for_each(|line| println!("{line}"));
}

/// One screen: the bundled targets, and the names of the real systems.
fn print_targets_briefly(groups: &[Group]) {
    let Some((bundled, others)) = groups.split_first() else { return };
    let width = bundled.entries.iter().map(|entry| entry.name.len()).max().unwrap_or_default();
    for entry in &bundled.entries {
        let about = wrap(&entry.about, COLUMNS - width - 2, 1).concat();
        println!("{:width$}  {about}", style(&entry.name).bold());
    }
    let tests = others.iter().filter_map(|group| group.entries.first()?.system.as_deref());
    let systems = format!("If they are installed: {}", Vec::from_iter(tests).join(", "));
    println!();
    print_lines(wrap(&systems, COLUMNS, usize::MAX));
    println!("`danso list NAME` has details, and `danso list targets | less` all tests.");
}

fn print_groups(groups: &[Group], details: bool) {
    let widest = |entries: &mut dyn Iterator<Item = &Entry>| {
        entries.map(|entry| entry.name.len()).max().unwrap_or_default()
    };
    let all = || groups.iter().flat_map(|group| &group.entries);
    // The tests of all real systems share their columns.
    let widest_test = widest(&mut all().filter(|entry| entry.system.is_some()));
    for (i, Group { title, entries }) in groups.iter().enumerate() {
        if !title.is_empty() {
            println!("{}{}", if i > 0 { "\n" } else { "" }, style(title).bold());
        }
        let widest_here = widest(&mut entries.iter());
        for entry in entries {
            let width = if entry.system.is_some() { widest_test } else { widest_here };
            let label = match &entry.expect {
                Some(expect) => format!("{:width$}  {:7} ", entry.name, expect.verdict),
                None => format!("{:width$}", entry.name),
            };
            print_lines(table::row(0, &label, label.len() + 1, &entry.about));
            if details {
                print_lines(entry.details());
            }
        }
    }
    if !details && all().any(|entry| !entry.details().is_empty()) {
        eprintln!("{DETAILS_HINT}");
    }
}

/// The entries with these names in their order, or all without names. Several lists may have the
/// same name.
fn select<'a>(lists: &'a [List], names: &[String]) -> anyhow::Result<Vec<(&'a List, Entry)>> {
    let mut entries = Vec::new();
    for list in lists {
        let all = (list.groups)()?.into_iter().flat_map(|group| group.entries);
        entries.extend(all.map(|entry| (list, entry)));
    }
    let known: Vec<&str> = entries.iter().map(|(_, entry)| entry.name.as_str()).collect();
    if let Some(unknown) = names.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(usage(match (lists, similar(unknown, &known)) {
            ([list], _) => no_such(list.one, unknown, &known),
            (_, Some(similar)) => {
                format!("nothing is called `{unknown}`; did you mean `{similar}`?")
            }
            (_, None) => format!("nothing is called `{unknown}`; `danso list` names the lists"),
        }));
    }
    if !names.is_empty() {
        entries.retain(|(_, entry)| names.contains(&entry.name));
        entries.sort_by_key(|(_, entry)| names.iter().position(|name| *name == entry.name));
    }
    Ok(entries)
}
