//! `paxos-register`: registers by key, each agreed on by CASPaxos, over HTTP and JSON.
//!
//! CASPaxos (Rystsov, "CASPaxos: Replicated State Machines without logs", 2018) runs the synod
//! algorithm of Lamport's "Paxos Made Simple" (2001) repeatedly for one register: a proposer reads
//! the current value in the prepare phase, changes it, and asks the acceptors to accept the new
//! value. There is no log and no leader; any node accepts any request.
//!
//! **Invariant:** once a majority has accepted a value, the value of every higher ballot is derived
//! from it, so each register is linearizable. **Cost:** two round trips to a majority for each batch
//! of requests to a key, and more when proposers compete.
//!
//! | file | what it is |
//! | --- | --- |
//! | `ballot`, `register` | the numbers of proposals, and their values |
//! | `acceptor` | promises and accepted values: the state on disk |
//! | `proposer` | ballots for one key |
//! | `node` | combines both, and tracks the waiting requests |
//! | `settings` | options and bugs |

mod acceptor;
mod ballot;
mod node;
mod proposer;
mod register;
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
use crate::kit::register::RegisterClient;
use crate::kit::target::Recipe;

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: "paxos-register",
    about: "leaderless linearizable registers (CASPaxos)",
    nodes: &[3, 5, 7],
    roles: &[],
    workloads: &["register"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| {
        let (_, all) = settings::Settings::new(options)?;
        kit::target::build(PaxosRegister { options: all })
    },
    node: Some(kit::shell::run::<node::Paxos>),
};

struct PaxosRegister {
    options: Options,
}

impl Recipe for PaxosRegister {
    fn name(&self) -> &'static str {
        SPEC.name
    }

    fn options(&self) -> &BTreeMap<String, Value> {
        self.options.all()
    }

    fn client(&self, nodes: Nodes, _: Process) -> Box<dyn Client> {
        Box::new(RegisterClient::new(nodes))
    }
}
