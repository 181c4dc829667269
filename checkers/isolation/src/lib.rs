//! Transactional isolation: which levels a history of transactions allows.
//!
//! | module | content |
//! | --- | --- |
//! | `checker` | the checkers, which differ in their objects |
//! | `list_append`, `rw_register`, `predicate` | one kind of objects each |
//! | `txns`, `initial` | the transactions of a history, and the values before them |
//! | `lists`, `registers` | who wrote what each transaction reads; anomalies of single reads (`faults`) |
//! | `open` | the dependencies between transactions, where the order of some versions is not known |
//! | `graph`, `cycles`, `reach` | dependencies as a graph: components, shortest paths, reachability |
//! | `classes` | the classes of cycles in this graph, each with a shortest one |
//! | `cases` | cycles of which every order of versions has one: the evidence of explanations and proofs |
//! | `weak`, `views` | levels that cycles do not decide, and their anomalies |
//! | `levels` | isolation levels, and the anomalies that each prohibits |
//! | `decide`, `report`, `explain` | from cycles to levels and a finding, with text and figures |
//! | `prove`, `proof` | constructs proofs of findings, and verifies them without any of the others |

mod cases;
mod checker;
pub mod classes;
pub mod cycles;
mod decide;
pub mod explain;
mod faults;
pub mod graph;
mod initial;
mod levels;
mod list_append;
mod lists;
pub mod open;
#[cfg(test)]
mod oracle;
mod predicate;
mod proof;
mod prove;
pub mod reach;
mod registers;
pub mod report;
mod rw_register;
#[cfg(test)]
mod tests;
mod txns;
mod views;
pub mod weak;

pub use checker::Isolation;
pub use levels::anomaly;
pub use list_append::{LIST_APPEND, ListAppend, weak_levels};
pub use predicate::{CLOSED_PREDICATE, ClosedPredicate};
pub use rw_register::{RW_REGISTER, RwRegister};
