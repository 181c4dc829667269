//! [`Stream`]: the responses of a watch, one in each line of a body that does not end.

use std::time::Duration;

use danso_vocab::{Outcome, Value};
use reqwest::Response;
use tokio::time::timeout;

use super::message::{self, Keys, MAX_RESPONSE, bad_response};

/// How long a poll waits for each response after its first. The connection passes on what has
/// arrived piece by piece, so without any wait a poll would return only the first piece.
const LINGER: Duration = Duration::from_millis(1);
/// The maximum number of responses in a poll, so that it ends while responses keep arriving.
const MAX_RESPONSES: usize = 100;

/// An open watch.
pub(super) struct Stream {
    body: Response,
    /// What has been received and not yet returned.
    buffer: Vec<u8>,
    /// The number of bytes at the start of `buffer` that are known to have no line break.
    searched: usize,
    /// The outcome of the next poll, once the stream has ended.
    end: Option<Outcome>,
}

impl Stream {
    /// Waits for the confirmation of the watch, and returns its revision.
    pub(super) async fn open(body: Response) -> Result<(i64, Stream), Outcome> {
        let mut stream = Stream { body, buffer: Vec::new(), searched: 0, end: None };
        loop {
            let response = stream.next().await?;
            if message::is_set(&response, "canceled") {
                return Err(Outcome::Fail("watch-canceled".into()));
            }
            if message::is_set(&response, "created") {
                return Ok((message::revision(&response)?, stream));
            }
            // Only the response to a request for progress, which is not sent on behalf of one
            // watch, may precede the confirmation.
            if response.get("events").is_some() || response.get("compact_revision").is_some() {
                return Err(bad_response("a notification precedes the confirmation of the watch"));
            }
        }
    }

    /// The responses that have arrived, or the first that arrives within `wait`.
    pub(super) async fn poll(
        &mut self,
        wait: Duration,
        keys: &Keys,
    ) -> Result<Vec<Value>, Outcome> {
        let mut responses = Vec::new();
        while self.end.is_none() && responses.len() < MAX_RESPONSES {
            let wait = if responses.is_empty() { wait } else { LINGER };
            let Ok(response) = timeout(wait, self.next()).await else { break };
            match response.and_then(|response| keys.notification(&response)) {
                Ok(Some(response)) => responses.push(response),
                Ok(None) => self.end = Some(Outcome::Fail("watch-canceled".into())),
                Err(outcome) => self.end = Some(outcome),
            }
        }
        match &self.end {
            Some(outcome) if responses.is_empty() => Err(outcome.clone()),
            _ => Ok(responses),
        }
    }

    /// The next response. Nothing is lost if the future is dropped.
    async fn next(&mut self) -> Result<Value, Outcome> {
        loop {
            if let Some(at) = self.buffer[self.searched..].iter().position(|&byte| byte == b'\n') {
                let line: Vec<u8> = self.buffer.drain(..=self.searched + at).collect();
                self.searched = 0;
                return message::streamed(&line);
            }
            self.searched = self.buffer.len();
            if self.searched > MAX_RESPONSE {
                return Err(Outcome::Info("response-too-long".into()));
            }
            match self.body.chunk().await {
                Ok(Some(chunk)) => self.buffer.extend_from_slice(&chunk),
                Ok(None) | Err(_) => return Err(Outcome::Fail("watch-ended".into())),
            }
        }
    }
}
