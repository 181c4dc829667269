//! [`FailedRehearsal`]: the note of a run that its first operations have ended.

use danso_vocab::{History, Note, Time, Value};

const NOTE: &str = "rehearsal-failed";

/// What the history lacks about these operations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FailedRehearsal {
    /// The operation that never succeeded; `None` after a violation.
    pub failing: Option<String>,
    /// The requests of these operations.
    pub exchanges: Vec<Exchange>,
    /// The name of each operation, and the place in the test file that defines its request.
    pub places: Vec<(String, String)>,
}

/// A request and its response, without secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Exchange {
    /// When its operation was invoked.
    pub invoked: Time,
    /// The request.
    pub request: String,
    /// The response; empty if there was none.
    pub response: String,
}

impl FailedRehearsal {
    /// Its note.
    pub fn to_note(&self) -> Note {
        let exchange = |it: &Exchange| {
            Value::from_entries([
                ("invoked", it.invoked.0.cast_signed().into()),
                ("request", it.request.as_str().into()),
                ("response", it.response.as_str().into()),
            ])
        };
        let places = self.places.iter().map(|(f, place)| (f.clone(), place.as_str().into()));
        let fields = [
            ("failing", self.failing.as_deref().map_or(Value::Nil, Value::from)),
            ("exchanges", Value::List(self.exchanges.iter().map(exchange).collect())),
            ("places", Value::Map(places.collect())),
        ];
        Note::new(NOTE, Value::from_entries(fields))
    }

    /// That of a run, if it ended so.
    pub fn from_history(history: &History) -> Option<FailedRehearsal> {
        let (_, _, note) = history.notes().find(|(_, _, note)| note.f == NOTE)?;
        let text = |value: &Value, name| Some(value.get(name)?.str()?.to_owned());
        let exchange = |it: &Value| {
            let invoked = Time(it.get("invoked")?.int()?.cast_unsigned());
            Some(Exchange {
                invoked,
                request: text(it, "request")?,
                response: text(it, "response")?,
            })
        };
        let places = note.value.get("places")?.map()?.iter();
        Some(FailedRehearsal {
            failing: text(&note.value, "failing"),
            exchanges: note.value.get("exchanges")?.list()?.iter().filter_map(exchange).collect(),
            places: places.filter_map(|(f, it)| Some((f.clone(), it.str()?.to_owned()))).collect(),
        })
    }
}
