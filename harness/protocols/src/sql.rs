//! Names SQL statements and follows transactions, independently of the protocol that carries them.

mod general;
mod mysql;
mod steps;
mod text;
mod tokens;
mod transaction;

pub(crate) use tokens::Dialect;
pub(crate) use transaction::{Statement, Transactions};
