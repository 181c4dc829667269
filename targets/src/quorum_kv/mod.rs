//! `quorum-kv`: a key-value store of equal nodes with tunable quorums, after Dynamo (DeCandia et
//! al. 2007). Its linearizable mode is ABD (Attiya, Bar-Noy and Dolev 1995).
//!
//! **Invariant:** with strict quorums and R + W > N, every read quorum intersects every write quorum,
//! so a read sees each acknowledged write or a later one. **Cost:** at most two round trips to a
//! quorum for each request.
//!
//! | file | what it is |
//! | --- | --- |
//! | `ring`, `members` | which nodes store a key |
//! | `state`, `siblings`, `origin` | the state of a key, and how two replicas' states are reconciled |
//! | `store`, `message` | the data of a node in memory and on disk; the messages between nodes |
//! | `detector` | the failure detector |
//! | `merkle` | hash trees |
//! | `node/` | a node that combines these |
//! | `client` | the engine's side |
//! | `session` | what a client remembers, so that its reads never miss what they must include |
//! | `settings` | options and bugs |
//!
//! Its guarantees depend on its options:
//!
//! | | registers |
//! | --- | --- |
//! | `mode = abd`, R + W > N, strict quorums | linearizable, regardless of clocks |
//! | `mode = lww`, R + W > N | not linearizable: a write in progress may be visible to one read and not to a later one; eventual as long as clocks are correct |
//! | `mode = lww`, R + W ≤ N | eventual |
//! | the same, `sessions = true` | the four session guarantees |
//! | `mode = siblings` | no acknowledged write is lost; the reader reconciles |
//! | `sloppy = true` | quorums need not overlap: eventual in any mode |

mod client;
mod detector;
mod members;
mod merkle;
mod message;
mod node;
mod origin;
mod ring;
mod session;
mod settings;
mod siblings;
mod state;
mod store;

#[cfg(test)]
mod tests;

use danso_vocab::Value;

use self::client::Cluster;
use self::settings::Settings;
use crate::{TargetSpec, kit};

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: "quorum-kv",
    about: "Dynamo-style key-value store with tunable quorums",
    nodes: &[3, 5, 7],
    roles: &[],
    workloads: &["register", "set"],
    params: &[
        // Quorums alone cannot implement compare-and-set.
        ("register", "mix", || Value::from_entries([("read", 2.into()), ("write", 1.into())])),
        ("set", "options.mode", || "siblings".into()),
    ],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| kit::target::build(Cluster { settings: Settings::new(options)? }),
    node: Some(kit::shell::run::<node::QuorumKv>),
};
