//! [`Attributes`]: applies a table to spans and activities, whose sagas are not known when they are read.

use danso_import::history::words::plain;
use danso_vocab::Value;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::effects::attempt::{Attempt, Uncertainty};
use crate::effects::clock::Interval;
use crate::effects::log::{self, Claim, Defect, Effect, Log, Movement, Place, Row, SagaIdx};
use crate::judge::verdict::{Remarks, Sagas};
use crate::table::condition::meets;
use crate::table::{Action, Field, Reported, SagaTable, StepKind, scalar};

/// The namespaces of attributes that instrumentation libraries set.
const STANDARD: [&str; 24] = [
    "client",
    "code",
    "db",
    "error",
    "exception",
    "grpc",
    "host",
    "http",
    "internal",
    "messaging",
    "net",
    "network",
    "otel",
    "peer",
    "process",
    "rpc",
    "sampler",
    "server",
    "service",
    "span",
    "telemetry",
    "thread",
    "url",
    "user_agent",
];

/// The outcomes of sagas.
pub(super) type Reports = Vec<(SagaIdx, Reported, Claim)>;

/// An effect without its saga, its time and its result.
#[derive(Clone)]
pub(super) struct Draft {
    effect: Effect,
    id: Option<Box<str>>,
    /// The attributes of the application, which may say that it failed.
    pub(super) others: Vec<(String, Value)>,
}

impl Draft {
    pub(super) fn action(&self) -> Action {
        self.effect.action
    }

    /// Adds a reason why its outcome is unknown, if it failed.
    pub(super) fn doubt(&mut self, why: Uncertainty) {
        self.effect.uncertainty = why.max(self.effect.uncertainty);
    }

    /// As [`Effect::set_failure`].
    pub(super) fn set_failure(&mut self, field: &str, value: &str) {
        self.effect.set_failure(Field::new(field), value.to_owned());
    }

    /// Its action and its item.
    pub(super) fn subject(&self) -> (Action, Option<&str>) {
        (self.effect.action, self.effect.item.as_deref())
    }

    /// The amount of a batch is not that of one saga.
    pub(super) fn without_amounts(&self) -> Draft {
        let mut draft = self.clone();
        draft.effect.moves.fill(Movement::default());
        draft
    }
}

pub(super) struct Attributes {
    /// The table, with the fields as names of attributes.
    pub(super) table: SagaTable,
    /// The fields that the user named, and their attributes.
    declared: Vec<(Field, String)>,
    /// The names of steps, compensations and outcomes.
    names: Vec<String>,
}

impl Attributes {
    pub(super) fn new(table: &SagaTable) -> Attributes {
        let (mut table, mut declared) = (table.clone(), Vec::new());
        let mut convert = |field: &mut Field| {
            let given = std::mem::replace(field, field.as_attribute());
            declared.extend(given.is_declared().then(|| (given, field.name())));
        };
        let effect = &mut table.effect;
        effect.condition_fields_mut().for_each(&mut convert);
        let fields = [&mut effect.saga, &mut effect.step, &mut effect.outcome].into_iter();
        let amounts = table.conserved.iter_mut().flat_map(|it| [&mut it.amount, &mut it.object]);
        fields
            .chain(&mut effect.id)
            .chain(&mut effect.ignore)
            .chain(amounts.flatten())
            .chain(table.steps.iter_mut().filter_map(|step| step.item.as_mut()))
            .for_each(convert);
        let steps = table.steps.iter().flat_map(|step| step.undo.iter().chain([&step.name]));
        let names = steps.chain(table.outcomes.keys()).cloned().collect();
        Attributes { table, declared, names }
    }

    /// Adds the fields that the table finds elsewhere in the record of a span, as `/traceId`.
    pub(super) fn complete(&self, attributes: &mut Value, record: &Value) {
        let Value::Map(attributes) = attributes else { return };
        for (field, name) in &self.declared {
            if let Some(value) = field.get(record).filter(|it| scalar(it).is_some()) {
                attributes.entry(name.clone()).or_insert_with(|| value.clone());
            }
        }
    }

    /// A name in the letter case of the table.
    pub(super) fn declared_name<'a>(&'a self, name: &'a str) -> &'a str {
        let same =
            self.names.iter().map(String::as_str).filter(|known| known.eq_ignore_ascii_case(name));
        same.min_by_key(|known| *known != name).unwrap_or(name)
    }

    /// Whether a name is an outcome in another letter case.
    pub(super) fn is_misspelled(&self, name: &str) -> bool {
        self.table.outcomes.keys().any(|known| known.eq_ignore_ascii_case(name))
    }

    pub(super) fn resembles_outcome(&self, word: &str) -> bool {
        let letters = plain(word);
        self.table.outcomes.keys().any(|known| log::is_near(&letters, known))
    }

