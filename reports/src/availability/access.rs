//! What became of the reads, or of the writes, that clients sent in a period.

use std::time::Duration;

use danso_vocab::error_code::{ErrorCode, is_failed_comparison};
use danso_vocab::history::MicroOpKind;
use danso_vocab::{Op, Status, Time};

use super::Span;
use super::pauses::{Event, pauses};

/// The names of operations that change nothing. All others count as writes.
const READ_OPERATIONS: [&str; 11] = [
    "read",
    "r",
    "get",
    "poll",
    "list-committed-offsets",
    "leader",
    "journal",
    "state",
    "dead-letters",
    "peek",
    "scan",
];
/// Reasons for which a healthy system refuses an operation: it has answered.
const REFUSALS: [&str; 9] = [
    "mismatch",
    "insufficient",
    "held",
    "not-held",
    "stale-token",
    "led",
    "expired",
    "full",
    "not-a-list",
];
/// A pause is mentioned if it lasts at least this long, and a tenth of the period. Healthy systems on
/// busy machines have shorter ones.
const MIN_PAUSE: u64 = 100_000_000;
/// Differences up to this are not mentioned.
const TOLERANCE: Duration = Duration::from_millis(50);

/// What became of them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AccessStats {
    /// All operations, including some that were sent too late to be answered in the period.
    pub(crate) sent: u64,
    /// Operations that were answered in the period.
    pub(crate) answered: u64,
    /// Operations that failed, were given up, or still waited at its end.
    pub(crate) unanswered: u64,
    /// Half of the answers took no longer.
    pub(crate) median: Option<Duration>,
    /// The longest time in which clients waited and none was answered.
    pub(crate) pause: Duration,
    /// The number of reads whose value has a known age.
    pub(crate) dated: u64,
    /// Those whose value had been overwritten before they were sent.
    pub(crate) stale: u64,
    /// The longest time since that.
    pub(crate) oldest: Duration,
    /// What clients could do; `None` if there is too little to tell, and for a sum of periods.
    pub(super) ability: Option<Ability>,
}

/// Whether clients were served in a period. Times are relative to its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ability {
    Always,
    Never,
    /// Not before this time.
    After(Duration),
    /// Not after this time.
    Until(Duration),
    /// With pauses, the longest of which took this long.
    Paused(Duration),
    /// Most operations failed: the number that was answered, and of all.
    Rarely(u64, u64),
}

impl Ability {
    /// What holds for two groups of clients, or for reads and writes, if it is about the same.
    pub(super) fn common(self, other: Ability) -> Option<Ability> {
        use Ability::{After, Paused, Until};
        let alike = |one: Duration, other: Duration| {
            let apart = one.abs_diff(other);
            apart <= one.max(other) / 5 || apart <= TOLERANCE
        };
        Some(match (self, other) {
            (After(one), After(other)) if alike(one, other) => After(one.min(other)),
            (Until(one), Until(other)) if alike(one, other) => Until(one.max(other)),
            (Paused(one), Paused(other)) if alike(one, other) => Paused(one.max(other)),
            _ => return (self == other).then_some(self),
        })
    }
}

impl AccessStats {
    /// The operations whose outcome in the period is meaningful.
    pub(crate) fn total(&self) -> u64 {
        self.answered + self.unanswered
    }
}

/// Whether an operation of this name only reads; `None` for a transaction.
pub(super) fn only_reads(f: &str) -> Option<bool> {
    (f != "txn").then(|| READ_OPERATIONS.contains(&f))
}

/// Whether a transaction only reads.
pub(super) fn transaction_reads(op: Op<'_>) -> bool {
    let writes = |kind| matches!(kind, MicroOpKind::Append(_) | MicroOpKind::Write(_));
    op.arg_micro_ops().is_some_and(|mut mops| !mops.any(|mop| writes(mop.kind)))
}

/// Whether the system has answered, even if it refused.
fn is_answered(op: Op<'_>) -> bool {
    match (op.status(), op.reason()) {
        (Status::Ok, _) => true,
        (Status::Info, _) => false,
        // Without a reason, as Jepsen records it, it has seen another value.
        (Status::Fail, None | Some("")) => op.f() == "cas",
        (Status::Fail, Some(reason)) => {
            REFUSALS.contains(&ErrorCode::word_of(reason))
                || op.f() == "cas" && is_failed_comparison(reason)
        }
    }
}

