//! Models of objects, and whether a history of them is linearizable.
//!
//! ```text
//! history → objects → decider → minimizer → explanation → anomaly
//!                     yes, with an order
//!                     no, with operations that conflict
//!                     not applicable
//! ```
//!
//! The modules follow these stages:
//!
//! | stage | in `linearizable/` |
//! | --- | --- |
//! | objects | `object/`: the operations on one key, and its independent parts |
//! | deciders | `polynomial/`, `impossible.rs`, `overwritten.rs`, `unwritten.rs`, `search/`; `object_checker.rs` chooses among them |
//! | minimizer | `../verify/removal.rs`, with `minimize.rs` of `danso_checkers_common` |
//! | explanation | `violation/`; `certify.rs` and `../shrink.rs` use the same core |
//!
//! **Deciders.** The procedures of `polynomial/` decide the objects of their kind, and the search decides
//! the others. A procedure returns an order or `NoOrder`; it neither removes operations nor explains.
//! An order is replayed (`witness.rs`) before it counts. Heuristics (`beam.rs`, `search/guided.rs`,
//! `search/hints.rs`) only find orders; they never refute. For models without hints, `search/sweep.rs`
//! advances a frontier of all orders in turns with them. `share.rs` divides the work among keys.
//!
//! **Minimizer.** `verify/removal.rs` has the rules for what may be removed: a refutation of the rest then
//! refutes the whole. `minimize.rs` removes operations by these rules until none can be. Explanations,
//! certificates and `danso shrink` all use both. Checkers without rules are shrunk by repeating the
//! check (`shrink/any.rs`): a part must show an anomaly in the same words, and none that the whole lacks.
//!
//! **Explanation.** `violation/` names and describes every anomaly, whatever decided the object. A pattern
//! is a predicate over the operations that conflict, with a name and a sentence: `kinds.rs` has the
//! table of them by model, and `register.rs` those of registers. `orders.rs` and `cycle.rs` draw the
//! figures. For a model without rules or patterns, `counterexample.rs` makes operations optional
//! instead of removing them, and replaces the beginning of the history by the states that it can leave.

mod alphabet;
pub mod linearizable;
pub mod models;
pub mod shrink;
#[cfg(feature = "testing")]
#[allow(clippy::unwrap_used, reason = "only tests use it")]
pub mod testing;
pub mod verify;

pub use linearizable::linearizable;
