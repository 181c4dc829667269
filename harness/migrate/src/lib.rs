//! Reads what any release wrote, and gives it today's form. No other crate knows a version, a former
//! name or a former wording. It performs no I/O, so it cannot change a run folder.

mod plan;

pub use self::plan::plan;
