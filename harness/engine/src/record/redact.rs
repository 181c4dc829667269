//! Removes secrets from the events of a history.

use std::borrow::Cow;

use danso_sandbox::redact::{Secrets, with_secrets};
use danso_vocab::event::note;
use danso_vocab::{Event, Note, Outcome, Value};

/// The event without secrets.
pub(super) fn event(event: &Event) -> Cow<'_, Event> {
    with_secrets(|secrets| in_event(secrets, event)).unwrap_or(Cow::Borrowed(event))
}

/// An argument or a result.
fn in_data(secrets: &Secrets, value: &Value) -> Value {
    let text = |text: &str| secrets.result(text).into_owned();
    match value {
        Value::Str(own) => Value::Str(text(own)),
        Value::List(list) => Value::List(list.iter().map(|it| in_data(secrets, it)).collect()),
        Value::Map(map) => {
            Value::Map(map.iter().map(|(name, it)| (text(name), in_data(secrets, it))).collect())
        }
        other => other.clone(),
    }
}

/// The value of a note, in which names are danso's own.
fn in_note(secrets: &Secrets, value: &Value) -> Value {
    match value {
        Value::Str(text) => Value::Str(secrets.text(text).into_owned()),
        Value::List(list) => Value::List(list.iter().map(|it| in_note(secrets, it)).collect()),
        Value::Map(map) => {
            Value::Map(map.iter().map(|(name, it)| (name.clone(), in_note(secrets, it))).collect())
        }
        other => other.clone(),
    }
}

fn in_event<'a>(secrets: &Secrets, event: &'a Event) -> Cow<'a, Event> {
    let reason = |text: &str| secrets.text(text).into_owned().into();
    Cow::Owned(match event {
        Event::Complete { process, outcome } => Event::Complete {
            process: *process,
            outcome: match outcome {
                Outcome::Ok(result) => Outcome::Ok(in_data(secrets, result)),
                Outcome::Fail(why) => Outcome::Fail(reason(why)),
                Outcome::Info(why) => Outcome::Info(reason(why)),
            },
        },
        // A generator may pass a result on to a later call.
        Event::Invoke { process, node, call } => {
            let mut call = call.clone();
            call.arg = in_data(secrets, &call.arg);
            Event::Invoke { process: *process, node: *node, call }
        }
        Event::Note(note) if note.f != note::PHASE => {
            Event::Note(Note { value: in_note(secrets, &note.value), ..note.clone() })
        }
        Event::Note(_) => return Cow::Borrowed(event),
    })
}

#[cfg(test)]
mod tests {
    use danso_vocab::Process;

    use super::*;

    #[test]
    fn results_lose_long_secrets_only() {
        const TOKEN: &str = "tök-0123456789abcdefghijklmnopqrstuvwxyz";
        let mut secrets = Secrets::default();
        secrets.add("TOKEN", TOKEN.as_bytes());
        secrets.add("PIN", b"4711");
        let complete = |outcome| Event::Complete { process: Process(0), outcome };
        let result = |text: &str| complete(Outcome::Ok(vec![Value::from(text)].into()));
        assert_eq!(*in_event(&secrets, &result(TOKEN)), result("{env:TOKEN}"));
        assert_eq!(*in_event(&secrets, &result("4711")), result("4711"));
        let failed = |why: &'static str| complete(Outcome::Fail(why.into()));
        assert_eq!(*in_event(&secrets, &failed("4711")), failed("{env:PIN}"));
    }
}
