//! The failures of operations in words, with the recorded operations behind them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use danso_liveness::{Failure, Shortfall, Subject};
use danso_record::{Anomaly, Evidence};
use danso_vocab::error_code::ErrorClass;
use danso_vocab::evidence::Mark;
use danso_vocab::plan::Rules;
use danso_vocab::{NodeId, Op};

use super::reservation::{self, Reservation};
use super::{Accusation, anomaly};
use crate::case::{Begun, Case};
use crate::errors::quoted;
use crate::liveness::Liveness;

/// The most failures of one period that are reported, and the most of them for keys.
const MAX_FAILURES: usize = 8;
const MAX_KEYS: usize = 3;
/// The most periods without a proof that are described. Only one of them is reported.
const MAX_DOUBTFUL_PERIODS: usize = 1;
/// The most nodes at which an error after the deadline is shown.
const MAX_NODES: usize = 3;
/// A kind had stopped working without a fault if this many operations in a row had failed before any.
const MAX_EARLIER_ERRORS: usize = 3;
/// If most operations fail, all attempts on one key may fail by chance, unless that is less likely than this.
const CHANCE: f64 = 1e-4;

/// The accusations of each period that has any, the last period first.
pub(super) fn accusations(
    case: Case<'_>,
    liveness: &Liveness,
    faults: &[Begun<'_>],
    rules: Rules,
    has_crashed: bool,
) -> Vec<Vec<Accusation>> {
    // A run that has failed otherwise need not try everything.
    let has_cause =
        has_crashed || liveness.failures.iter().any(|it| it.shortfall != Shortfall::Unconfirmed);
    let (mut groups, mut doubtful_periods) = (Vec::new(), 0);
    for period in liveness.failures.chunk_by(|one, next| one.period == next.period).rev() {
        let may_be_proven = period.iter().any(|it| it.shortfall == Shortfall::Outage);
        if !may_be_proven && doubtful_periods >= MAX_DOUBTFUL_PERIODS {
            continue;
        }
        let (earlier, later) =
            faults.split_at(faults.partition_point(|it| it.period.0 <= period[0].period));
        let mut group = Vec::new();
        let story = |failure| Story { case, rules, failure, earlier, later };
        for failure in widest(period, story) {
            let story = story(failure);
            if failure.shortfall == Shortfall::Unconfirmed && has_cause {
                continue;
            }
            let crash = (has_crashed && failure.is_final).then_some(Reservation::Crash);
            let excuse = reservation::excuse(earlier, &story.nodes()).or(crash);
            group.push(story.accusation(liveness).unless(excuse));
        }
        doubtful_periods += usize::from(!may_be_proven && !group.is_empty());
        groups.push(group);
    }
    groups
}

/// The worst failures of a period, without those that follow from another one.
fn widest<'f>(period: &'f [Failure], story: impl Fn(&'f Failure) -> Story<'f>) -> Vec<&'f Failure> {
    let mut sorted = Vec::from_iter(period);
    sorted.sort_by_key(|it| (it.shortfall, it.subject.key.is_some(), it.subject.node.is_some()));
    let (mut chosen, mut by_chance) = (Vec::<&Failure>::new(), 0);
    for failure in sorted {
        let is_implied = |other: &&Failure| {
            // Errors at one node or on one key are also errors between the answers of the others.
            other.subject.includes(&failure.subject)
                || other.subject.f == failure.subject.f && other.shortfall < failure.shortfall
        };
        let keys = chosen.iter().filter(|it| it.subject.key.is_some()).count();
        let has_enough_keys = keys == MAX_KEYS || by_chance == MAX_FAILURES;
        let is_surplus =
            chosen.len() == MAX_FAILURES || has_enough_keys && failure.subject.key.is_some();
        if is_surplus || chosen.iter().any(is_implied) {
            continue;
        }
        if story(failure).may_be_chance() {
            by_chance += 1;
            continue;
        }
        // Final reads are retried only where they fail, which says nothing about the other nodes and keys.
        let narrower = period.iter().filter(|other| {
            other.shortfall == failure.shortfall
                && other.subject != failure.subject
                && failure.subject.includes(&other.subject)
        });
        if !narrower.take(MAX_FAILURES).any(|other| story(failure).is_only(&other.subject)) {
            chosen.push(failure);
        }
    }
    chosen
}

/// A failure, with the faults before and after its period began.
#[derive(Clone, Copy)]
struct Story<'a> {
    case: Case<'a>,
    rules: Rules,
    failure: &'a Failure,
    earlier: &'a [Begun<'a>],
    later: &'a [Begun<'a>],
}

fn is_error(op: &Op<'_>) -> bool {
    !op.is_ok() && op.error_class() != Some(ErrorClass::Refusal)
}

