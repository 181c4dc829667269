//! `danso man`: man pages, generated from the help of the commands.

use std::io;
use std::path::Path;

use clap::builder::Resettable;
use clap::{Command, CommandFactory};
use clap_mangen::Man;
use clap_mangen::roff::{Roff, bold, roman};
use danso_runner::common::error::usage;

use crate::commands::cli::Cli;
use crate::commands::exit::Exit;

/// Prints the page of danso, or writes the pages of all commands to `out`.
pub(crate) fn man(out: Option<&Path>) -> anyhow::Result<Exit> {
    let mut danso = Cli::command();
    danso.build();
    match out {
        None => print!("{}", String::from_utf8(page(&danso)?.1)?),
        Some(out) => {
            std::fs::create_dir_all(out).and_then(|()| write_all(&danso, out)).map_err(|e| {
                usage(format!("--out {}: {e}; name a folder that can be written", out.display()))
            })?
        }
    }
    Ok(Exit::Valid)
}

/// Writes the pages of a command and its subcommands.
fn write_all(command: &Command, out: &Path) -> io::Result<()> {
    let (name, text) = page(command)?;
    std::fs::write(out.join(name), text)?;
    let mut visible = command.get_subcommands().filter(|command| !command.is_hide_set());
    visible.try_for_each(|command| write_all(command, out))
}

/// The file name and the text of a command's page.
fn page(command: &Command) -> io::Result<(String, Vec<u8>)> {
    // clap_mangen would join the lines of the examples into one paragraph.
    let man = Man::new(command.clone().after_help(Resettable::Reset));
    let man = man.source(concat!("danso ", env!("CARGO_PKG_VERSION"))).manual("danso manual");
    let mut text = Vec::new();
    man.render(&mut text)?;
    let mut end = Roff::new();
    if let Some(notes) = command.get_after_help() {
        end.control("SH", ["NOTES"]).control("nf", []);
        for line in notes.to_string().lines() {
            end.text([roman(line)]);
        }
        end.control("fi", []);
    }
    end.control("SH", ["SEE ALSO"])
        .text([bold("danso help"), roman(" lists the pages of the manual.")]);
    end.to_writer(&mut text)?;
    Ok((man.get_filename(), text))
}
