//! Sagas: whether each of them commits or is compensated as a whole, in order, once.
//!
//! **The model.** A saga is a few steps, each a forward action T of one service with a compensation
//! C (Garcia-Molina and Salem, *Sagas*, SIGMOD 1987); the terms pivot and retriable are
//! Richardson's (*Microservices Patterns*, 2018, chapter 4). A finished saga is legal in two cases:
//! all steps were applied in order and none was compensated; or each applied step was compensated
//! once, after it was applied, in reverse order, and none was applied again. A compensation that
//! finds nothing to compensate is a *null compensation*, and must prevent a step that arrives late
//! from being applied. Savepoints are not supported: a step that is applied again after its
//! compensation is an anomaly.
//!
//! **One judge, three kinds of evidence.** A [`SagaTable`] defines a saga, and `judge.rs` judges it.
//! Applications show rows of effects, in a run or in exported files. The bundled system shows the
//! journals of its services and of its coordinator, which prove more. Each kind of evidence implements
//! `Coverage` of `judge/case.rs`, which says whether a missing effect is proven.
//!
//! | module | content |
//! | --- | --- |
//! | `table` | the table `[saga]` of a test file |
//! | `effects` | `log.rs` collects the effects of all sagas; `clock.rs` orders them by their timestamps |
//! | `judge` | the verdict on each saga: it tries the readings of failed attempts with `rules.rs`, `order.rs` and `quantities.rs`. `items.rs` reduces a saga with items to sagas without |
//! | `explain` | the rows of an anomaly and its figure. `saga.rs` of the reports places them beside the faults |
//! | `review` | turns doubts about rows into `unknown` |
//! | `run` | evidence: the history of a run. `unnamed.rs` handles ids that the server chooses, and `true_times.rs` clock faults |
//! | `exports` | evidence: rows of files (`files.rs`, with `window.rs`), and the spans and workflows that the runner converts in `check/load/effects/traces/` |
//! | `journals` | evidence: the journals of the bundled saga; their format, and their checker |
//! | `excerpt` | the stored format of a shrunk saga |
//! | `checker` | [`TableChecker`], the checker of runs, exports and excerpts |
//!
//! **Tests.** `tests/` has those of runs and exports, and `journals/tests/` those of journals. In both,
//! `oracle.rs` is a literal implementation of the definition, and `random.rs` compares the judge with
//! it. `ci/test danso-saga` runs them.
//!
//! # Journals
//!
//! Three kinds of operations, all of them reads except the first:
//!
//! | operation | argument | result |
//! | --- | --- | --- |
//! | `order` (as the [`Definition`] calls it) | `{saga: "s17", …}`, with the fields that the [`AmountFields`] name | `{outcome: "committed"}` or `"aborted"` |
//! | `journal` | a service, or `{service: …, from: 120}` for a page | a list of entries, in the journal's order |
//! | `state` | a service | a map of what the service holds; `journal`: how many entries it includes |
//!
//! An entry of a service is `{saga, step, kind}` with kind `apply`, `compensate`,
//! `null-compensation`, or without effect `refuse`, `blocked`, `repeated`; and, where known, `key`
//! (the idempotency key), `after` (how many of the decider's records had been written when it was
//! requested), `at` (a timestamp) and the fields of the amounts. An entry of the decider is `{saga,
//! kind}` with kind `begin`, `decide` (with `outcome`: `commit` or `abort`), `done` (with `step`
//! and `action`: `apply` or `compensate`), `end` (with `outcome`: `committed` or `aborted`).
//!
//! **What is decided.** Missing effects are reported only for sagas whose end was known before the
//! journal was read to its end; a wrong order only if it is proven, by one journal, by the chain
//! of messages (`journals/windows.rs`) or by timestamps (`journals/timestamps.rs`);
//! conservation within the bounds that sagas in progress leave. So a valid system is not accused
//! because of events that no client read. A `fail`ed order is taken as the promise that no effect of
//! it remains. A valid verdict names the orders that are unknown and the fields that are missing.
//!
//! **Cost.** O(n log n) for n operations and entries, the logarithm for pages only; below 100 bytes
//! an entry in addition to the history.

mod checker;
mod effects;
mod excerpt;
mod explain;
mod exports;
mod journals;
mod judge;
mod review;
mod run;
mod table;
#[cfg(test)]
mod tests;

pub use checker::TableChecker;
pub use effects::log::Attempt;
pub use excerpt::EXCERPT_FIELD;
pub use explain::picture::{JournalEvent, Picture};
pub use exports::recorded::RecordedEffects;
pub use exports::spans::{Span, SpanKind, TraceSpan};
pub use exports::workflows::{WorkflowEnd, WorkflowRun, WorkflowTask};
pub use journals::checker::{SAGA_ORDERS, sagas};
pub use journals::definition::{AmountFields, Definition, SagaStep, StepKind};
pub use judge::precedence::{Edge, Event};
pub use table::{SagaOutcome, SagaTable};
