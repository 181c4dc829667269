//! The verdict on each saga, for every kind of evidence.
//!
//! A failed attempt may have taken effect, at its timestamp or later. A *reading* of a saga decides
//! that for each of them. The saga is valid if it is legal without any, invalid if every reading is
//! illegal, and undecided otherwise. An effect that no rule demands never makes a reading legal, so
//! two suffice: the least that completes the saga, and the least that compensates it.

pub(crate) mod balance;
mod bit_graph;
pub(crate) mod case;
pub(crate) mod items;
pub(crate) mod order;
pub(crate) mod precedence;
pub(crate) mod quantities;
mod rules;
pub(crate) mod tally;
mod unmatched;
pub(crate) mod verdict;
pub(crate) mod violation;

use danso_vocab::{Finding, Limits};
use index_vec::Idx;
use rustc_hash::FxHashSet;

use self::case::{Case, Coverage, Due, Gap, Proof};
use self::items::Items;
use self::quantities::Audit;
use self::rules::{Misnamed, Ruling};
use self::verdict::Totals;
use self::violation::{Mark, Violation};
use crate::effects::clock::length;
use crate::effects::log::{Attempt, Uncertainty};
use crate::table::{Action, Export, SagaOutcome, SagaTable, members};

/// Sagas judged between two checks of the stop flag.
pub(crate) const POLL_INTERVAL: usize = 4_096;

pub(crate) fn decide(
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
    let (rounding, items) = (log.clock.suspected_resolution(), Items::new(table, log));
    if let Some(note) = items.note(table, log) {
        totals.remarks.doubts.push(format!(
            "{note}: either every saga has a wrong item, or these steps need different fields in \
             `item`"
        ));
    }
    let sagas = Judge { evidence, misnamed: &misnamed, rounding, items };
    for saga in log.sagas.indices() {
        if Idx::index(saga) % POLL_INTERVAL == 0 && limits.stop.is_tripped() {
            let (done, all) = (saga.raw(), log.sagas.len());
            return Finding::unknown(name, format!("stopped after {done} of {all} sagas"));
        }
        let case = &Case::new(table, log, saga, effects.of(saga));
        if case.saga.is_unnamed && table.shared_data {
            possibly_foreign(case, &sagas, log.unjudged.contains_key(&saga), &mut totals);
        } else if evidence.has_starts()
            && case.saga.start.is_none()
            && !case.saga.is_unnamed
            && (table.shared_data || !log.unjudged.contains_key(&saga))
        {
            foreign(case, evidence, &mut totals);
        } else if let Some(why) = log.unjudged.get(&saga) {
            totals.undecided.entry(why.to_string()).or_default().add(&case.saga.id);
        } else {
            let ruling = sagas.judge(case, &mut totals);
            count(case, ruling, &mut totals);
            quantities::note_missing(case, &mut totals.remarks);
        }
        audit.add(case);
    }
    match log.unjudged.values().min().filter(|_| !table.state_services().is_empty()) {
        None => audit.states(evidence, &mut totals),
        Some(why) if totals.undecided.contains_key(&**why) => {}
        Some(why) => totals.remarks.doubts.push(format!("the states were not checked: {why}")),
    }
    totals.finding(name, table, log)
}

/// What the sagas of a run or of files are judged with.
struct Judge<'a> {
    evidence: &'a dyn Coverage,
    misnamed: &'a Misnamed,
    /// The resolution that timestamps may have.
    rounding: Option<i128>,
    items: Items,
}

impl Judge<'_> {
    /// Judges all projections of one saga, and adds its anomalies to the totals.
    fn judge(&self, saga: &Case<'_>, totals: &mut Totals) -> Ruling {
        let (evidence, misnamed) = (self.evidence, self.misnamed);
        let (mut whole, mut reported) = (Ruling::default(), FxHashSet::default());
        let mut ends = [false; 2];
        self.items.for_each(saga, |case| {
            let (weaker, doubt) =
                with_doubtful_order(case, evidence, misnamed, self.rounding).unzip();
            let case = weaker.as_ref().unwrap_or(case);
            let mut ruling = try_readings(case, evidence, misnamed, Vec::new());
            if let Some(doubt) = doubt {
                ruling.lacks(doubt);
            }
            question_attempts(case, evidence, &mut ruling);
            for mut violation in ruling.violations.drain(..) {
                violation.because += &case.item_words(&self.items, &violation.mark);
                if reported.insert(violation.because.clone()) {
                    totals.tally.add(violation.name, || case.anomaly(evidence, violation));
                }
            }
            if !case.is_complete() {
                ends[0] |= case.mandatory() != 0;
            } else {
                ends[1] |= case.pivots() != 0 || !case.gaps(Some(SagaOutcome::Aborted)).is_empty();
            }
            ruling.unproven = case.unproven();
            whole.merge(ruling);
        });
        if ends == [true; 2] && reported.is_empty() && !whole.is_unfinished {
            let why = "it has no outcome, and is complete for only some of its items";
            whole.lacks(Proof::No(why.to_owned()));
        }
        if !ends[0] {
            quantities::compare_sums(saga, evidence, &mut whole);
        }
        totals.unmatched += unmatched::judge(saga, evidence, &mut whole);
        record(saga, evidence, whole, totals)
    }
}

