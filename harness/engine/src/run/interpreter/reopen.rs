//! Replaces a client that a fault at its connection has left broken, so that the closing operations can
//! still read the data.
//!
//! The old client has until the deadline. If a new one then succeeds, a note records that the old one
//! did not recover. If the new one fails too, the obligations of the system apply as usual.

use std::sync::atomic::Ordering;

use danso_record::notes::{Recorded, ReopenedClient};
use danso_vocab::driver::Performed;
use danso_vocab::error_code::ErrorClass;
use danso_vocab::{Call, Event, Outcome, Process};
use tokio::time::Instant;

use super::closing::{MAX_LATE_OUTAGES, is_answered};
use super::{Calls, Pace, Worker, WorkerContext, sleep_until_due};

impl WorkerContext {
    pub(crate) fn may_have_broken_clients(&self) -> bool {
        self.reopens_clients && self.cluster.has_disturbed_clients.load(Ordering::Relaxed)
    }
}

impl Worker {
    /// Performs its first closing operation at a node.
    pub(super) async fn invoke_or_reopen(
        &mut self,
        call: &Call,
        calls: &mut Calls,
        pace: &mut Pace,
        deadline: Instant,
    ) -> (Outcome, Option<ErrorClass>) {
        let (old, class) = self.repeat(call, calls, pace, deadline).await;
        if !self.may_repeat(call, &old.outcome, class) || *pace.over.borrow() {
            return (old.outcome, class);
        }
        for client in std::mem::take(&mut self.clients).values_mut() {
            client.end_shared_program();
        }
        self.process = Process(self.process.0 + self.context.workers);
        self.await_client(call, &mut pace.over).await;
        let (new, new_class) = self.repeat(call, calls, pace, deadline).await;
        if is_answered(&new.outcome, new_class) {
            let reopened = ReopenedClient {
                failed_ns: old.invoked.0,
                answered_ns: new.invoked.0,
                is_outage: class == Some(ErrorClass::Outage),
            };
            self.context.recorder.record(&Event::Note(reopened.note()));
        }
        (new.outcome, new_class)
    }

    /// Makes a call until it is answered, or has failed several times after the deadline. Returns the
    /// last attempt.
    async fn repeat(
        &mut self,
        call: &Call,
        calls: &mut Calls,
        pace: &mut Pace,
        deadline: Instant,
    ) -> (Performed, Option<ErrorClass>) {
        let (mut late_attempts, since) = (0, Instant::now());
        loop {
            late_attempts += u32::from(Instant::now() >= deadline);
            let (performed, class) = self.record(call, &mut calls.retries, None, pace).await;
            if late_attempts >= MAX_LATE_OUTAGES
                || !self.may_repeat(call, &performed.outcome, class)
                || !sleep_until_due(&mut pace.over, self.context.next_retry(since, deadline)).await
            {
                return (performed, class);
            }
        }
    }

    /// Whether a call had no answer, and repeating it cannot write a value twice.
    fn may_repeat(&mut self, call: &Call, outcome: &Outcome, class: Option<ErrorClass>) -> bool {
        let is_harmless = matches!(outcome, Outcome::Fail(_)) || call.arg.is_nil();
        !is_answered(outcome, class) && is_harmless && self.may_be_served(call)
    }
}
