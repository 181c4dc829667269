//! [`Rules`]: how long a run waits for its system, and what it may assume of it.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::Value;
use crate::time::nanos;

/// The settings of a test that both the run and its judge follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rules {
    /// `expect.deadline`: how long a run waits for late effects, and for operations to succeed again.
    #[serde(rename = "deadline_ns", with = "nanos")]
    pub deadline: Duration,
    /// Whether the system must have recovered by then.
    pub promise: Promise,
    /// `schedule.failover`, if the test states it.
    #[serde(rename = "failover_ns", with = "nanos::optional", default)]
    pub failover: Option<Duration>,
    /// Whether a node closes its connections after a power failure, because the test excludes
    /// half-open ones.
    pub excludes_half_open: bool,
    /// `skip-idle`.
    pub idle_time: IdleTime,
}

/// What a run does with the time in which nothing happens.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum IdleTime {
    /// It ends as soon as it can.
    #[default]
    Avoided,
    /// It skips that time. So it can afford the whole deadline, and long faults with a thin load.
    Skipped,
    /// The same run in true time.
    Awaited,
}

impl IdleTime {
    /// Its value of `skip-idle`.
    pub fn value(self) -> Value {
        match self {
            IdleTime::Avoided => false.into(),
            IdleTime::Skipped => true.into(),
            IdleTime::Awaited => "wait".into(),
        }
    }

    /// The one with this value.
    pub fn from_value(value: &Value) -> Option<IdleTime> {
        [IdleTime::Avoided, IdleTime::Skipped, IdleTime::Awaited]
            .into_iter()
            .find(|it| it.value() == *value)
    }
}

/// Who says that the system recovers within the deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Promise {
    /// The deadline is the default.
    None,
    /// A hunt assumes it, so that it can find the cause as for any other anomaly.
    Hunt,
    /// The test sets `expect.deadline`.
    Test,
}

impl Default for Rules {
    fn default() -> Rules {
        Rules {
            deadline: Duration::from_secs(30),
            promise: Promise::None,
            failover: None,
            excludes_half_open: false,
            idle_time: IdleTime::Avoided,
        }
    }
}

impl Rules {
    /// The longest deadline.
    pub const MAX_DEADLINE: Duration = Duration::from_secs(7 * 24 * 3600);
}
