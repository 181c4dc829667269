//! `saga`: an order business of three services, orchestrated or choreographed.
//!
//! | file | what it is |
//! | --- | --- |
//! | `message` | orders, steps, journal entries, messages |
//! | `service` | one service: steps and compensations, each executed once |
//! | `stores` | the accounts of the three services |
//! | `coordinator`, `flow`, `breaker` | orchestrated: a coordinator with retries and circuit breakers |
//! | `bus`, `reactor` | choreographed: an event log with consumers, and services that react to it |
//! | `node` | a node by its id: n1 decides, n2 to n4 are inventory, payment and shipping |
//! | `client`, `settings` | the engine's side, and the options |
//!
//! Garcia-Molina and Salem, *Sagas*, SIGMOD 1987; the two flavours, and the failure modes of each,
//! as in Richardson, *Microservices Patterns*, 2018, chapter 4.
//!
//! **Invariant:** a saga ends with all of its steps applied once, or with each applied step
//! compensated once, in reverse order.

mod breaker;
mod bus;
mod client;
mod coordinator;
mod flow;
mod message;
mod node;
mod reactor;
mod service;
mod settings;
mod stores;

#[cfg(test)]
mod tests;

use crate::TargetSpec;
use crate::kit;

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: "saga",
    about: "sagas over three services, with compensation",
    nodes: &[4],
    roles: &["coordinator", "inventory", "payment", "shipping"],
    workloads: &["saga-orders"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| kit::target::build(client::Recipe::new(options)?),
    node: Some(kit::shell::run::<node::SagaNode>),
};
