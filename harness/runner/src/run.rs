//! From a plan to a run folder: a run in this process ([`launch`]), or in another one ([`child`]).

pub mod child;
mod expected_calls;
pub mod junit;
mod late;
pub mod launch;
pub mod live_check;
mod log;
pub mod outcome;
mod recording;
pub mod repeat;
pub mod run_lock;
mod run_name;
pub mod stored;
