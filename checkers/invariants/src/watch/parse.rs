//! The operations of a store with revisions and watches.
//!
//! | operation | key | argument | result |
//! | --- | --- | --- | --- |
//! | `put` | yes | the value | the revision |
//! | `delete` | yes | | the revision; nil if the key did not exist |
//! | `batch` | | `[[key value] …]`, where nil deletes | `{revision, deleted: [key …]}` |
//! | `read` | | | `{revision, values: {key: [value revision] …}}` |
//! | `compact` | | the oldest revision to keep | |
//! | `watch` | optional | `{id, from, until}` | the current revision, or `{revision, responses}` |
//! | `poll` | | `{id, offset}` | `[{events: [[revision key value previous] …]} {progress} {compacted} …]` |

use std::fmt;

use danso_checkers_common::brief::brief;
use danso_checkers_common::known::Fit;
use danso_vocab::{Op, Status, Value};
use rustc_hash::FxHashSet;

/// The change of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The revision of the write that made it.
    pub revision: i64,
    /// The key; a number is converted to text.
    pub key: String,
    /// The new value; nil for a deletion.
    pub value: Value,
}

impl fmt::Display for Change {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (key, revision) = (brief(&self.key), self.revision);
        match &self.value {
            Value::Nil => write!(out, "the deletion of {key} at revision {revision}"),
            value => write!(out, "the put of {key} = {} at revision {revision}", brief(value)),
        }
    }
}

/// A change as a watch delivers it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WatchEvent {
    /// The change.
    pub change: Change,
    /// The value before it, if the store reports that.
    pub previous: Option<Value>,
}

/// One message of a watch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// Changes.
    Events(Vec<WatchEvent>),
    /// All changes up to this revision have been delivered.
    Progress(i64),
    /// The watch has ended, since this is the oldest revision that is left.
    Compacted(i64),
}

impl Response {
    /// Its events, if it has any.
    pub fn events(&self) -> &[WatchEvent] {
        if let Response::Events(events) = self { events } else { &[] }
    }

    /// The greatest revision up to which it delivers changes.
    pub fn reached(&self) -> Option<i64> {
        match self {
            Response::Progress(revision) => Some(*revision),
            _ => self.events().iter().map(|event| event.change.revision).max(),
        }
    }
}

/// An operation with its argument and its result.
pub(super) enum Parsed {
    /// An acknowledged write. If it changed nothing, its revision is the current one.
    /// `not_found` has the keys that it was to delete and that did not exist.
    Write { revision: i64, changes: Vec<Change>, not_found: Vec<String> },
    /// A deletion of a key that did not exist.
    NotFound(String),
    /// A write of unknown outcome: its keys and values.
    Attempt(Vec<(String, Value)>),
    /// The last change of each key that exists at a revision, by key.
    Read { revision: i64, values: Vec<Change> },
    /// A compaction that may have happened.
    Compact(i64),
    /// A watch. `opened` is the current revision, if it succeeded.
    Watch { request: Request, opened: Option<i64>, responses: Vec<Response> },
    /// A poll. `offset` is the number of the watch's earlier responses.
    Poll { id: Value, offset: Option<i64>, responses: Vec<Response> },
    /// An operation that had no effect and shows nothing.
    Nothing,
    /// An operation of another name or form.
    Unreadable(Fit),
}

