//! The verdict on each saga.

use danso_checkers_common::brief::brief;
use danso_vocab::{Finding, Limits};
use index_vec::Idx;

use super::case::{Case, Coverage, Due, Gap, Proof};
use super::clock::length;
use super::explain::Mark;
use super::log::{Claim, Effect};
use super::quantities::Audit;
use super::verdict::Totals;
use crate::saga::precedence::Edge;
use crate::saga::table::{Action, SagaOutcome, SagaTable, members};

/// Sagas judged between two checks of the stop flag.
const POLL_INTERVAL: usize = 4_096;

pub(super) fn decide(
    name: &'static str,
    table: &SagaTable,
    evidence: &dyn Coverage,
    limits: &Limits,
) -> Finding {
    let log = evidence.log();
    let effects = log.by_saga();
    let misnamed = |i| [Action::forward(i), Action::undo(i)].map(|it| log.misnamed(table, it));
    let misnamed: Vec<_> = (0..table.steps.len()).map(misnamed).collect();
    let mut totals = Totals { remarks: evidence.remarks(), ..Totals::default() };
    let mut audit = Audit::new(table);
    for saga in log.sagas.indices() {
        if Idx::index(saga) % POLL_INTERVAL == 0 && limits.stop.is_tripped() {
            let (done, all) = (saga.raw(), log.sagas.len());
            return Finding::unknown(name, format!("stopped after {done} of {all} sagas"));
        }
        let case = &Case::new(table, log, saga, effects.of(saga));
        let is_foreign = evidence.has_starts() && case.saga.start.is_none();
        let mut judge = Judge { case, evidence, misnamed: &misnamed, totals: &mut totals };
        match is_foreign {
            true => judge.foreign(),
            false => judge.saga(),
        }
        audit.saga(case, evidence, is_foreign, &mut totals);
    }
    audit.states(evidence, &mut totals);
    totals.finding(name, table, log)
}

struct Judge<'a> {
    case: &'a Case<'a>,
    evidence: &'a dyn Coverage,
    /// For each step and its compensation, why the table may be the reason that it has no rows.
    misnamed: &'a [[Option<String>; 2]],
    totals: &'a mut Totals,
}

