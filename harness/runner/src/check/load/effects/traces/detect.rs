//! [`Format`]: recognizes traces and workflow histories by their keys.

use std::fmt;

use serde::de::{self, DeserializeSeed, IgnoredAny, MapAccess, SeqAccess, Visitor};

/// The keys of APIs around their results.
const ENVELOPES: [&str; 7] =
    ["data", "result", "trace", "traces", "batches", "history", "histories"];
/// The keys of OTLP around its lists of spans.
const OTLP_GROUPS: [&str; 6] = [
    "resourceSpans",
    "resource_spans",
    "scopeSpans",
    "scope_spans",
    "instrumentationLibrarySpans",
    "instrumentation_library_spans",
];
const OTHER_SIGNALS: [&str; 4] =
    ["resourceMetrics", "resource_metrics", "resourceLogs", "resource_logs"];
/// The keys of a span of Zipkin, apart from `localEndpoint`.
const ZIPKIN_KEYS: [&str; 13] = [
    "traceId",
    "id",
    "parentId",
    "name",
    "kind",
    "timestamp",
    "duration",
    "remoteEndpoint",
    "annotations",
    "binaryAnnotations",
    "tags",
    "debug",
    "shared",
];

/// A format of traces or workflow histories.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::check::load) enum Format {
    Otlp,
    Jaeger,
    Zipkin,
    /// The console exporter of OpenTelemetry's Python SDK.
    Console,
    Temporal,
    StepFunctions,
}

/// What a key outside of spans and events contains.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Key {
    /// Spans or events.
    Records,
    Envelope,
    /// Metrics or logs.
    OtherSignal,
    NextPage,
    Other,
}

impl Format {
    /// The format whose spans or events have these keys.
    pub(super) fn from_record(keys: &[&str]) -> Option<Format> {
        let has = |all: &[&str]| all.iter().all(|key| keys.contains(key));
        if has(&["spanId", "startTimeUnixNano"]) || has(&["span_id", "start_time_unix_nano"]) {
            Some(Format::Otlp)
        } else if has(&["spanID", "operationName"]) {
            Some(Format::Jaeger)
        } else if has(&["name", "context", "parent_id", "start_time"]) {
            Some(Format::Console)
        } else if has(&["traceId", "id"])
            && (has(&["localEndpoint"]) || keys.iter().all(|key| ZIPKIN_KEYS.contains(key)))
        {
            Some(Format::Zipkin)
        } else {
            let is_event = has(&["eventId"]) || has(&["event_id"]);
            (is_event && keys.iter().any(|key| event_type(key).is_some()))
                .then_some(Format::Temporal)
        }
    }

    pub(super) fn key(self, name: &str) -> Key {
        match name {
            "spans" => Key::Records,
            "events" if self == Format::Temporal => Key::Records,
            "nextPageToken" if self == Format::Temporal => Key::NextPage,
            _ if ENVELOPES.contains(&name) || OTLP_GROUPS.contains(&name) => Key::Envelope,
            _ if OTHER_SIGNALS.contains(&name) => Key::OtherSignal,
            _ => Key::Other,
        }
    }
}

/// The type of the Temporal event that has its attributes under this key.
pub(super) fn event_type(key: &str) -> Option<&str> {
    key.strip_suffix("EventAttributes").or_else(|| key.strip_suffix("_event_attributes"))
}

/// The format of a file that begins with these bytes, unless it has rows.
pub(in crate::check::load) fn detect(start: &[u8]) -> Option<Format> {
    from_json(start).or_else(|| {
        let line = start.windows(3).position(|it| matches!(it, b"\n{\n" | b"\n{\r"))?;
        from_json(&start[line..]).filter(|format| *format == Format::Console)
    })
}

fn from_json(start: &[u8]) -> Option<Format> {
    let (mut json, mut found) = (serde_json::Deserializer::from_slice(start), None);
    // The bytes may end anywhere. Whichever reader gets the file reports its errors.
    while found.is_none()
        && (Probe { found: &mut found, is_nested: false }).deserialize(&mut json).is_ok()
    {}
    found
}

/// Searches a value for the keys of a format.
struct Probe<'a> {
    found: &'a mut Option<Format>,
    is_nested: bool,
}

impl<'de> DeserializeSeed<'de> for Probe<'_> {
    type Value = ();

    fn deserialize<D: de::Deserializer<'de>>(self, json: D) -> Result<(), D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Probe<'_> {
    type Value = ();

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("spans or events")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        let Probe { found, is_nested } = self;
        while found.is_none() && items.next_element_seed(Probe { found, is_nested })?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        let (found, mut keys) = (self.found, Vec::new());
        let mut read = || {
            while let Some(key) = entries.next_key::<&str>()? {
                keys.push(key);
                if OTLP_GROUPS.contains(&key) || OTHER_SIGNALS.contains(&key) {
                    found.get_or_insert(Format::Otlp);
                } else if self.is_nested
                    && matches!(key, "executionStartedEventDetails" | "stateEnteredEventDetails")
                {
                    found.get_or_insert(Format::StepFunctions);
                }
                if ENVELOPES.contains(&key) || matches!(key, "spans" | "events") {
                    entries.next_value_seed(Probe { found, is_nested: true })?;
                } else {
                    entries.next_value::<IgnoredAny>()?;
                }
            }
            Ok(())
        };
        let read = read();
        // The first keys of a row may be those of Zipkin.
        let is_certain = |format: &Format| {
            *format != Format::Zipkin
                || keys.contains(&"localEndpoint")
                || read.is_ok()
                    && keys.contains(&"name")
                    && ["duration", "tags"].iter().any(|it| keys.contains(it))
        };
        *found = found.or(Format::from_record(&keys).filter(is_certain));
        read
    }
}
