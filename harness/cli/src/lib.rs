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

/// [`Target`](target::Target): the definition of one kind of system; [`Client`](target::Client): one
/// connection to it.
pub mod target {
    pub use danso_engine::target::refusal::rule_out as report_outage;
    pub use danso_engine::target::{
        Client, Connect, Destination, Fut, Member, NodeCommand, NodeError, Printed, RunNode,
        Startup, StopPolicy, Target,
    };
}

// The exports are listed, so that what danso's crates offer each other is not released by accident.

/// The data types: histories, models, faults, plans and verdicts, and their stored formats.
pub mod vocab {
    pub use danso_vocab::{
        Access, Anomaly, AnyOf, Call, Certificate, Checker, DataFlow, Event, Evidence, Fault,
        FaultId, Figure, Finding, Generator, History, HistoryBuilder, IllFormed, Injection,
        IsolationLevel, IsolationLevels, LevelStatus, Limits, LiveChecker, LiveViolation, Marks,
        Model, Name, NodeId, Nodes, Nondeterministic, Note, Op, OpId, OpSpec, Outcome, ParamError,
        ParamSpec, Params, Parts, Plan, Process, Progress, RegisterAccess, Ret, Rng, Schedule,
        Start, Status, Step, Stop, Ties, Time, Timestamp, Unit, UnknownCause, Value, Verdict,
        Wording, WorkerInfo, Workload, call, certificate, checker, event, fault, figure, generator,
        history, isolation, model, plan, point, results, rng, suggest, time, traffic, value,
        verdict, warning, workload,
    };
    #[doc(hidden)]
    pub use danso_vocab::{fuzz, live};

    /// Stored formats, and the readers of histories.
    pub mod codec {
        pub use danso_import::{history, jsonl};
        pub use danso_vocab::codec::{
            FORMAT, ReadError, call_row, calls, certificate, json, mark, plan, results, saga_row,
            traffic,
        };
    }
}

/// The checkers and models that decide whether a history keeps a guarantee.
pub mod checkers {
    pub use danso_checkers::{
        AnyChecker, CHECKERS, CheckerSpec, accounting, checks, consistency, delivery, eventual,
        find, hash_chain, isolation, kafka, late, lease, linearizable, list_append, locks, models,
        registry, saga, shrink, ties, verify, watch,
    };
}

/// The bundled workloads, and the generators from which others are built.
pub mod workloads {
    pub use danso_workloads::{
        UsedKeys, WORKLOADS, append, bank, batch, broadcast, cache, closing, counter, crdt_counter,
        crdt_set, custom, echo, files, find, g_set, generators, is_optional, kafka, late, leader,
        lease, ledger, lock, long_fork, mix_without, phantom, promises_final_reads, queue,
        register, saga, saga_orders, set, shop, stored_params, txn_list_append, txn_rw_register,
        unique_ids, watch, write_skew,
    };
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
