//! [`Budget`]: `--timeout`, `--memory` and `--threads`.

use std::time::{Duration, Instant};

use danso_vocab::{Limits, Progress, Stop};

use crate::args::LimitArgs;
use crate::exit::usage;
use crate::spec::duration;

/// The limits of reading and checking a history.
#[derive(Clone, Debug)]
pub(crate) struct Budget {
    pub(crate) time: Duration,
    /// When the time began to run. Without it, every piece of work has all of it.
    began: Option<Instant>,
    pub(crate) memory: u64,
    threads: usize,
    /// Whether to show progress on screen.
    pub(crate) shown: bool,
}

impl Budget {
    /// The budget from these arguments.
    ///
    /// # Errors
    /// If one is not a time or size.
    pub(crate) fn from_args(args: &LimitArgs) -> anyhow::Result<Budget> {
        Ok(Budget {
            time: duration("--timeout", &args.timeout).map_err(usage)?,
            began: None,
            memory: size(&args.memory).map_err(usage)?,
            threads: args
                .threads
                .or_else(|| std::thread::available_parallelism().ok().map(usize::from))
                .unwrap_or(1)
                .max(1),
            shown: true,
        })
    }

    /// The same without output on screen.
    ///
    /// # Errors
    /// As [`Budget::from_args`].
    pub(crate) fn silent(args: &LimitArgs) -> anyhow::Result<Budget> {
        Ok(Budget { shown: false, ..Budget::from_args(args)? })
    }

    /// The same limits with one deadline for all work from now on.
    pub(crate) fn started(&self) -> Budget {
        Budget { began: Some(Instant::now()), ..self.clone() }
    }

    /// The time until the deadline.
    pub(crate) fn time_left(&self) -> Duration {
        self.time.saturating_sub(self.began.map_or(Duration::ZERO, |began| began.elapsed()))
    }

    /// The limits except time.
    pub(crate) fn limits(&self, stop: Stop) -> Limits {
        Limits {
            states: u64::MAX,
            memory: self.memory,
            threads: self.threads,
            stop,
            progress: Progress::default(),
        }
    }
}

/// A size such as `512MiB`, `4GiB` or `1000000`.
fn size(text: &str) -> Result<u64, String> {
    let split = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let (number, unit) = text.split_at(split);
    let shift = match unit.trim() {
        "" | "B" => 0,
        "K" | "KiB" => 10,
        "M" | "MiB" => 20,
        "G" | "GiB" => 30,
        _ => return Err(format!("--memory = `{text}` is not a size: write 512MiB or 4GiB")),
    };
    number
        .parse::<u64>()
        .ok()
        .and_then(|n| n.checked_shl(shift).filter(|b| b >> shift == n))
        .ok_or_else(|| format!("--memory = `{text}` is not a size: write 512MiB or 4GiB"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_units() {
        assert_eq!(size("4GiB"), Ok(4 << 30));
        assert_eq!(size("512M"), Ok(512 << 20));
        assert_eq!(size("1000"), Ok(1000));
        for bad in ["", "GiB", "4TB", "99999999999GiB", "-1"] {
            assert!(size(bad).is_err(), "{bad}");
        }
    }
}
