//! The arguments that limit checking.

use clap::Args;
use danso_runner::check::budget::Budget;
use danso_runner::common::error::usage;
use danso_runner::plan::spec::duration;

use crate::terminal::Terminal;

/// How much checking may cost.
#[derive(Args, Clone)]
pub(crate) struct LimitArgs {
    /// Time limit for reading and checking a history and writing its certificate; beyond it the
    /// verdict is unknown.
    #[arg(long, value_name = "TIME", default_value = "60s")]
    pub(crate) timeout: String,
    /// Memory limit for reading a history, and for checking it; beyond it the verdict is unknown.
    #[arg(long, value_name = "SIZE", default_value = "4GiB")]
    pub(crate) memory: String,
    /// Threads for checking. Default: one per processor.
    #[arg(long, value_name = "N")]
    pub(crate) threads: Option<usize>,
}

impl Default for LimitArgs {
    fn default() -> Self {
        LimitArgs { timeout: "60s".to_owned(), memory: "4GiB".to_owned(), threads: None }
    }
}

impl LimitArgs {
    /// The limits, with progress shown on the terminal.
    ///
    /// # Errors
    /// If an argument is not a time or size.
    pub(crate) fn budget(&self) -> anyhow::Result<Budget> {
        let time = duration("--timeout", &self.timeout).map_err(usage)?;
        Ok(Budget::new(time, size(&self.memory).map_err(usage)?, self.threads, &Terminal))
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

    #[test]
    fn the_library_has_the_defaults_of_the_command_line() {
        let (ours, theirs) =
            (LimitArgs::default().budget().unwrap(), Budget::with_defaults(&Terminal));
        assert_eq!((ours.time, ours.memory), (theirs.time, theirs.memory));
    }
}
