//! [`Reliability`]: whether an operation works again as well as it did before any fault.

use danso_vocab::Value;

use super::ErrorClass;

/// This many answers in a row show that an operation works again.
pub const IN_A_ROW: u64 = 5;
/// Retries would reach that by luck, so each relapse needs this many answers after the last one.
const ANSWERS_PER_RELAPSE: u64 = 8;
/// After this many attempts, their share of outages may show that too.
const ENOUGH_ATTEMPTS: u64 = 20;
/// Two shares differ if they are this many standard errors apart.
const SIGNIFICANT_Z: f64 = 2.0;
/// The same for errors that may be refusals, which many correct systems have all the time.
const SIGNIFICANT_Z_IF_UNCLEAR: f64 = 2.5;

/// A number of operations, and of the outages among them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OutageRate {
    /// The operations.
    pub all: u64,
    /// The outages.
    pub outages: u64,
    /// The errors that may be refusals.
    pub unclear: u64,
}

impl OutageRate {
    /// Counts an operation with this class of error.
    pub fn add(&mut self, class: Option<ErrorClass>) {
        self.all += 1;
        self.outages += u64::from(class == Some(ErrorClass::Outage));
        self.unclear += u64::from(class == Some(ErrorClass::Unclear));
    }

    /// The same operations if each unclear error is an outage.
    pub(super) fn with_unclear(self) -> OutageRate {
        OutageRate { all: self.all, outages: self.outages + self.unclear, unclear: 0 }
    }

    /// The share of the outages.
    pub fn share(self) -> f64 {
        self.outages as f64 / self.all as f64
    }
}

/// How often an operation works. An answer is any outcome that is not an outage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reliability {
    /// The operations of its kind between their first success and the first fault.
    pub before: OutageRate,
    /// The attempts after healing, until it had recovered.
    pub after: OutageRate,
    /// The most answers in a row among those.
    pub in_a_row: u64,
    /// The outages since the last fault that followed an answer to the same worker.
    pub relapses: u64,
    /// The answers since the last of these.
    pub since_relapse: u64,
}

impl Reliability {
    /// Counts an attempt, also in `of_worker`, the answers in a row that its worker has had.
    pub fn add(&mut self, class: Option<ErrorClass>, of_worker: &mut u64) {
        self.after.add(class);
        if class != Some(ErrorClass::Outage) {
            *of_worker += 1;
            self.since_relapse += 1;
        } else if std::mem::take(of_worker) > 0 {
            self.relapses += 1;
            self.since_relapse = 0;
        }
        let current = if self.after.outages == 0 { self.after.all } else { *of_worker };
        self.in_a_row = self.in_a_row.max(current);
    }

    /// Whether it failed as often before any fault, by the two-proportion z-test.
    pub fn is_as_before(&self) -> bool {
        self.before.outages > 0 && self.increase() <= SIGNIFICANT_Z * self.standard_error()
    }

    /// Whether the same test, with Yates's correction, shows that errors were rarer before any fault.
    /// Without any operation before the faults, nothing excuses them.
    pub fn was_better_before(&self) -> bool {
        let correction = self.inverse_size() / 2.0;
        self.before.all == 0
            || self.increase() - correction > SIGNIFICANT_Z_IF_UNCLEAR * self.standard_error()
    }

    fn increase(&self) -> f64 {
        self.after.share() - self.before.share()
    }

    fn inverse_size(&self) -> f64 {
        1.0 / self.before.all as f64 + 1.0 / self.after.all as f64
    }

    fn standard_error(&self) -> f64 {
        let Reliability { before, after, .. } = *self;
        let pooled =
            (before.outages as f64 + after.outages as f64) / (before.all as f64 + after.all as f64);
        (pooled * (1.0 - pooled) * self.inverse_size()).sqrt()
    }

    /// Whether it has had enough answers in a row.
    pub fn is_steady(&self) -> bool {
        self.in_a_row >= IN_A_ROW && self.since_relapse / ANSWERS_PER_RELAPSE >= self.relapses
    }

    /// Whether further attempts would add nothing.
    pub fn is_restored(&self) -> bool {
        self.is_steady() || self.can_be_compared() && self.is_as_before()
    }

    /// The same if its outages include errors that may be refusals.
    pub(super) fn is_restored_with_unclear(&self) -> bool {
        self.is_steady() || self.can_be_compared() && !self.was_better_before()
    }

    fn can_be_compared(&self) -> bool {
        self.in_a_row > 0 && self.after.all >= ENOUGH_ATTEMPTS
    }

    pub(super) fn to_value(self) -> Value {
        let counts = [
            ("before", self.before.all),
            ("outages-before", self.before.outages),
            ("unclear-before", self.before.unclear),
            ("after", self.after.all),
            ("outages-after", self.after.outages),
            ("unclear-after", self.after.unclear),
            ("in-a-row", self.in_a_row),
            ("relapses", self.relapses),
            ("since-relapse", self.since_relapse),
        ];
        Value::from_entries(counts.map(|(name, count)| (name, count.cast_signed().into())))
    }

    pub(super) fn from_value(value: &Value) -> Option<Reliability> {
        let count = |name| u64::try_from(value.get(name)?.int()?).ok();
        // Version 4 of the rules did not record unclear errors.
        let rate = |all, outages, unclear| {
            let unclear = count(unclear).unwrap_or(0);
            Some(OutageRate { all: count(all)?, outages: count(outages)?, unclear })
        };
        Some(Reliability {
            before: rate("before", "outages-before", "unclear-before")?,
            after: rate("after", "outages-after", "unclear-after")?,
            in_a_row: count("in-a-row")?,
            relapses: count("relapses")?,
            since_relapse: count("since-relapse")?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In these outcomes, `x` is an outage, `r` a refusal, and `.` a success.
    fn is_restored(before: &str, after: &str) -> bool {
        let class = |outcome| match outcome {
            'x' => Some(ErrorClass::Outage),
            'r' => Some(ErrorClass::Refusal),
            _ => None,
        };
        let mut reliability = Reliability::default();
        let mut of_worker = 0;
        before.chars().for_each(|outcome| reliability.before.add(class(outcome)));
        after.chars().for_each(|outcome| reliability.add(class(outcome), &mut of_worker));
        assert_eq!(Reliability::from_value(&reliability.to_value()), Some(reliability));
        reliability.is_restored()
    }

    #[test]
    fn recovery_needs_several_answers_in_a_row() {
        assert!(is_restored("...", "xx..r.r"));
        assert!(!is_restored("...", "...."));
        assert!(!is_restored("...", "..x...x......"));
        assert!(is_restored("...", "..x...x................"));
        assert!(!is_restored("...", &"....x".repeat(20)));
    }

    #[test]
    fn a_system_that_failed_as_often_before_is_not_accused() {
        assert!(is_restored(&".x".repeat(10), &"x.".repeat(10)));
        assert!(!is_restored(&".........x".repeat(2), &"xxxxxxxxx.".repeat(2)));
        assert!(!is_restored(".xxxxxxxxx", &"x".repeat(20)));
    }
}
