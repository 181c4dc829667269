//! [`Recorded`]: a result that is stored as a note, with the fields of its type.

use danso_vocab::codec::json;
use danso_vocab::{History, NodeId, Note, Time, Value};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// A result that is stored as a note.
pub trait Recorded: Serialize + DeserializeOwned {
    /// The name of its notes.
    const NOTE: &str;

    /// Its note.
    fn note(&self) -> Note {
        let json = serde_json::to_value(self).expect("a result has only texts and integers");
        Note::new(Self::NOTE, value(json))
    }

    /// All in this history, each with its time and its node.
    ///
    /// # Errors
    /// If a note of this name has other content.
    fn all(history: &History) -> Result<Vec<Noted<Self>>, DamagedNote> {
        read(history).collect()
    }

    /// Those that are not damaged, for reports. The judge needs [`Recorded::all`].
    fn intact(history: &History) -> Vec<Noted<Self>> {
        read(history).flatten().collect()
    }
}

/// A result with the time and the node of its note.
pub type Noted<T> = (Time, Option<NodeId>, T);

fn read<T: Recorded>(history: &History) -> impl Iterator<Item = Result<Noted<T>, DamagedNote>> {
    history.notes().filter(|(_, _, note)| note.f == T::NOTE).map(|(index, time, note)| {
        let read = serde_json::from_str(&json::to_string(&note.value));
        let read = read.map_err(|error| DamagedNote { index, why: error.to_string() })?;
        Ok((time, note.nodes.first().copied(), read))
    })
}

/// A note that danso has not written in this form.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("event {index} of the history cannot be read: {why}")]
pub struct DamagedNote {
    index: u32,
    why: String,
}

fn value(json: serde_json::Value) -> Value {
    use serde_json::Value as Json;
    match json {
        Json::Null => Value::Nil,
        Json::Bool(flag) => Value::Bool(flag),
        Json::Number(number) => Value::Int(number.as_i64().unwrap_or(i64::MAX)),
        Json::String(text) => Value::Str(text),
        Json::Array(list) => Value::List(list.into_iter().map(value).collect()),
        Json::Object(map) => Value::Map(map.into_iter().map(|(k, v)| (k, value(v))).collect()),
    }
}
