//! [`Place`]: the obligations of one kind of operation at one node or at any, and those of its keys.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::{Time, Value};

use crate::attempt::{Attempt, Clock, Readings, Reply, Terms};
use crate::obligations::Shortfall;
use crate::series::{Series, Suspicion};
use crate::silence::Silence;

/// Something is no longer called once its pause is this many times its mean gap between calls. The same
/// factor applies to the refusals between successes.
pub(crate) const EXPECTED_CALLS: u64 = 10;
/// A failing call is also awaited for this long, since its worker may be slow while the others are not.
const FAILING_PAUSE: Duration = Duration::from_secs(2);

/// How far the load has got. It stands still in the other phases.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Progress {
    pub(crate) calls: u64,
    pub(crate) time: Duration,
}

impl Progress {
    /// Whether something that the load last called at `last` can still be expected, if `patience` calls would contain it.
    pub(crate) fn still_expects(self, last: Progress, patience: u64, is_failing: bool) -> bool {
        self.calls - last.calls < patience || is_failing && self.time - last.time < FAILING_PAUSE
    }
}

/// A failure without its subject and its period.
#[derive(Clone, Debug)]
pub(crate) struct Lapse {
    pub(crate) key: Option<Value>,
    pub(crate) shortfall: Shortfall,
    pub(crate) span: (Time, Time),
}

impl Lapse {
    fn of_silence(silence: Silence, key: Option<&Value>) -> Option<Lapse> {
        Some(Lapse { shortfall: silence.shortfall()?, key: key.cloned(), span: silence.span })
    }

    fn of_series(series: Series) -> Option<Lapse> {
        let lapse = Lapse { key: None, shortfall: Shortfall::Recurring, span: series.span };
        series.keeps_recurring().then_some(lapse)
    }
}

/// What the whole run has shown of a place.
#[derive(Clone, Debug, Default)]
pub(crate) struct Totals {
    pub(crate) load_calls: u64,
    pub(crate) load_successes: u64,
    pub(crate) successes: u64,
    answers: u64,
    /// Their number at the last success.
    answers_until_success: u64,
    longest_success: Duration,
    pub(crate) succeeded_before_faults: bool,
    pub(crate) refused_before_faults: bool,
    pub(crate) has_timed_out: bool,
}

impl Totals {
    pub(crate) fn add(&mut self, attempt: Attempt, is_loading: bool, has_had_fault: bool) {
        self.has_timed_out = attempt.reply == Reply::Timeout;
        self.answers += u64::from(attempt.reply.is_answer());
        if attempt.reply == Reply::Success {
            self.successes += 1;
            self.load_successes += u64::from(is_loading);
            self.answers_until_success = self.answers;
            self.longest_success = self.longest_success.max(attempt.ended - attempt.invoked);
            self.succeeded_before_faults |= !has_had_fault;
        } else if attempt.reply.is_answer() {
            self.refused_before_faults |= !has_had_fault;
        }
    }
}

/// The attempts of a place in the current period.
#[derive(Clone, Debug, Default)]
pub(crate) struct Track {
    pub(crate) clock: Clock,
    pub(crate) answers: u64,
    /// Whether any of them was to a call of the load.
    pub(crate) has_answered_load: bool,
    pub(crate) silence: Option<Silence>,
    /// Timeouts have a series of their own, since occasional ones need no cause.
    errors: Option<Series>,
    timeouts: Option<Series>,
    suspicion: Suspicion,
    /// While all answers are refusals that the test does not name: the reading of the clock at the first
    /// one, and their span.
    only_refusals: Option<(Duration, (Time, Time))>,
}

/// A key whose attempts since its last answer have failed in the current period.
#[derive(Clone, Debug, Default)]
pub(crate) struct FailingKey {
    pub(crate) clock: Clock,
    pub(crate) silence: Option<Silence>,
    pub(crate) last_call: Progress,
}

/// See the [module](self).
#[derive(Clone, Debug, Default)]
pub(crate) struct Place {
    pub(crate) totals: Totals,
    pub(crate) pending: u32,
    /// At the end of its last attempt, or else when the period began.
    pub(crate) last_call: Progress,
    pub(crate) track: Track,
    pub(crate) keys: BTreeMap<Value, FailingKey>,
    /// The keys whose last attempt failed, even during a fault, and when one of them was last tried.
    pub(crate) keys_to_retry: BTreeSet<Value>,
    pub(crate) last_retry: Progress,
    /// The failures of this period that have ended.
    pub(crate) lapses: Vec<Lapse>,
}

impl Place {
    /// Adds an attempt of this period. `answers_before` is the number of answers at its invocation, if it
    /// belongs to the series of this place.
    pub(crate) fn add(&mut self, attempt: Attempt, answers_before: Option<u64>, terms: Terms) {
        let readings = self.track.clock.advance(attempt, terms);
        if attempt.reply.is_answer() {
            return self.add_answer(attempt, readings, terms);
        }
        let track = &mut self.track;
        Silence::add(&mut track.silence, attempt, readings, terms);
        let series = match attempt.reply {
            Reply::Unusable => return,
            Reply::Timeout => &mut track.timeouts,
            _ => &mut track.errors,
        };
        if let Some(answers_before) = answers_before {
            let ended = Series::add_error(series, attempt, answers_before, readings, terms);
            self.lapses.extend(ended.and_then(Lapse::of_series));
        }
    }

