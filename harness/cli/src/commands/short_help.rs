//! What `danso -h` and `danso run -h` print: one screen each. `--help` has the rest.

const MAIN: &str = "\
Chaos testing and consistency checking in one binary

Usage: danso COMMAND [OPTIONS]

  new      Create a test of your application, or an example
  run      Start a cluster, inject faults, check the results, write a report
  hunt     Search for anomalies in many short runs
  check    Check recorded histories or run folders
  suite    Run many tests, and write junit.xml
  shrink   Find the smallest test that is still invalid
  serve    Show all runs in a browser
  list     List targets, workloads, faults, checkers or models
  doctor   Report which faults this machine supports
  help     Show the help of a command, or a page of the manual

Examples:
  danso run raft-kv --bug stale-read     see danso find a planted bug
  danso new app shop                     write a test, then: danso run shop.toml

Exit codes: 0 valid, 1 invalid, 2 unknown, 254 bad input, 255 other failure.
`danso --help` lists all commands.";

const RUN: &str = "\
Start a cluster, inject faults, check the results, and write a report

Usage: danso run TEST.toml|NAME [OPTIONS]

  --faults KINDS     As in partition,kill; or auto, swarm or none
  --time TIME        Duration of the load, as in 30s or 2m
  --seed N           Seed of all random choices
  --nodes N          Cluster size
  --workload NAME    The operations of clients
  --bug NAME         A planted bug of a bundled target
  --set PATH=VALUE   Any other setting, as in params.keys=4
  --out DIR          Folder for run folders
  --json             Print the results as JSON

Examples:
  danso run raft-kv                      a Raft cluster under all its faults
  danso run raft-kv --bug stale-read     a planted bug: danso should find it
  danso run my-test.toml --seed 7        your own test, with the same faults

`danso list` names targets, workloads and faults.
`danso run --help` lists all options.";

/// The short help that these arguments ask for, if they are known to ask for some help.
pub(super) fn requested(args: &[String]) -> Option<&'static str> {
    let mut args = args.iter().map(String::as_str).filter(|arg| *arg != "--verbose");
    match args.next()? {
        "-h" => Some(MAIN),
        "run" if args.any(|arg| arg == "-h") => Some(RUN),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::commands::cli::Cli;

    /// The first word of each row of its table.
    fn names(help: &str) -> impl Iterator<Item = &str> {
        let table = help.split("\n\n").nth(2).unwrap();
        table.lines().map(|row| row.split_whitespace().next().unwrap())
    }

    #[test]
    fn it_names_only_commands_and_options_that_exist() {
        let cli = Cli::command();
        for name in names(MAIN) {
            assert!(cli.find_subcommand(name).is_some(), "{name}");
        }
        let run = cli.find_subcommand("run").unwrap();
        for name in names(RUN) {
            assert!(run.get_arguments().any(|arg| arg.get_long() == Some(&name[2..])), "{name}");
        }
    }
}
