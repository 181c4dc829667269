//! Traces and workflow histories as JSON. Spans and events are converted one by one.

mod detect;
mod fields;
mod spans;
mod temporal;
mod text;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt;

use danso_checkers::saga::RecordedEffects;
use danso_import::history::{Decoded, RowsEnd};
use danso_vocab::Value;
use danso_vocab::codec::ReadError;
use danso_vocab::codec::json::FromJson;
use serde::de::{self, DeserializeSeed, IgnoredAny, MapAccess, SeqAccess, Visitor};

pub(super) use self::detect::detect;
use self::detect::{Format, Key};
use self::temporal::Events;
use self::text::{Position, Text};

const STEP_FUNCTIONS: &str = "this is an execution history of AWS Step Functions, which danso does not \
    read: export the rows that your services wrote, or their OpenTelemetry traces; see `danso docs traces`";

/// Reads the documents of a file.
pub(super) fn read(
    format: Format,
    input: &mut Decoded<'_>,
    effects: &mut RecordedEffects,
) -> Result<RowsEnd, ReadError> {
    if format == Format::StepFunctions {
        return Err(input.error(STEP_FUNCTIONS.to_owned()));
    }
    let position = &Cell::new(Position::START);
    let mut text = Text::new(input, position);
    let events = Events::default();
    let mut reader =
        Reader { format, effects, events, position, has_object: false, rejection: None };
    let (mut documents, mut end) = (0, RowsEnd::default());
    while let Some(byte) = text.skip_while(|byte| byte.is_ascii_whitespace() || byte == b',')? {
        let start = position.get();
        // The console exporter shares standard output with the program. A key is part of a span.
        if format == Format::Console && byte != b'"' && !text.is_at_object()? {
            text.skip_while(|byte| byte != b'\n')?;
            reader.effects.ignore_line();
            continue;
        } else if !matches!(byte, b'{' | b'[') {
            return Err(start.error("expected a JSON object: remove the lines that are not JSON"));
        }
        let walk = Walk { reader: &mut reader, level: Level::Top };
        let Err(error) = walk.deserialize(&mut serde_json::Deserializer::from_reader(&mut text))
        else {
            documents += 1;
            continue;
        };
        if let Some(error) = reader.rejection.take().or_else(|| text.failure.take()) {
            return Err(error);
        }
        // A line break after a cut is an error inside a string.
        let is_cut = error.is_eof()
            || position.get().column == 1
                && text.skip_while(|it| it.is_ascii_whitespace())?.is_none();
        if !is_cut {
            return Err(start.syntax_error(&error));
        } else if !reader.has_object || format == Format::Temporal {
            return Err(position.get().error("the file ends early; get the whole file"));
        }
        end.torn = Some(start.line);
    }
    reader.end_history()?;
    end.is_document = documents == 1 && end.torn.is_none();
    Ok(end)
}

struct Reader<'a> {
    format: Format,
    effects: &'a mut RecordedEffects,
    events: Events,
    position: &'a Cell<Position>,
    /// Whether an outermost object has been read to its end.
    has_object: bool,
    /// The error in a span or event, which serde cannot carry.
    rejection: Option<ReadError>,
}

impl Reader<'_> {
    /// Adds an object that contains no list of spans or events.
    fn object(&mut self, object: Value, level: Level, at: Position) -> Result<(), ReadError> {
        let keys: Vec<_> =
            object.map().into_iter().flatten().map(|(key, _)| key.as_str()).collect();
        let format = Format::from_record(&keys).or((level == Level::Record).then_some(self.format));
        let span = match format {
            Some(Format::Otlp) => spans::otlp(object, level == Level::Top),
            Some(Format::Jaeger) => spans::jaeger(object),
            Some(Format::Zipkin) => spans::zipkin(object),
            Some(Format::Console) => spans::console_exporter(object),
            _ if format.is_some()
                || self.format == Format::Temporal && keys.contains(&"eventId") =>
            {
                if self.events.has(&object) {
                    self.end_history()?;
                }
                return self.events.add(&object, at).map_err(|why| at.error(why));
            }
            _ if level == Level::Top && !keys.is_empty() => {
                return self.effects.row(&object, at.line).map_err(|why| at.error(why));
            }
            _ => return Ok(()),
        };
        self.effects.trace_span(span.map_err(|why| at.error(why))?, at.line);
        Ok(())
    }

    fn end_history(&mut self) -> Result<(), ReadError> {
        if let Some(run) = std::mem::take(&mut self.events).finish()? {
            self.effects.workflow_run(run);
        }
        Ok(())
    }

    fn reject<E: de::Error>(&mut self, error: ReadError) -> E {
        E::custom(&self.rejection.insert(error).message)
    }
}

/// Where a value is.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Level {
    /// In no object.
    Top,
    Envelope,
    /// In a list of spans or events.
    Record,
}

/// Finds the spans or events in a value.
struct Walk<'r, 'a> {
    reader: &'r mut Reader<'a>,
    level: Level,
}

impl<'de> DeserializeSeed<'de> for Walk<'_, '_> {
    type Value = ();

    fn deserialize<D: de::Deserializer<'de>>(self, from: D) -> Result<(), D::Error> {
        from.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Walk<'_, '_> {
    type Value = ();

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("an object or an array")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        let Walk { reader, level } = self;
        while items.next_element_seed(Walk { reader, level })?.is_some() {}
        reader.end_history().map_err(|error| reader.reject(error))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        let Walk { reader, level } = self;
        let at = reader.position.get().previous();
        let (mut object, mut is_envelope) = (BTreeMap::new(), false);
        while let Some(name) = entries.next_key::<String>()? {
            let key = if level == Level::Record { Key::Other } else { reader.format.key(&name) };
            // A row between the documents may have a field such as `result`.
            let is_row = key == Key::Envelope
                && reader.effects.columns().iter().any(|column| object.contains_key(column));
            match key {
                Key::Records => entries.next_value_seed(Walk { reader, level: Level::Record })?,
                Key::Envelope if !is_row => {
                    entries.next_value_seed(Walk { reader, level: Level::Envelope })?;
                }
                Key::OtherSignal => _ = entries.next_value::<IgnoredAny>()?,
                Key::NextPage => {
                    if entries.next_value::<Option<String>>()?.is_some_and(|it| !it.is_empty()) {
                        let why = "this is only one page of a history: export all of it with \
                            `temporal workflow show --output json`";
                        return Err(reader.reject(at.error(why)));
                    }
                }
                Key::Envelope | Key::Other => {
                    object.insert(name, entries.next_value::<FromJson>()?.0);
                    continue;
                }
            }
            is_envelope = true;
        }
        reader.has_object |= level == Level::Top;
        if is_envelope {
            return Ok(());
        }
        reader.object(Value::Map(object), level, at).map_err(|error| reader.reject(error))
    }
}
