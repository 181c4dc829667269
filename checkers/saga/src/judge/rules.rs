//! The rules of sagas, applied to one reading of one saga.
//!
//! A compensation may follow the outcome, and that of a step that never happened may occur in any
//! order and any number of times, unless rows record only real effects. A retriable step without a compensation rules out an abort as a
//! pivot does, unless a step of another kind needs it.

use danso_checkers_common::brief::brief;

use super::case::{Case, Coverage, Due, Gap, Proof};
use super::order::{self, Reversal};
use super::violation::{Mark, Violation};
use crate::effects::clock::length;
use crate::effects::log::{Attempt, Claim, Effect};
use crate::judge::precedence::{Edge, Event};
use crate::table::{Action, StepKind, members};

/// For each step and its compensation, why the table may be the reason that it has no rows.
pub(crate) type Misnamed = [[Option<String>; 2]];

/// The result of one saga.
#[derive(Default)]
pub(crate) struct Ruling {
    pub(crate) violations: Vec<Violation>,
    /// Whether it lacks an effect or its end.
    pub(crate) is_unfinished: bool,
    /// Whether the evidence ends before something that it lacks was due.
    pub(crate) is_open: bool,
    /// Whether it is left out, since it may have rows outside the export.
    pub(crate) is_cut: bool,
    /// Why it is undecided.
    pub(crate) doubt: Option<String>,
    /// Whether the order of some steps is unknown, and that of some compensations.
    pub(crate) unordered: [bool; 2],
    /// Whether that of some is known.
    pub(crate) ordered: [bool; 2],
    /// The failed steps, and the failed compensations, that it must not have had.
    pub(crate) unproven: [u32; 2],
}

impl Ruling {
    /// Adds the result of one of its projections, apart from the violations.
    pub(crate) fn merge(&mut self, part: Ruling) {
        self.is_unfinished |= part.is_unfinished;
        self.is_open |= part.is_open;
        self.is_cut |= part.is_cut;
        self.doubt = self.doubt.take().or(part.doubt);
        for side in 0..2 {
            self.unordered[side] |= part.unordered[side];
            self.ordered[side] |= part.ordered[side];
            self.unproven[side] |= part.unproven[side];
        }
    }

    /// Records that the saga lacks something, and returns whether that is proven.
    pub(crate) fn lacks(&mut self, proof: Proof) -> bool {
        self.is_unfinished = true;
        match proof {
            Proof::Yes => return true,
            Proof::TooEarly => self.is_open = true,
            Proof::Cut => self.is_cut = true,
            Proof::No(why) => _ = self.doubt.get_or_insert(why),
        }
        false
    }
}

/// Applies the rules. `known` has the violations that only this kind of evidence can show.
pub(crate) fn apply(
    case: &Case<'_>,
    evidence: &dyn Coverage,
    misnamed: &Misnamed,
    known: Vec<Violation>,
) -> Ruling {
    let ruling = Ruling { violations: known, ..Ruling::default() };
    let mut rules = Rules { case, evidence, misnamed, ruling };
    rules.order();
    rules.repeated();
    rules.forbidden();
    rules.unfinished();
    rules.ruling
}

struct Rules<'a> {
    case: &'a Case<'a>,
    evidence: &'a dyn Coverage,
    misnamed: &'a Misnamed,
    ruling: Ruling,
}

