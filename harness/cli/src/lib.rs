//! Chaos testing and consistency checking: start a distributed system, run clients against it,
//! inject faults, and decide from the clients' observations whether it kept its guarantees.
//!
//! [`Test`] is the entry point: from a `#[test]`, against a bundled system, one described in a test
//! file, or your own. `danso::prelude` has the items needed to write workloads, models, clients and
//! targets. The binary `danso` is this library with a command line, and the only part that depends
//! on all others, prints and exits.

mod commands;
mod serve;
mod suite;
mod terminal;
mod testing;

pub use commands::{main, main_with_manual};
pub use testing::{Error, Load, Report, Subject, Test};

// The API is what `docs/guides/rust.md` shows, and what its signatures need.

/// [`Target`](target::Target): the definition of one kind of system; [`Client`](target::Client): one
/// connection to it.
pub mod target {
    pub use danso_engine::target::refusal::rule_out as report_outage;
    pub use danso_engine::target::{
        Client, Destination, Fut, Member, NodeCommand, Printed, Startup, Target,
    };
}

/// The data types of models, generators and checkers.
pub mod vocab {
    pub use danso_vocab::evidence::Mark;
    pub use danso_vocab::{
        Access, Anomaly, AnyOf, Call, Checker, DataFlow, Evidence, Finding, Generator, History,
        Limits, Model, Name, NodeId, Nondeterministic, Op, OpId, OpSpec, Outcome, ParamError,
        ParamSpec, Params, Parts, Process, RegisterAccess, Ret, Rng, Status, Step, Stop, Time,
        Unit, Value, Verdict, WorkerInfo, Workload,
    };
}

/// The built-in checkers: [`find`](checkers::find) knows the names of `danso list checkers`.
pub mod checkers {
    pub use danso_checkers::{AnyChecker, CheckerSpec, find, linearizable, models, saga};
}

/// The items needed to write workloads, models, clients and targets.
pub mod prelude {
    pub use danso_checkers::linearizable;
    pub use danso_engine::target::{Client, Fut, Member, NodeCommand, Target};
    pub use danso_sandbox::network::Party;
    pub use danso_vocab::{
        Call, Checker, Generator, Model, NodeId, OpSpec, Outcome, ParamError, ParamSpec, Params,
        Process, Ret, Rng, Step, Value, Verdict, WorkerInfo, Workload,
    };
    pub use danso_workloads::generators::{Combine, calls, draw, mix, per_key};

    pub use crate::{Report, Test};
}
