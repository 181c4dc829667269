//! [`SkippedTime`]: how much of a run's time was skipped.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::recorded::Recorded;

/// The lengths of a run with `skip-idle`, in ms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct SkippedTime {
    /// On its own clocks.
    pub passed_ms: u64,
    /// On those of the machine.
    pub true_ms: u64,
}

impl Recorded for SkippedTime {
    const NOTE: &str = "skipped-time";
}

impl SkippedTime {
    /// As in `63 min passed in 20 s`.
    pub fn words(self) -> String {
        let [passed, true_time] = [self.passed_ms, self.true_ms].map(Duration::from_millis);
        format!("{} passed in {}", roughly(passed), roughly(true_time))
    }
}

/// A time with about two digits, in seconds, minutes or hours.
pub fn roughly(time: Duration) -> String {
    match time.as_secs_f64() {
        seconds @ ..9.95 => format!("{seconds:.1} s"),
        seconds @ ..300.0 => format!("{seconds:.0} s"),
        seconds @ ..18_000.0 => format!("{:.0} min", seconds / 60.0),
        seconds => format!("{:.0} h", seconds / 3_600.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_time_has_its_own_unit() {
        let words = |passed_ms, true_ms| SkippedTime { passed_ms, true_ms }.words();
        assert_eq!(words(3_784_000, 20_300), "63 min passed in 20 s");
        assert_eq!(words(86_400_000, 1_250), "24 h passed in 1.2 s");
    }
}
