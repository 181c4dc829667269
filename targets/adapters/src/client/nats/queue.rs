//! [`Queue`]: a stream and its consumer, accessed over a session.

use std::io;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use danso_vocab::codec::json;
use danso_vocab::{Outcome, Value};

use super::super::drain::DrainedMessages;
use super::super::socket::protocol_error;
use super::AckMode;
use super::session::{Response, Session};

/// The consumer that all clients share.
pub(super) const CONSUMER: &str = "danso";
/// JetStream's error code if there is no message with this or a higher number.
pub(super) const NO_MESSAGE: i64 = 10_037;
/// No subscriber responds to the subject.
pub(super) const NO_RESPONDERS: &str = "no-responders";

/// The error in JetStream's response: its code and description, or a status.
pub(super) fn jetstream_error(response: &Response) -> io::Result<Option<JetStreamError>> {
    if let Some(status) = response.status {
        return Ok(Some(JetStreamError {
            number: status.into(),
            description: "no answer".to_owned(),
        }));
    }
    let value = response.value()?;
    Ok(value.get("error").map(|error| JetStreamError {
        number: error.get("err_code").and_then(Value::int).unwrap_or_default(),
        description: error.get("description").and_then(Value::str).unwrap_or_default().to_owned(),
    }))
}

/// An error.
pub(super) struct JetStreamError {
    pub(super) number: i64,
    description: String,
}

impl std::fmt::Display for JetStreamError {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let description: String = self.description.chars().take(80).collect();
        write!(out, "nats-{} {description}", self.number)
    }
}

/// Acknowledges or rejects a delivery.
pub(super) async fn settle(
    session: &mut Session,
    word: &str,
    delivery: &Value,
    acks: AckMode,
) -> io::Result<Outcome> {
    let Some(subject) = delivery.str().filter(|subject| subject.starts_with("$JS.ACK.")) else {
        return Ok(Outcome::Fail(format!("{delivery} is not a delivery").into()));
    };
    if acks == AckMode::Sent {
        session.publish(subject, word).await?;
        return Ok(Outcome::Ok("sent".into()));
    }
    let response = session.request(subject, word).await?;
    Ok(match response.status {
        None => Outcome::Ok(Value::Nil),
        Some(503) => Outcome::Fail(NO_RESPONDERS.into()),
        Some(status) => Outcome::Info(format!("nats-{status}").into()),
    })
}

/// A stream with its consumer.
pub(super) struct Queue {
    /// The stream's name, which is also its subject.
    pub(super) stream: String,
}

impl Queue {
    /// The queue of a partition.
    ///
    /// # Errors
    /// If the name is not allowed.
    pub(super) fn new(partition: Option<&Value>) -> Result<Queue, String> {
        let partition = partition.map(crate::template::plain).unwrap_or_default();
        if partition.contains(|c: char| !c.is_ascii_alphanumeric() && c != '_' && c != '-') {
            return Err(format!("`{partition}` cannot be part of a subject"));
        }
        Ok(Queue { stream: format!("danso-{partition}") })
    }

    /// See [`super`].
    pub(super) async fn enqueue(
        &self,
        session: &mut Session,
        value: &Value,
    ) -> io::Result<Outcome> {
        let response = session.request(&self.stream, &json::to_string(value)).await?;
        if response.status == Some(503) {
            return Ok(Outcome::Fail(NO_RESPONDERS.into()));
        }
        if let Some(error) = jetstream_error(&response)? {
            return Ok(Outcome::Info(error.to_string().into()));
        }
        match response.value()?.get("seq").and_then(Value::int) {
            Some(offset) => Ok(Outcome::Ok(Value::from_entries([("offset", offset.into())]))),
            None => Err(protocol_error("an acknowledgement without a number")),
        }
    }

