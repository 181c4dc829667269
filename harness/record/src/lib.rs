//! The account of a run, as types. The engine writes its notes, the judge adds the judgement, and
//! hunts and reports read both. Each question about a run is answered in one place:
//!
//! | question | answer |
//! | --- | --- |
//! | What does a planned fault do, and require of the system? | [`fault`], [`fault_kind`] |
//! | Does a fault excuse an exit, or a failure to recover? | [`excuse`] |
//! | What else does a plan require? | [`planned`] |
//! | Is an error a refusal? Is it transient? | [`errors`] |
//! | What does a note of the history say? | [`notes`] |
//! | When was a fault in force, a node up or a phase running? Which node led? | [`Timeline`] |
//! | How did the wait for late effects end? | [`notes::late`] |
//! | What is the verdict, and which doubts remain? | [`Judgement`] |
//! | How is that stored? | [`results`] |
//! | Are two anomalies the same? | [`Symptom`] |
//! | Which line says why a node ended? | [`fatal`] |
//! | Where do its threads wait? Which exception has it printed? | [`stack`] |
//! | Which faults may belong to an anomaly? | [`suspects`] |
//! | What has a hunt tried and found, and which part of it is this? | [`hunt`], [`shard`] |
//!
//! The crate performs no I/O and reads no clock.

pub mod actions;
pub mod anomaly;
mod anomaly_count;
pub mod catalog;
pub mod errors;
pub mod evidence;
pub mod excuse;
pub mod explanation;
pub mod fatal;
pub mod fault;
pub mod fault_kind;
pub mod hunt;
pub mod inert;
pub mod judgement;
mod node_names;
pub mod notes;
pub mod planned;
mod record;
pub mod results;
pub mod shard;
pub mod stack;
pub mod stat;
pub mod suspects;
mod symptom;
pub mod template;
pub mod timeline;
pub mod trigger;
pub mod unchecked;
mod window;

pub use anomaly_count::{AnomalyCount, reason_with_count};
pub use danso_vocab::{Anomaly, Evidence, Finding};
pub use judgement::Judgement;
pub use node_names::NodeNames;
pub use record::{NodeLog, NodeMessage, Record, Stamped, serving_node};
pub use symptom::Symptom;
pub use timeline::Timeline;
pub use window::Window;
