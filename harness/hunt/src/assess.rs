//! The third stage: the verdict of a hunt. [`Assessor`] receives [`Event`]s and returns [`Action`]s,
//! which `runner` performs. Nothing here reads a clock, opens a file or starts a process, so
//! `tests/simulation.rs` can drive it with random events.
//!
//! | module | decides |
//! | --- | --- |
//! | `assessor` | how a run counts, and which rerun comes next |
//! | `known`, `attribution` | whether a known bug explains an anomaly |
//! | `recovery` | whether `no-recovery` is a finding or a doubt |
//! | `findings` | which anomalies are new, and which have one cause |
//! | `side_runs` | which further anomalies of a rerun count |
//! | `doubts`, `tallies` | what the runs have tested, and which doubts remain |
//! | `verdict` | the table of the conditions of `valid` |
//!
//! Four properties hold for any order of events (`tests/properties.rs`):
//!
//! 1. An anomaly that no known bug explains is never lost.
//! 2. A doubt that recurs rules out `valid`.
//! 3. A hunt that stops early is never `valid` without the faults that its test names.
//! 4. Merging shards never improves a verdict.

mod assessor;
mod attribution;
mod doubts;
mod events;
mod findings;
mod known;
mod recovery;
mod requirements;
mod runs;
mod side_runs;
mod tallies;
#[cfg(test)]
mod tests;
mod verdict;

pub(crate) use self::assessor::Assessor;
pub(crate) use self::events::{Action, Event, SearchEnd, WrittenTest};
pub(crate) use self::requirements::{Goal, KnownTest, Requirements};
pub(crate) use self::runs::{FailedRun, FinishedRun, JudgedRun, RunId, RunLabel};
