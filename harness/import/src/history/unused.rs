//! [`Unused`]: passes the fields of events that danso does not read to [`Fields`], which names them
//! and judges whether they carry meaning.

use danso_vocab::codec::ReadError;
use danso_vocab::{History, NodeId, Status, Value};

use super::fields::Fields;
use super::meaning::{EventType, as_text};
use super::row::{Field, Row};

/// What Jepsen and its workloads add to operations for their own reports. These are only named.
const BOOKKEEPING: [&str; 12] = [
    "exception",
    "debug",
    "latency",
    "sub-index",
    "poll-ms",
    "unseen",
    "keys",
    "partitions",
    "clock-offsets",
    "link",
    "position",
    "txn-id",
];

/// The unused fields of one file.
pub(super) struct Unused<'f> {
    pub(super) fields: &'f mut Fields,
    /// The lines of the events that have any. [`Fields`] knows an event by its position here, from 1.
    lines: Vec<u32>,
    /// The offsets of further such events in the current block.
    offsets: Vec<usize>,
}

impl<'f> Unused<'f> {
    pub(super) fn new(fields: &'f mut Fields) -> Self {
        Unused { fields, lines: Vec::new(), offsets: Vec::new() }
    }

    /// Adds the event of a client at byte `at` of the current block.
    pub(super) fn add(
        &mut self,
        row: &Row<'_>,
        f: &str,
        kind: Option<EventType>,
        process: Option<u32>,
        at: usize,
    ) {
        let status = match kind {
            Some(EventType::Ok) => Some(Status::Ok),
            Some(EventType::Fail) => Some(Status::Fail),
            Some(EventType::Info) => Some(Status::Info),
            Some(EventType::Invoke) | None => None,
        };
        let is_ours = |name: &str| name.parse::<NodeId>().is_ok();
        let foreign =
            row.get(Field::Node).is_some_and(|node| node.str().is_some_and(|name| !is_ours(name)));
        for (field, is_unused) in [
            (Field::Node, foreign),
            (Field::Error, matches!(status, None | Some(Status::Ok))),
            (Field::Fault, true),
            (Field::Nodes, true),
        ] {
            if is_unused && row.get(field).is_some() {
                self.fields.unused(field.name(), None);
            }
        }
        let mut any = false;
        for (name, value) in row.others() {
            let counts = !value.is_nil() && !BOOKKEEPING.contains(&name);
            let value = counts.then(|| value.value());
            self.fields.unused(name, value.as_ref().map(as_text).as_deref());
            any |= counts;
        }
        if any {
            self.offsets.push(at);
            let key: Option<Value> = row.get(Field::Key).map(|key| key.value());
            let (value, position) =
                (row.value(Field::Value).value(), self.lines.len() + self.offsets.len());
            self.fields.event(f, status, process, key.as_ref(), &value, position);
        }
    }

    /// Converts offsets to lines, before the block is discarded. It begins in line `first`.
    pub(super) fn settle(&mut self, block: &[u8], first: usize) {
        let (mut counted, mut line) = (0, first);
        for at in self.offsets.drain(..) {
            line += memchr::memchr_iter(b'\n', &block[counted..at]).count();
            counted = at;
            self.lines.push(line as u32);
        }
    }

    /// The note that names the fields, if there are any.
    ///
    /// # Errors
    /// If one probably carries meaning.
    pub(super) fn close(self, history: &History) -> Result<Option<String>, ReadError> {
        self.fields.close_events(history).map_err(|error| {
            let line = self.lines.get(error.line - 1).map_or(1, |line| *line as usize);
            ReadError { line, ..error }
        })
    }
}
