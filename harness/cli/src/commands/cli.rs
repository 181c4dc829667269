//! The command line: all commands with their help.

use std::path::PathBuf;

use clap::{Parser, Subcommand};
use clap_complete::Shell;
use danso_reports::explanation::text::{COLUMNS, wrap};

use crate::commands::bench::BenchArgs;
use crate::commands::check::CheckArgs;
use crate::commands::compare::{self, CompareArgs};
use crate::commands::doctor::DoctorArgs;
use crate::commands::hunt::{self, HuntArgs};
use crate::commands::list::{self, ListArgs};
use crate::commands::maelstrom::MaelstromArgs;
use crate::commands::migrate::{self, MigrateArgs};
use crate::commands::new::{Language, Template};
use crate::commands::plan::PlanArgs;
use crate::commands::replay::{self, ReplayArgs};
use crate::commands::report::ReportArgs;
use crate::commands::run::RunArgs;
use crate::commands::schema;
use crate::commands::serve::{self, ServeArgs};
use crate::commands::shrink::{self, ShrinkArgs};
use crate::commands::suite::{self, SuiteArgs};
use crate::commands::verify::VerifyArgs;

/// Chaos testing and consistency checking in one binary.
#[derive(Parser)]
#[command(name = "danso", version, max_term_width = 100, after_help = EXIT_CODES, disable_help_subcommand = true)]
#[command(help_template = help_template())]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
    /// Also print the tables of operations, faults and points, and the reasoning of the checkers.
    #[arg(long, global = true)]
    pub(crate) verbose: bool,
}

/// The commands by task, as `--help` lists them.
const TASKS: [(&str, &[&str]); 4] = [
    ("Test a system", &["new", "run", "hunt", "check", "suite", "maelstrom"]),
    ("Examine a result", &["report", "serve", "replay", "shrink", "compare", "verify"]),
    ("Look things up", &["help", "list", "plan", "doctor"]),
    ("Other", &["migrate", "schema", "completions", "man", "bench", "node"]),
];

/// The template of the main help, since clap has no groups of commands.
fn help_template() -> String {
    let commands = Command::augment_subcommands(clap::Command::new("danso"));
    let (heading, literal) =
        (commands.get_styles().get_header(), commands.get_styles().get_literal());
    let mut text = "{about}\n\n{usage-heading} {usage}\n".to_owned();
    for (task, names) in TASKS {
        text += &format!("\n{heading}{task}:{heading:#}\n");
        for name in names {
            let about = commands.find_subcommand(name).and_then(clap::Command::get_about);
            let lines = wrap(&about.map(ToString::to_string).unwrap_or_default(), COLUMNS - 15, 2);
            text += &format!(
                "  {literal}{name:<11}{literal:#}  {}\n",
                lines.join(&format!("\n{:15}", ""))
            );
        }
    }
    text + &format!("\n{heading}Options:{heading:#}\n{{options}}{{after-help}}")
}

const EXIT_CODES: &str = "\
Examples:
  danso run raft-kv --bug stale-read     see danso find a planted bug
  danso new app shop                     write a test, then: danso run shop.toml

Exit codes: 0 valid, 1 invalid (an anomaly was found), 2 unknown,
254 bad usage or bad input, 255 internal or environment failure.";

const RUN_EXAMPLES: &str = "\
Examples:
  danso run raft-kv                         a 3-node Raft cluster with every fault it must tolerate
  danso run raft-kv --time 60s --seed 7     the same operations and faults each time
  danso run raft-kv --bug stale-read        a planted bug: danso should find it
  danso run raft-kv --time 1h --check-live  ends at the first violation
  danso run etcd --points                   lists the calls at which faults can begin
  danso run raft-kv --faults swarm          a random half of the faults at random intervals
  danso run raft-kv --faults kill --nodes 5 --set params.keys=2
  danso run raft-kv --json > results.json   for programs; progress goes to stderr
  danso run my-test.toml                    a declarative test";

const CHECK_EXAMPLES: &str = "\
Examples:
  danso check danso-runs/latest                     the newest run again
  danso check history.jsonl --model cas-register    a history recorded by any tool
  danso check history.jsonl --model seat.py         against your own model (danso help models)
  danso check steps.csv --saga trip.toml            recorded effects of a saga
  danso check a.jsonl b.jsonl --model register --json
  danso check client-*/operations.json --merge --model cas-register";

const VERIFY_EXAMPLES: &str = "\
Examples:
  danso check h.jsonl --model cas-register --certificate c.json
  danso verify c.json h.jsonl
  danso verify c.json danso-runs/latest --model cas-register

Exit codes: 0 the certificate proves its verdict, valid or invalid; 1 it does not;
2 it is too large to verify; 254 bad usage or bad input.";

const MAELSTROM_EXAMPLES: &str = "\
Examples:
  danso maelstrom test -w echo --bin ./echo.py --time-limit 5
  danso maelstrom test -w broadcast --bin ./broadcast.py --node-count 5 --time-limit 20 \\
      --rate 100 --latency 10 --nemesis partition
  danso maelstrom test -w lin-kv --bin ./raft.rb --node-count 3";

const COMPLETIONS_EXAMPLES: &str = "\
Examples:
  danso completions bash > ~/.local/share/bash-completion/completions/danso
  danso completions zsh > ~/.zfunc/_danso           with ~/.zfunc in $fpath
  danso completions fish > ~/.config/fish/completions/danso.fish";

