//! The operations of a worker in the recovery phase, which are not recorded.

use danso_record::notes::recovery::{ErrorClass, IN_A_ROW};
use danso_vocab::{Call, NodeId, Outcome, Value};
use tokio::time::Instant;

use super::slots::Slots;
use super::{Calls, MAX_UNPAUSED_ERRORS, Pace, Worker, sleep_until_due};
use crate::run::WithKey;

/// An operation that is not recorded.
pub(crate) struct Attempt<'a> {
    pub(crate) worker: u32,
    pub(crate) call: &'a Call,
    /// Whether the generator has drawn it. The others only retry their key.
    pub(crate) is_drawn: bool,
    /// Its node, unless the client chooses one.
    pub(crate) node: Option<NodeId>,
    pub(crate) began: Instant,
    pub(crate) outcome: &'a Outcome,
    pub(crate) class: Option<ErrorClass>,
}

impl Attempt<'_> {
    /// Whether the call succeeded or was refused.
    pub(crate) fn is_answered(&self) -> bool {
        self.class.is_none_or(|class| class == ErrorClass::Refusal)
    }
}

/// What the recovery phase and its workers tell each other.
pub(crate) trait Retries: Send + Sync {
    fn report(&self, attempt: &Attempt<'_>);

    /// Whether the latest attempt of any worker was not answered.
    fn is_any_worker_failing(&self) -> bool;

    /// A key on which this kind of operation is still to be tried at this node.
    fn next_key(&self, f: &str, node: Option<NodeId>) -> Option<Value>;
}

impl Worker {
    /// Continues the calls of its load. After each that is answered, it retries one key.
    pub(crate) async fn resume_load(
        mut self,
        mut pace: Pace,
        retries: impl Retries,
        with_key: Option<WithKey>,
        deadline: Instant,
    ) -> Worker {
        let Some(mut calls) = self.load.take() else { return self };
        let (mut errors, since) = (0, Instant::now());
        let mut slots = pace.rate.map(|rate| Slots::new(rate, self.context.workers, self.index));
        while let Some(call) = self.next_call(&mut calls, &mut slots, &mut pace).await {
            let mut is_answered = self.attempt(&call, true, &mut calls, &pace, &retries).await;
            if is_answered
                && let Some(with_key) = &with_key
                && let Some(key) = retries.next_key(&call.f, self.fixed_node(&call))
            {
                for _ in 0..IN_A_ROW {
                    let Some(call) = with_key(&call, &key, self.index, &mut calls.keys) else {
                        break;
                    };
                    is_answered = self.attempt(&call, false, &mut calls, &pace, &retries).await;
                    if !is_answered || *pace.over.borrow() {
                        break;
                    }
                }
            }
            errors += u32::from(!is_answered);
            if !is_answered && errors > MAX_UNPAUSED_ERRORS {
                sleep_until_due(&mut pace.over, self.context.next_retry(since, deadline)).await;
            } else if retries.is_any_worker_failing()
                && let Some(due) = self.context.thinned_retry(since, deadline)
            {
                // Otherwise the nodes that work would leave no idle time until the deadline.
                sleep_until_due(&mut pace.over, due).await;
            }
            // A client may answer without waiting for anything.
            tokio::task::yield_now().await;
        }
        self
    }

    /// Returns whether the call succeeded or was refused.
    async fn attempt(
        &mut self,
        call: &Call,
        is_drawn: bool,
        calls: &mut Calls,
        pace: &Pace,
        retries: &impl Retries,
    ) -> bool {
        let node = self.fixed_node(call);
        let began = Instant::now();
        let (outcome, class) = self.perform(call, &mut calls.retries, pace).await;
        let attempt =
            Attempt { worker: self.index, call, is_drawn, node, began, outcome: &outcome, class };
        retries.report(&attempt);
        let is_answered = attempt.is_answered();
        let outcome = self.conclude(call, outcome);
        if is_drawn {
            self.context.observe(calls, call, &outcome);
        }
        is_answered
    }
}
