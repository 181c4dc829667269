//! `batch`: a job that processes records in tasks, on [Raft](crate::raft). Workers claim tasks, may
//! be slow or crash, and every record is in the result once.
//!
//! The design is our own; tasks are re-executed as in MapReduce (Dean and Ghemawat 2004).
//! **Invariant:** only the latest attempt at a task can add its records to the result.
//!
//! | file | what it is |
//! | --- | --- |
//! | `job` | the state machine: records, tasks, attempts, the result |
//! | `service` | its HTTP interface |
//! | `settings` | its options and bugs |
//! | `codec` | the engine's side: calls as requests |

mod codec;
mod job;
mod service;
mod settings;

#[cfg(test)]
mod tests;

use self::codec::BatchCodec;
use self::job::Job;
use crate::raft::client::Recipe;
use crate::raft::{Host, Service};
use crate::{TargetSpec, kit};

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: Job::NAME,
    about: "batch job scheduler on Raft, with leased tasks",
    nodes: &[3, 5, 7],
    roles: &[],
    workloads: &["batch"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| kit::target::build(Recipe::new::<Job, BatchCodec>(options)?),
    node: Some(kit::shell::run::<Host<Job>>),
};
