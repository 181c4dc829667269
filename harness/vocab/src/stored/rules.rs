//! [`Rules`]: the version of the rules by which a plan is carried out and judged.

use std::time::Duration;

use crate::Value;

/// The version that new plans record. Plans without one have version 1.
const VERSION: i64 = 3;

/// A plan runs, and is judged, as in the release that wrote it.
///
/// | version | adds |
/// | --- | --- |
/// | 2 | operations start in bursts, generated faults wait until nodes serve, final reads wait for late effects, and each kind of operation must succeed again after the last fault |
/// | 3 | pending operations and closing reads continue until the deadline, recovery is judged at each node and can be an anomaly, results that were dropped make a run `unknown`, one client rehearses the operations of a test file, and the disk syncs and evicts single pages |
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rules {
    /// 2 or later.
    pub version: i64,
    /// `expect.deadline`: how long a run waits for late effects, and for operations to succeed again.
    pub deadline: Duration,
    /// Whether the system must have recovered by then.
    pub promise: Promise,
    /// Whether the run is `unknown` if it never reaches a point that its schedule names.
    pub requires_points: bool,
}

/// Who says that the system recovers within the deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
            version: VERSION,
            deadline: Duration::from_secs(30),
            promise: Promise::None,
            requires_points: false,
        }
    }
}

impl Rules {
    /// The longest deadline.
    pub const MAX_DEADLINE: Duration = Duration::from_secs(3600);

    /// These rules, if they include those of version 3.
    pub fn since_v3(self) -> Option<Rules> {
        (self.version >= 3).then_some(self)
    }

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
        let promise = match stored.get("promised-by").and_then(Value::str) {
            Some("test") => Promise::Test,
            Some("hunt") => Promise::Hunt,
            _ => Promise::None,
        };
        let version = stored.get("version").and_then(Value::int).unwrap_or(2);
        let requires_points = stored.get("requires-points").and_then(Value::bool) == Some(true);
        Rules { version, deadline: deadline.min(Self::MAX_DEADLINE), promise, requires_points }
    }

    pub(super) fn to_stored(self) -> Value {
        let ms = i64::try_from(self.deadline.as_millis()).unwrap_or(i64::MAX);
        let promised_by = match self.promise {
            Promise::None => None,
            Promise::Hunt => Some("hunt"),
            Promise::Test => Some("test"),
        };
        let entries = [
            ("version", Some(self.version.into())),
            ("deadline-ms", Some(ms.into())),
            ("promised-by", promised_by.map(Value::from)),
            ("requires-points", self.requires_points.then_some(true.into())),
        ];
        let given = entries.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)));
        Value::Map(given.collect())
    }
}
