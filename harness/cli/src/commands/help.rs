//! `danso help`: the help of a command, a page of the manual, or an anomaly.

mod anomaly;

use std::io::{IsTerminal, Write};
use std::process::{Command, Stdio};

use clap::CommandFactory;
use console::Term;
use danso_runner::common::error::usage;
use danso_runner::common::manual::{Page, page, pages};
use danso_runner::plan::spec::no_such;
use danso_vocab::suggest::similar;

use crate::commands::cli::Cli;
use crate::commands::exit::Exit;
use crate::terminal::markdown::render;
use crate::terminal::table::WIDTH;

/// Shows the help of a command, then the page of that name. Without a topic, lists all topics;
/// for a part of the manual, those of that part.
pub(crate) fn help(topic: &[String]) -> anyhow::Result<Exit> {
    let on_terminal = std::io::stdout().is_terminal();
    let has_colours = console::colors_enabled();
    let width = usize::from(Term::stdout().size().1).min(WIDTH);
    let page = match topic {
        [topic] => page(topic).map(|page| page.text),
        _ => None,
    };
    let command = command_help(topic, has_colours);
    let anomaly = anomaly::page(&topic.join(" ")).filter(|_| command.is_none());
    let page = page.or(anomaly.as_deref());
    if command.is_none() && page.is_none() {
        let part = topics(|part| part.eq_ignore_ascii_case(&topic.join(" ")));
        if part.is_empty() {
            return Err(unknown(topic));
        }
        print!("{}", part.trim_start());
        return Ok(Exit::Valid);
    }
    let mut text = command.unwrap_or_default();
    if topic.is_empty() {
        text += "\nTopics (danso help TOPIC):\n";
        text += &topics(|_| true);
        text += "\nEach anomaly is a topic too, as in `danso help stale-read`.\n";
    }
    if let Some(markdown) = page {
        if !text.is_empty() {
            text.push('\n');
        }
        text += &match (on_terminal, has_colours) {
            (false, _) => markdown.to_owned(),
            (true, true) => render(markdown, width),
            (true, false) => console::strip_ansi_codes(&render(markdown, width)).into_owned(),
        };
    }
    show(&text, on_terminal)?;
    Ok(Exit::Valid)
}

/// The long help of the command that these words name: of danso itself for none.
fn command_help(words: &[String], styled: bool) -> Option<String> {
    let mut command = Cli::command();
    command.build();
    let mut found = &mut command;
    for word in words {
        found = found.find_subcommand_mut(word).filter(|found| !found.is_hide_set())?;
    }
    let help = found.render_long_help();
    Some(if styled { help.ansi().to_string() } else { help.to_string() })
}

/// Lists the topics of the selected parts of the manual.
fn topics(is_selected: impl Fn(&str) -> bool) -> String {
    let mut pages = pages();
    pages.retain(|page| is_selected(page.part));
    let widest = pages.iter().map(|page| page.topic.len()).max().unwrap_or_default();
    let part = |pages: &[Page]| {
        let lines = pages.iter().map(|page| format!("  {:widest$}  {}\n", page.topic, page.title));
        format!("\n{}:\n{}", pages[0].part, lines.collect::<String>())
    };
    pages.chunk_by(|a, b| a.part == b.part).map(part).collect()
}

fn unknown(words: &[String]) -> anyhow::Error {
    let command = Cli::command();
    let word = words.join(" ");
    let commands = command.get_subcommands().map(clap::Command::get_name);
    let pages = pages();
    let mut known: Vec<&str> = commands.chain(pages.iter().map(|page| &*page.topic)).collect();
    known.sort();
    known.dedup();
    if let Some(name) = anomaly::similar(&word, &known) {
        return usage(format!("there is no command or topic `{word}`; did you mean `{name}`?"));
    }
    let sections = match similar(&word, &known) {
        Some(_) => Vec::new(),
        None => about(&word),
    };
    if sections.is_empty() {
        return usage(no_such("command or topic", &word, &known));
    }
    usage(format!("there is no command or topic `{word}`; see {}", sections.join(" or ")))
}

/// The commands that show the pages about a word: those with a heading that contains it, or else
/// those that contain it most often.
fn about(word: &str) -> Vec<String> {
    const MAX_SHOWN: usize = 3;
    let word = word.to_lowercase();
    let count = |page: &Page, headings: bool| {
        let lines = page.text.lines().filter(|line| !headings || line.starts_with('#'));
        lines.filter(|line| line.to_lowercase().contains(&word)).count()
    };
    let found = |headings| {
        let counted = pages().into_iter().map(|page| (count(&page, headings), page.topic));
        let mut found: Vec<_> = counted.filter(|(count, _)| *count > 0).collect();
        found.sort_by_key(|(count, topic)| (std::cmp::Reverse(*count), topic.clone()));
        found
    };
    let found = Some(found(true)).filter(|found| !found.is_empty()).unwrap_or_else(|| found(false));
    found.into_iter().take(MAX_SHOWN).map(|(_, topic)| format!("`danso help {topic}`")).collect()
}

/// Prints the text, on a terminal through the user's pager.
fn show(text: &str, on_terminal: bool) -> anyhow::Result<()> {
    let pager = std::env::var("PAGER").unwrap_or_else(|_| "less -FRX".to_owned());
    if on_terminal && !pager.trim().is_empty() {
        let mut shell = Command::new("sh");
        // `-R` shows the styles; a `less` without options needs it, too.
        shell.args(["-c", &pager]).env("LESS", "FRX").stdin(Stdio::piped());
        if let Ok(mut child) = shell.spawn() {
            if let Some(mut input) = child.stdin.take() {
                // A pager that is closed early does not read the rest.
                let _ = input.write_all(text.as_bytes());
            }
            if child.wait()?.code() != Some(127) {
                return Ok(());
            }
        }
    }
    print!("{text}");
    Ok(())
}
