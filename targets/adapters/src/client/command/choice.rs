//! Asks a program for its next operation.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;
use std::time::Duration;

use danso_sandbox::task::lock;
use danso_vocab::{Outcome, Value};
use tokio::time::{sleep, timeout};

use super::Shared;

/// The lines of standard error that a message shows, and the characters of each.
const MAX_LINES: usize = 30;
const MAX_CHARS: usize = 200;
/// How long the output of a program may arrive after its response.
pub(super) const OUTPUT_DELAY: Duration = Duration::from_millis(200);

/// The last lines that the programs of a run have written to standard error.
#[derive(Default)]
pub(super) struct Tail(VecDeque<String>);

impl Tail {
    pub(super) fn push(&mut self, line: &str) {
        self.0.drain(..self.0.len().saturating_sub(MAX_LINES - 1));
        self.0.push_back(line.chars().take(MAX_CHARS).collect());
    }

    /// The last lines that are not empty, on one line.
    pub(super) fn last(&self, count: usize) -> String {
        let lines =
            Vec::from_iter(self.0.iter().map(|line| line.trim()).filter(|it| !it.is_empty()));
        lines[lines.len().saturating_sub(count)..].join(" | ")
    }
}

impl Shared {
    pub(in crate::client) fn set_chooses(&self, chooses: bool) {
        self.announced.chooses.fetch_or(chooses, Ordering::Relaxed);
    }

    /// Whether a program has said that it chooses operations.
    pub(in crate::client) fn chooses(&self) -> bool {
        self.announced.chooses.load(Ordering::Relaxed)
    }

    /// The result of a request for the next operation; or the error, with the output of the programs.
    pub(in crate::client) async fn choice(
        &self,
        response: impl Future<Output = Outcome>,
        limit: Duration,
    ) -> Result<Value, String> {
        let why = match timeout(limit, response).await {
            Ok(Outcome::Ok(chosen)) => return Ok(chosen),
            Ok(Outcome::Fail(why) | Outcome::Info(why)) => why.into_owned(),
            Err(_) => {
                format!("it did not answer within {limit:?}; a choice must not wait for the system")
            }
        };
        sleep(OUTPUT_DELAY).await;
        match lock(&self.tail).0.make_contiguous() {
            [] => Err(why),
            lines => Err(format!("{why}\nOutput of the clients:\n{}", lines.join("\n"))),
        }
    }
}
