//! [`Replies`]: matches the messages of the server with the requests that they answer.

use std::collections::VecDeque;

use super::fields::Fields;
use crate::event::Reply;
use crate::protocol::{MAX_PENDING, Stop};
use crate::values::MAX_VALUES;

/// The words of command tags are short; this only guards against other data.
const MAX_TAG: usize = 48;

/// A message that awaits an answer, with the id of its request if it was reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Awaited {
    /// It ends with `ReadyForQuery`, or with an error.
    Login(u64),
    Query(Option<u64>),
    Execute(Option<u64>),
    Sync,
}

#[derive(Debug, Default)]
pub(super) struct Replies {
    awaited: VecDeque<Awaited>,
    /// Whether the server ignores all messages before the next `Sync`, because of an error.
    is_skipping: bool,
    /// The result of the first awaited message, so far.
    reply: Reply,
}

impl Replies {
    pub(super) fn expect(&mut self, awaited: Awaited) -> Result<(), Stop> {
        if self.awaited.len() >= MAX_PENDING {
            return Err(Stop::Lost);
        }
        self.awaited.push_back(awaited);
        Ok(())
    }

    /// Whether the server has answered every statement.
    pub(super) fn is_settled(&self) -> bool {
        self.awaited.iter().all(|awaited| *awaited == Awaited::Sync)
    }

    /// Whether the next answer is the `ReadyForQuery` for which a client waits after a result.
    pub(super) fn lacks_ready(&self) -> bool {
        self.awaited.front() == Some(&Awaited::Sync)
            || self.is_skipping && self.awaited.contains(&Awaited::Sync)
    }

    /// Whether further rows would add to the values.
    pub(super) fn needs_rows(&self) -> bool {
        self.reply.values.len() < MAX_VALUES
    }

    /// Handles a message of the server, and returns the reply that it completes.
    pub(super) fn receive(&mut self, tag: u8, mut fields: Fields<'_>) -> Option<Reply> {
        match tag {
            b'D' => {
                fields.push_columns(&mut self.reply.values);
                None
            }
            b'C' => self.complete(command_tag(fields.string())),
            b's' => self.complete("suspended".to_owned()),
            b'I' => self.complete("empty".to_owned()),
            b'E' => {
                self.is_skipping = !matches!(self.awaited.front(), Some(Awaited::Query(_)));
                self.complete(error(fields))
            }
            b'G' => {
                // The server ignores the Sync that was sent with the Execute of a COPY FROM.
                if let (Some(Awaited::Execute(_)), Some(Awaited::Sync)) =
                    (self.awaited.front(), self.awaited.get(1))
                {
                    self.awaited.remove(1);
                }
                None
            }
            b'Z' => self.ready(),
            _ => None,
        }
    }

    fn complete(&mut self, status: String) -> Option<Reply> {
        // ROLLBACK is the answer to the COMMIT of a failed transaction.
        let is_idle =
            matches!(&*status, "UPDATE 0" | "DELETE 0" | "INSERT 0 0" | "MERGE 0" | "ROLLBACK");
        // A query with several statements is idle only if all of them are.
        self.reply.is_idle = is_idle && (self.reply.status.is_empty() || self.reply.is_idle);
        self.reply.status = status;
        let id = match *self.awaited.front()? {
            Awaited::Execute(id) => id,
            Awaited::Login(id) => Some(id),
            Awaited::Query(_) | Awaited::Sync => return None,
        };
        self.awaited.pop_front();
        let reply = std::mem::take(&mut self.reply);
        Some(Reply { id: id?, ..reply })
    }

    fn ready(&mut self) -> Option<Reply> {
        let mut reply = std::mem::take(&mut self.reply);
        let was_skipping = std::mem::take(&mut self.is_skipping);
        loop {
            match self.awaited.pop_front()? {
                Awaited::Sync => return None,
                Awaited::Login(id) => {
                    return Some(Reply { id, status: "OK".to_owned(), ..Reply::default() });
                }
                Awaited::Query(id) if !was_skipping => {
                    if reply.status.is_empty() {
                        "empty".clone_into(&mut reply.status);
                    }
                    return Some(Reply { id: id?, ..reply });
                }
                Awaited::Query(_) | Awaited::Execute(_) => {}
            }
        }
    }
}

fn is_code(byte: &u8) -> bool {
    byte.is_ascii_uppercase() || byte.is_ascii_digit()
}

fn command_tag(tag: &[u8]) -> String {
    let is_plain = tag.iter().all(|byte| is_code(byte) || *byte == b' ');
    let is_tag = is_plain && (1..=MAX_TAG).contains(&tag.len());
    String::from_utf8_lossy(if is_tag { tag } else { b"complete" }).into_owned()
}

/// Only the SQLSTATE is used, because the message may quote values.
fn error(mut fields: Fields<'_>) -> String {
    loop {
        match fields.string() {
            [] => return "error".to_owned(),
            [b'C', code @ ..] if code.len() == 5 && code.iter().all(is_code) => {
                return format!("error {}", String::from_utf8_lossy(code));
            }
            _ => {}
        }
    }
}