const MAN_EXAMPLES: &str = "\
Examples:
  danso man | man -l -
  danso man --out ~/.local/share/man/man1";

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Launch a cluster, run clients, inject faults, check the results and write a report.
    #[command(after_help = RUN_EXAMPLES)]
    Run(RunArgs),
    /// Check recorded histories or run folders.
    #[command(after_help = CHECK_EXAMPLES)]
    Check(CheckArgs),
    /// Verify that a certificate proves its verdict about a history.
    #[command(after_help = VERIFY_EXAMPLES)]
    Verify(VerifyArgs),
    /// Rewrite the report of a run, or merge the shards of suites and hunts.
    #[command(after_help = super::report::EXAMPLES)]
    Report(ReportArgs),
    /// Compare two runs: plans, verdicts, latencies, and what clients could do during faults.
    #[command(after_help = compare::EXAMPLES)]
    Compare(CompareArgs),
    /// Show all runs in a browser: reports, runs in progress, comparisons, files.
    #[command(after_help = serve::EXAMPLES)]
    Serve(ServeArgs),
    /// Run many tests, each in its own process, and write junit.xml and an index page.
    #[command(after_help = suite::EXAMPLES)]
    Suite(SuiteArgs),
    /// Search for anomalies: many short runs with changing faults and loads.
    #[command(after_help = hunt::EXAMPLES)]
    Hunt(HuntArgs),
    /// Repeat a run and report how often its anomaly recurs.
    #[command(after_help = replay::EXAMPLES)]
    Replay(ReplayArgs),
    /// Find the smallest history, or the smallest test, that is still invalid.
    #[command(after_help = shrink::EXAMPLES)]
    Shrink(ShrinkArgs),
    /// Show the plan of a run without running it.
    #[command(after_help = "Example:\n  danso plan raft-kv --seed 7 --json > plan.json")]
    Plan(PlanArgs),
    /// List targets, workloads, faults, checkers or models, or show the details of one.
    #[command(after_help = list::EXAMPLES)]
    List(ListArgs),
    /// Replace the former names of keys, arguments and selectors in test files and suites.
    #[command(after_help = migrate::EXAMPLES)]
    Migrate(MigrateArgs),
    /// Print the JSON Schema of test files, for completion in editors.
    #[command(after_help = schema::EXAMPLES)]
    Schema,
    /// Report which faults this machine supports, and how to enable the others.
    Doctor(DoctorArgs),
    /// Measure danso itself: controller cost per operation, throughput of a healthy cluster.
    Bench(BenchArgs),
    /// Run programs written for Maelstrom; accepts the flags of its command line.
    Maelstrom {
        #[command(subcommand)]
        command: MaelstromCommand,
    },
    /// Create a test of an application, system or storage engine, a Rust workload, a CI pipeline, or an example.
    #[command(
        after_help = "Examples:\n  danso new app shop; danso run shop.toml\n  danso new app seats --lang go\n  danso new jobs mail; danso hunt mail.toml\n  danso new replicas todos; danso run todos.toml\n  danso new target my-system; danso run my-system.toml\n  danso new target my-redis --from redis-sentinel\n  danso new target shop --from compose.yaml\n  danso new store my-engine; danso hunt my-engine.toml\n  danso new ci github\n  danso new example replicas; danso run replicas/store.toml"
    )]
    New {
        /// What to write.
        #[arg(value_enum)]
        what: Template,
        /// Its name, as in NAME.toml or NAME.rs. No file is ever overwritten.
        name: String,
        /// Copy this test of a real system with its scripts (see `danso list targets`), or test
        /// the services of this Compose file.
        #[arg(long, value_name = "SYSTEM|FILE")]
        from: Option<String>,
        /// The language of an `app`. Go, TypeScript and Java get a folder of their own, unless this one is empty.
        #[arg(long, value_enum, value_name = "LANGUAGE")]
        lang: Option<Language>,
    },
    /// Show the help of a command, or a page of the manual.
    #[command(
        after_help = "Examples:\n  danso help            all topics\n  danso help faults     a page of the manual\n  danso help run        the help of `danso run`"
    )]
    Help {
        /// A command or a topic.
        topic: Vec<String>,
    },
    /// Print the script that completes danso's commands and options in a shell.
    #[command(after_help = COMPLETIONS_EXAMPLES)]
    Completions {
        /// The shell.
        shell: Shell,
    },
    /// Print the man page of danso, or write the man pages of all commands.
    #[command(after_help = MAN_EXAMPLES)]
    Man {
        /// Write danso.1 and a page for each command to this folder.
        #[arg(long, value_name = "DIR")]
        out: Option<PathBuf>,
    },
    /// Run one node of a bundled target (`danso run` does this for you).
    #[command(disable_help_flag = true)]
    Node {
        /// The target.
        target: String,
        /// The node's own arguments.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        args: Vec<String>,
    },
}

impl Command {
    /// Whether the command prints a JSON document, and progress that must go elsewhere then.
    pub(crate) fn reserves_stdout(&self) -> bool {
        match self {
            Command::Run(args) => args.json,
            Command::Suite(args) => args.json,
            Command::Hunt(args) => args.json,
            Command::Doctor(args) => args.json,
            _ => false,
        }
    }
}

/// What Maelstrom's command line can do here.
#[derive(Subcommand)]
pub(crate) enum MaelstromCommand {
    /// Write a test file for these flags and run it.
    #[command(after_help = MAELSTROM_EXAMPLES)]
    Test(MaelstromArgs),
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_help_has_a_task_for_each_command() {
        let cli = Cli::command();
        let all = cli.get_subcommands().filter(|it| !it.is_hide_set()).map(clap::Command::get_name);
        let listed = TASKS.iter().flat_map(|(_, names)| names.iter().copied());
        assert_eq!(all.collect::<BTreeSet<_>>(), listed.collect());
    }
}
