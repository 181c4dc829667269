//! What the kinds of targets and clients need to read their tables.

pub use danso_config::ConfigError;
pub(crate) use danso_config::parse;
pub(crate) use danso_vocab::suggest::{no_such, similar};
