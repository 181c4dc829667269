//! [`Encoded`]: a node whose messages are JSON text. The shell knows nodes only as this, so it is
//! compiled once and not for each target.

use danso_vocab::{NodeId, Value};

use super::journal::Journal;
use super::log::log_line;
use super::{Input, Node, Now, Request, Response, Ticket};

/// What is left to do when a node's records are durable.
pub(super) struct Output {
    /// Messages to send, each as JSON.
    pub(super) messages: Vec<(NodeId, Vec<u8>)>,
    /// Answers to send.
    pub(super) answers: Vec<(Ticket, Response)>,
    /// Lines to print to stderr after that.
    pub(super) notices: Vec<String>,
}

/// [`Node`] without its types.
pub(super) trait Encoded: Send {
    fn due(&self) -> u64;

    fn status(&self) -> Value;

    fn health(&self) -> Result<(), String>;

    /// Processes a client's request.
    fn request(&mut self, now: Now, ticket: Ticket, request: Request);

    /// Processes a JSON array of messages from another node.
    ///
    /// # Errors
    /// If it cannot be parsed.
    fn deliver(&mut self, now: Now, from: NodeId, messages: &[u8]) -> Result<(), String>;

    /// Collects the output, prints its first lines and makes its records durable.
    ///
    /// # Errors
    /// If the disk failed.
    fn ready(&mut self, now: Now, journal: &mut Journal) -> Result<Output, String>;

    /// Replaces the journal with equivalent records.
    ///
    /// # Errors
    /// If the disk failed.
    fn compact(&self, journal: &mut Journal) -> Result<(), String>;
}

/// A node with its types.
pub(super) struct Typed<N>(pub(super) N);

impl<N: Node + Send> Encoded for Typed<N> {
    fn due(&self) -> u64 {
        self.0.due()
    }

    fn status(&self) -> Value {
        self.0.status()
    }

    fn health(&self) -> Result<(), String> {
        self.0.health()
    }

    fn request(&mut self, now: Now, ticket: Ticket, request: Request) {
        self.0.step(now, Input::Request(ticket, request));
    }

    fn deliver(&mut self, now: Now, from: NodeId, messages: &[u8]) -> Result<(), String> {
        let messages: Vec<N::Message> =
            serde_json::from_slice(messages).map_err(|e| e.to_string())?;
        for message in messages {
            self.0.step(now, Input::Message(from, message));
        }
        Ok(())
    }

    fn ready(&mut self, now: Now, journal: &mut Journal) -> Result<Output, String> {
        let ready = self.0.ready(now);
        ready.lines.iter().for_each(|line| log_line(line));
        journal.append(ready.records).map_err(|e| e.to_string())?;
        let mut messages = Vec::with_capacity(ready.messages.len());
        for (to, message) in &ready.messages {
            let message = serde_json::to_vec(message);
            messages.push((*to, message.map_err(|e| format!("a message is not JSON: {e}"))?));
        }
        Ok(Output { messages, answers: ready.answers, notices: ready.notices })
    }

    fn compact(&self, journal: &mut Journal) -> Result<(), String> {
        journal.replace(self.0.compact()).map_err(|e| e.to_string())
    }
}

/// A JSON array of messages.
pub(super) fn list(messages: &[Vec<u8>]) -> Vec<u8> {
    let mut list = vec![b'['];
    list.extend(messages.join(&b','));
    list.push(b']');
    list
}
