//! `danso completions`: completion scripts for shells.

use clap::CommandFactory;
use clap_complete::Shell;

use crate::commands::cli::Cli;
use crate::commands::exit::Exit;

/// Prints the script for a shell.
pub(crate) fn completions(shell: Shell) -> anyhow::Result<Exit> {
    // The generator panics if it cannot write, as into a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Cli::command(), "danso", &mut script);
    print!("{}", String::from_utf8(script)?);
    Ok(Exit::Valid)
}
