//! A circuit breaker: a service that does not answer gets no messages for a while, then one as a
//! trial.
//!
//! Nygard, *Release It!*, 2007, chapter 5: closed, open, half open.

/// The breaker in front of one service. Times are ns.
#[derive(Clone, Copy, Debug)]
pub(super) struct Breaker {
    limit: u64,
    open_for: u64,
    failures: u64,
    /// Set if the breaker is open: it lets the next message through from this time on.
    open_until: Option<u64>,
}

impl Breaker {
    /// A breaker that opens after `limit` failures in a row, for `open_for` ns.
    pub(super) fn new(limit: u64, open_for: u64) -> Breaker {
        Breaker { limit, open_for, failures: 0, open_until: None }
    }

    /// Whether a message may be sent now; if not, when to ask again. Once an open breaker has
    /// cooled down it lets one message through: the trial.
    pub(super) fn admit(&mut self, now: u64) -> Result<(), u64> {
        match self.open_until {
            Some(until) if now < until => Err(until),
            Some(_) => {
                self.open_until = Some(now + self.open_for);
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// Records an answer.
    pub(super) fn success(&mut self) {
        (self.failures, self.open_until) = (0, None);
    }

    /// Records that no answer arrived in time.
    pub(super) fn failure(&mut self, now: u64) {
        self.failures += 1;
        if self.failures >= self.limit && self.open_until.is_none() {
            self.open_until = Some(now + self.open_for);
        }
    }

    /// The state in one word.
    pub(super) fn state(&self) -> &'static str {
        if self.open_until.is_some() { "open" } else { "closed" }
    }
}