    fn add_answer(&mut self, attempt: Attempt, readings: Readings, terms: Terms) {
        let track = &mut self.track;
        let silence = track.silence.take();
        // Requests that only hang, or whose timeout is long, leave no errors after the deadline.
        let waited = readings.previous + (readings.ended - readings.invoked.max(readings.previous));
        let is_late = terms.has_cause
            && track.answers == 0
            && self.totals.successes > 0
            && waited > terms.deadline + self.totals.longest_success;
        let since = silence.map_or(attempt.invoked, |silence| silence.span.0);
        let late = Lapse { key: None, shortfall: Shortfall::Late, span: (since, attempt.ended) };
        self.lapses
            .extend(silence.and_then(|it| Lapse::of_silence(it, None)).or(is_late.then_some(late)));

        track.errors.iter_mut().chain(&mut track.timeouts).for_each(Series::add_answer);
        if attempt.reply != Reply::Refusal {
            track.only_refusals = None;
        } else if let Some((_, span)) = &mut track.only_refusals {
            span.1 = attempt.ended;
        } else if track.answers == 0 {
            track.only_refusals = Some((readings.invoked, (attempt.invoked, attempt.ended)));
        }
        track.answers += 1;
    }

    /// Adds an attempt of this period to the obligation of its key.
    pub(crate) fn add_to_key(
        &mut self,
        key: &Value,
        attempt: Attempt,
        terms: Terms,
        now: Progress,
    ) {
        if attempt.reply.is_answer() {
            let silence = self.keys.remove(key).and_then(|failing| failing.silence);
            self.lapses.extend(silence.and_then(|it| Lapse::of_silence(it, Some(key))));
        } else if self.track.answers > 0 {
            // Until the first answer, as while a node starts, all keys fail.
            let failing = self.keys.entry(key.clone()).or_default();
            let readings = failing.clock.advance(attempt, terms);
            Silence::add(&mut failing.silence, attempt, readings, terms);
            failing.last_call = now;
        }
    }

    /// The silences of the place and of its keys, each with the time that it has lasted.
    pub(crate) fn silences(&self) -> impl Iterator<Item = (Option<&Value>, Silence, Duration)> {
        let keys = self.keys.iter().map(|(key, it)| (Some(key), it.silence, it.clock));
        let all = std::iter::once((None, self.track.silence, self.track.clock)).chain(keys);
        all.filter_map(|(key, silence, clock)| Some((key, silence?, silence?.lasted(clock.now()))))
    }

    fn series(&self) -> impl Iterator<Item = Series> {
        self.track.errors.into_iter().chain(self.track.timeouts)
    }

    /// The failures of this period that still go on.
    pub(crate) fn current_lapses(&self) -> impl Iterator<Item = Lapse> {
        let silences = self.silences().filter_map(|(key, it, _)| Lapse::of_silence(it, key));
        silences.chain(self.series().filter_map(Lapse::of_series))
    }

    pub(crate) fn keeps_recurring(&self) -> bool {
        self.series().any(Series::keeps_recurring)
    }

    /// Whether it has had an answer in this period, and enough of them since its last error.
    pub(crate) fn works(&self) -> bool {
        self.track.answers > 0
            && self.track.silence.is_none()
            && self.series().all(Series::has_paused)
    }

    /// Whether it has been tried in this period, but has had only errors, or refusals that the test does not name.
    pub(crate) fn has_only_failed(&self) -> bool {
        self.track.answers == 0 && self.track.silence.is_some()
            || self.track.only_refusals.is_some()
    }

    /// Whether errors may come back, since the clean stretch after them is too short.
    pub(crate) fn may_relapse(&self, terms: Terms) -> bool {
        let now = self.track.clock.now();
        self.suspicion(terms).is_some_and(Suspicion::is_strong)
            || self.series().any(|series| series.may_continue(now, terms))
    }

    /// That of earlier periods, until this one has disproved it.
    pub(crate) fn suspicion(&self, terms: Terms) -> Option<Suspicion> {
        let Track { answers, clock, suspicion, .. } = self.track;
        suspicion.remains(answers, clock.now(), terms).then_some(suspicion)
    }

    /// The span of its answers in this period, if all are refusals that the test does not name.
    pub(crate) fn only_refusals(&self) -> Option<(Time, Time)> {
        self.track.only_refusals.map(|(_, span)| span)
    }

    /// Whether those are more than chance explains.
    pub(crate) fn has_many_refusals(&self) -> bool {
        let Totals { answers_until_success, successes, .. } = self.totals;
        self.track.answers * successes >= EXPECTED_CALLS * answers_until_success
    }

    /// For how long they have gone on.
    pub(crate) fn refused_for(&self) -> Option<Duration> {
        self.track.only_refusals.map(|(since, _)| self.track.clock.now() - since)
    }

    /// Ends the period, and returns its failures.
    pub(crate) fn end_period(&mut self, terms: Terms, now: Progress) -> Vec<Lapse> {
        let mut lapses = std::mem::take(&mut self.lapses);
        lapses.extend(self.current_lapses());
        let own = self.track.errors.and_then(|it| it.suspicion(self.track.clock.now(), terms));
        let suspicion = own.into_iter().chain(self.suspicion(terms)).reduce(Suspicion::and);
        self.track = Track { suspicion: suspicion.unwrap_or_default(), ..Track::default() };
        self.keys.clear();
        self.last_call = now;
        lapses
    }
}
