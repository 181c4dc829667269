//! `danso maelstrom test`: converts the arguments of `maelstrom test` to a test file and runs it.

mod file;
mod flags;

use std::path::Path;

use danso_runner::common::error::usage;
use danso_runner::common::shell;
use danso_runner::plan::planner;
use danso_runner::run::child::{self, ChildSpec};
use danso_vocab::Verdict;

use crate::commands::args::{LimitArgs, TestArgs};
use crate::commands::exit::Exit;
use crate::commands::run::RunArgs;
use crate::commands::signals;
use crate::terminal::say;

pub(crate) use self::flags::MaelstromArgs;

/// Writes the test file, prints its name and runs it.
pub(crate) fn test(args: &MaelstromArgs) -> anyhow::Result<Exit> {
    let written = file::write(args).map_err(usage)?;
    let file = args.out.join(format!("maelstrom-{}.toml", args.workload));
    let unwritable = |e: std::io::Error| {
        usage(format!("{}: {e}; name a folder that can be written with --out", file.display()))
    };
    std::fs::create_dir_all(&args.out).map_err(unwritable)?;
    std::fs::write(&file, written.text).map_err(unwritable)?;
    written.notes.iter().for_each(|note| say!("note: {note}"));
    say!("test file   {}", file.display());
    if args.test_count > 1 {
        return repeat(args, &file);
    }
    super::run::run(&RunArgs {
        test: TestArgs {
            test: file.to_string_lossy().into_owned(),
            seed: args.seed,
            network: args.network.clone(),
            ..TestArgs::default()
        },
        out: args.out.clone(),
        traffic: args.log_net_send || args.log_net_recv,
        limits: LimitArgs::default(),
        ..RunArgs::default()
    })
}

/// Runs the test several times, each in its own process and with its own seed, until one is not
/// valid.
fn repeat(args: &MaelstromArgs, file: &Path) -> anyhow::Result<Exit> {
    let interrupt = signals::listen()?;
    let first = planner::seed_or_random(args.seed)?;
    for number in 0..args.test_count {
        let seed = first.wrapping_add(number.into());
        say!("test {} of {}, seed {seed}", number + 1, args.test_count);
        let mut words =
            vec![file.to_string_lossy().into_owned(), "--seed".into(), seed.to_string()];
        words.extend(args.network.iter().flat_map(|word| ["--network".into(), word.clone()]));
        words.extend((args.log_net_send || args.log_net_recv).then(|| "--traffic".to_owned()));
        let spec = ChildSpec { args: &words, out: &args.out, timeout: None };
        let ended = child::run(&spec, &interrupt)?;
        println!("{}", ended.output);
        match (ended.code, ended.judgement.map(|judgement| judgement.verdict)) {
            (Some(0), _) => {}
            (Some(1 | 2), Some(verdict @ (Verdict::Invalid | Verdict::Unknown))) => {
                return Ok(Exit::from_verdict(verdict));
            }
            (Some(254), _) => return Err(usage("the test could not be run: see above")),
            _ => {
                let again = ["danso", "run"].into_iter().chain(words.iter().map(String::as_str));
                anyhow::bail!("the test ended without a verdict: {}", shell::quote(again));
            }
        }
        if let Some(signal) = interrupt.raised() {
            say!("{signal}: {} of {} tests were run", number + 1, args.test_count);
            return Ok(Exit::Unknown);
        }
    }
    say!("{} of {} tests are valid", args.test_count, args.test_count);
    Ok(Exit::Valid)
}
