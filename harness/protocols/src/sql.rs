//! Names SQL statements and follows transactions, independently of the protocol that carries them.
//!
//! A name is the statement without its values, long select lists and the repetitions of a batch. A
//! `COMMIT` has the writes of its transaction. Every change of a schema or of privileges is `DDL`.

mod general;
pub mod keyword;
mod mysql;
mod steps;
mod text;
mod tokens;
mod transaction;
mod writes;

pub(crate) use tokens::Dialect;
pub(crate) use transaction::{Statement, Transactions};
pub use writes::Writes;
