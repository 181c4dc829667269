//! Key-value stores with decreasing guarantees.

use std::collections::{BTreeMap, VecDeque};

use danso_vocab::Rng;
use serde_json::{Value as Json, json};

use super::super::errors;
use super::{Body, failed};

/// The number of past states that a sequential store can respond from.
const MAX_STALENESS: u64 = 32;
/// Replicas of a store in which the last write wins.
const REPLICAS: usize = 5;

/// A request to a store.
pub(super) struct Request {
    key: String,
    operation: Operation,
}

enum Operation {
    Read,
    Write(Json),
    Cas { from: Json, to: Json, create: bool },
}

impl Request {
    /// The request in a body.
    ///
    /// # Errors
    /// If it is invalid: the error response.
    pub(super) fn read(body: &Body) -> Result<Request, Json> {
        let field = |name: &str| {
            let missing = || failed(errors::MALFORMED, &format!("there is no `{name}`"));
            body.get(name).cloned().ok_or_else(missing)
        };
        let operation = match body.get("type").and_then(Json::as_str) {
            Some("read") => Operation::Read,
            Some("write") => Operation::Write(field("value")?),
            Some("cas") => Operation::Cas {
                from: field("from")?,
                to: field("to")?,
                create: body.get("create_if_not_exists") == Some(&Json::Bool(true)),
            },
            _ => return Err(failed(errors::UNSUPPORTED, "there are read, write and cas")),
        };
        Ok(Request { key: field("key")?.to_string(), operation })
    }

    /// The response if the key has this value, and the key's new value, if it changes.
    fn on(&self, now: Option<&Json>) -> (Json, Option<Json>) {
        let none = || failed(errors::NO_KEY, "key does not exist");
        match (&self.operation, now) {
            (Operation::Read, Some(value)) => (json!({ "type": "read_ok", "value": value }), None),
            (Operation::Read, None) => (none(), None),
            (Operation::Write(value), now) => {
                let changes = now != Some(value);
                (json!({ "type": "write_ok" }), changes.then(|| value.clone()))
            }
            (Operation::Cas { to, create: true, .. }, None) => {
                (json!({ "type": "cas_ok" }), Some(to.clone()))
            }
            (Operation::Cas { .. }, None) => (none(), None),
            (Operation::Cas { from, to, .. }, Some(now)) if from == now => {
                (json!({ "type": "cas_ok" }), (to != now).then(|| to.clone()))
            }
            (Operation::Cas { from, .. }, Some(now)) => {
                let text = format!("the value is {now}, not {from}");
                (failed(errors::MISMATCH, &text), None)
            }
        }
    }
}

/// A single state that all nodes see.
#[derive(Debug, Default)]
pub(super) struct Linear {
    values: BTreeMap<String, Json>,
}

impl Linear {
    pub(super) fn answer(&mut self, request: &Request) -> Json {
        let (answer, new) = request.on(self.values.get(&request.key));
        if let Some(new) = new {
            self.values.insert(request.key.clone(), new);
        }
        answer
    }
}

/// One order of all operations that preserves the order of each node's operations, but may place
/// them long after their invocation: an operation that changes nothing may see a past state, though
/// not one older than the last that its node has seen.
#[derive(Debug, Default)]
pub(super) struct Sequential {
    /// The number of the newest state.
    newest: u64,
    /// The last values of each key, with the state in which they were written.
    values: BTreeMap<String, VecDeque<(u64, Json)>>,
    /// The last state each node has seen.
    seen: BTreeMap<String, u64>,
}

impl Sequential {
    pub(super) fn answer(&mut self, src: &str, request: &Request, rng: &mut Rng) -> Json {
        let seen = self.seen.get(src).copied().unwrap_or(0);
        let state = rng.between(seen.max(self.newest.saturating_sub(MAX_STALENESS)), self.newest);
        let (answer, new) = request.on(self.at(&request.key, state));
        if new.is_none() {
            self.seen.insert(src.to_owned(), state);
            return answer;
        }
        let (answer, new) = request.on(self.at(&request.key, self.newest));
        if let Some(new) = new {
            self.newest += 1;
            let history = self.values.entry(request.key.clone()).or_default();
            history.push_back((self.newest, new));
            // Values older than every state that can still be used.
            let oldest = self.newest.saturating_sub(MAX_STALENESS);
            while history.get(1).is_some_and(|(since, _)| *since <= oldest) {
                history.pop_front();
            }
        }
        self.seen.insert(src.to_owned(), self.newest);
        answer
    }

    /// How many values of a key are kept.
    #[cfg(test)]
    pub(super) fn kept(&self, key: &str) -> usize {
        self.values.get(key).map_or(0, VecDeque::len)
    }

    /// The value a key had in a state.
    fn at(&self, key: &str, state: u64) -> Option<&Json> {
        let history = self.values.get(key)?;
        history.iter().rev().find(|(since, _)| *since <= state).map(|(_, value)| value)
    }
}

/// Replicas that occasionally exchange their last writes, with clocks that disagree.
#[derive(Debug)]
pub(super) struct LastWrite {
    replicas: Vec<Replica>,
}

#[derive(Clone, Debug, Default)]
struct Replica {
    clock: u64,
    values: BTreeMap<String, (u64, Json)>,
}

impl Default for LastWrite {
    fn default() -> Self {
        LastWrite { replicas: vec![Replica::default(); REPLICAS] }
    }
}

impl LastWrite {
    pub(super) fn answer(&mut self, request: &Request, rng: &mut Rng) -> Json {
        let mut any = || rng.below(REPLICAS as u64) as usize;
        let (from, to, asked) = (any(), any(), any());
        if from != to {
            let reported = self.replicas[from].clone();
            self.replicas[to].deliver(reported);
        }
        let replica = &mut self.replicas[asked];
        let (answer, _) = request.on(replica.values.get(&request.key).map(|(_, value)| value));
        // A write of the same value is a write, too: its time counts.
        let written = match (&request.operation, answer["type"].as_str()) {
            (Operation::Write(value), _) => Some(value),
            (Operation::Cas { to, .. }, Some("cas_ok")) => Some(to),
            _ => None,
        };
        if let Some(value) = written {
            replica.clock += 1;
            replica.values.insert(request.key.clone(), (replica.clock, value.clone()));
        }
        answer
    }
}

impl Replica {
    fn deliver(&mut self, other: Replica) {
        self.clock = self.clock.max(other.clock);
        for (key, (time, value)) in other.values {
            let rank = |time: u64, value: &Json| (time, value.to_string());
            let newer = self.values.get(&key).is_none_or(|(t, v)| rank(*t, v) < rank(time, &value));
            if newer {
                self.values.insert(key, (time, value));
            }
        }
    }
}
