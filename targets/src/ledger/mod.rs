//! `ledger`: blocks of spent coins, each with the hash of the one before, that all nodes agree on
//! although one of four may be malicious.
//!
//! The protocol is Tendermint's (Buchman, Kwon and Milosevic, *The latest gossip on BFT consensus*,
//! 2018, algorithm 1): for each height, rounds of a proposal, prevotes and precommits. A proposal
//! of a locked block contains the votes that locked it, so no node depends on votes that only
//! others have.
//!
//! **Invariant:** while fewer than a third of the nodes are Byzantine, no two honest nodes decide
//! different blocks at one height. **Cost:** O(n²) messages for each round.
//!
//! | file | what it is |
//! | --- | --- |
//! | `message` | blocks, votes and proposals, with their signatures |
//! | `keys` | the keys of the nodes |
//! | `chain` | the blocks so far, and whose the coins are |
//! | `consensus` | the rules by which nodes agree on the next block |
//! | `node` | a node: carries out the rules, serves clients, and sends blocks to nodes that lack them |
//! | `byzantine` | what a node does if it is made malicious |
//! | `client` | the engine's side |
//! | `settings` | options and bugs |

mod byzantine;
mod chain;
mod client;
mod consensus;
mod keys;
mod message;
mod node;
mod settings;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use danso_engine::target::Client;
use danso_vocab::{Process, Value};

use crate::TargetSpec;
use crate::kit;
use crate::kit::client::Nodes;
use crate::kit::options::Options;
use crate::kit::target::Recipe;

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: "ledger",
    about: "Byzantine fault tolerant ledger (Tendermint)",
    nodes: &[4, 7],
    roles: &[],
    workloads: &["ledger"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| {
        let (_, all) = settings::Settings::new(options)?;
        kit::target::build(Ledger { options: all })
    },
    node: Some(kit::shell::run::<node::LedgerNode>),
};

struct Ledger {
    options: Options,
}

impl Recipe for Ledger {
    fn name(&self) -> &'static str {
        SPEC.name
    }

    fn options(&self) -> &BTreeMap<String, Value> {
        self.options.all()
    }

    fn hooks(&self) -> &'static [&'static str] {
        &["equivocate", "replay", "withhold", "behave"]
    }

    fn client(&self, nodes: Nodes, _: Process) -> Box<dyn Client> {
        Box::new(client::LedgerClient::new(nodes))
    }
}
