//! [`Flags`]: the stand-in's command line.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use clap::Parser;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use serde_json::Value as Json;

use super::super::link::Transport;

/// The addresses of nodes, by name.
type Peers = BTreeMap<String, SocketAddr>;

/// Run a Maelstrom program as one node, and forward its messages
#[derive(Debug, Parser)]
#[command(bin_name = "danso node maelstrom", no_binary_name = true, args_override_self = true)]
pub(super) struct Flags {
    /// The name of this node
    #[arg(long, allow_hyphen_values = true)]
    pub(super) name: String,
    /// The names of all nodes
    #[arg(
        long,
        required = true,
        allow_hyphen_values = true,
        value_delimiter = ',',
        value_name = "NAME,..."
    )]
    pub(super) nodes: Vec<String>,
    /// The address to listen on
    #[arg(long, value_name = "IP:PORT")]
    pub(super) listen: SocketAddr,
    /// The other nodes
    #[arg(long, allow_hyphen_values = true, value_name = "NAME=IP:PORT,...", value_parser = peers)]
    pub(super) peers: Peers,
    /// The transport of messages between nodes
    #[arg(long)]
    pub(super) transport: Transport,
    /// The neighbours of each node, if the program is to receive them
    #[arg(long, value_name = "JSON", value_parser = |text: &str| serde_json::from_str::<Json>(text))]
    pub(super) topology: Option<Json>,
    /// The program and its arguments
    #[arg(last = true, required = true, value_name = "PROGRAM")]
    pub(super) command: Vec<String>,
}

fn peers(text: &str) -> Result<Peers, String> {
    let peer = |peer: &str| {
        let parsed =
            peer.split_once('=').and_then(|(name, at)| Some((name.to_owned(), at.parse().ok()?)));
        parsed.ok_or_else(|| format!("`{peer}` is not a peer: write n2=IP:PORT"))
    };
    text.split(',').filter(|peer| !peer.is_empty()).map(peer).collect()
}

/// clap's message in one line, as the log of a node needs it.
pub(super) fn one_line(error: &clap::Error) -> String {
    let problem = match (error.kind(), error.get(ContextKind::InvalidArg)) {
        (ErrorKind::MissingRequiredArgument, Some(ContextValue::Strings(flags))) => {
            format!("{} is missing", flags.first().map_or("a flag", String::as_str))
        }
        _ => error.to_string().lines().next().unwrap_or_default().replacen("error: ", "", 1),
    };
    format!("{problem}; see `danso node maelstrom --help`")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<Flags, clap::Error> {
        Flags::try_parse_from(text.split(' '))
    }

    #[test]
    fn a_command_line() {
        let usual = "--name n1 --nodes n1,n2 --listen 127.0.0.1:7000 --peers n2=127.0.0.2:7000";
        let flags = parse(&format!("{usual} --transport udp -- ./node.py --x y")).unwrap();
        assert_eq!(flags.command, ["./node.py", "--x", "y"]);
        assert_eq!((flags.nodes.len(), flags.peers.len()), (2, 1));
        assert_eq!(flags.transport, Transport::Datagrams);
        for wrong in
            ["--transport udp", "--transport ip -- x", "-- x", "--transport udp --colour red -- x"]
        {
            assert!(parse(&format!("{usual} {wrong}")).is_err(), "{wrong}");
        }
        assert!(one_line(&parse("--name n1").unwrap_err()).contains(" is missing; see"));
        assert_eq!(parse("--help").unwrap_err().kind(), ErrorKind::DisplayHelp);
        let alone =
            "--name n1 --nodes n1 --listen [::1]:1 --peers  --transport tcp --topology {} -- x";
        assert_eq!(parse(alone).unwrap().topology, Some(serde_json::json!({})));
    }
}
