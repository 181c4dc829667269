//! `danso internal trial clock|disk|image`: whether nodes on this machine can have separate clocks,
//! disks or images. Run on other machines when a run is planned, and by `danso doctor`.

use std::io::{self, Write};
use std::process::ExitCode;

use crate::Unavailable;
use crate::clock::{self, ClockMethod};
use crate::helper::tools::{Args, print_error};

/// The exit status if it is not available. The reason and the fix, one line each, are on the
/// standard output.
pub(crate) const EXIT_UNAVAILABLE: u8 = 3;

/// The helper's `main`.
pub(crate) fn trial(args: Args) -> ExitCode {
    let tried = match args.first().and_then(|word| word.to_str()) {
        Some("clock") => clock(),
        Some("disk") => crate::disk::probe(),
        Some("image") => crate::container::probe::trial(),
        _ => {
            print_error("trial: of what?");
            return ExitCode::from(254);
        }
    };
    match tried {
        Ok(()) => ExitCode::SUCCESS,
        Err(Unavailable { reason, fix }) => {
            // If there is no reader, the exit status is enough.
            let _ = writeln!(io::stdout(), "{reason}\n{fix}");
            ExitCode::from(EXIT_UNAVAILABLE)
        }
    }
}

/// The programs of nodes on other machines are not prepared for a preloaded library.
fn clock() -> Result<(), Unavailable> {
    match clock::way()? {
        ClockMethod::Relocated | ClockMethod::InPlace => Ok(()),
        ClockMethod::Preloaded => Err(Unavailable::new(
            "processes there cannot be traced, which their clocks need",
            "allow ptrace of own children (kernel.yama.ptrace_scope below 2)",
        )),
    }
}