impl Rules<'_> {
    /// `because` continues the sentence "saga s1".
    fn report(&mut self, name: &'static str, because: &str, mark: Mark) {
        self.ruling.violations.push(Violation::new(self.case, name, because, mark));
    }

    /// `ended as booked (#12)`
    fn ended(&self, claim: &Claim) -> String {
        let place = self.evidence.show(claim.place);
        match &*claim.word {
            "" => format!("failed to start ({place})"),
            // A decision is not yet the end.
            word if self.case.journal.is_some() => format!("{word} ({place})"),
            word => format!("ended as {} ({place})", brief(word)),
        }
    }

    /// Reports effects that are missing, or else a missing end.
    fn unfinished(&mut self) {
        let (case, known) = (self.case, self.ruling.violations.len());
        for gap in case.gaps(case.claim().map(|(outcome, _)| outcome)) {
            if self.ruling.lacks(self.proof(gap)) {
                self.missing(gap);
            }
        }
        if let Some(open) = case.open().filter(|_| self.ruling.violations.len() == known)
            && self.ruling.lacks(self.evidence.proves_stuck(case, open))
        {
            let (place, deadline) = (self.evidence.show(open.place), self.evidence.deadline());
            let because = format!(
                " was still {} ({place}) {deadline}: {}",
                brief(&open.word),
                case.progress()
            );
            self.report(
                "incomplete-saga",
                &because,
                Mark::Rows(vec![open.place], "no end follows"),
            );
        }
        if self.ruling.violations.len() > known {
            (self.ruling.doubt, self.ruling.is_open, self.ruling.is_cut) = (None, false, false);
        }
    }

    fn proof(&self, gap: Gap) -> Proof {
        let misnamed = self.misnamed.get(gap.action.step());
        let misnamed = misnamed.and_then(|it| it[usize::from(gap.action.is_undo)].as_ref());
        match (self.evidence.proves(self.case, gap), misnamed) {
            (Proof::Yes, Some(why)) => Proof::No(why.clone()),
            (proof, _) => proof,
        }
    }

    fn missing(&mut self, gap: Gap) {
        let (case, table) = (self.case, self.case.table);
        let (step, name) = (&table.steps[gap.action.step()].name, table.name(gap.action));
        let ended = case.claim().map(|(_, claim)| self.ended(claim));
        let deadline = || match &case.saga.ended {
            Some(end) if case.journal.is_none() => format!("when it {}", self.ended(end)),
            _ => self.evidence.deadline(),
        };
        let because = match (gap.action.is_undo, gap.due, ended) {
            (true, _, Some(ended)) => {
                format!(" {ended}, but its {step} was never compensated by {name}")
            }
            (true, Due::Before(other), None) => {
                format!(
                    " has {}, but its {step} was never compensated by {name}",
                    table.name(other)
                )
            }
            (true, _, None) => format!(
                " began to compensate, but its {step} was not compensated by {name} {}",
                deadline()
            ),
            (false, Due::Before(undo), _) if undo.is_undo => {
                format!(": {} took effect, but its {step} never did", table.name(undo))
            }
            (false, Due::Before(other), _) => {
                format!(": {} was applied without {step}, which it needs", table.name(other))
            }
            (false, _, Some(ended)) => format!(" {ended}, but its {step} was never applied"),
            (false, _, None) => format!(
                " was neither completed nor compensated {}: {}",
                deadline(),
                case.progress()
            ),
        };
        let events = case.journal.map(|journal| journal.events()).unwrap_or_default();
        let is_null = events.iter().any(|(event, _)| *event == Event::Null(gap.action.step));
        let is_refusal = |it: &Effect| it.action == gap.action && it.attempt == Attempt::Refused;
        let attempt = match case.all().find(|it| is_refusal(it)) {
            Some(it) => format!("; {name} was refused ({})", self.evidence.show(it.place)),
            None if is_null && gap.action.is_undo => ": its compensation had no effect".to_owned(),
            None => String::new(),
        };
        self.report(gap.anomaly, &(because + &attempt), Mark::Missing(gap));
    }

    fn repeated(&mut self) {
        let case = self.case;
        if case.effects.len() == case.firsts.len() {
            return;
        }
        for &first in &case.firsts {
            let action = first.action;
            let event = case.event(action);
            if case.table.steps[action.step()].idempotent || matches!(event, Event::Null(_)) {
                continue;
            }
            let is_again =
                |it: &&Effect| it.is_proven() && it.action == action && !std::ptr::eq(*it, first);
            let Some(again) = case.all().find(is_again) else { continue };
            let times = match case.all().filter(is_again).count() {
                1 => "twice".to_owned(),
                more => format!("{} times", more + 1),
            };
            let [one, other] = [first, again].map(|effect| self.evidence.show(effect.place));
            let keys = case.journal.map(|it| [it.key(first.place), it.key(again.place)]);
            let keys = match keys {
                Some([Some(a), Some(b)]) if a == b => {
                    format!(", both with the idempotency key {a}")
                }
                Some([Some(a), Some(b)]) => format!(", with the idempotency keys {a} and {b}"),
                Some(_) => ", without idempotency keys".to_owned(),
                None => String::new(),
            };
            let name = case.table.name(action);
            let because = format!(": {name} took effect {times} ({one} and {other}){keys}");
            self.report("double-effect", &because, Mark::Repeated(event, action, again.place));
        }
    }

    /// Reports outcomes and effects that contradict each other.
    fn forbidden(&mut self) {
        let (case, table) = (self.case, self.case.table);
        let [committed, aborted] = [&case.saga.committed, &case.saga.aborted].map(Option::as_deref);
        let named = |pivot: usize| match &table.steps[pivot] {
            step if step.kind == StepKind::Pivot => format!("its pivot {}", step.name),
            step => format!("its retriable step {}", step.name),
        };
        if let Some((one, other)) = committed.zip(aborted) {
            let because = format!(" {}, but also {}", self.ended(one), self.ended(other));
            let mark = Mark::Rows(vec![one.place, other.place], "conflicting outcome");
            self.report("split-decision", &because, mark);
        } else if let Some((claim, pivot)) = aborted.zip(members(case.pivots()).next()) {
            let because = format!(" {}, although {} was applied", self.ended(claim), named(pivot));
            let mark = Mark::Forbidden(Event::Abort, Event::Apply(pivot as u8));
            self.report("split-decision", &because, mark);
        }
        for undo in members(case.compensated()).filter_map(|i| case.first(Action::undo(i))) {
            let step = &table.steps[undo.action.step()];
            // An optional step may be compensated until the commit, or a pivot that needs it.
            let mut is_late = |is_after: bool, is_before: bool| {
                self.ruling.unordered[1] |= !is_after && !is_before;
                is_after
            };
            let commit = committed.filter(|claim| {
                let [is_before, is_after] = case.order_with(undo, claim);
                !step.optional || is_late(is_after, is_before)
            });
            let mut pivots = members(case.pivots()).filter_map(|i| case.first(Action::forward(i)));
            let pivot = pivots.find(|pivot| {
                !step.optional
                    || table.steps[pivot.action.step()].needs & undo.action.mask() != 0
                        && is_late(case.precedes(pivot, undo), case.precedes(undo, pivot))
            });
            let (what, cause) = match (commit, pivot.map(|pivot| pivot.action)) {
                (Some(claim), _) => (self.ended(claim), Event::Commit),
                (None, Some(pivot)) => {
                    (format!("passed {}", named(pivot.step())), case.event(pivot))
                }
                (None, None) => continue,
            };
            let (then, by) = (if step.optional { "then " } else { "" }, table.name(undo.action));
            let because = format!(" {what}, but {then}its {} was compensated by {by}", step.name);
            let mark = Mark::Forbidden(cause, case.event(undo.action));
            self.report("compensated-after-commit", &because, mark);
        }
    }

    fn order(&mut self) {
        let order = self.case.order();
        (self.ruling.unordered, self.ruling.ordered) = (order.unknown, order.known);
        let is_late = |it: &Violation| matches!(it.mark, Mark::Late(..) | Mark::Repeated(..));
        if order.is_cyclic && !self.ruling.violations.iter().any(is_late) {
            self.cycle();
        }
        order.reversals.iter().for_each(|reversal| self.reversed(reversal));
    }

    fn reversed(&mut self, &Reversal { first, second, rule }: &Reversal<'_>) {
        let case = self.case;
        let [a, b] = [first, second].map(|node| node.effect.and_then(|effect| effect.time));
        let times = a.zip(b).filter(|_| case.log.clock.has_unit());
        let by = times.map(|(a, b)| format!("{} ", length(a.start - b.start))).unwrap_or_default();
        let proof = match case.journal {
            Some(it) if it.needs_timestamps(second.place, first.place) => ", by their timestamps",
            _ => "",
        };
        let why = match rule {
            Edge::ProgramOrder => ", which it needs",
            Edge::ReverseOrder => ", but compensations run in reverse order",
            Edge::Decision => "",
            _ => ", so that step arrived after the compensation",
        };
        let [a, b] = [first, second].map(|node| case.words(node.event));
        let because = format!(": {b} came {by}before {a}{proof}{why}");
        let mark = Mark::Reversed(first.event, second.event);
        self.report(order::anomaly(rule, first.event), &because, mark);
    }

    fn cycle(&mut self) {
        let picture = self.case.picture(true);
        let cycle = picture.cycle();
        let worst = cycle.iter().filter(|(_, _, why)| !why.is_observed()).min_by_key(|edge| edge.2);
        let name = worst.map_or("wrong-step-order", |(a, _, why)| order::anomaly(*why, a.event));
        let edges =
            cycle.iter().map(|(a, b, why)| format!("{} before {} ({why})", a.words, b.words));
        let edges = edges.collect::<Vec<_>>().join(", ");
        let because = format!(": its events cannot be put in any legal order: {edges}");
        self.report(name, &because, Mark::Cycle);
    }
}