impl<'a> Story<'a> {
    /// All operations of its kind at its node, on any key.
    fn of_kind(self) -> impl Iterator<Item = Op<'a>> {
        let Subject { f, node, .. } = &self.failure.subject;
        self.case
            .history
            .ops()
            .filter(move |op| op.f() == f && (node.is_none() || op.node() == *node))
    }

    fn has_key(self, op: &Op<'_>) -> bool {
        let key = self.failure.subject.key.as_ref();
        key.is_none() || op.key().as_deref() == key
    }

    fn is_within(self, op: &Op<'_>) -> bool {
        let (from, to) = self.failure.span;
        op.inv_time() >= from && op.res_time().is_some_and(|end| end <= to)
    }

    /// The operations of its subject during the failure.
    fn attempts(self) -> impl Iterator<Item = Op<'a>> {
        self.of_kind().filter(move |op| self.has_key(op) && self.is_within(op))
    }

    /// The last success of its subject before the failure was over.
    fn last_ok(self) -> Option<Op<'a>> {
        let is_earlier = |op: &Op<'_>| op.res_time().is_some_and(|end| end < self.failure.span.1);
        self.of_kind().filter(|op| op.is_ok() && self.has_key(op) && is_earlier(op)).last()
    }

    /// The operations of its subject after that success.
    fn failed(self) -> impl Iterator<Item = Op<'a>> {
        let since = self.last_ok().map(Op::inv_time);
        self.of_kind().filter(move |op| self.has_key(op) && Some(op.inv_time()) > since)
    }

    /// The nodes at which it fails. Empty for a single key, which any node may own.
    fn nodes(self) -> Vec<NodeId> {
        let Subject { node, key, .. } = &self.failure.subject;
        if node.is_some() || key.is_some() {
            return Vec::from_iter(*node);
        }
        Vec::from_iter(self.attempts().filter_map(Op::node).collect::<BTreeSet<_>>())
    }

    /// The operations of its subject that have succeeded in its period, before it began.
    fn earlier_successes(self) -> impl Iterator<Item = Op<'a>> {
        let before = self.failure.period..self.failure.span.0;
        self.of_kind()
            .filter(move |op| op.is_ok() && self.has_key(op) && before.contains(&op.inv_time()))
    }

    /// Whether all its attempts belong to this part of its subject, while another part has worked.
    fn is_only(self, part: &Subject) -> bool {
        let belongs = |op: Op<'_>| {
            (part.node.is_none() || op.node() == part.node)
                && (part.key.is_none() || op.key().as_deref() == part.key.as_ref())
        };
        self.attempts().all(belongs) && !self.earlier_successes().all(belongs)
    }

    /// Whether this is one key among others that fail at times, and then have a failure of their own.
    fn may_be_chance(self) -> bool {
        let has_recurring_errors = |it: &Failure| {
            it.shortfall == Shortfall::Recurring && it.subject.f == self.failure.subject.f
        };
        let failures = self.case.liveness.map_or(&[][..], |liveness| &liveness.failures);
        if self.failure.subject.key.is_none() || !failures.iter().any(has_recurring_errors) {
            return false;
        }
        let others = self.of_kind().filter(|op| !self.has_key(op) && self.is_within(op));
        // Keys that never answer are failures like this one.
        let others = Vec::from_iter(others);
        let answering: BTreeSet<_> =
            others.iter().filter(|op| !is_error(op)).map(|op| op.key_id()).collect();
        let others =
            Vec::from_iter(others.into_iter().filter(|op| answering.contains(&op.key_id())));
        let share =
            others.iter().filter(|op| is_error(op)).count() as f64 / others.len().max(1) as f64;
        share.powf(self.attempts().count() as f64) > CHANCE
    }

    /// Its subject, without a node that was the only one.
    fn subject(self) -> String {
        let subject = &self.failure.subject;
        let mut of_kind = self.case.history.ops().filter(|op| op.f() == subject.f);
        let node = subject.node.filter(|node| of_kind.any(|op| op.node() != Some(*node)));
        Subject { node, ..subject.clone() }.to_string()
    }

    /// The first fault after the last success, or else the time of that success.
    fn since(self) -> String {
        // A key may have been used first during a fault.
        let worked_until = self.last_ok().or_else(|| self.failed().next()).map(Op::inv_time);
        let next = self.earlier.iter().find(|fault| Some(fault.period.1) > worked_until);
        match (next, self.earlier.last()) {
            (Some(next), _) => next.name(),
            (None, Some(last)) => {
                format!("{}, after {}", worked_until.unwrap_or_default(), last.name())
            }
            (None, None) => worked_until.unwrap_or_default().to_string(),
        }
    }

    fn accusation(self, liveness: &Liveness) -> Accusation {
        let (subject, deadline) = (self.subject(), self.rules.deadline);
        let errors = quoted(self.attempts());
        let doubt = |because, reservation| Accusation {
            anomaly: anomaly(because),
            reservation: Some(reservation),
        };
        match self.failure.shortfall {
            Shortfall::Outage => {
                Accusation { anomaly: self.outage(), reservation: self.reservation(liveness) }
            }
            Shortfall::Errors => {
                Accusation { anomaly: self.outage(), reservation: Some(Reservation::MayBeRefusal) }
            }
            Shortfall::Late => {
                let (from, to) = self.failure.span;
                let because = format!(
                    "{subject} had no answer from {from} until {to}, which is beyond expect.deadline = \
                     {deadline:?}{errors}"
                );
                doubt(because, Reservation::TooFewAttempts)
            }
            Shortfall::Recurring => {
                let failed = Vec::from_iter(self.attempts().filter(is_error));
                let is_outage = |op: &Op<'_>| op.error_class() == Some(ErrorClass::Outage);
                let reservation = if failed.iter().all(is_outage) {
                    Reservation::WorksAtTimes
                } else {
                    Reservation::MayBeRefusal
                };
                let counts = format!(
                    "{} of {} attempts failed from {} on{}",
                    failed.len(),
                    self.attempts().count(),
                    self.failure.span.0,
                    quoted(failed.into_iter())
                );
                let because = match self.earlier.last() {
                    Some(fault) => format!(
                        "after {}, {subject} has recovered only in part within expect.deadline = \
                         {deadline:?}: {counts}",
                        fault.name()
                    ),
                    None => format!("the errors of {subject} keep recurring: {counts}"),
                };
                doubt(because, reservation)
            }
            Shortfall::Refused => {
                let because =
                    format!("{subject} has only been refused since {}{errors}", self.since());
                doubt(because, Reservation::OnlyRefused)
            }
            Shortfall::Unconfirmed => {
                let because =
                    format!("the run ended before {subject} was seen to work again{errors}");
                doubt(because, Reservation::TooFewAttempts)
            }
        }
    }

    /// Why an outage beyond the deadline does not prove that the faults have caused a failure.
    fn reservation(self, liveness: &Liveness) -> Option<Reservation> {
        let precedes = |op: &Op<'_>, fault: Option<&Begun<'_>>| {
            op.res_time().zip(fault).is_some_and(|(end, fault)| end < fault.period.0)
        };
        let Subject { f, node, .. } = &self.failure.subject;
        let nodes = Vec::from_iter(self.attempts().filter_map(Op::node).collect::<BTreeSet<_>>());
        let mut serving = self.earlier_successes().filter_map(Op::node);
        let is_partial = node.is_some() || serving.any(|other| !nodes.contains(&other));
        let earlier_errors =
            self.failed().filter(|op| is_error(op) && precedes(op, self.earlier.first()));
        if !self.of_kind().any(|op| op.is_ok() && precedes(&op, self.earlier.last()))
            || earlier_errors.count() >= MAX_EARLIER_ERRORS
        {
            Some(Reservation::NeverWorked)
        } else if is_partial && !nodes.iter().all(|node| liveness.monitor.must_serve(f, *node)) {
            Some(Reservation::MayNeedLeader)
        } else {
            None
        }
    }

    /// The anomaly of errors that went on beyond the deadline.
    fn outage(self) -> Anomaly {
        let (subject, since, deadline) = (self.subject(), self.since(), self.rules.deadline);
        let (last_ok, first, errors) =
            (self.last_ok(), self.failed().next(), quoted(self.attempts()));
        let key = self.failure.subject.key.clone();
        if self.failure.is_final {
            let has_worked = self.earlier.is_empty() || self.earlier_successes().next().is_some();
            let after = if has_worked { "its first error" } else { "healing" };
            let because = format!(
                "no {subject} has succeeded since {since}, nor within expect.deadline = {deadline:?} after \
                 {after}{errors}"
            );
            let ops = first.into_iter().chain(last_ok).map(Op::id).collect();
            return Anomaly { ops, key, ..anomaly(because) };
        }
        let because = format!(
            "at {}, no {subject} had succeeded since {since}, although all nodes had been ready and without \
             faults for longer than expect.deadline = {deadline:?}{errors}",
            self.failure.span.1
        );
        let last: BTreeMap<_, _> = self.attempts().map(|op| (op.node(), op)).collect();
        let mut late = Vec::from_iter(last.into_values());
        late.retain(|op| op.inv_time() >= self.failure.span.0 + deadline);
        late.sort_by_key(|op| Reverse(op.inv_time()));
        late.truncate(MAX_NODES);

        let mut evidence = Vec::<Evidence>::new();
        evidence.extend(last_ok.map(|op| Mark::right(op.id(), "").into()));
        evidence.extend(first.map(|op| Mark::related(op.id(), "the first error").into()));
        evidence.extend(late.iter().map(|op| Mark::wrong(op.id(), "after the deadline").into()));
        evidence.extend(self.repair().map(Evidence::Text));
        let ops = late.into_iter().chain(first).chain(last_ok).map(Op::id).collect();
        Anomaly { ops, key, ..anomaly(because).with_all(evidence) }
    }

    /// When its subject next succeeded, in words.
    fn repair(self) -> Option<String> {
        let successes = self.of_kind().filter(|op| op.is_ok() && self.has_key(op));
        let worked = successes.filter_map(Op::res_time).find(|end| *end > self.failure.span.1)?;
        Some(match self.later.iter().rfind(|fault| fault.period.0 <= worked) {
            Some(fault) => format!("It worked again at {worked}, only after {}.", fault.name()),
            None => format!("It worked again at {worked}."),
        })
    }
}