    /// One message that is ready, if there is one.
    async fn next(&self, session: &mut Session) -> io::Result<Result<Option<Value>, Outcome>> {
        let subject = format!("$JS.API.CONSUMER.MSG.NEXT.{}.{CONSUMER}", self.stream);
        let response = session.request(&subject, r#"{"batch":1,"no_wait":true}"#).await?;
        Ok(match response.status {
            None => Ok(Some(delivered(&response)?)),
            Some(404 | 408) => Ok(None),
            Some(503) => Err(Outcome::Fail(NO_RESPONDERS.into())),
            Some(409) => Err(Outcome::Fail("nats-409".into())),
            Some(status) => Err(Outcome::Info(format!("nats-{status}").into())),
        })
    }

    /// See [`super`].
    pub(super) async fn dequeue(&self, session: &mut Session) -> io::Result<Outcome> {
        Ok(match self.next(session).await? {
            Ok(message) => Outcome::Ok(message.unwrap_or_default()),
            Err(outcome) => outcome,
        })
    }

    /// See [`super`].
    pub(super) async fn drain(
        &self,
        session: &mut Session,
        taken: &DrainedMessages,
    ) -> io::Result<Outcome> {
        loop {
            let message = match self.next(session).await? {
                Ok(Some(message)) => message,
                Ok(None) => break,
                Err(outcome) => return Ok(outcome),
            };
            let part = |name: &str| message.get(name).cloned().unwrap_or_default();
            let (delivery, offset) = (part("delivery"), part("offset"));
            // A stream that was created again numbers its messages from the start.
            let identity = format!("{offset} {}", part("value"));
            taken.add(&self.stream, identity, true, message);
            match settle(session, "+ACK", &delivery, AckMode::Confirmed).await? {
                Outcome::Ok(_) => {}
                outcome => return Ok(outcome),
            }
        }
        let left = match self.left(session).await? {
            Ok(left) => left,
            Err(why) => return Ok(Outcome::Info(format!("left: {why}").into())),
        };
        let values = taken.report(&self.stream);
        Ok(Outcome::Ok(Value::from_entries([("values", values.into()), ("left", left.into())])))
    }

    /// The messages in the stream.
    async fn left(&self, session: &mut Session) -> io::Result<Result<Vec<Value>, JetStreamError>> {
        let (mut left, mut from) = (Vec::new(), 1);
        loop {
            let subject = format!("$JS.API.STREAM.MSG.GET.{}", self.stream);
            let wanted = Value::from_entries([
                ("seq", Value::Int(from)),
                ("next_by_subj", self.stream.as_str().into()),
            ]);
            let response = session.request(&subject, &json::to_string(&wanted)).await?;
            match jetstream_error(&response)? {
                None => {}
                Some(error) if error.number == NO_MESSAGE => return Ok(Ok(left)),
                Some(error) => return Ok(Err(error)),
            }
            let response = response.value()?;
            let message = response.get("message").ok_or_else(|| protocol_error("no message"))?;
            let number = message.get("seq").and_then(Value::int);
            let data = message.get("data").and_then(Value::str).unwrap_or_default();
            let data = STANDARD.decode(data).map_err(|_| protocol_error("no base64"))?;
            let text = String::from_utf8(data).map_err(|_| protocol_error("no UTF-8"))?;
            let value = json::from_str(&text)
                .map_err(|_| protocol_error("not a value that danso wrote"))?;
            let number = number.ok_or_else(|| protocol_error("a message without a number"))?;
            left.push(Value::from_entries([("value", value), ("offset", number.into())]));
            // Otherwise a server that repeats a message would fill the memory.
            let next = number.checked_add(1).filter(|next| *next > from);
            from = next.ok_or_else(|| protocol_error("a message out of sequence"))?;
        }
    }
}

/// A delivered message. Its reply subject contains all metadata:
/// `$JS.ACK.STREAM.CONSUMER.DELIVERED.SEQUENCE…`, with two more words after `ACK` in some versions.
fn delivered(response: &Response) -> io::Result<Value> {
    let description: Vec<&str> = response.reply.split('.').collect();
    let at = if description.len() > 9 { 6 } else { 4 };
    let number = |at: usize| description.get(at).and_then(|word| word.parse::<i64>().ok());
    let (Some(attempt), Some(offset)) = (number(at), number(at + 1)) else {
        return Err(protocol_error("a delivery without numbers"));
    };
    Ok(Value::from_entries([
        ("value", response.value()?),
        ("delivery", response.reply.as_str().into()),
        ("offset", offset.into()),
        ("attempt", attempt.into()),
    ]))
}