impl Judge<'_> {
    /// `because` continues the sentence "saga s1".
    fn report(&mut self, name: &'static str, because: &str, mark: &Mark<'_>) {
        let (case, evidence) = (self.case, self.evidence);
        let because = || format!("saga {}{because}", brief(&case.saga.id));
        self.totals.tally.add(name, || case.anomaly(evidence, because(), mark));
    }

    /// `ended as booked (#12)`
    fn ended(&self, claim: &Claim) -> String {
        let place = self.evidence.show(claim.place);
        match &*claim.word {
            "" => format!("failed to start ({place})"),
            word => format!("ended as {} ({place})", brief(word)),
        }
    }

    fn foreign(&mut self) {
        let case = self.case;
        if case.table.shared_data || case.applied == 0 {
            self.totals.foreign.add(&case.saga.id);
        } else {
            let because = format!(" has effects, but no client started it: {}", case.progress());
            self.report("orphan-step", &because, &Mark::None);
        }
    }

    fn saga(&mut self) {
        let (case, id) = (self.case, &self.case.saga.id);
        self.totals.compensations += u64::from(case.compensated().count_ones());
        self.totals.null_compensations +=
            u64::from((case.compensations & !case.applied).count_ones());
        self.repeated();
        self.forbidden();
        self.order();
        let claim = case.claim();
        let mut is_finished = true;
        let mut is_open = false;
        let mut doubt = None;
        let mut weigh = |proof: Proof| {
            is_finished = false;
            match proof {
                Proof::Yes => return true,
                Proof::TooEarly => is_open = true,
                Proof::No(why) => doubt = doubt.take().or(Some(why)),
            }
            false
        };
        let mut is_reported = false;
        for gap in case.gaps(claim.map(|(outcome, _)| outcome)) {
            if weigh(self.proof(gap)) {
                is_reported = true;
                self.missing(gap);
            }
        }
        if let Some(open) = case.saga.open.as_deref().filter(|_| claim.is_none() && !is_reported)
            && weigh(self.evidence.proves_stuck(case, open))
        {
            is_reported = true;
            let (place, deadline) = (self.evidence.show(open.place), self.evidence.deadline());
            let because = format!(
                " was still {} ({place}) {deadline}: {}",
                brief(&open.word),
                case.progress()
            );
            self.report("incomplete-saga", &because, &Mark::None);
        }
        let totals = &mut *self.totals;
        match doubt {
            _ if is_reported => {}
            Some(why) => totals.undecided.entry(why).or_default().add(id),
            None if is_open => totals.open.add(id),
            None => {}
        }
        match claim {
            Some((SagaOutcome::Committed, _)) => totals.committed += 1,
            // A `start` that failed without an effect has tested nothing.
            Some((_, claim)) => {
                totals.aborted += u64::from(!claim.word.is_empty() || case.applied != 0)
            }
            None if !is_finished => {}
            None if case.effects.is_empty() => totals.without_effect.add(id),
            None => {
                totals.without_outcome.add(id);
                *if case.is_complete() { &mut totals.committed } else { &mut totals.aborted } += 1;
            }
        }
        if is_finished && !case.is_complete() && case.unproven() != 0 {
            totals.unproven.add(id);
        }
    }

    fn proof(&self, gap: Gap) -> Proof {
        let name = self.case.table.name(gap.action);
        match self.evidence.proves(self.case, gap) {
            // A saga cannot end while its steps fail, whether or not they take effect.
            Proof::Yes
                if self.case.was_attempted(gap.action) && gap.anomaly != "incomplete-saga" =>
            {
                Proof::No(format!(
                    "{name} is required, but has only failed attempts, which prove no effect"
                ))
            }
            Proof::Yes => {
                let misnamed = &self.misnamed[gap.action.step()][usize::from(gap.action.is_undo)];
                misnamed.clone().map_or(Proof::Yes, Proof::No)
            }
            proof => proof,
        }
    }

    fn missing(&mut self, gap: Gap) {
        let (case, table) = (self.case, self.case.table);
        let (step, name) = (&table.steps[gap.action.step()].name, table.name(gap.action));
        let ended = case.claim().map(|(_, claim)| self.ended(claim));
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
                self.evidence.deadline()
            ),
            (false, Due::Before(other), _) => {
                format!(": {} was applied without {step}, which it needs", table.name(other))
            }
            (false, _, Some(ended)) => format!(" {ended}, but its {step} was never applied"),
            (false, _, None) => format!(
                " was neither completed nor compensated {}: {}",
                self.evidence.deadline(),
                case.progress()
            ),
        };
        self.report(gap.anomaly, &because, &Mark::Missing(gap));
    }

    fn repeated(&mut self) {
        let case = self.case;
        if case.effects.len() == case.firsts.len() {
            return;
        }
        for &first in &case.firsts {
            let action = first.action;
            if case.table.steps[action.step()].idempotent || case.applied & action.mask() == 0 {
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
            let because =
                format!(": {} took effect {times} ({one} and {other})", case.table.name(action));
            self.report("double-effect", &because, &Mark::Repeated(first, again));
        }
    }

    /// Reports outcomes and effects that contradict each other.
    fn forbidden(&mut self) {
        let (case, table) = (self.case, self.case.table);
        let [committed, aborted] = [&case.saga.committed, &case.saga.aborted].map(Option::as_deref);
        let pivot = members(case.pivots()).next().map(Action::forward);
        if let Some((one, other)) = committed.zip(aborted) {
            let because = format!(" {}, but also {}", self.ended(one), self.ended(other));
            self.report("split-decision", &because, &Mark::None);
        } else if let Some((claim, pivot)) = aborted.zip(pivot) {
            let because = format!(
                " {}, although its pivot {} was applied",
                self.ended(claim),
                table.name(pivot)
            );
            self.report("split-decision", &because, &Mark::Forbidden(pivot));
        }
        for undo in members(case.compensated()).map(Action::undo) {
            let what = match (committed, pivot) {
                (Some(claim), _) => self.ended(claim),
                (None, Some(pivot)) => format!("passed its pivot {}", table.name(pivot)),
                (None, None) => return,
            };
            let step = &table.steps[undo.step()].name;
            let because =
                format!(" {what}, but its {step} was compensated by {}", table.name(undo));
            self.report("compensated-after-commit", &because, &Mark::Forbidden(undo));
        }
    }

    fn order(&mut self) {
        let (case, order) = (self.case, self.case.order());
        for (count, is_unknown) in self.totals.unordered.iter_mut().zip(order.unknown) {
            *count += u64::from(is_unknown);
        }
        for reversal in &order.reversals {
            let [a, b] = [reversal.first, reversal.second].map(|it| case.table.name(it.action));
            let times =
                reversal.first.time.zip(reversal.second.time).filter(|_| case.log.clock.has_unit());
            let by =
                times.map(|(a, b)| format!("{} ", length(a.start - b.start))).unwrap_or_default();
            let (name, rule) = match reversal.rule {
                Edge::ProgramOrder => ("wrong-step-order", "which it needs"),
                Edge::ReverseOrder => {
                    ("wrong-compensation-order", "but compensations run in reverse order")
                }
                _ => ("orphan-step", "so that step arrived after the compensation"),
            };
            self.report(
                name,
                &format!(": {b} came {by}before {a}, {rule}"),
                &Mark::Reversed(reversal),
            );
        }
    }
}
