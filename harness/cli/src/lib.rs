//! Chaos testing and consistency checking: start a distributed system, run clients against it,
//! inject faults, and decide from the clients' observations whether it kept its guarantees.
//!
//! [`Test`] is the entry point: from a `#[test]`, against a bundled system, one described in a test
//! file, or your own. `danso::prelude` has the items needed to write workloads, models, clients and
//! targets. The binary `danso` is this library with a command line, and the only part that depends
//! on all others, prints, exits and reads the environment.

mod check;
mod commands;
mod common;
mod hunt;
mod plan;
mod run;
mod serve;
mod shrink;
mod suite;
mod terminal;
mod testing;

pub use commands::main;
pub use danso_checkers as checkers;
pub use danso_vocab as vocab;
pub use danso_workloads as workloads;
pub use testing::{Error, Load, Report, Subject, Test};

/// [`Target`](target::Target): the definition of one kind of system; [`Client`](target::Client): one
/// connection to it.
pub mod target {
    #[allow(deprecated, reason = "programs written for the first release name it")]
    pub use danso_engine::target::Farewell;
    pub use danso_engine::target::{
        Client, Connect, Destination, Fut, Member, NodeCommand, NodeError, Printed, RunNode,
        Startup, StopPolicy, Target, Version, probed_primaries,
    };
}

/// The items needed to write workloads, models, clients and targets.
pub mod prelude {
    pub use danso_checkers::linearizable;
    pub use danso_engine::target::{Client, Fut, Member, NodeCommand, Target};
    pub use danso_sandbox::network::Party;
    #[allow(deprecated, reason = "programs written for the first release name it")]
    pub use danso_vocab::Seat;
    pub use danso_vocab::{
        Call, Checker, Generator, Model, NodeId, OpSpec, Outcome, ParamError, ParamSpec, Params,
        Process, Ret, Rng, Step, Value, Verdict, WorkerInfo, Workload,
    };
    pub use danso_workloads::generators::{Combine, calls, draw, mix, per_key};

    pub use crate::{Report, Test};
}
