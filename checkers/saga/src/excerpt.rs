//! [`Excerpt`]: the evidence about one saga, as `danso shrink` writes it.
//!
//! Its rows alone would prove less than the original, since other rows show how far an export
//! reaches, and they could suggest more. So the first line also has what the original proves.
//!
//! The format is stored. It has JSON lines, whatever the original was. Numbers are text, and times
//! are seconds or sequence numbers.
//!
//! | line | fields |
//! | --- | --- |
//! | the first | `danso-saga`, the format; the `absent` effects, the steps that `may-repeat` earlier rows, those with the `same-items`, whether the saga is `stuck` or an `orphan`, its `deadline` in words, and the `skew` |
//! | each other | `saga`; `step`, `result`, `item`, `cut` and `moves`, or `outcome` and `word`; `at`, `until` and `resolution`; and `from`, its place in the original |
//!
//! Amounts that differ from the states of the services belong to no single saga, and have no excerpt.

mod read;
mod write;

use danso_vocab::{OpId, Value};

use crate::effects::log::{Attempt, Claim, Log, Place};
use crate::judge::case::{Case, Coverage, Gap, Proof};
use crate::judge::verdict::Remarks;
use crate::table::Action;

pub(crate) use self::write::write;

/// The field of the first line that has the version of the format.
pub const EXCERPT_FIELD: &str = "danso-saga";
const FORMAT: i64 = 1;
const ATTEMPTS: [(&str, Attempt); 3] =
    [("done", Attempt::Done), ("failed", Attempt::Failed), ("refused", Attempt::Refused)];
const OUTCOMES: [&str; 4] = ["open", "committed", "aborted", "ended"];

pub(crate) struct Excerpt {
    log: Log,
    /// The place of each row in the original.
    places: Vec<String>,
    /// The effects that the original proves not to have happened.
    absent: Vec<Action>,
    /// The steps whose first rows may be repetitions.
    repeated: u32,
    is_stuck: bool,
    /// Whether it is from a run in which no client started the saga.
    is_orphan: bool,
    deadline: String,
}

impl Coverage for Excerpt {
    fn log(&self) -> &Log {
        &self.log
    }

    fn proves(&self, case: &Case<'_>, gap: Gap) -> Proof {
        self.proves_absent(case, gap.action)
    }

    fn proves_stuck(&self, _: &Case<'_>, _: &Claim) -> Proof {
        if self.is_stuck { Proof::Yes } else { Proof::TooEarly }
    }

    fn proves_absent(&self, case: &Case<'_>, action: Action) -> Proof {
        match self.absent.contains(&action) {
            true => Proof::Yes,
            false => Proof::No(format!("{} is not known to be absent", case.table.name(action))),
        }
    }

    fn may_repeat(&self, _: &Case<'_>) -> Option<(u32, Proof)> {
        Some((self.repeated, Proof::No("a row may repeat an earlier one".into())))
    }

    fn deadline(&self) -> String {
        self.deadline.clone()
    }

    fn has_starts(&self) -> bool {
        self.is_orphan
    }

    fn show(&self, place: Place) -> String {
        self.places.get(place.line as usize).cloned().unwrap_or_default()
    }

    fn state(&self, _: usize) -> Result<(&Value, OpId), String> {
        Err("a shrunk saga does not show the state of the services".to_owned())
    }

    fn remarks(&self) -> Remarks {
        Remarks::default()
    }

    fn caveat(&self, case: &Case<'_>, gap: Option<Gap>) -> Option<String> {
        let caveat = match gap {
            Some(_) => {
                "the first line of the shrunk file lists the effects that the original lacks"
            }
            None if case.table.max_skew.is_some() => return None,
            None => "this trusts the order of the timestamps, as the check of the original did",
        };
        Some(caveat.into())
    }
}
