//! `danso node`: one node of a bundled target.

use danso_engine::target::NodeError;
use danso_runner::common::error::usage;
use danso_runner::plan::lookup;

use crate::commands::exit::Exit;

/// Runs a node until it is stopped.
pub(crate) fn node(target: &str, args: Vec<String>) -> anyhow::Result<Exit> {
    let stand_in = danso_adapters::NODES.iter().find(|(name, _)| *name == target);
    if let Some((_, run)) = stand_in {
        return ended(run(args));
    }
    let spec = lookup::target(target).map_err(usage)?;
    let Some(run) = spec.node else {
        return Err(usage(format!("{target} has no nodes of its own to run")));
    };
    let options = args.iter().map(|arg| arg.strip_prefix("--option=").unwrap_or(arg));
    let mut names = options.filter_map(|option| Some(option.split_once('=')?.0));
    if let Some(former) = names.find_map(|name| danso_migrate::names::option(target, name)) {
        return Err(usage(format!("--option: {former}")));
    }
    ended(run(args))
}

fn ended(result: Result<(), NodeError>) -> anyhow::Result<Exit> {
    match result {
        Ok(()) => Ok(Exit::Valid),
        Err(NodeError::Usage(message)) => Err(usage(message)),
        Err(NodeError::Failed(message)) => Err(anyhow::anyhow!(message)),
    }
}
