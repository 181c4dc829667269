//! `danso list`: targets, workloads, faults, checkers and models, or the details of some.

mod entries;

use self::entries::{Entry, Group, LISTS, List};
use danso_vocab::suggest::similar;

use crate::commands::exit::Exit;
use crate::common::error::usage;
use crate::plan::spec::no_such;

/// Examples for `danso list --help`.
pub(crate) const EXAMPLES: &str = "\
Examples:
  danso list targets              one line for each
  danso list raft-kv              its workloads, options and planted bugs
  danso list faults --details     all faults with their arguments";

/// The command line of `danso list`.
#[derive(clap::Args)]
pub(crate) struct ListArgs {
    /// `targets`, `workloads`, `faults`, `checkers` or `models`, or names from these lists.
    #[arg(value_name = "WHAT")]
    what: Vec<String>,
    /// Show the details of all entries.
    #[arg(long)]
    details: bool,
}

/// Prints lists, or entries of them.
///
/// # Errors
/// If there is no such entry.
pub(crate) fn list(args: &ListArgs) -> anyhow::Result<Exit> {
    let scope = args.what.first().and_then(|word| LISTS.iter().find(|list| list.name == word));
    match (scope, args.what.as_slice()) {
        (_, []) => {
            for List { name, about, .. } in &LISTS {
                println!("danso list {name:<10} {about}");
            }
            eprintln!("\n`danso list NAME` shows the details of an entry");
        }
        (Some(list), [_]) => print(&(list.groups)(), args.details),
        (Some(list), [_, names @ ..]) => find(std::slice::from_ref(list), names)?,
        (None, names) => find(&LISTS, names)?,
    }
    Ok(Exit::Valid)
}

fn print(groups: &[Group], details: bool) {
    for (i, Group { title, entries }) in groups.iter().enumerate() {
        if i > 0 {
            println!("\n{title}");
        }
        let widest = entries.iter().map(|entry| entry.name.len()).max().unwrap_or_default();
        for Entry { name, about, details: lines } in entries {
            println!("{name:<widest$} {about}");
            lines.iter().filter(|_| details).for_each(|line| println!("  {line}"));
        }
    }
    if !details && groups.iter().flat_map(|g| &g.entries).any(|entry| !entry.details.is_empty()) {
        eprintln!("\n`danso list NAME` shows the details of an entry");
    }
}

/// Prints the entries with these names; several lists may have the same name.
fn find(lists: &[List], names: &[String]) -> anyhow::Result<()> {
    let entries: Vec<(&str, Entry)> = lists
        .iter()
        .flat_map(|list| (list.groups)().into_iter().map(|group| (list.one, group)))
        .flat_map(|(one, group)| group.entries.into_iter().map(move |entry| (one, entry)))
        .collect();
    let known: Vec<&str> = entries.iter().map(|(_, entry)| entry.name.as_str()).collect();
    if let Some(unknown) = names.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(usage(match lists {
            [list] => no_such(list.one, unknown, &known),
            _ => match similar(unknown, &known) {
                Some(similar) => {
                    format!("nothing is called `{unknown}`; did you mean `{similar}`?")
                }
                None => format!("nothing is called `{unknown}`; `danso list` names the lists"),
            },
        }));
    }
    for name in names {
        for (one, entry) in entries.iter().filter(|(_, entry)| entry.name == *name) {
            println!("{one} {name}: {}", entry.about);
            entry.details.iter().for_each(|line| println!("  {line}"));
        }
    }
    Ok(())
}
