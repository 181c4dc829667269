//! Skips idle time: when every thread of a run sleeps and nothing is in flight, all its clocks advance together
//! to the next deadline.
//!
//! Each page of clocks has the skipped time, which the shim adds to every reading. Nodes have their pages
//! and supervisors, as for clock faults. The controller and all other programs that it starts share one more
//! page, and a `follower` process does for them what a supervisor does. So clock faults and points keep the
//! only seccomp listener of their node. Each supervisor writes its next deadline into its page.
//!
//! | module | what it does |
//! | --- | --- |
//! | `follower` | gives the controller its clocks, and translates its waits |
//! | `timekeeper` | the thread that takes the steps |
//! | `idle` | whether all threads sleep |
//! | `tcp` | whether TCP waits for one of its own timers, which keep the true time |
//!
//! What keeps the true time looks slow, and could cause a timeout. So no time is skipped while such a wait is
//! known. File times, the processor's counter and direct `clock_gettime` calls keep the true time unnoticed.

pub(crate) mod follower;
mod idle;
mod tcp;
mod timekeeper;

use std::path::Path;
use std::time::{Duration, Instant};

pub use self::follower::enter;
pub use self::timekeeper::{Delays, Obstacle, Surroundings, Timekeeper};
use super::probe::{ClockMethod, way};
use crate::Unavailable;
pub use crate::seccomp::unfiltered::spawn_unfiltered;

/// Whether this process has [entered](enter) a run that skips time.
pub fn is_active() -> bool {
    follower::entered().is_some()
}

/// How far the clocks of this process are ahead of the true ones.
pub fn skipped() -> Duration {
    let nanos = follower::entered().map_or(0, |it| it.page.skipped());
    Duration::from_nanos(nanos.cast_unsigned())
}

/// The current instant without the skipped time.
pub fn true_now() -> Instant {
    loop {
        let (before, now) = (skipped(), Instant::now());
        if before == skipped() {
            return now - before;
        }
    }
}

/// Whether this machine has what skipping needs, apart from points with `send` and the network `switch`.
///
/// # Errors
/// The obstacle, and how to remove it.
pub fn probe() -> Result<(), Unavailable> {
    let lacks = |what: String| Unavailable::new(what, "use the kernel of a common distribution");
    if way()? != ClockMethod::Relocated {
        return Err(Unavailable::new(
            "the vDSO of a process cannot be moved here",
            "allow ptrace, and use a kernel that does not seal the vDSO",
        ));
    }
    if !Path::new("/proc/self/timers").exists() {
        return Err(lacks(
            "the kernel does not list POSIX timers (CONFIG_CHECKPOINT_RESTORE)".to_owned(),
        ));
    }
    tcp::probe().map_err(|error| {
        lacks(format!("the kernel does not list TCP sockets (CONFIG_INET_DIAG): {error}"))
    })
}