/// Keeps a saga from being valid if a span may be cut, or if a step that timed out may be in force.
fn question_attempts(case: &Case<'_>, evidence: &dyn Coverage, ruling: &mut Ruling) {
    let table = case.table;
    if let Some(cut) = case.all().find(|it| it.is_uncertain(Uncertainty::Cut)) {
        ruling.violations.retain(|it| attempted(case, it).is_none());
        ruling.doubt = None;
        ruling.lacks(match table.export {
            Some(Export::Window) => Proof::Cut,
            _ => Proof::No(format!(
                "the export may lack the inner span with the result of {}; if it has every span, \
                 set export = \"complete\"",
                table.name(cut.action)
            )),
        });
    } else if !ruling.is_unfinished
        && ruling.violations.is_empty()
        && let Some(step) = case.uncompensated_timeout()
    {
        let action = Action::undo(step.action.step());
        let due = if case.claim().is_some() { Due::WithOutcome } else { Due::AfterRecovery };
        let (name, undo) = (table.name(step.action), table.name(action));
        ruling.lacks(match evidence.proves(case, Gap { anomaly: "missing-compensation", action, due }) {
            proof @ (Proof::Cut | Proof::TooEarly) => proof,
            Proof::Yes | Proof::No(_) => Proof::No(format!(
                "{name} timed out and may have taken effect, but was not compensated by {undo}; \
                 compensate steps that time out, or check the rows of the service itself"
            )),
        });
    }
}

/// The saga without the order that repeated rows or the resolution `rounding` may explain, if that
/// removes a violation; and why that violation is not proven.
fn with_doubtful_order<'a>(
    case: &Case<'a>,
    evidence: &dyn Coverage,
    misnamed: &Misnamed,
    rounding: Option<i128>,
) -> Option<(Case<'a>, Proof)> {
    let (steps, repeated) = evidence.may_repeat(case).unzip();
    if steps.is_none() && rounding.is_none() {
        return None;
    }
    let violations =
        |case: &Case<'_>| rules::apply(case, evidence, misnamed, Vec::new()).violations.len();
    let all = Some(violations(case)).filter(|count| *count > 0)?;
    let mut weaker = case.clone();
    weaker.may_be_rounded = true;
    let rounded = rounding.filter(|_| violations(&weaker) < all).map(|resolution| {
        Proof::No(format!(
            "its timestamps are in the wrong order, but those of some step are all multiples of {}; \
             if they are rounded, add that to max-skew",
            length(resolution)
        ))
    });
    weaker.may_repeat = steps.unwrap_or(0);
    let doubt = rounded.or(repeated.filter(|_| violations(&weaker) < all))?;
    Some((weaker, doubt))
}

/// Judges one saga without items, and adds its anomalies to the totals. `known` has the violations that only this
/// kind of evidence can show.
pub(crate) fn judge(
    case: &Case<'_>,
    evidence: &dyn Coverage,
    misnamed: &Misnamed,
    known: Vec<Violation>,
    totals: &mut Totals,
) -> Ruling {
    let mut ruling = try_readings(case, evidence, misnamed, known);
    quantities::compare_sums(case, evidence, &mut ruling);
    record(case, evidence, ruling, totals)
}

/// The violations that remain, whichever failed attempts took effect.
fn try_readings(
    case: &Case<'_>,
    evidence: &dyn Coverage,
    misnamed: &Misnamed,
    known: Vec<Violation>,
) -> Ruling {
    let mut ruling = rules::apply(case, evidence, misnamed, known);
    let failed = case.all().find(|effect| effect.attempt == Attempt::Failed);
    if let Some(failed) = failed.filter(|_| !ruling.violations.is_empty()) {
        let is_certain = |it: &Violation| attempted(case, it).is_none();
        if [false, true]
            .into_iter()
            .any(|aborts| has_legal_reading(case, evidence, misnamed, aborts))
        {
            let required = ruling.violations.drain(..).find_map(|it| attempted(case, &it));
            let action = required.unwrap_or(failed.action);
            let (name, advice) =
                (case.table.name(action), case.log.refusal_advice(case.table, action));
            ruling.is_unfinished = true;
            ruling.doubt = Some(match required {
                Some(_) => {
                    format!(
                        "{name} is required, but has only failed attempts, which prove no effect{advice}"
                    )
                }
                None => format!(
                    "it is legal only if a failed attempt took effect, such as {name}{advice}"
                ),
            });
        } else if ruling.violations.iter().any(is_certain) {
            ruling.violations.retain(is_certain);
        }
    }
    quantities::compare_compensations(case, &mut ruling);
    ruling
}

