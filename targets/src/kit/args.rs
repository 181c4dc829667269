//! The command line of a node.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Parser;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use danso_engine::target::NodeError;
use danso_vocab::{NodeId, Value};

use super::options;
use crate::TargetSpec;

/// The addresses of nodes.
pub(crate) type Peers = BTreeMap<NodeId, SocketAddr>;

/// The flags of all nodes that run in the kit.
#[derive(Debug, Parser)]
pub(crate) struct NodeArgs {
    /// The number of this node: 1 or n1
    #[arg(long, value_parser = node_id)]
    pub(crate) id: NodeId,
    /// The address to listen on, for clients and other nodes
    #[arg(long, value_name = "IP:PORT")]
    pub(crate) listen: SocketAddr,
    /// The other nodes; may include this one; '' for a cluster of one node
    #[arg(long, value_name = "ID=IP:PORT,...", value_parser = peers)]
    peers: Peers,
    /// The directory for the journal; it is created if it is missing
    #[arg(long, value_name = "DIR", allow_hyphen_values = true)]
    pub(crate) data: PathBuf,
    /// The seed of the node's random choices
    #[arg(long, value_name = "NUMBER")]
    pub(crate) seed: u64,
    /// Enable a planted bug
    #[arg(long, value_name = "NAME")]
    bug: Option<String>,
    /// Set an option; may be repeated
    #[arg(long = "option", value_name = "NAME=VALUE", value_parser = options::parse)]
    options: Vec<(String, Value)>,
}

impl NodeArgs {
    /// The other nodes.
    pub(crate) fn peers(&self) -> Peers {
        self.peers.iter().filter(|(id, _)| **id != self.id).map(|(id, at)| (*id, *at)).collect()
    }

    /// All nodes, in order.
    pub(crate) fn all(&self) -> Vec<NodeId> {
        let mut all: Vec<NodeId> = self.peers().into_keys().chain([self.id]).collect();
        all.sort();
        all
    }

    /// Its options, including its bug.
    pub(crate) fn options(&self) -> BTreeMap<String, Value> {
        let bug = self.bug.iter().map(|bug| ("bug".to_owned(), bug.as_str().into()));
        self.options.iter().cloned().chain(bug).collect()
    }
}

/// Parses the arguments of a node of `target` and calls `node` with them, or prints the help.
pub(crate) fn run<A: Parser>(
    target: &str,
    args: Vec<String>,
    node: impl FnOnce(A) -> Result<(), NodeError>,
) -> Result<(), NodeError> {
    match parse(target, args) {
        Ok(args) => node(args),
        Err(help) if help.kind() == ErrorKind::DisplayHelp => {
            help.print().map_err(|e| NodeError::Failed(format!("cannot print the help: {e}")))
        }
        Err(error) => Err(NodeError::Usage(one_line(target, &error))),
    }
}

/// Parses the arguments of a node of `target`. Of a repeated flag, the last one counts.
pub(crate) fn parse<A: Parser>(target: &str, args: Vec<String>) -> Result<A, clap::Error> {
    let mut command = A::command()
        .bin_name(format!("danso node {target}"))
        .no_binary_name(true)
        .args_override_self(true);
    if let Ok(spec) = crate::find(target) {
        command = command.about(format!("Run one node of {target}: {}", spec.about));
        if command.get_arguments().any(|arg| arg.get_long() == Some("option")) {
            command = command.after_help(options_and_bugs(spec));
        }
    }
    A::from_arg_matches(&command.try_get_matches_from(args)?)
}

/// The help for the values of `--option` and `--bug`.
fn options_and_bugs(spec: &TargetSpec) -> String {
    let mut help = "Values of --option, with their defaults:\n".to_owned();
    for option in spec.options.iter().filter(|option| option.name != "bug") {
        let (name, default) = (option.name, (option.default)());
        let _ = writeln!(help, "  {name}={default}\n      {}", option.about);
    }
    help.push_str("\nValues of --bug:\n");
    for bug in spec.bugs {
        let _ = writeln!(help, "  {}\n      {}", bug.name, bug.about);
    }
    help
}

