//! Conservation: compares the amounts that services report with the initial amounts, with the
//! effects in their journals, and with the clients' orders.
//!
//! For every state that a client read: free and held amounts add up to the initial amount, and no
//! free amount is negative; the held amount equals the sum of the first journal entries, if the
//! state says how many of them it includes (`journal`). For every effect: it moved what its order
//! specified. For each service's last state: the held amount is the sum over committed sagas,
//! within the bounds left by sagas that may have been in progress when it was read (interval
//! arithmetic).
//!
//! A difference that a missing field can explain is not an anomaly; the verdict names that field.

use danso_checkers_common::index::Row;
use danso_checkers_common::numbering::stored;
use danso_checkers_common::rows::Rows;
use danso_vocab::{Anomaly, History, OpId, Value};
use index_vec::{IndexVec, index_vec};

use super::amounts::Amounts;
use super::definition::{AmountFields, Definition, SagaStep};
use super::evidence::{
    EffectIdx, EffectKind, Evidence, Journal, NO_AMOUNT, ObjectIdx, Record, RecordIdx, SagaIdx,
    State,
};
use super::tally::AnomalyTally;
use super::unchecked::Unchecked;

const NAME: &str = "conservation-violated";

/// Checks all states and effects. O(n + s·o) for n effects and s states of o objects.
pub(super) fn check(
    history: &History,
    definition: &Definition,
    evidence: &Evidence<'_>,
    records: &Rows<RecordIdx, SagaIdx>,
    tally: &mut AnomalyTally,
    unchecked: &mut Unchecked,
) {
    for (number, step) in definition.steps.iter().enumerate() {
        let Some(ledger) = &step.ledger else { continue };
        let mut audit = Audit { history, evidence, number, step, ledger, tally, unchecked };
        let ours = evidence.states.iter().filter(|s| s.service == step.service);
        let mut states: Vec<&State<'_>> = ours.collect();
        states.iter().for_each(|state| audit.check_sum(state));
        if let Some(journal) = evidence.journals.iter().find(|j| j.service == step.service) {
            audit.check_against_journal(journal, &mut states);
            audit.check_against_orders(journal);
        }
        match states.iter().max_by_key(|s| s.row.op(history).inv_rank()) {
            Some(last) => audit.check_totals(records, last),
            None => unchecked.state(&step.service),
        }
    }
}

fn anomaly(because: String, key: &str, ops: Vec<OpId>, explain: Vec<String>) -> Anomaly {
    let key = (!key.is_empty()).then(|| Value::from(key));
    Anomaly { name: NAME.into(), key, ops, because, explain, figure: None }
}

/// ` of widget-1`, or nothing for a step without objects.
fn of(object: &str) -> String {
    if object.is_empty() { String::new() } else { format!(" of {object}") }
}

/// The checks of one step.
struct Audit<'a, 'h> {
    history: &'a History,
    evidence: &'a Evidence<'h>,
    number: usize,
    step: &'a SagaStep,
    ledger: &'a AmountFields,
    tally: &'a mut AnomalyTally,
    unchecked: &'a mut Unchecked,
}

