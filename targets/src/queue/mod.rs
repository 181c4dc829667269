//! `queue`: a message broker, replicated by [Raft](crate::raft), over HTTP and JSON.
//!
//! Topics have partitions, partitions contain messages in order. Consumers belong to groups; each
//! group receives every message of a partition, oldest first. A delivered message is leased: its
//! consumer must acknowledge it before the visibility timeout ends, or it is delivered again, and
//! after a maximum number of attempts it becomes one of the group's dead letters. That is
//! at-least-once delivery; `{"ack":"auto"}` acknowledges on delivery, which is at-most-once.
//!
//! **Invariant:** a group keeps each message until it is acknowledged or is a dead letter.
//!
//! `docs/systems/targets.md` lists the requests and responses.
//!
//! Topics, partitions and groups are created on first use; a new group begins with the oldest
//! message still present. A message is dropped when every group has finished with it. A drain takes
//! and acknowledges all available messages, and lists leased ones as `left`. Values are JSON
//! without fractions, but not null.
//!
//! **Idempotent producers.** Any POST may contain `?client=NAME&seq=N` (or headers `x-client`,
//! `x-seq`): if a producer numbers its messages and repeats one with the same number, the queue
//! contains it once, and every attempt returns the first one's offset. Without a number a retry is
//! another message. In the same way a consumer can repeat a `receive`: it gets the same delivery
//! again.
//!
//! A cluster may consist of a single node:
//! `danso node queue --id 1 --listen 127.0.0.1:7400 --peers '' --data DIR --seed 1`.
//!
//! | file | what it is |
//! | --- | --- |
//! | `partition` | messages, groups, leases: which message is delivered when |
//! | `broker` | all partitions: the state machine |
//! | `http` | requests and responses |
//! | `settings` | its options and bugs |
//! | `codec` | the engine's side: calls as requests |

mod broker;
mod codec;
mod http;
mod partition;
mod settings;

#[cfg(test)]
mod node_tests;

use self::broker::Broker;
use self::codec::QueueCodec;
use crate::raft::client::Recipe;
use crate::raft::{Host, Service};
use crate::{TargetSpec, kit};

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: Broker::NAME,
    about: "message broker on Raft, with at-least-once delivery",
    nodes: &[3, 1, 5],
    roles: &[],
    workloads: &["queue"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| kit::target::build(Recipe::new::<Broker, QueueCodec>(options)?),
    node: Some(kit::shell::run::<Host<Broker>>),
};
