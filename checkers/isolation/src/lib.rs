//! Transactional isolation: which levels a history of transactions allows.
//!
//! | module | content |
//! | --- | --- |
//! | `checker` | the checkers, which differ in their objects |
//! | `list_append`, `rw_register`, `predicate` | one type of objects each |
//! | `ids`, `index_rows` | index types, and tables with one row for each index |
//! | `txns`, `initial`, `assumptions` | the transactions of a history, and what users state about its keys |
//! | `lists`, `registers` | who wrote what each transaction reads; anomalies of single reads (`local_anomaly`) |
//! | `repeats` | the search for the writers of values that were written twice |
//! | `partial` | the dependencies between transactions, where the order of some versions is not known |
//! | `graph`, `cycles`, `reach` | the dependency graph, shortest paths and reachability |
//! | `visit`, `components`, `topological` | petgraph's traits, and algorithms on graphs that implement them |
//! | `classes` | the classes of cycles in the dependency graph, each with a shortest one |
//! | `cases` | cycles of which every version order has one: the evidence of explanations and proofs |
//! | `weak`, `views` | levels that cycles do not decide, and their anomalies |
//! | `levels` | isolation levels, and the anomalies that each prohibits |
//! | `decide`, `report`, `explain` | from cycles to levels and a finding, with text and figures |
//! | `prove`, `proof` | constructs proofs of findings, and verifies them without any of the others |

mod assumptions;
mod cases;
mod checker;
pub mod classes;
mod components;
pub mod cycles;
mod decide;
pub mod explain;
pub mod graph;
pub mod ids;
mod index_rows;
mod initial;
mod levels;
mod list_append;
mod lists;
mod local_anomaly;
#[cfg(test)]
mod oracle;
pub mod partial;
mod predicate;
mod proof;
mod prove;
mod reach;
mod registers;
mod repeats;
mod report;
mod rw_register;
#[cfg(test)]
mod tests;
mod topological;
mod txns;
mod views;
mod visit;
pub mod weak;

pub use checker::Isolation;
pub use levels::anomaly;
pub use list_append::{LIST_APPEND, ListAppend, weak_levels};
pub use predicate::{CLOSED_PREDICATE, ClosedPredicate};
pub use rw_register::{RW_REGISTER, RwRegister};
