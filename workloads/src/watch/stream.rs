//! [`Stream`]: one watch, as its client follows it.

use danso_checkers::watch::{self, Response};
use danso_vocab::{Call, Outcome, Value};

use super::Settings;

/// Whether a watch can be polled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Open,
    /// It has returned all its responses, since the client does not poll.
    Ended,
    /// A call did not succeed.
    Broken,
    /// It was refused, since this is the oldest revision that is left.
    Compacted(i64),
}

pub(super) struct Stream {
    settings: Settings,
    id: i64,
    /// The watched key; `None` for all.
    pub(super) key: Option<Value>,
    /// The first revision that it has not delivered; `None` until it is open, if it begins now.
    pub(super) next: Option<i64>,
    /// The greatest revision that it has shown.
    pub(super) latest: i64,
    /// The number of its responses.
    offset: i64,
    pub(super) state: State,
}

impl Stream {
    pub(super) fn new(
        settings: Settings,
        id: i64,
        key: Option<Value>,
        from: Option<i64>,
    ) -> Stream {
        Stream { settings, id, key, next: from, latest: 0, offset: 0, state: State::Open }
    }

    /// The call that opens it. `until` is the revision that the client will wait for.
    pub(super) fn watch(&self, until: Option<i64>) -> Call {
        let mut arg = Value::from_entries([
            ("id", self.id.into()),
            ("from", self.next.map_or(Value::Nil, Value::Int)),
            ("wait-ms", self.settings.wait_ms.into()),
        ]);
        if let (Value::Map(entries), Some(until)) = (&mut arg, until) {
            entries.insert("until".to_owned(), until.into());
        }
        Call { key: self.key.clone(), ..Call::new("watch", arg) }
    }

    /// The call for its next responses.
    pub(super) fn poll(&self, progress: bool) -> Call {
        let arg = Value::from_entries([
            ("id", self.id.into()),
            ("offset", self.offset.into()),
            ("wait-ms", self.settings.wait_ms.into()),
            ("progress", progress.into()),
        ]);
        Call::new("poll", arg)
    }

    /// Follows the outcome of one of its calls.
    pub(super) fn observe(&mut self, call: &Call, outcome: &Outcome) {
        let Outcome::Ok(result) = outcome else {
            self.state = State::Broken;
            return;
        };
        if self.settings.poll == 0 {
            self.state = State::Ended;
        }
        // The checker reports results of another form.
        let responses = match watch::opened(result).filter(|_| call.f == "watch") {
            Some((current, responses)) => {
                (self.latest, self.next) = (current, self.next.or(Some(current + 1)));
                responses
            }
            None => watch::responses(result).unwrap_or_default(),
        };
        for response in responses {
            self.offset += 1;
            if let Response::Compacted(oldest) = response {
                self.state = State::Compacted(oldest);
            }
            if let Some(reached) = response.reached() {
                self.latest = self.latest.max(reached);
                self.next = self.next.max(Some(reached + 1));
            }
        }
    }
}
