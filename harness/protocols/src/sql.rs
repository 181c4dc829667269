//! Names SQL statements and follows transactions, independently of the protocol that carries them.
//!
//! A name is the statement without its values, long select lists and the repetitions of a batch. A
//! `COMMIT` has the writes of its transaction. Every change of a schema or of privileges is `DDL`.
//!
//! Two questions are answered from the same tokens. `steps` names the writes of a call, and takes a
//! query of a table for a read whatever it computes: a wrong guess only changes which calls a hunt
//! tries. [`Writes`] decides whether a client may record `fail`, and takes everything unfamiliar
//! for a write. So each has its own list of harmless functions.

mod general;
pub mod keyword;
mod mysql;
mod portable;
mod steps;
mod text;
mod tokens;
mod transaction;
mod writes;

pub(crate) use tokens::Dialect;
pub(crate) use transaction::{Statement, Transactions};
pub use writes::Writes;
