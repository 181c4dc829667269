//! The notes of a run of pairs: a [`Scenario`] for each object, and a [`PairReport`] for each pair.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::codec::json;
use crate::{History, Note, Op, Time, Value};

/// The names of two operations, in alphabetical order.
pub type Pair = [String; 2];

/// `patch and delete`, or `patch twice`.
pub fn pair_name([first, second]: &Pair) -> String {
    if first == second { format!("{first} twice") } else { format!("{first} and {second}") }
}

/// What was done to one object before it was read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scenario {
    /// Its operations. All but those of a trial ran one after the other.
    pub steps: Vec<ScenarioStep>,
    /// When the operation was invoked that first read it.
    pub read: Option<u64>,
    /// Texts that differ in each scenario, each with a name that does not.
    pub names: Vec<(String, String)>,
    /// `None` for a serial order.
    pub trial: Option<Trial>,
    /// A run without it is judged as in the release that recorded it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock: Option<ScenarioClock>,
}

/// When a [`Scenario`] took place.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScenarioClock {
    /// When the history began, in milliseconds since 1970.
    pub origin_ms: u64,
    /// When the creation of its object began, in the time of the history.
    pub created: u64,
}

/// An operation of a [`Scenario`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScenarioStep {
    /// It is the same for the same operation, argument and client in all scenarios.
    pub label: String,
    /// When it was invoked, which identifies it.
    pub invoked: u64,
}

/// How the last two operations of a [`Scenario`] overlapped.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trial {
    /// Their names.
    pub pair: Pair,
    /// The call of the first one that was held while the second one ran.
    pub held: Option<HeldCall>,
    /// Whether it repeats a trial that matched no order, in turns with the orders.
    #[serde(default)]
    pub is_repetition: bool,
}

/// A call between services that was held.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldCall {
    /// Its point.
    pub point: String,
    /// Its number in the log of calls.
    pub number: u64,
    /// If its reply was held, and not its request: when that continued.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply_resumed: Option<u64>,
}

/// The end of the work on a pair.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PairReport {
    /// Its operations.
    pub pair: Pair,
    /// The calls that an operation made when it ran alone, but not in its trials.
    pub missed: Vec<String>,
    /// The number of messages that could have been held too.
    #[serde(default)]
    pub holds_left: u64,
    /// Why it was not completed.
    pub problem: Option<String>,
}

fn to_note(name: &'static str, value: &impl Serialize) -> Note {
    let value = serde_json::to_string(value).and_then(|text| json::from_str(&text));
    Note::new(name, value.expect("it has only texts and integers"))
}

fn from_notes<T: DeserializeOwned>(name: &str, history: &History) -> Result<Vec<T>, String> {
    let read = |(index, _, note): (u32, Time, &Note)| {
        serde_json::from_str(&json::to_string(&note.value))
            .map_err(|error| format!("the note `{name}` at index {index} is damaged: {error}"))
    };
    history.notes().filter(|(_, _, note)| note.f == name).map(read).collect()
}

/// The operation of a run that was invoked at this time.
pub fn invoked_at(history: &History, time: u64) -> Option<Op<'_>> {
    let (mut low, mut high) = (0, history.len());
    while low < high {
        let middle = low.midpoint(high);
        if history.row(middle).inv_time().0 < time { low = middle + 1 } else { high = middle }
    }
    (low < history.len()).then(|| history.row(low)).filter(|op| op.inv_time().0 == time)
}

impl Scenario {
    /// The name of its note.
    pub const NOTE: &str = "scenario";

    /// Its note.
    pub fn to_note(&self) -> Note {
        to_note(Self::NOTE, self)
    }

    /// Those of a run.
    ///
    /// # Errors
    /// If a note is damaged.
    pub fn from_history(history: &History) -> Result<Vec<Scenario>, String> {
        from_notes(Self::NOTE, history)
    }

    /// The two operations of its trial.
    pub fn concurrent<'h>(&self, history: &'h History) -> Option<[Op<'h>; 2]> {
        let [first, second] = self.trial.as_ref().and(self.steps.last_chunk())?;
        Some([invoked_at(history, first.invoked)?, invoked_at(history, second.invoked)?])
    }

    /// The key of its object.
    pub fn key(&self, history: &History) -> Option<Value> {
        let invoked = self.steps.first().map(|step| step.invoked).or(self.read)?;
        Some(invoked_at(history, invoked)?.key()?.into_owned())
    }
}

impl PairReport {
    /// The name of its note.
    pub const NOTE: &str = "pair";

    /// Its note.
    pub fn to_note(&self) -> Note {
        to_note(Self::NOTE, self)
    }

    /// Those of a run.
    ///
    /// # Errors
    /// If a note is damaged.
    pub fn from_history(history: &History) -> Result<Vec<PairReport>, String> {
        from_notes(Self::NOTE, history)
    }
}
