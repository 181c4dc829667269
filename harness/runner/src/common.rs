//! What all stages share.

pub mod clock;
pub mod error;
pub mod files;
pub mod manual;
pub mod observer;
pub mod shell;
pub mod toml;
