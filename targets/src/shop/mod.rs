//! `shop`: orders as an event log on [Raft](crate::raft), and a read model that lags behind it and is
//! rebuilt from time to time (CQRS with event sourcing).
//!
//! **Invariant:** the read model reflects a prefix of the log, and answers a client only if that
//! prefix includes the client's last order.
//!
//! | file | what it is |
//! | --- | --- |
//! | `orders` | the state machine: the log, the read model, its rebuild |
//! | `service` | its HTTP interface |
//! | `settings` | its options and bugs |
//! | `codec` | the engine's side: calls as requests, and the token of the last order |

mod codec;
mod orders;
mod service;
mod settings;

#[cfg(test)]
mod tests;

use self::codec::ShopCodec;
use self::orders::Shop;
use crate::raft::client::Recipe;
use crate::raft::{Host, Service};
use crate::{TargetSpec, kit};

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: Shop::NAME,
    about: "event-sourced shop with a lagging read model (CQRS)",
    nodes: &[3, 5, 7],
    roles: &[],
    workloads: &["shop"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| kit::target::build(Recipe::new::<Shop, ShopCodec>(options)?),
    node: Some(kit::shell::run::<Host<Shop>>),
};
