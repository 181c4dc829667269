//! `shard-kv`: transactions over ranges of keys, each replicated by its own [Raft](crate::raft)
//! group, over HTTP and JSON.
//!
//! The design is that of Percolator (Peng and Dabek, "Large-scale Incremental Processing Using
//! Distributed Transactions and Notifications", 2010) and of the databases after it, with one
//! simplification: the timestamp oracle also decides which transactions are committed. Every node
//! has a replica of every group and can coordinate transactions.
//!
//! **Invariant:** a transaction is committed exactly if the oracle has given it a commit timestamp,
//! and a snapshot contains all transactions with earlier ones. **Cost:** a Raft round at the oracle
//! to begin and to commit, and rounds at each shard to read, to prepare and to finish.
//!
//! `POST /txn` with `{"ops":[["append",k,v],["w",k,v],["r",k,null]]}` executes a transaction; the
//! response is the same list with the values that were read.
//!
//! | error | status | definite | meaning |
//! | --- | --- | --- | --- |
//! | `not-a-list` | 409 | yes | it appends to something that is not a list |
//! | `aborted` | 409 | yes | it could not commit in time: conflicts, or a group without a leader |
//! | `timeout` | 504 | no | the oracle has not answered whether it is committed |
//!
//! | file | what it is |
//! | --- | --- |
//! | `oracle` | timestamps, and the outcomes of transactions |
//! | `shard`, `range`, `split` | versions, prepared transactions; how a shard splits |
//! | `group`, `reply` | the state machine of a Raft group |
//! | `coordinator` | two-phase commit |
//! | `resolver` | transactions without a coordinator, and splits |
//! | `node` | all of them combined |
//! | `settings` | options, isolation levels and bugs |

mod coordinator;
mod group;
mod node;
mod oracle;
mod range;
mod reply;
mod resolver;
mod settings;
mod shard;
mod split;

#[cfg(test)]
mod judge;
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
    name: "shard-kv",
    about: "sharded transactional store on Raft (Percolator)",
    nodes: &[3, 5, 7],
    roles: &[],
    workloads: &["txn-list-append", "txn-rw-register", "write-skew", "long-fork"],
    // A transaction in conflict with others fails before its client gives up.
    params: &[
        ("txn-list-append", "options.request-timeout-ms", || 700.into()),
        ("txn-rw-register", "options.request-timeout-ms", || 700.into()),
        ("write-skew", "options.request-timeout-ms", || 700.into()),
        ("long-fork", "options.request-timeout-ms", || 700.into()),
    ],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| {
        let (_, options) = settings::Settings::new(options)?;
        kit::target::build(ShardKv { options })
    },
    node: Some(kit::shell::run::<node::ShardKv>),
};

struct ShardKv {
    options: Options,
}

impl Recipe for ShardKv {
    fn name(&self) -> &'static str {
        SPEC.name
    }

    fn options(&self) -> &BTreeMap<String, Value> {
        self.options.all()
    }

    /// The primary is the leader of the oracle.
    fn leads(&self, status: &Value) -> bool {
        status.get("role").and_then(Value::str) == Some("leader")
    }

    fn client(&self, nodes: Nodes, _: Process) -> Box<dyn Client> {
        Box::new(RegisterClient::new(nodes))
    }
}
