//! From a plan to a run folder: a run in this process ([`launch`]), or in another one ([`child`]).

pub(crate) mod child;
mod expected_calls;
pub(crate) mod junit;
mod late;
pub(crate) mod launch;
pub(crate) mod live_check;
mod log;
pub(crate) mod outcome;
pub(crate) mod repeat;
pub(crate) mod run_lock;
mod run_name;
pub(crate) mod stored;
