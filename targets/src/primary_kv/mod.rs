//! `primary-kv`: registers by key, a primary with replicas and a view service, over HTTP and JSON.
//!
//! Alsberg and Day's primary and backups ("A Principle for Resilient Sharing of Distributed
//! Resources", 1976) with the reconfiguration of PacificA (Lin, Yang, Zhang, Zhou, "PacificA:
//! Replication in Log-Based Distributed Storage Systems", MSR-TR-2008-25): one node, the view
//! service, determines the primary; the primary orders changes and acknowledges one when all
//! members of its view have it.
//!
//! **Invariant** (with synchronous replication): every backup has every acknowledged change, so any
//! of them can become the primary. **Cost:** one round trip to all backups for each batch of changes.
//!
//! | file | what it is |
//! | --- | --- |
//! | `view` | the primary, and the nodes that may replace it |
//! | `service` | the view service |
//! | `log` | the log of changes, and the resulting registers |
//! | `backup`, `primary` | the two roles of a replica |
//! | `message` | the messages between nodes, and their durable records |
//! | `replica` | combines both roles, and tracks the waiting requests |
//! | `node` | a replica or the view service |
//! | `settings` | options and bugs |

mod backup;
mod log;
mod message;
mod node;
mod primary;
mod replica;
mod service;
mod settings;
mod view;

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
    name: "primary-kv",
    about: "primary-backup key-value store with failover",
    nodes: &[4, 3, 5, 6, 7],
    roles: &[],
    workloads: &["register"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| {
        let (settings, options) = settings::Settings::new(options)?;
        kit::target::build(PrimaryKv { options, local_reads: settings.local_reads })
    },
    node: Some(kit::shell::run::<node::Member>),
};

struct PrimaryKv {
    options: Options,
    local_reads: bool,
}

impl Recipe for PrimaryKv {
    fn name(&self) -> &'static str {
        SPEC.name
    }

    fn options(&self) -> &BTreeMap<String, Value> {
        self.options.all()
    }

    fn leads(&self, status: &Value) -> bool {
        status.get("role").and_then(Value::str) == Some("primary")
    }

    fn client(&self, mut nodes: Nodes, process: Process) -> Box<dyn Client> {
        if !self.local_reads {
            return Box::new(RegisterClient::new(nodes));
        }
        if nodes.home == view::SERVICE.index() {
            // It has no state.
            nodes.home = 1 + process.0 as usize % (nodes.len() - 1).max(1);
        }
        Box::new(RegisterClient::reading_at_home(nodes))
    }
}
