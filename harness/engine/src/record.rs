//! What a run writes while it runs.
//!
//! | module | content |
//! | --- | --- |
//! | [`run_dir`] | the run folder |
//! | [`recorder`], `redact` | the history file, without secrets |
//! | [`undo`] | the changes to revert if the controller is killed |
//! | [`progress`] | the state to display, and the request to end early |

pub mod progress;
pub mod recorder;
mod redact;
pub mod run_dir;
pub mod undo;