/// All operations, by invocation.
pub(super) type Ops<'a> = &'a [(Op<'a>, Parsed)];

/// What a watch asks for.
pub(super) struct Request {
    pub(super) id: Value,
    /// `None` for all keys.
    pub(super) key: Option<String>,
    /// The first revision; `None` for the one after the current one.
    pub(super) from: Option<i64>,
    /// The revision that the client waits for.
    pub(super) until: Option<i64>,
}

impl Parsed {
    pub(super) fn new(op: Op<'_>) -> Parsed {
        let (parsed, expected) = match op.f() {
            // A failed poll may have lost responses, and a failed watch replaces an earlier one.
            "poll" => (
                poll(op),
                "expected {id}, and as the result a list of {events: [[revision key value] …]}, \
                 {progress: revision} and {compacted: revision}",
            ),
            "watch" => (
                watch(op),
                "expected {id, from}, and as the result the current revision or {revision, responses}",
            ),
            _ if op.status() == Status::Fail => return Parsed::Nothing,
            "put" => (single(op), "expected a key, a value, and the revision as the result"),
            "delete" => (
                single(op),
                "expected a key, and as the result the revision, or nil if the key did not exist",
            ),
            "batch" => (
                batch(op),
                "expected [[key value] …] with distinct keys, and the result {revision, deleted: [key …]}",
            ),
            "read" => (read(op), "expected {revision, values: {key: [value revision] …}}"),
            "compact" => (op.arg().int().map(Parsed::Compact), "expected a revision"),
            _ => return Parsed::Unreadable(Fit::Unknown),
        };
        parsed.unwrap_or(Parsed::Unreadable(Fit::Malformed(expected)))
    }

    /// The responses that it received.
    pub(super) fn responses(&self) -> &[Response] {
        match self {
            Parsed::Watch { responses, .. } | Parsed::Poll { responses, .. } => responses,
            _ => &[],
        }
    }

    /// The changes that it observed: its events, or the values that it read.
    pub(super) fn observed(&self) -> impl Iterator<Item = &Change> {
        let values: &[Change] = if let Parsed::Read { values, .. } = self { values } else { &[] };
        let events = self.responses().iter().flat_map(Response::events);
        events.map(|event| &event.change).chain(values)
    }

    /// Its keys and values, if it is a write of unknown outcome.
    pub(super) fn attempted(&self) -> &[(String, Value)] {
        if let Parsed::Attempt(entries) = self { entries } else { &[] }
    }

    /// The greatest revision that the store can have had when it began.
    pub(super) fn found(&self) -> Option<i64> {
        match self {
            Parsed::Write { revision, changes, .. } => {
                Some(revision - i64::from(!changes.is_empty()))
            }
            Parsed::Read { revision, .. } => Some(*revision),
            _ => None,
        }
    }

    /// The greatest revision that it shows to exist.
    pub(super) fn latest(&self) -> Option<i64> {
        let own = match self {
            Parsed::Write { revision, .. } | Parsed::Read { revision, .. } => Some(*revision),
            Parsed::Watch { opened, .. } => *opened,
            _ => None,
        };
        let reached = self.responses().iter().filter_map(Response::reached);
        reached.chain(self.observed().map(|change| change.revision)).max().max(own)
    }
}

fn key(value: &Value) -> Option<String> {
    value.str().map(str::to_owned).or_else(|| value.int().map(|number| number.to_string()))
}

/// A revision is not negative, and has a successor.
fn revision(value: &Value) -> Option<i64> {
    value.int().filter(|revision| (0..i64::MAX).contains(revision))
}

/// The revision in an entry that may be missing or nil; `None` if the entry is something else.
fn optional_revision(map: &Value, name: &str) -> Option<Option<i64>> {
    map.get(name).filter(|it| !it.is_nil()).map_or(Some(None), |it| revision(it).map(Some))
}

fn single(op: Op<'_>) -> Option<Parsed> {
    let (key, deletes) = (key(&*op.key()?)?, op.f() == "delete");
    let value = if deletes { Value::Nil } else { op.arg().into_owned() };
    if !deletes && value.is_nil() {
        return None;
    }
    let Some(ret) = op.ret() else { return Some(Parsed::Attempt(vec![(key, value)])) };
    if deletes && ret.is_nil() {
        return Some(Parsed::NotFound(key));
    }
    let revision = revision(&ret)?;
    let changes = vec![Change { revision, key, value }];
    Some(Parsed::Write { revision, changes, not_found: Vec::new() })
}

fn batch(op: Op<'_>) -> Option<Parsed> {
    let entry = |entry: &Value| entry.pair().and_then(|(k, value)| Some((key(k)?, value.clone())));
    let entries: Vec<_> = op.arg().list()?.iter().map(entry).collect::<Option<_>>()?;
    if entries.iter().map(|(key, _)| key).collect::<FxHashSet<_>>().len() < entries.len() {
        return None;
    }
    let Some(ret) = op.ret() else { return Some(Parsed::Attempt(entries)) };
    let revision = revision(ret.get("revision")?)?;
    let deleted: FxHashSet<_> =
        ret.get("deleted")?.list()?.iter().map(key).collect::<Option<_>>()?;
    let (applied, others): (Vec<_>, Vec<_>) =
        entries.into_iter().partition(|(key, new)| !new.is_nil() || deleted.contains(key));
    let changes = applied.into_iter().map(|(key, value)| Change { revision, key, value }).collect();
    Some(Parsed::Write {
        revision,
        changes,
        not_found: others.into_iter().map(|(key, _)| key).collect(),
    })
}

fn read(op: Op<'_>) -> Option<Parsed> {
    let Some(ret) = op.ret() else { return Some(Parsed::Nothing) };
    let change = |(key, entry): (&String, &Value)| {
        let (value, changed) = entry.pair().filter(|(value, _)| !value.is_nil())?;
        Some(Change { revision: revision(changed)?, key: key.clone(), value: value.clone() })
    };
    let values = ret.get("values")?.map()?.iter().map(change).collect::<Option<_>>()?;
    let revision = revision(ret.get("revision")?)?;
    op.key().is_none().then_some(Parsed::Read { revision, values })
}

fn watch(op: Op<'_>) -> Option<Parsed> {
    let arg = op.arg();
    let request = Request {
        id: arg.get("id")?.clone(),
        key: op.key().map_or(Some(None), |given| key(&given).map(Some))?,
        from: optional_revision(&arg, "from")?,
        until: optional_revision(&arg, "until")?,
    };
    let Some(ret) = op.ret() else {
        return Some(Parsed::Watch { request, opened: None, responses: Vec::new() });
    };
    let (revision, responses) = opened(&ret)?;
    Some(Parsed::Watch { request, opened: Some(revision), responses })
}

fn poll(op: Op<'_>) -> Option<Parsed> {
    let arg = op.arg();
    let responses = op.ret().map_or(Some(Vec::new()), |ret| responses(&ret))?;
    let offset = arg.get("offset").and_then(Value::int);
    Some(Parsed::Poll { id: arg.get("id")?.clone(), offset, responses })
}

/// The current revision and the first responses in the result of a `watch`; `None` if it has
/// another form.
pub fn opened(result: &Value) -> Option<(i64, Vec<Response>)> {
    match result.get("revision") {
        Some(current) => Some((revision(current)?, responses(result.get("responses")?)?)),
        None => Some((revision(result)?, Vec::new())),
    }
}

/// The responses in the result of a `poll`; `None` if it has another form.
pub fn responses(result: &Value) -> Option<Vec<Response>> {
    result.list()?.iter().map(response).collect()
}

fn response(value: &Value) -> Option<Response> {
    let (name, content) = value.map().filter(|map| map.len() == 1)?.first_key_value()?;
    match name.as_str() {
        "events" => content.list()?.iter().map(event).collect::<Option<_>>().map(Response::Events),
        "progress" => revision(content).map(Response::Progress),
        "compacted" => revision(content).map(Response::Compacted),
        _ => None,
    }
}

fn event(value: &Value) -> Option<WatchEvent> {
    let [changed, name, value, rest @ ..] = value.list()? else { return None };
    let change = Change { revision: revision(changed)?, key: key(name)?, value: value.clone() };
    // Stores omit a previous value that is compacted, so nil says nothing.
    let previous = rest.first().filter(|previous| !previous.is_nil()).cloned();
    (rest.len() <= 1).then_some(WatchEvent { change, previous })
}
