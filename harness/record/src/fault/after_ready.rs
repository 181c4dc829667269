//! The argument `after-ready`, with which a fault gives restarted nodes time to serve.

use std::time::Duration;

use danso_vocab::fault::args::{self, Args};
use danso_vocab::{Fault, Value};

/// The name of the argument.
pub const AFTER_READY: &str = "after-ready";

/// How long restarted nodes must have been ready before this fault begins, if it waits for them.
pub fn after_ready(fault: &Fault) -> Option<Duration> {
    Args(fault.args.map()?).duration(AFTER_READY).ok()?
}

/// Sets or removes [`after_ready`].
pub fn set_after_ready(fault: &mut Fault, time: Option<Duration>) {
    if let Value::Map(args) = &mut fault.args {
        args.remove(AFTER_READY);
        args.extend(time.map(|time| (AFTER_READY.to_owned(), args::time(time))));
    }
}
