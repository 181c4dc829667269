//! Which timed waits follow the clocks of a node, and which cannot.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The waits that follow the clocks of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Waits {
    /// None, until others are chosen.
    #[default]
    None,
    /// Those until a time of the wall clock.
    Wall,
    /// Also those of the monotonic clocks, which are far more frequent.
    All,
    /// Also the shortest ones, alarms and the timeouts of sockets, so that idle time can be skipped.
    Skipping,
}

/// Waits that follow the true clocks instead. It displays as the reason, and what to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Untranslated {
    /// Those of a process that may not be traced.
    Refused,
    /// All, because system calls cannot be intercepted.
    Unseen,
    /// A timer under a changed rate that cannot be set from outside, or is periodic.
    Timer,
    /// The timeouts of io_uring.
    Ring,
}

impl Untranslated {
    pub(super) const ALL: [Untranslated; 4] =
        [Untranslated::Refused, Untranslated::Unseen, Untranslated::Timer, Untranslated::Ring];
}

impl fmt::Display for Untranslated {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Untranslated::Refused => {
                "danso may not trace the program to translate its deadlines; allow ptrace (in a \
                 container: --cap-add SYS_PTRACE)"
            }
            Untranslated::Unseen => {
                "danso cannot translate deadlines without seccomp notifications; see `danso doctor`"
            }
            Untranslated::Timer => {
                "a POSIX timer or a timerfd did not follow the speed of the clock; repeat an \
                 anomaly with mode = \"bump\""
            }
            Untranslated::Ring => {
                "the program uses io_uring, whose timeouts danso cannot translate; repeat an \
                 anomaly without io_uring"
            }
        })
    }
}
