//! Reads what any release wrote, and gives it today's form. No other crate knows a version, a former
//! name or a former wording. It performs no I/O, so it cannot change a run folder.

pub mod corpus;
pub mod names;
mod plan;
mod results;
pub mod test_file;

pub use self::plan::plan;
pub use self::results::{complete, is_incomplete, results};
