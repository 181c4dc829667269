//! [`FinalWatch`]: the closing phase of the workload `watch`.

use std::time::Duration;

use danso_vocab::{Call, Generator, Outcome, Rng, Step, WorkerInfo};

use super::stream::{State, Stream};
use super::{Settings, revision};
use crate::closing::RETRY_DELAY;
use crate::rounds::key;

/// How long it waits for responses in all, before it gives up.
const MAX_WAIT_MS: i64 = 10_000;

/// How many revisions before its own it begins at most. That limits the size of a response.
const MAX_REVISIONS: i64 = 1_000;

/// Puts a value, reads, and watches until the value arrives.
pub(super) struct FinalWatch {
    settings: Settings,
    /// The last value or id that it used. They are negative, unlike those of the load.
    number: i64,
    step: i64,
    /// The revision of its put, once that has succeeded.
    until: Option<i64>,
    must_read: bool,
    stream: Option<Stream>,
    /// How much longer it may wait for responses.
    wait_ms: i64,
    pause: Option<Duration>,
}

impl FinalWatch {
    /// Makes no call unless this is the first worker of its node.
    pub(super) fn new(settings: Settings, info: WorkerInfo, first: i64) -> FinalWatch {
        FinalWatch {
            settings,
            number: i64::from(info.worker) - first,
            step: info.workers.max(1).into(),
            until: None,
            must_read: settings.reads,
            stream: None,
            wait_ms: if info.is_first_at_home() { MAX_WAIT_MS } else { 0 },
            pause: None,
        }
    }

    fn number(&mut self) -> i64 {
        self.number -= self.step;
        self.number
    }

    fn call(&mut self) -> Call {
        let Some(until) = self.until else { return Call::new("put", self.number()).on(key(0)) };
        if self.must_read {
            return Call::new("read", ());
        }
        let from = match &self.stream {
            None => Some(until.saturating_sub(MAX_REVISIONS).max(1)),
            Some(stream) => match stream.state {
                State::Open => return stream.poll(false),
                State::Compacted(oldest) => Some(oldest),
                State::Ended | State::Broken => stream.next,
            },
        };
        let stream = Stream::new(self.settings, self.number(), None, from);
        self.stream.insert(stream).watch(Some(until))
    }
}

impl Generator for FinalWatch {
    fn next(&mut self, _: &mut Rng) -> Step {
        if self.wait_ms <= 0 {
            return Step::Done;
        }
        self.pause.take().map_or_else(|| Step::Invoke(self.call()), Step::Wait)
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        let is_ok = matches!(outcome, Outcome::Ok(_));
        self.pause = (!is_ok).then_some(RETRY_DELAY);
        let Some(stream) = &mut self.stream else {
            match &*call.f {
                "put" if is_ok => self.until = Some(revision(outcome).unwrap_or(0)),
                "read" => self.must_read = !is_ok,
                _ => {}
            }
            return;
        };
        let before = stream.next;
        stream.observe(call, outcome);
        if call.f == "watch" && stream.state == State::Open {
            return;
        }
        if stream.next > self.until {
            self.wait_ms = 0;
        } else if is_ok && stream.next == before {
            // The client may have returned without waiting.
            self.pause = Some(RETRY_DELAY);
            self.wait_ms -= self.settings.wait_ms.max(RETRY_DELAY.as_millis() as i64);
        }
    }
}
