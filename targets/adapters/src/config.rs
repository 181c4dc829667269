//! What the kinds of targets and clients need to read their tables.

mod renamed;

pub use danso_config::ConfigError;
pub(crate) use danso_config::parse;
pub(crate) use danso_vocab::suggest::{no_such, similar};

pub use self::renamed::other_spelling;
pub(crate) use self::renamed::{
    DEFINITE_ERRORS, DRAIN_IDLE_TIMEOUT, FIRST_ID, LINE_ENDING, LIST_NODES, READY_TIMEOUT,
    RESPONSE_TIMEOUT,
};
