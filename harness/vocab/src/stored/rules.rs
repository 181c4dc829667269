//! [`Rules`]: the version of the rules by which a plan is carried out and judged.

use std::time::Duration;

use crate::Value;

/// The version that new plans record. Plans without one have version 1.
const VERSION: i64 = 2;

/// Version 2 of the rules: operations start in bursts, generated faults wait until nodes serve, final
/// reads wait for late effects, and each kind of operation must succeed again after the last fault.
/// A plan without them runs, and is judged, as in the release that wrote it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rules {
    /// `expect.deadline`: how long a run waits for late effects, and for operations to succeed again.
    pub deadline: Duration,
}

impl Default for Rules {
    fn default() -> Rules {
        Rules { deadline: Duration::from_secs(30) }
    }
}

impl Rules {
    /// The longest deadline.
    pub const MAX_DEADLINE: Duration = Duration::from_secs(3600);

    /// Fails unless this danso knows the version of these rules. Under others, the run could get a
    /// wrong verdict.
    pub(super) fn check_version(stored: &Value) -> Result<(), String> {
        match stored.get("version").and_then(Value::int) {
            Some(version) if version > VERSION => Err(format!(
                "the plan has version {version} of the run rules, but danso {} knows them only up \
                 to version {VERSION}: upgrade danso",
                env!("CARGO_PKG_VERSION")
            )),
            Some(2..) => Ok(()),
            _ => {
                Err("the plan's `run rules` have no valid `version`: restore the file, or make a \
                      new plan with `danso plan`"
                    .to_owned())
            }
        }
    }

    pub(super) fn from_stored(stored: &Value) -> Rules {
        let ms = stored.get("deadline-ms").and_then(Value::int);
        let deadline = ms.and_then(|ms| u64::try_from(ms).ok()).map(Duration::from_millis);
        let deadline = deadline.unwrap_or(Rules::default().deadline);
        Rules { deadline: deadline.min(Self::MAX_DEADLINE) }
    }

    pub(super) fn to_stored(self) -> Value {
        let ms = i64::try_from(self.deadline.as_millis()).unwrap_or(i64::MAX);
        Value::from_entries([("version", VERSION.into()), ("deadline-ms", ms.into())])
    }
}