/// clap's message in one line, as the log of a node and the errors of a run need it.
fn one_line(target: &str, error: &clap::Error) -> String {
    let problem = match (error.kind(), error.get(ContextKind::InvalidArg)) {
        (ErrorKind::MissingRequiredArgument, Some(ContextValue::Strings(flags))) => {
            let names = flags.iter().filter_map(|flag| flag.split(' ').next());
            names.map(|name| format!("{name} is missing")).collect::<Vec<_>>().join(", ")
        }
        _ => {
            let text = error.to_string();
            let is_problem =
                |line: &&str| !line.starts_with("Usage:") && !line.starts_with("For more");
            let lines = text.trim_start_matches("error: ").lines().take_while(is_problem);
            lines.map(str::trim).filter(|line| !line.is_empty()).collect::<Vec<_>>().join("; ")
        }
    };
    format!("{problem}; see `danso node {target} --help`")
}

/// `1` or `n1`.
pub(crate) fn node_id(text: &str) -> Result<NodeId, String> {
    let number = text.strip_prefix('n').unwrap_or(text).parse().ok().filter(|n| *n > 0);
    number.map(NodeId).ok_or_else(|| format!("`{text}` is not a node: nodes are numbered from 1"))
}

/// `1=IP:PORT,2=IP:PORT,…`, or nothing.
pub(crate) fn peers(text: &str) -> Result<Peers, String> {
    let peer = |part: &str| {
        let invalid = || format!("`{part}` is not a peer: write ID=IP:PORT");
        let (id, address) = part.split_once('=').ok_or_else(invalid)?;
        Ok((node_id(id)?, address.parse().map_err(|_| invalid())?))
    };
    text.split(',').filter(|part| !part.is_empty()).map(peer).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const REQUIRED: &str = "--id n2 --listen 127.0.0.1:2 --peers 1=127.0.0.1:1,2=127.0.0.1:2 \
                            --data dir --seed 7";

    fn split(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_owned).collect()
    }

    fn usage_error(line: &str) -> String {
        match run("raft-kv", split(line), |_: NodeArgs| Ok(())) {
            Err(NodeError::Usage(message)) if !message.contains('\n') => message,
            other => panic!("{line}: {other:?}"),
        }
    }

    #[test]
    fn all_flags_are_parsed() {
        let line = format!(
            "{REQUIRED} --seed 8 --bug lost-event --option fsync=false --option step-timeout-ms=5"
        );
        let args: NodeArgs = parse("saga", split(&line)).unwrap();
        assert_eq!((args.id, args.seed, args.all()), (NodeId(2), 8, NodeId::all(2)));
        assert_eq!(args.peers(), [(NodeId(1), "127.0.0.1:1".parse().unwrap())].into());
        let options = Value::Map(args.options()).to_string();
        assert_eq!(options, "{bug: lost-event, fsync: false, step-timeout-ms: 5}");
    }

    #[test]
    fn the_help_lists_flags_options_and_bugs() {
        let help = parse::<NodeArgs>("raft-kv", split("--help")).unwrap_err();
        assert_eq!(help.kind(), ErrorKind::DisplayHelp);
        let help = help.to_string();
        for part in ["Usage: danso node raft-kv", "--peers", "heartbeat-ms=50", "stale-read"] {
            assert!(help.contains(part), "{part}: {help}");
        }
    }

    #[test]
    fn invalid_flags_are_usage_errors_of_one_line() {
        assert!(usage_error("").starts_with("--id is missing, --listen is missing"));
        for (flags, expected) in [
            ("--sead 1", "'--seed'"),
            ("--seed x", "invalid value 'x'"),
            ("--id 0", "nodes are numbered from 1"),
            ("--peers 2=x", "write ID=IP:PORT"),
            ("--option fsync", "write NAME=VALUE"),
            ("--bug", "a value is required"),
        ] {
            let error = usage_error(&format!("{REQUIRED} {flags}"));
            assert!(error.contains(expected), "{error}");
            assert!(error.ends_with("; see `danso node raft-kv --help`"), "{error}");
        }
    }
}
