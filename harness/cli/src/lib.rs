//! Chaos testing and consistency checking: start a distributed system, run clients against it,
//! inject faults, and decide from the clients' observations whether it kept its guarantees.
//!
//! [`Test`] is the entry point: from a `#[test]`, against a bundled system, one described in a test
//! file, or your own. `danso::prelude` has the items needed to write workloads, models, clients and
//! targets. The binary `danso` is this library with a command line, and the only part that depends
//! on all others, prints, exits and reads the environment.

mod alive;
mod args;
mod boxed;
mod budget;
mod certificate;
mod check;
mod child;
mod cli;
mod commands;
mod display;
mod draw;
mod exit;
mod github;
mod hunt;
mod judge;
mod launch;
mod load;
mod log;
mod manual;
mod model;
mod order;
mod parts;
mod record;
mod repeat;
mod run_name;
mod serve;
mod shrink;
mod signals;
mod spec;
mod status_line;
mod suite;
mod terminal;
mod testing;
mod unrecorded;
mod watch;

use std::process::ExitCode;

use clap::Parser;

use cli::{Cli, Command, MaelstromCommand};
use github::Stream;

pub use danso_checkers as checkers;
pub use danso_engine::target;
pub use danso_vocab as vocab;
pub use danso_workloads as workloads;
pub use testing::{Error, Load, Report, Subject, Test};

/// The items needed to write workloads, models, clients and targets.
pub mod prelude {
    pub use danso_checkers::linearizable;
    pub use danso_engine::network::Party;
    pub use danso_engine::target::{Client, Fut, Member, NodeCommand, Target};
    #[allow(deprecated, reason = "programs written for the first release name it")]
    pub use danso_vocab::Seat;
    pub use danso_vocab::{
        Call, Checker, Generator, Model, NodeId, OpSpec, Outcome, ParamError, ParamSpec, Params,
        Process, Ret, Rng, Step, Value, Verdict, WorkerInfo, Workload,
    };
    pub use danso_workloads::generators::{Combine, calls, draw, mix, per_key};

    pub use crate::{Report, Test};
}

/// The command line of the binary `danso`. Call it first in `main`.
// Not `#[tokio::main]`: a rootless network needs a process that is still single-threaded.
pub fn main() -> ExitCode {
    if let Some(exit) = danso_engine::internal::serve() {
        return exit;
    }
    exit::in_order_when_printing_fails();
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) => return exit::of_clap(&error),
    };
    let result = stop_workflow_commands(&cli.command).and_then(|()| execute(cli.command));
    danso_adapters::disconnect_hosts();
    let exit = result.unwrap_or_else(|error| {
        display::error(&error);
        exit::of_error(&error)
    });
    github::resume_commands();
    exit.code()
}

/// Keeps a GitHub runner from executing foreign text in the output of a command, its error included.
fn stop_workflow_commands(command: &Command) -> anyhow::Result<()> {
    match command {
        // The output of a node is its log.
        Command::Node { .. } => Ok(()),
        Command::Run(_) | Command::Suite(_) | Command::Hunt(_) | Command::Maelstrom { .. } => {
            github::stop_commands(Stream::Stdout)
        }
        _ => github::stop_commands(Stream::Stderr),
    }
}

fn execute(command: Command) -> anyhow::Result<exit::Exit> {
    match command {
        Command::Run(args) => commands::run::run(&args),
        Command::Check(args) => commands::check::check(&args),
        Command::Verify(args) => commands::verify::verify(&args),
        Command::Report(args) => commands::report::report(&args),
        Command::Compare(args) => commands::compare::compare(&args),
        Command::Serve(args) => commands::serve::serve(&args),
        Command::Suite(args) => commands::suite::suite(&args),
        Command::Hunt(args) => commands::hunt::hunt(args),
        Command::Replay(args) => commands::replay::replay(&args),
        Command::Shrink(args) => commands::shrink::shrink(&args),
        Command::Plan(args) => commands::plan::plan(&args),
        Command::List(args) => commands::list::list(&args),
        Command::Doctor(args) => commands::doctor::doctor(&args),
        Command::Bench(args) => commands::bench::bench(&args),
        Command::Maelstrom { command: MaelstromCommand::Test(args) } => {
            commands::maelstrom::test(&args)
        }
        Command::New { what, name, from } => commands::new::new(what, &name, from.as_deref()),
        Command::Help { topic } => commands::help::help(&topic),
        Command::Node { target, args } => commands::node::node(&target, args),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exit::Exit;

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