impl<'a> Audit<'a, '_> {
    fn amounts(&self, state: &State<'a>) -> Amounts<'a> {
        Amounts { state: state.value, ledger: self.ledger }
    }

    fn id(&self, row: Row) -> OpId {
        row.op(self.history).id()
    }

    fn report(&mut self, state: &State<'_>, object: &str, because: String) {
        let ops = vec![self.id(state.row)];
        self.tally.add(NAME, || anomaly(because, object, ops, vec![state.value.to_string()]));
    }

    fn state_lacks(&mut self, field: &str) {
        self.unchecked.field(&format!("the state of {}", self.step.service), field);
    }

    /// The amount of these objects that a state reports as held, if it is certainly outside the range.
    fn held_outside(
        &mut self,
        state: &State<'a>,
        objects: &[&str],
        (min, max): (i128, i128),
    ) -> Option<i128> {
        let held = self.amounts(state).held(objects);
        if !held.may_be(min, max) {
            return Some(held.known);
        }
        if !(min..=max).contains(&held.known) || held.missing.len() == self.ledger.held.len() {
            held.missing.iter().for_each(|(field, _)| self.state_lacks(field));
        }
        None
    }

    fn check_sum(&mut self, state: &State<'a>) {
        let Some([initial, free]) = &self.ledger.free else { return };
        let (amounts, service, id) = (self.amounts(state), &self.step.service, self.id(state.row));
        for field in [initial, free].into_iter().filter(|field| amounts.get(field, "").is_none()) {
            self.state_lacks(field);
        }
        for object in amounts.objects() {
            let of = of(object);
            let Some(has) = amounts.get(free, object) else {
                self.state_lacks(free);
                continue;
            };
            let had = amounts.get(initial, object);
            let outside = match had {
                Some(had) => self.held_outside(state, &[object], (had - has, had - has)),
                None => {
                    self.state_lacks(initial);
                    None
                }
            };
            if let Some((had, gone)) = had.zip(outside) {
                let because = format!(
                    "{service} had {had}{of} in the beginning, but {id} read {has} free and {gone} \
                     held, which is {}",
                    has + gone
                );
                self.report(state, object, because);
            } else if has < 0 {
                let because =
                    format!("{service} gave away more{of} than it had: {id} read {has} free");
                self.report(state, object, because);
            }
        }
    }

    /// Whether an effect of this step changes amounts, and in which direction.
    fn sign(&self, at: EffectIdx) -> Option<i128> {
        let effects = &self.evidence.effects;
        match effects.act[at] {
            _ if usize::from(effects.step[at]) != self.number => None,
            EffectKind::Apply => Some(1),
            EffectKind::Compensate => Some(-1),
            EffectKind::Null | EffectKind::Idle => None,
        }
    }

    /// Checks that each state matches its journal: folds the journal once for all states.
    fn check_against_journal(&mut self, journal: &Journal, states: &mut [&State<'a>]) {
        let includes = |s: &State<'_>| usize::try_from(s.value.get("journal")?.int()?).ok();
        states.sort_by_key(|state| includes(state));
        let Evidence { effects, objects, .. } = self.evidence;
        let mut net: IndexVec<ObjectIdx, i128> = index_vec![0; objects.len()];
        let mut done = 0;
        for state in states.iter() {
            // It may include entries that no client read.
            let Some(count) = includes(state).filter(|count| *count <= journal.len()) else {
                continue;
            };
            for at in journal.effects_in(std::mem::replace(&mut done, count)..count) {
                let Some(sign) = self.sign(at) else { continue };
                let object = effects.object[at].get().filter(|_| effects.measure[at] != NO_AMOUNT);
                // Otherwise the sums are unknown from here on.
                let Some(object) = object else { return };
                net[object] += sign * i128::from(effects.measure[at]);
            }
            let mut seen = self.amounts(state).objects();
            seen.extend(net.iter().zip(objects).filter(|(n, _)| **n != 0).map(|(_, o)| *o));
            for object in seen {
                let did = self.evidence.find_object(object).map_or(0, |id| net[id]);
                let Some(reported) = self.held_outside(state, &[object], (did, did)) else {
                    continue;
                };
                let because = format!(
                    "{} holds {reported}{} as {} read, but the first {count} entries of its journal add \
                     up to {did}",
                    self.step.service,
                    of(object),
                    self.id(state.row)
                );
                self.report(state, object, because);
            }
        }
    }

    /// Checks that every effect moved the amount and the object that its order specified.
    fn check_against_orders(&mut self, journal: &Journal) {
        let (evidence, step, effects) = (self.evidence, self.step, &self.evidence.effects);
        let place = format!("the journal of {}", step.service);
        let (measure, object) = (self.ledger.measure.as_deref(), self.ledger.object.as_deref());
        for at in journal.effects() {
            let Some(sign) = self.sign(at) else { continue };
            let did = Some(effects.measure[at]).filter(|amount| *amount != NO_AMOUNT);
            let on = effects.object[at].get().map(|object| evidence.objects[object]);
            let lacks = [object.filter(|_| on.is_none()), measure.filter(|_| did.is_none())];
            lacks.into_iter().flatten().for_each(|field| self.unchecked.field(&place, field));
            let Some(row) = evidence.orders[effects.saga[at]].row.get() else { continue };
            let order = row.op(self.history);
            let ordered = |field: Option<&str>| stored(order.arg())?.get(field?);
            let wanted = ordered(measure).and_then(Value::int);
            let named = ordered(object).and_then(Value::str);
            let lacks = [object.filter(|_| named.is_none()), measure.filter(|_| wanted.is_none())];
            lacks.into_iter().flatten().for_each(|field| self.unchecked.field("orders", field));
            if did.zip(wanted).is_none_or(|(a, b)| a == b)
                && on.zip(named).is_none_or(|(a, b)| a == b)
            {
                continue;
            }
            let what = |amount: Option<i64>, object: Option<&str>| {
                let words =
                    amount.map(|it| it.to_string()).into_iter().chain(object.map(Into::into));
                words.collect::<Vec<String>>().join(" ")
            };
            let saga = evidence.sagas[effects.saga[at]];
            let because = format!(
                "{} of saga {saga} moved {} (position {} of {place}), but {} ordered {}",
                if sign > 0 { &step.name } else { &step.undo },
                what(did, on),
                journal.position(at),
                order.id(),
                what(wanted, named)
            );
            let ops = vec![order.id(), self.id(effects.row[at])];
            self.tally
                .add(NAME, || anomaly(because, saga, ops, vec![format!("ordered by {order}")]));
        }
    }

    /// Checks that the last state holds what committed sagas ordered.
    fn check_totals(&mut self, records: &Rows<RecordIdx, SagaIdx>, state: &State<'a>) {
        let (history, evidence) = (self.history, self.evidence);
        let op = state.row.op(history);
        let known = |row: Row| row.op(history).res_rank() < op.inv_rank();
        let (mut min, mut max, mut in_progress) = (0_i128, 0_i128, 0_u64);
        for (saga, order) in evidence.orders.iter_enumerated() {
            let records = records.of(saga);
            let Some(row) = order.row.get() else {
                if !records.is_empty() {
                    return; // the amount that this saga moves is unknown
                }
                continue;
            };
            let arg = stored(row.op(history).arg());
            let moves = match &self.ledger.measure {
                None => 1,
                Some(field) => match arg.and_then(|arg| arg.get(field)?.int()) {
                    Some(moves @ 0..) => i128::from(moves),
                    Some(_) => return,
                    None => return self.unchecked.field("orders", field),
                },
            };
            let ended = |what: Record| {
                let at = records.iter().find(|r| evidence.decisions.record[**r] == what);
                at.is_some_and(|at| known(evidence.decisions.row[*at]))
            };
            if (order.committed && known(row)) || ended(Record::Committed) {
                min += moves;
                max += moves;
            } else if !ended(Record::Aborted) && row.op(history).inv_rank() < op.res_rank() {
                max += moves;
                in_progress += 1;
            }
        }
        let objects: Vec<&str> = self.amounts(state).objects().into_iter().collect();
        let Some(holds) = self.held_outside(state, &objects, (min, max)) else { return };
        let because = format!(
            "{} holds {holds} in all as {} read, but sagas that had committed ordered {min}, and the \
             {in_progress} others that may have been in progress explain at most {} more",
            self.step.service,
            op.id(),
            max - min
        );
        self.report(state, "", because);
    }
}
