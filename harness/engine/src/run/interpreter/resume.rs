//! The operations of a worker when the load has resumed. It makes all calls of its generator, since one
//! kind may need the results of another, and moves some of them to keys that have failed.

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_liveness::{Monitor, Next};
use danso_vocab::error_code::ErrorClass;
use danso_vocab::{Call, Name, Value};
use tokio::sync::watch;
use tokio::time::Instant;

use super::slots::Slots;
use super::{Calls, MAX_UNPAUSED_ERRORS, Pace, Worker, sleep_until_due};
use crate::run::WithKey;

/// The retries of keys for one kind of operation.
#[derive(Default)]
struct Retries {
    calls: u64,
    /// The last key that has had its turn.
    last_key: Option<Value>,
}

impl Worker {
    /// Continues the calls of its load. Ends those of all workers when the monitor needs no more.
    pub(crate) async fn resume_load(
        mut self,
        mut pace: Pace,
        end: Arc<watch::Sender<bool>>,
        with_key: Option<WithKey>,
    ) -> Worker {
        let Some(mut calls) = self.load.take() else { return self };
        let (recorder, since) = (self.context.recorder.clone(), Instant::now());
        let mut slots = pace.rate.map(|rate| Slots::new(rate, self.context.workers, self.index));
        let (mut errors, mut retries) = (0, BTreeMap::<Name, Retries>::new());
        let mut next = recorder.ask(Monitor::next);
        loop {
            let slots = if next == Next::Wait { &mut slots } else { &mut None };
            let Some(mut call) = self.next_call(&mut calls, slots, &mut pace).await else { break };
            if let Some(with_key) = &with_key {
                let retries = retries.entry(call.f.clone()).or_default();
                call = self.on_failed_key(&call, with_key, retries, &mut calls).unwrap_or(call);
            }
            let (outcome, class) = self.invoke(&call, &mut calls, &pace).await;
            self.context.observe(&mut calls, &call, &outcome);
            next = recorder.ask(Monitor::next);
            if next == Next::Finish || self.context.cluster.is_broken() {
                end.send_replace(true);
                break;
            }
            self.show_open_kinds();
            let deadline = Instant::now() + recorder.ask(Monitor::time_left);
            let is_error = class.is_some_and(|class| class != ErrorClass::Refusal);
            errors += u32::from(is_error);
            if is_error && errors > MAX_UNPAUSED_ERRORS {
                sleep_until_due(&mut pace.over, self.context.next_retry(since, deadline)).await;
            } else if next == Next::Wait
                && let Some(due) = self.context.thinned_retry(since, deadline)
            {
                // Otherwise the nodes that work would leave no idle time until the deadline.
                sleep_until_due(&mut pace.over, due).await;
            }
            // A client may answer without waiting for anything.
            tokio::task::yield_now().await;
        }
        self.end_load(calls, &pace).await;
        self
    }

    /// Every other call of a kind goes to a key that has failed, so that the others show whether the kind
    /// works. Half of those go to the first such key, which so has enough attempts to miss its deadline.
    fn on_failed_key(
        &mut self,
        call: &Call,
        with_key: &WithKey,
        retries: &mut Retries,
        calls: &mut Calls,
    ) -> Option<Call> {
        retries.calls += 1;
        if retries.calls.is_multiple_of(2) {
            return None;
        }
        let (node, takes_turns) = (self.recorded_node(call), retries.calls % 4 == 1);
        let previous = retries.last_key.as_ref().filter(|_| takes_turns);
        let key =
            self.context.recorder.ask(|it| it.key_to_retry(&call.f, node, previous).cloned())?;
        if takes_turns {
            retries.last_key = Some(key.clone());
        }
        with_key(call, &key, self.index, &mut calls.keys)
    }

    fn show_open_kinds(&self) {
        let kinds = self.context.recorder.ask(|monitor| monitor.open_kinds().join(", "));
        let detail = format!("waiting for {kinds} to succeed (expect.deadline)");
        self.context.monitor.set_detail((!kinds.is_empty()).then_some(detail));
    }
}
