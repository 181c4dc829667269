//! The command line: a module for each command. Only these modules know clap.

mod allocator;
mod args;
mod bench;
mod check;
mod cli;
mod compare;
mod completions;
mod doctor;
mod exit;
mod help;
mod hunt;
mod list;
mod maelstrom;
mod man;
mod migrate;
mod new;
mod node;
mod plan;
#[cfg(test)]
mod reference;
mod replay;
mod report;
mod run;
mod schema;
mod serve;
mod short_help;
mod shrink;
mod signals;
mod suite;
mod verify;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Parser;

use self::cli::{Cli, Command, MaelstromCommand};
use self::exit::Exit;
use crate::terminal;
use crate::terminal::github::{self, Stream};

/// [`main`] with the pages of the manual. `manual` returns the text of a file of `docs/`.
#[doc(hidden)]
pub fn main_with_manual(manual: fn(&str) -> Option<&'static str>) -> ExitCode {
    danso_runner::common::manual::provide(manual);
    main()
}

/// The command line of the binary `danso`, without the pages of its manual. Call it first in `main`.
// Not `#[tokio::main]`: a rootless network needs a process that is still single-threaded.
pub fn main() -> ExitCode {
    if let Some(exit) = danso_sandbox::internal::serve() {
        return exit;
    }
    exit::on_failed_output();
    terminal::init_colours();
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) => {
            let asks_for_help = error.kind() == clap::error::ErrorKind::DisplayHelp;
            if asks_for_help && let Some(help) = short_help::requested(&command_line()) {
                println!("{help}");
                return ExitCode::SUCCESS;
            }
            return exit::from_clap(&error);
        }
    };
    terminal::init_verbosity(cli.verbose);
    if cli.command.reserves_stdout() {
        terminal::reserve_stdout();
    }
    // Nodes check no histories, and faults limit their memory.
    if !matches!(cli.command, Command::Node { .. }) {
        allocator::keep_freed_memory();
    }
    let result = stop_workflow_commands(&cli.command).and_then(|()| execute(cli.command));
    danso_adapters::disconnect_hosts();
    let exit = result.unwrap_or_else(|error| {
        terminal::error(&error);
        Exit::from_error(&error)
    });
    github::resume_commands();
    exit.code()
}

/// Keeps a GitHub runner from executing foreign text in the output of a command, its error included.
fn stop_workflow_commands(command: &Command) -> anyhow::Result<()> {
    match command {
        // The output of a node is its log.
        Command::Node { .. } => Ok(()),
        _ if command.reserves_stdout() => github::stop_commands(Stream::Stderr),
        Command::Run(_)
        | Command::Suite(_)
        | Command::Hunt(_)
        | Command::Report(_)
        | Command::Maelstrom { .. } => github::stop_commands(Stream::Stdout),
        _ => github::stop_commands(Stream::Stderr),
    }
}

fn execute(command: Command) -> anyhow::Result<Exit> {
    match command {
        Command::Run(args) => run::run(&args),
        Command::Check(args) => check::check(&args),
        Command::Verify(args) => verify::verify(&args),
        Command::Report(args) => report::report(&args),
        Command::Compare(args) => compare::compare(&args),
        Command::Serve(args) => serve::serve(&args),
        Command::Suite(args) => suite::suite(&args),
        Command::Hunt(args) => hunt::hunt(args),
        Command::Replay(args) => replay::replay(&args),
        Command::Shrink(args) => shrink::shrink(&args),
        Command::Plan(args) => plan::plan(&args),
        Command::List(args) => list::list(&args),
        Command::Migrate(args) => migrate::migrate(&args),
        Command::Schema => schema::schema(),
        Command::Doctor(args) => doctor::doctor(&args),
        Command::Bench(args) => bench::bench(&args),
        Command::Maelstrom { command: MaelstromCommand::Test(args) } => maelstrom::test(&args),
        Command::New { what, name, from, lang } => new::new(what, &name, from.as_deref(), lang),
        Command::Help { topic } => help::help(&topic),
        Command::Completions { shell } => completions::completions(shell),
        Command::Man { out } => man::man(out.as_deref()),
        Command::Node { target, args } => node::node(&target, args),
    }
}

/// The arguments of this process.
fn command_line() -> Vec<String> {
    std::env::args().skip(1).collect()
}

/// Measures how long `work` takes.
fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let since = Instant::now();
    (work(), since.elapsed())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        <Cli as clap::CommandFactory>::command().debug_assert();
    }

    #[test]
    fn the_worst_exit_wins() {
        use Exit::{Internal, Invalid, Unknown, Usage, Valid};
        assert_eq!([Valid, Unknown].into_iter().max(), Some(Unknown));
        assert_eq!([Unknown, Invalid].into_iter().max(), Some(Invalid));
        assert_eq!([Invalid, Usage, Valid].into_iter().max(), Some(Usage));
        assert_eq!([Internal, Usage].into_iter().max(), Some(Internal));
    }
}
