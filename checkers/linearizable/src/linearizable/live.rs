//! `PrefixChecker`: checks a history event by event, without a clock.

use std::ops::Deref;

use danso_vocab::{
    Checker, Event, HistoryBuilder, Limits, LiveChecker, LiveViolation, Time, Verdict,
};

/// The number of events up to which a check follows each one.
const CHECK_EVERY_EVENT_UP_TO: usize = 16;

/// Checks the history so far whenever it has grown by half, and at the end: all checks together
/// take about three times as long as the last one. A violation of the history so far is a violation
/// of the whole, since an operation that is still open counts as one of unknown outcome.
pub(super) struct PrefixChecker<C> {
    checker: C,
    limits: Limits,
    events: Vec<(u32, Time, Event)>,
    /// The number of events at which the next check is due.
    due: usize,
    left_out: Option<String>,
    over: bool,
}

impl<C: Deref<Target: Checker>> PrefixChecker<C> {
    pub(super) fn new(checker: C, limits: &Limits) -> Self {
        let (limits, events) = (limits.clone(), Vec::new());
        PrefixChecker { checker, limits, events, due: 1, left_out: None, over: false }
    }

    fn check(&mut self) -> Option<LiveViolation> {
        let mut builder = HistoryBuilder::new();
        for (index, time, event) in &self.events {
            let taken = builder.index(*index).and_then(|()| builder.push(*time, event.clone()));
            if let Err(error) = taken {
                (self.over, self.left_out) = (true, Some(error.to_string()));
                return None;
            }
        }
        let history = builder.finish();
        let finding = self.checker.check(&history, &self.limits);
        self.left_out = (finding.verdict == Verdict::Unknown).then(|| finding.reason.clone());
        let anomaly = finding.anomalies.into_iter().next()?;
        self.over = true;
        let op = *anomaly.ops.first()?;
        let time = history.op(op).and_then(|op| op.res_time()).unwrap_or_else(|| history.end());
        let (key, because) = (anomaly.key, anomaly.because);
        Some(LiveViolation { key, op, time, states: Vec::new(), because })
    }
}

impl<C: Deref<Target: Checker>> LiveChecker for PrefixChecker<C> {
    fn event(&mut self, index: u32, time: Time, event: &Event) -> Option<LiveViolation> {
        if self.over {
            return None;
        }
        // Events with one stamp are concurrent, so they count together.
        let settled = self.events.last().is_some_and(|(_, last, _)| *last != time);
        let seen = if settled && self.events.len() >= self.due {
            let len = self.events.len();
            self.due = if len < CHECK_EVERY_EVENT_UP_TO { len + 1 } else { len * 3 / 2 };
            self.check()
        } else {
            None
        };
        self.events.push((index, time, event.clone()));
        seen
    }

    fn finish(&mut self) -> Option<LiveViolation> {
        let seen = if self.over { None } else { self.check() };
        self.over = true;
        seen
    }

    fn left_out(&self) -> Vec<String> {
        self.left_out.iter().cloned().collect()
    }
}
