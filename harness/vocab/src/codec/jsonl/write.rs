//! Writing histories: append-only, one event at a time.

use std::io::{self, Write};

use rustc_hash::FxHashMap;
use serde::Serialize;

use crate::codec::{FORMAT, json::AsJson};
use crate::error_code::ErrorClass;
use crate::{Call, Event, Marks, Name, NodeId, Note, Outcome, Process, Time, Value};

/// Appends events to a sink. Stores the open calls, since a completion repeats them. Does not
/// buffer: pass a buffered sink and flush that.
pub struct Writer<W> {
    sink: W,
    index: u32,
    open: FxHashMap<Process, (Name, Option<Value>)>,
    line: Vec<u8>,
}

#[derive(Serialize)]
struct Line<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    format: Option<u32>,
    index: u32,
    time: u64,
    process: EventSource,
    r#type: &'static str,
    f: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<AsJson<'a>>,
    value: AsJson<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<&'a str>,
    #[serde(rename = "error-class", skip_serializing_if = "Option::is_none")]
    error_class: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    fault: Option<u32>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    nodes: Vec<String>,
    #[serde(rename = "final?", skip_serializing_if = "std::ops::Not::not")]
    is_final: bool,
    #[serde(rename = "seek-to-beginning?", skip_serializing_if = "std::ops::Not::not")]
    seeks_to_beginning: bool,
    #[serde(rename = "rebalance-log", skip_serializing_if = "std::ops::Not::not")]
    was_rebalanced: bool,
}

#[derive(Serialize)]
#[serde(untagged)]
enum EventSource {
    Client(u32),
    Harness(&'static str),
}

impl<W: Write> Writer<W> {
    /// Opens a history on `sink` with its first line.
    ///
    /// # Errors
    /// If the sink fails.
    pub fn new(sink: W) -> io::Result<Self> {
        let mut writer = Writer { sink, index: 0, open: FxHashMap::default(), line: Vec::new() };
        let note = Note::new(crate::event::note::HISTORY, ());
        writer.put(Time::ZERO, &Event::Note(note), Some(FORMAT), Marks::NONE, None)?;
        Ok(writer)
    }

    /// Appends one event; returns its index.
    ///
    /// # Errors
    /// If the sink fails. The line may then be torn; readers drop a torn last line.
    pub fn write(&mut self, time: Time, event: &Event) -> io::Result<u32> {
        self.put(time, event, None, Marks::NONE, None)
    }

    /// Like [`Writer::write`]; a completion also has the node that answered and the class of its error, if
    /// there are any.
    ///
    /// # Errors
    /// As [`Writer::write`].
    pub fn write_answered(
        &mut self,
        time: Time,
        event: &Event,
        answered_by: Option<NodeId>,
        class: Option<ErrorClass>,
    ) -> io::Result<u32> {
        self.put(time, event, None, class.map(Marks::of_error).unwrap_or_default(), answered_by)
    }

    /// Appends an event that adds flags to its operation; returns its index.
    ///
    /// # Errors
    /// As [`Writer::write`].
    pub fn write_marked(&mut self, time: Time, event: &Event, marks: Marks) -> io::Result<u32> {
        self.put(time, event, None, marks, None)
    }

    /// Gives the next event this index, unless it has been used already: a part of a history keeps
    /// the numbers of the whole.
    pub fn skip_to(&mut self, index: u32) {
        self.index = self.index.max(index);
    }

    /// The sink, to flush or sync it.
    pub fn sink(&mut self) -> &mut W {
        &mut self.sink
    }

    fn put(
        &mut self,
        time: Time,
        event: &Event,
        format: Option<u32>,
        marks: Marks,
        answered_by: Option<NodeId>,
    ) -> io::Result<u32> {
        const NIL: &Value = &Value::Nil;
        let index = self.index;
        let mut line = Line {
            format,
            index,
            time: time.0,
            process: EventSource::Harness("nemesis"),
            r#type: "info",
            f: "",
            key: None,
            value: AsJson(NIL),
            error: None,
            error_class: None,
            node: None,
            fault: None,
            nodes: Vec::new(),
            is_final: marks.contains(Marks::FINAL),
            seeks_to_beginning: marks.contains(Marks::SEEK_TO_BEGINNING),
            was_rebalanced: marks.contains(Marks::REBALANCED),
        };
        let closed;
        match event {
            Event::Invoke { process, node, call: Call { f, key, arg } } => {
                line.process = EventSource::Client(process.0);
                line.r#type = "invoke";
                line.f = f;
                line.key = key.as_ref().map(AsJson);
                line.value = AsJson(arg);
                line.node = node.map(|n| n.to_string());
                self.open.insert(*process, (f.clone(), key.clone()));
            }
            Event::Complete { process, outcome } => {
                closed = self.open.remove(process).unwrap_or_default();
                line.process = EventSource::Client(process.0);
                line.f = &closed.0;
                line.node = answered_by.map(|n| n.to_string());
                line.error_class = marks.error_class().map(ErrorClass::word);
                line.key = closed.1.as_ref().map(AsJson);
                match outcome {
                    Outcome::Ok(value) => (line.r#type, line.value) = ("ok", AsJson(value)),
                    Outcome::Fail(reason) => (line.r#type, line.error) = ("fail", Some(&**reason)),
                    Outcome::Info(reason) => line.error = Some(reason),
                }
            }
            Event::Note(note) => {
                line.f = &note.f;
                line.value = AsJson(&note.value);
                line.fault = note.fault.map(|id| id.0);
                line.nodes = note.nodes.iter().map(ToString::to_string).collect();
            }
        }
        self.line.clear();
        serde_json::to_writer(&mut self.line, &line)?;
        self.line.push(b'\n');
        self.sink.write_all(&self.line)?;
        self.index += 1;
        Ok(index)
    }
}
