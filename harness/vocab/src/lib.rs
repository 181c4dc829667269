//! The data types of danso: history, model, fault, plan, verdict and their parts.
//!
//! This crate defines the terms that users know, and danso's own formats: no async, no clock, no
//! network, no global state. The only I/O is [`codec`], which reads from bytes and writes to any
//! [`std::io::Write`]. The readers of histories are in the crate `danso-import`.
//!
//! | module | content |
//! | --- | --- |
//! | [`value`], [`call`], [`event`] | requests of clients and their outcomes |
//! | [`history`] | every operation of a run, in columns, well formed by construction |
//! | [`model`], [`checker`], [`live`], [`verdict`], [`isolation`] | how a history is checked |
//! | [`anomaly`], [`evidence`], [`figure`] | a violation, and what shows it |
//! | [`property`] | what was not checked, and what a test waives |
//! | [`certificate`] | a verdict with its proof |
//! | [`generator`], [`workload`] | how requests are generated |
//! | [`fault`], [`plan`] | everything decided before a run |
//! | [`point`] | the system calls at which faults can begin |
//! | [`results`] | what became of each fault |
//! | [`rng`], [`time`] | random choices from one seed, nanoseconds from one clock |
//! | [`suggest`] | messages about unknown names |

pub mod anomaly;
pub mod call;
pub mod certificate;
pub mod checker;
pub mod clock_change;
pub mod codec;
#[doc(hidden)]
pub mod driver;
pub mod error_code;
pub mod event;
pub mod evidence;
pub mod fault;
pub mod figure;
#[doc(hidden)]
pub mod fuzz;
pub mod generator;
pub mod history;
pub mod isolation;
#[doc(hidden)]
pub mod live;
pub mod model;
pub mod plan;
pub mod point;
pub mod property;
#[doc(hidden)]
pub mod reading;
pub mod results;
pub mod rng;
#[doc(hidden)]
pub mod scenario;
#[doc(hidden)]
pub mod sort;
#[cfg(test)]
mod strategies;
pub mod suggest;
pub mod time;
mod timestamp;
pub mod traffic;
pub mod value;
pub mod verdict;
pub mod warning;
#[doc(hidden)]
pub mod words;
pub mod workload;

pub use anomaly::Anomaly;
pub use call::{Call, Name};
pub use certificate::Certificate;
pub use checker::{Checker, Limits, Progress, Stop, UnknownCause};
pub use event::{Event, NodeId, Note, Outcome, Process};
pub use evidence::Evidence;
pub use fault::{Fault, FaultId, Injection, Nodes, Schedule, Start};
pub use figure::Figure;
pub use generator::{Generator, Step, WorkerInfo};
pub use history::{History, HistoryBuilder, IllFormed, Marks, Op, OpId, Status, Ties, Wording};
pub use isolation::{IsolationLevel, IsolationLevels, LevelStatus};
pub use live::{LiveChecker, LiveViolation};
pub use model::{
    Access, AnyOf, DataFlow, Model, Nondeterministic, Parts, RegisterAccess, Ret, Unit,
};
pub use plan::Plan;
pub use property::{Property, Unchecked, Waiver};
pub use rng::Rng;
pub use time::Time;
pub use timestamp::Timestamp;
pub use value::Value;
pub use verdict::{Finding, Verdict};
pub use workload::{OpSpec, ParamError, ParamSpec, Params, Workload};
