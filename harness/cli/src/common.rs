//! What all stages share.

pub(crate) mod clock;
pub(crate) mod error;
pub(crate) mod files;
pub(crate) mod manual;
pub(crate) mod observer;
pub(crate) mod shell;
pub(crate) mod template;
pub(crate) mod text;
pub(crate) mod toml;