/// Collects the requests of a period.
#[derive(Default)]
pub(super) struct Requests {
    events: Vec<(u64, Event)>,
    latencies: Vec<u64>,
    access: AccessStats,
}

impl Requests {
    /// Adds an operation and, for a read, the age of its value.
    pub(super) fn push(&mut self, op: Op<'_>, span: Span, age: Option<u64>) {
        let sent = op.inv_time().0;
        let end = op.res_time().map(|time| time.0).filter(|end| *end <= span.stop);
        let answered = end.filter(|_| is_answered(op));
        if sent < span.start && answered.is_some() {
            // The answer may be older than the fault.
            return;
        }
        let sent = sent.max(span.start);
        self.events.push((sent, Event::Sent));
        let access = &mut self.access;
        access.sent += 1;
        match (answered, end) {
            (Some(end), _) => {
                self.events.push((end, Event::Answered));
                self.latencies.extend(op.latency().map(|latency| Time::from(latency).0));
                access.answered += 1;
                if let Some(age) = age {
                    access.dated += 1;
                    access.stale += u64::from(age > 0);
                    access.oldest = access.oldest.max(Duration::from_nanos(age));
                }
            }
            (None, Some(end)) => {
                self.events.push((end.max(sent), Event::GivenUp));
                access.unanswered += 1;
            }
            // One sent just before the end would have been answered a little later.
            (None, None) => access.unanswered += u64::from(span.stop - sent >= min_pause(span)),
        }
    }

    /// The result for the period.
    pub(super) fn finish(&mut self, span: Span) -> AccessStats {
        let mut access = self.access.clone();
        access.median = self.median();
        self.events.sort_unstable();
        let pauses = pauses(&self.events, span.stop);
        let lasted = |pause: &Span| Duration::from_nanos(pause.stop - pause.start);
        access.pause = pauses.iter().map(lasted).max().unwrap_or_default();
        let mut long_ones = pauses;
        long_ones.retain(|pause| pause.stop - pause.start >= min_pause(span));
        access.ability = self.ability(&access, &long_ones, span);
        self.events = Vec::new();
        access
    }

    fn ability(&self, access: &AccessStats, pauses: &[Span], span: Span) -> Option<Ability> {
        let answers = || self.events.iter().filter(|(_, event)| *event == Event::Answered);
        let (Some((first, _)), Some((last, _))) = (answers().next(), answers().next_back()) else {
            return (!pauses.is_empty()).then_some(Ability::Never);
        };
        let since = |time: u64| Duration::from_nanos(time - span.start);
        Some(match pauses {
            [] if access.unanswered > access.answered => {
                Ability::Rarely(access.answered, access.total())
            }
            [] => Ability::Always,
            [only] if only.start >= *last => Ability::Until(since(*last)),
            [only] if only.stop <= *first && only.start - span.start < min_pause(span) => {
                Ability::After(since(*first))
            }
            _ => Ability::Paused(access.pause),
        })
    }

    fn median(&mut self) -> Option<Duration> {
        let half = self.latencies.len().div_ceil(2).checked_sub(1)?;
        let (_, median, _) = self.latencies.select_nth_unstable(half);
        Some(Duration::from_nanos(*median))
    }

    /// Adds the requests of another period with its result.
    pub(super) fn add(&mut self, other: Requests, result: &AccessStats) {
        let access = &mut self.access;
        access.sent += result.sent;
        access.answered += result.answered;
        access.unanswered += result.unanswered;
        access.pause = access.pause.max(result.pause);
        access.dated += result.dated;
        access.stale += result.stale;
        access.oldest = access.oldest.max(result.oldest);
        self.latencies.extend(other.latencies);
    }

    /// The result of all periods that were added.
    pub(super) fn sum(mut self) -> AccessStats {
        self.access.median = self.median();
        self.access
    }
}

/// How long a pause must last to be mentioned.
fn min_pause(span: Span) -> u64 {
    ((span.stop - span.start) / 10).max(MIN_PAUSE)
}
