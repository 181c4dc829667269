//! The closing operations of a worker. They continue until the deadline, whether or not their
//! generator repeats them.

use std::collections::{BTreeMap, VecDeque};

use danso_vocab::error_code::ErrorClass;
use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Call, NodeId, Outcome};
use tokio::time::Instant;

use super::{Calls, Pace, Worker, sleep_until_due};

/// After the deadline, a worker gives up when this many calls in a row have failed.
pub(super) const MAX_LATE_OUTAGES: u32 = 3;

/// Whether the system has answered, even if danso has no result.
pub(super) fn is_answered(outcome: &Outcome, class: Option<ErrorClass>) -> bool {
    let (Outcome::Fail(error) | Outcome::Info(error)) = outcome else { return true };
    class == Some(ErrorClass::Refusal)
        || ErrorCode::is_dropped_result(error)
        || ErrorCode::AssertionFailed.is_code_of(error)
}

impl Worker {
    /// Makes the calls of a round, and then repeats the reads that failed.
    pub(crate) async fn close(
        mut self,
        mut calls: Calls,
        mut pace: Pace,
        deadline: Instant,
    ) -> Worker {
        self.has_closed = false;
        let (mut failed, mut late_outages) = (BTreeMap::new(), 0);
        // Since when each kind of call has had no answer on a key. The generator may repeat it until the
        // deadline, a write with new values.
        let mut unanswered = BTreeMap::new();
        while let Some(call) = self.next_call(&mut calls, &mut None, &mut pace).await {
            let is_late = Instant::now() >= deadline || self.is_overdue(&call);
            let (outcome, class) =
                if self.context.may_have_broken_clients() && self.tested_nodes.insert(self.node) {
                    self.invoke_or_reopen(&call, &mut calls, &mut pace, deadline).await
                } else {
                    self.invoke(&call, &mut calls, &pace).await
                };
            self.context.observe(&mut calls, &call, &outcome);
            late_outages =
                if is_late && (class == Some(ErrorClass::Outage) || self.is_overdue(&call)) {
                    late_outages + 1
                } else {
                    0
                };
            if late_outages >= MAX_LATE_OUTAGES {
                return self;
            }
            let id = (self.node, call.f.clone(), call.key.clone(), call.arg.clone());
            let kind = (self.node, call.f.clone(), call.key.clone());
            if is_answered(&outcome, class) {
                unanswered.remove(&kind);
            } else {
                let since = *unanswered.entry(kind).or_insert_with(Instant::now);
                if let Some(due) = self.context.thinned_retry(since, deadline).filter(|_| !is_late)
                {
                    sleep_until_due(&mut pace.over, due).await;
                }
            }
            if let Some(earlier) = failed.get_mut(&id) {
                // The generator decides how often it makes this call.
                *earlier = None;
            } else if self.is_worth_repeating(&call, &outcome, class) {
                failed.insert(id, Some((self.node, call)));
            }
        }
        self.has_closed = !*pace.over.borrow();
        let mut failed: VecDeque<(NodeId, Call)> = failed.into_values().flatten().collect();
        let since = Instant::now();
        while let Some((node, call)) = failed.pop_front()
            && Instant::now() < deadline
            && !*pace.over.borrow()
        {
            self.node = node;
            let (outcome, class) = self.invoke(&call, &mut calls, &pace).await;
            if self.is_worth_repeating(&call, &outcome, class) && !self.is_overdue(&call) {
                failed.push_back((node, call));
                sleep_until_due(&mut pace.over, self.context.next_retry(since, deadline)).await;
            }
        }
        self
    }

    /// Whether this kind of call has missed its deadline at its node, and still fails there.
    fn is_overdue(&mut self, call: &Call) -> bool {
        let node = self.recorded_node(call);
        self.context.recorder.ask(|monitor| monitor.is_overdue(&call.f, node))
    }

    /// Whether it made all closing operations of its last round.
    pub(crate) fn has_closed(&self) -> bool {
        self.has_closed
    }

    /// Whether this is a read without an answer, by a worker that its node has served and may serve again.
    fn is_worth_repeating(
        &mut self,
        call: &Call,
        outcome: &Outcome,
        class: Option<ErrorClass>,
    ) -> bool {
        matches!(outcome, Outcome::Fail(_))
            && self.context.reads.contains(&*call.f)
            && !is_answered(outcome, class)
            && self.may_be_served(call)
    }

    /// Whether the node of this call has served the worker, and may do so again.
    pub(super) fn may_be_served(&mut self, call: &Call) -> bool {
        let node = self.fixed_node(call);
        let cluster = &self.context.cluster;
        self.served_by.contains(&node)
            && !cluster.is_broken()
            && node.is_none_or(|node| !cluster.has_crashed(node))
    }
}