    /// Whether `effect.done` names this attribute.
    pub(super) fn decides_by(&self, name: &str) -> bool {
        self.table.effect.done.iter().any(|(field, _)| field.name().ends_with(name))
    }

    /// What the conditions of the table say, unless they are about other attributes.
    pub(super) fn declared(&self, row: &Value) -> Option<Attempt> {
        let fields = &self.table.effect;
        let applies = fields.done.iter().any(|(field, _)| field.get(row).is_some())
            || [&fields.done, &fields.refused, &fields.compensated].iter().any(|it| meets(row, it));
        applies.then(|| Attempt::from_row(fields, row))
    }

    pub(super) fn draft(&self, row: &Value, action: Action, place: Place) -> Draft {
        let is_standard = |name: &str| {
            name.starts_with("temporal")
                || name.split('.').next().is_some_and(|it| STANDARD.contains(&it))
        };
        let is_used = |value| {
            self.table.value_fields().filter_map(|it| it.get(row)).any(|it| std::ptr::eq(it, value))
        };
        let others = row
            .map()
            .into_iter()
            .flatten()
            .filter(|(name, value)| !is_standard(name) && !is_used(*value));
        Draft {
            effect: log::effect(&self.table, row, SagaIdx::default(), action, None, place),
            id: log::effect_id(&self.table, row),
            others: others.map(|(name, value)| (name.clone(), value.clone())).collect(),
        }
    }

    pub(super) fn add(
        &self,
        draft: Draft,
        saga: SagaIdx,
        attempt: Attempt,
        time: Option<Interval>,
        log: &mut Log,
    ) {
        let (Draft { effect, id, others }, reading) = (draft, &mut log.reading);
        reading.has_times |= time.is_some();
        reading.has_ids |= id.is_some();
        if attempt == Attempt::Done {
            let row = Value::Map(others.into_iter().collect());
            reading.survey.add(&self.table, &row, reading.rows.len() as u32, false);
            reading.rows.push(Row {
                saga,
                action: effect.action,
                place: effect.place,
                is_done: true,
            });
        }
        log.add(Effect { saga, attempt, time, ..effect }, id);
    }

    /// Takes the sagas whose workflows failed as aborted, unless they have all steps or may have passed
    /// a pivot: such a workflow may have failed after its saga.
    pub(super) fn abort(
        &self,
        failed: &[SagaIdx],
        reports: &mut Reports,
        log: &Log,
        remarks: &mut Remarks,
    ) {
        let mut steps: FxHashMap<SagaIdx, (u32, u32)> =
            failed.iter().map(|it| (*it, (0, 0))).collect();
        let mut compensated = FxHashSet::default();
        for effect in log.effects.iter().filter(|it| it.attempt != Attempt::Refused) {
            match steps.get_mut(&effect.saga) {
                Some(_) if effect.action.is_undo => _ = compensated.insert(effect.saga),
                Some((done, possible)) => {
                    *possible |= effect.action.mask();
                    *done |= if effect.is_proven() { effect.action.mask() } else { 0 };
                }
                None => {}
            }
        }
        let required = self.table.mask(|step| !step.optional);
        let irreversible = self.table.mask(|step| step.kind != StepKind::Compensatable);
        let (mut complete, mut ends) = (Sagas::default(), Vec::new());
        for (saga, meaning, claim) in reports.iter_mut().filter(|it| it.1 == Reported::Ended) {
            let Some((done, possible)) = steps.get(saga) else { continue };
            if required & !done == 0 && !compensated.contains(saga) {
                complete.add(&log.sagas[*saga].id);
            } else if required & !done != 0 && possible & irreversible == 0 {
                *meaning = Reported::Aborted;
                // Unlike an end, an abort does not show that no compensation follows.
                ends.extend(
                    (!log.sagas[*saga].is_whole).then(|| (*saga, Reported::Ended, claim.clone())),
                );
            }
        }
        reports.extend(ends);
        if complete.count > 0 {
            remarks.note(format!("the workflow of {complete} failed after all steps were done"));
        }
    }

    /// The meaning of an outcome. One that the table does not define is questioned.
    pub(super) fn report(
        &self,
        saga: SagaIdx,
        claim: Claim,
        log: &mut Log,
    ) -> Option<(SagaIdx, Reported, Claim)> {
        let meaning = self.table.outcomes.get(&*claim.word);
        if meaning.is_none()
            && (log.reading.defects.len() < log::MAX_DEFECTS || self.resembles_outcome(&claim.word))
        {
            let defect = Defect::Outcome(claim.word.to_string());
            log.reading.defect(defect, &log.sagas[saga].id, &claim.word, claim.place);
        }
        Some((saga, *meaning?, claim))
    }
}