/// Moves the violations of a saga to the totals.
fn record(
    case: &Case<'_>,
    evidence: &dyn Coverage,
    mut ruling: Ruling,
    totals: &mut Totals,
) -> Ruling {
    for violation in ruling.violations.drain(..) {
        totals.tally.add(violation.name, || case.anomaly(evidence, violation));
    }
    for step in members(case.compensated()) {
        case.for_each_item(step, |it| {
            totals.compensations += u64::from(it.compensated() >> step & 1)
        });
    }
    for side in 0..2 {
        totals.orders.unknown[side] += u64::from(ruling.unordered[side]);
        totals.orders.is_checked[side] |= ruling.ordered[side] && !ruling.unordered[side];
    }
    ruling
}

/// The effect that is missing in this violation, if a failed attempt may have had it.
fn attempted(case: &Case<'_>, violation: &Violation) -> Option<Action> {
    let Mark::Missing(gap) = violation.mark else { return None };
    case.was_attempted(gap.action).then_some(gap.action)
}

/// Whether the saga is legal if the failed attempts that it needs took effect. With `aborts`, all
/// failed compensations did.
fn has_legal_reading(
    case: &Case<'_>,
    evidence: &dyn Coverage,
    misnamed: &Misnamed,
    aborts: bool,
) -> bool {
    let mut reading = case.reading();
    for effect in case.all().filter(|effect| aborts && effect.action.is_undo) {
        reading.assume(effect.action);
    }
    loop {
        let violations = rules::apply(&reading, evidence, misnamed, Vec::new()).violations;
        match violations.iter().find_map(|it| attempted(case, it)) {
            Some(action) => reading.assume(action),
            None => return violations.is_empty(),
        }
    }
}

/// Counts a saga of this run or of another user of the system. It proves nothing either way.
fn possibly_foreign(case: &Case<'_>, sagas: &Judge<'_>, is_doubtful: bool, totals: &mut Totals) {
    let mut own = Totals::default();
    let ruling = sagas.judge(case, &mut own);
    if is_doubtful || ruling.doubt.is_some() || own.tally.counts().next().is_some() {
        let why = "its effects may be wrong or incomplete, and it may belong to a `start` that \
                   returned no id or to another user of the system";
        totals.undecided.entry(why.to_owned()).or_default().add(&case.saga.id);
    } else {
        totals.foreign.add(&case.saga.id);
    }
}

fn foreign(case: &Case<'_>, evidence: &dyn Coverage, totals: &mut Totals) {
    if case.table.shared_data || case.applied == 0 {
        totals.foreign.add(&case.saga.id);
    } else {
        let because = format!(" has effects, but no client started it: {}", case.progress());
        let violation = Violation::new(case, "orphan-step", &because, Mark::None);
        totals.tally.add(violation.name, || case.anomaly(evidence, violation));
    }
}

/// Counts a saga of a run or of files.
fn count(case: &Case<'_>, ruling: Ruling, totals: &mut Totals) {
    let id = &case.saga.id;
    totals.null_compensations += u64::from((case.compensations & !case.applied).count_ones());
    match ruling.doubt {
        Some(why) => totals.undecided.entry(why).or_default().add(id),
        None if ruling.is_cut => return totals.cut.add(id),
        None if ruling.is_open => totals.open.add(id),
        None => {}
    }
    match case.claim() {
        Some((SagaOutcome::Committed, _)) => totals.committed += 1,
        // A `start` that failed without an effect has tested nothing.
        Some((_, claim)) => {
            totals.aborted += u64::from(!claim.word.is_empty() || case.applied != 0)
        }
        None if ruling.is_unfinished => {}
        None if case.effects.is_empty() => totals.without_effect.add(id),
        None => {
            totals.without_outcome.add(id);
            *if case.is_complete() { &mut totals.committed } else { &mut totals.aborted } += 1;
        }
    }
    if !ruling.is_unfinished {
        let [steps, compensations] = ruling.unproven;
        for action in
            members(steps).map(Action::forward).chain(members(compensations).map(Action::undo))
        {
            totals.unproven.entry(action).or_default().add(id);
        }
    }
}
