//! [`Encoded`]: a machine whose commands, queries and replies are JSON. A [`Host`](super::Host)
//! replicates only this, so the protocol is compiled once and not for each target.

use std::fmt::Debug;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::machine::{LogTime, Machine};

/// JSON as text.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Json(Arc<str>);

impl Json {
    pub(crate) fn new(content: &impl Serialize) -> Json {
        Json(serde_json::to_string(content).expect("all types of a machine are JSON").into())
    }

    pub(crate) fn read<T: DeserializeOwned>(&self) -> serde_json::Result<T> {
        serde_json::from_slice(self.0.as_bytes())
    }
}

/// A [`Machine`] with its rules and without its types.
trait State: Debug + Send + Sync {
    fn apply(&mut self, at: LogTime, command: &Json) -> serde_json::Result<Json>;
    fn query(&self, time: u64, query: &Json) -> serde_json::Result<Json>;
    fn json(&self) -> Json;
    fn copy(&self) -> Box<dyn State>;
    /// A machine of this type, with these rules, in the state that this JSON describes.
    fn restored(&self, json: &Json) -> Box<dyn State>;
}

impl Clone for Box<dyn State> {
    fn clone(&self) -> Box<dyn State> {
        (**self).copy()
    }
}

#[derive(Clone, Debug)]
struct Typed<M: Machine> {
    machine: M,
    rules: M::Rules,
}

impl<M: Machine> State for Typed<M> {
    fn apply(&mut self, at: LogTime, command: &Json) -> serde_json::Result<Json> {
        Ok(Json::new(&self.machine.apply(&self.rules, at, &command.read()?)))
    }

    fn query(&self, time: u64, query: &Json) -> serde_json::Result<Json> {
        Ok(Json::new(&self.machine.query(&self.rules, time, &query.read()?)))
    }

    fn json(&self) -> Json {
        Json::new(&self.machine)
    }

    fn copy(&self) -> Box<dyn State> {
        Box::new(self.clone())
    }

    fn restored(&self, json: &Json) -> Box<dyn State> {
        let machine = json.read().expect("a snapshot contains a state of this machine");
        Box::new(Typed::<M> { machine, rules: self.rules.clone() })
    }
}

/// Log lines that the node has yet to print. They are not part of the replicated state.
#[derive(Clone, Debug, Default)]
pub(super) struct Warnings(Arc<Mutex<Vec<String>>>);

impl Warnings {
    /// Records a request that cannot be parsed, and returns null, which is not a reply of any
    /// machine: the client gets an indefinite error.
    fn skip(&self, line: String) -> Json {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(line);
        Json::new(&())
    }

    /// Removes and returns all lines.
    pub(super) fn take(&self) -> Vec<String> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// A machine before its first command.
#[derive(Clone, Debug)]
pub(crate) struct InitialMachine {
    state: Box<dyn State>,
    warnings: Warnings,
}

impl InitialMachine {
    pub(crate) fn new<M: Machine>(rules: M::Rules) -> InitialMachine {
        let state = Box::new(Typed { machine: M::default(), rules });
        InitialMachine { state, warnings: Warnings::default() }
    }

    /// The warnings of this machine.
    pub(super) fn warnings(&self) -> Warnings {
        self.warnings.clone()
    }

    fn restored(&self, json: Option<&Json>) -> Box<dyn State> {
        json.map_or_else(|| self.state.copy(), |json| self.state.restored(json))
    }
}

/// See the [module](self).
#[derive(Clone, Debug, Default)]
pub(crate) struct Encoded {
    /// What was read from a snapshot. Only [`InitialMachine`] knows its type, so it remains JSON until the
    /// machine is used.
    json: Option<Json>,
    state: OnceLock<Box<dyn State>>,
}

impl Encoded {
    fn json(&self) -> Option<Json> {
        self.state.get().map_or_else(|| self.json.clone(), |state| Some(state.json()))
    }
}

impl PartialEq for Encoded {
    fn eq(&self, other: &Encoded) -> bool {
        self.json() == other.json()
    }
}

impl Serialize for Encoded {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        self.json().serialize(to)
    }
}

impl<'de> Deserialize<'de> for Encoded {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Encoded, D::Error> {
        Ok(Encoded { json: Deserialize::deserialize(from)?, state: OnceLock::new() })
    }
}

impl Machine for Encoded {
    type Rules = InitialMachine;
    type Command = Json;
    type Query = Json;
    type Reply = Json;

    fn apply(&mut self, start: &InitialMachine, at: LogTime, command: &Json) -> Json {
        let json = self.json.take();
        let mut state = self.state.take().unwrap_or_else(|| start.restored(json.as_ref()));
        let reply = state.apply(at, command);
        self.state = state.into();
        // A fault that corrupts a forwarded request can put such a command into every log. Stopping
        // would then stop all nodes for good, at every start; skipping it keeps them consistent.
        reply.unwrap_or_else(|error| {
            let index = at.index;
            start
                .warnings
                .skip(format!("skipped committed entry index={index}: invalid command: {error}"))
        })
    }

    fn query(&self, start: &InitialMachine, time: u64, query: &Json) -> Json {
        let state = self.state.get_or_init(|| start.restored(self.json.as_ref()));
        let reply = state.query(time, query);
        reply.unwrap_or_else(|error| start.warnings.skip(format!("skipped invalid query: {error}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::toy::Sum;

    #[test]
    fn it_does_what_the_machine_does() {
        let (start, at) = (InitialMachine::new::<Sum>(()), LogTime::default());
        let mut sum = Encoded::default();
        assert_eq!(sum.apply(&start, at, &Json::new(&3)), Json::new(&3));
        let json = serde_json::to_string(&sum).unwrap();
        let mut restored: Encoded = serde_json::from_str(&json).unwrap();
        assert_eq!(restored, sum);
        assert_eq!(restored.query(&start, 0, &Json::new(&())), Json::new(&3));
        assert_eq!(restored.apply(&start, at, &Json::new(&4)), Json::new(&7));
        assert_eq!(restored.apply(&start, at, &Json::new(&"four")), Json::new(&()));
        assert_eq!(restored.query(&start, 0, &Json::new(&())), Json::new(&7));
    }

    #[test]
    fn a_command_that_cannot_be_parsed_is_skipped_with_a_warning() {
        let (start, mut machine) = (InitialMachine::new::<Sum>(()), Encoded::default());
        let mut apply =
            |index, command| machine.apply(&start, LogTime { index, time: 0 }, &command);
        assert_eq!(apply(6, Json::new(&2)), Json::new(&2));
        assert!(start.warnings().take().is_empty());
        assert!(apply(7, Json::new(&"x")).read::<i64>().is_err());
        assert_eq!(apply(8, Json::new(&3)), Json::new(&5));
        let [warning] = &start.warnings().take()[..] else { panic!("one warning") };
        assert!(
            warning.starts_with("skipped committed entry index=7: invalid command"),
            "{warning}"
        );
    }
}
