//! Reads histories: those of other tools, such as Jepsen, Porcupine or a table of requests, and danso's
//! own. Like the vocabulary, this crate only reads from bytes, and has no clock and no global state.
//!
//! | module | content |
//! | --- | --- |
//! | [`history`] | a history of any known format; it detects the format, and what the fields mean |
//! | [`jsonl`] | the history of a run, with the same reader |
//! | [`text`] | bytes as text, for histories and all other files that users write |
//! | `edn` | the syntax of EDN |
//! | `digits`, `int_list`, `prefix` | fast paths for integers, their lists, and short words |
//! | `quota` | the limit on the values of one event |
//!
//! Users name the first two in `danso::vocab::codec`. The readers fill a history through
//! `danso_vocab::reading`.
//!
//! **Tests.** `history/tests/` has those of events, and `history/records/tests/` those of records.
//! `ci/test danso-import` runs them. Each format also has a fuzz target.

mod digits;
mod edn;
pub mod history;
mod int_list;
pub mod jsonl;
mod prefix;
mod quota;
#[cfg(test)]
#[path = "../../vocab/src/strategies.rs"]
mod strategies;
pub mod text;

#[cfg(test)]
use danso_vocab::Value;
