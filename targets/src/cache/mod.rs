//! `cache`: a cache in front of a key-value store that is replicated by [Raft](crate::raft). Keys are
//! sharded over the caches of all nodes, and each node passes requests on to the right one.
//!
//! It is a read-through cache with a time to live. **Invariant:** a returned value was current in
//! the store at most `ttl-ms` before.
//!
//! | file | what it is |
//! | --- | --- |
//! | `proxy` | a node: its part of the cache, requests of and to other nodes |
//! | `store` | the store behind it |
//! | `settings` | its options and bugs |
//! | `codec` | the engine's side: calls as requests |

mod codec;
mod proxy;
mod settings;
mod store;

#[cfg(test)]
mod tests;

use self::codec::CacheCodec;
use self::proxy::Proxy;
use self::store::Store;
use crate::raft::Service;
use crate::raft::client::Recipe;
use crate::{TargetSpec, kit};

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: Store::NAME,
    about: "sharded TTL cache in front of a Raft store",
    nodes: &[3, 5, 7],
    roles: &[],
    workloads: &["cache"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| kit::target::build(Recipe::new::<Store, CacheCodec>(options)?),
    node: Some(kit::shell::run::<Proxy>),
};
