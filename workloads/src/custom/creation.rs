//! [`Creation`]: the operation whose results are the keys of the others, and the checker of these.
//!
//! The history has it without a key. It completes before any other operation on its object begins,
//! so the model begins with the new object and never receives it.

use std::collections::BTreeMap;

use danso_checkers::shrink::restrict;
use danso_vocab::{
    Anomaly, Checker, Event, Evidence, Finding, History, HistoryBuilder, IsolationLevels, Limits,
    Op, Value,
};

use super::earlier::part;
use super::values::ValueSpec;

const DUPLICATE: &str = "duplicate-id";
/// The number of anomalies that are reported.
const MAX_ANOMALIES: usize = 3;
/// The number of characters of a result or an error that are shown.
const MAX_CHARS: usize = 100;

/// The operation with `creates`.
#[derive(Clone, Debug)]
pub struct Creation {
    pub(super) op: String,
    /// The path of the key in its result.
    pub(super) path: Vec<String>,
    pub(super) value: ValueSpec,
    /// Whether the workload has closing operations.
    pub(super) has_closing: bool,
}

impl Creation {
    /// The name of its finding.
    pub const CHECKER: &str = "creation";

    /// The name of the operation.
    pub fn operation(&self) -> &str {
        &self.op
    }

    /// The key in one of its results.
    pub(super) fn key<'v>(&self, result: &'v Value) -> Option<&'v Value> {
        let is_key =
            |key: &&Value| key.int().is_some() || key.str().is_some_and(|it| !it.is_empty());
        part(result, &self.path).filter(is_key)
    }

    /// The history of a run without this operation. All other events keep their indices.
    ///
    /// # Errors
    /// If the history lacks invocations or timestamps, which every run records.
    pub fn remove_from(&self, history: &History) -> Result<History, String> {
        let damaged =
            || format!("the history is damaged: it is not well formed without {}", self.op);
        let others = history.ops().filter(|op| op.f() != self.op);
        let rows: Vec<u32> = others.map(|op| op.row() as u32).collect();
        let mut events = restrict(history, &rows, History::NEVER).ok_or_else(damaged)?.events;
        // It has kept only some of the notes.
        events.retain(|(_, _, event)| !matches!(event, Event::Note(_)));
        events.extend(
            history.notes().map(|(index, time, it)| (index, time, Event::Note(it.clone()))),
        );
        events.sort_by_key(|(index, ..)| *index);
        let mut builder = HistoryBuilder::new();
        for (index, time, event) in events {
            builder.index(index).map_err(|_| damaged())?;
            builder.push(time, event).map_err(|_| damaged())?;
        }
        Ok(builder.finish())
    }

    /// The checkers of a run: those of its model, which do not receive this operation, and this one.
    pub fn checkers(&self, models: Vec<Box<dyn Checker>>) -> Vec<Box<dyn Checker>> {
        let wrap =
            |model| Box::new(WithoutCreation { creation: self.clone(), model }) as Box<dyn Checker>;
        models.into_iter().map(wrap).chain([Box::new(self.clone()) as Box<dyn Checker>]).collect()
    }

    fn duplicate(&self, key: &Value, first: Op<'_>, second: Op<'_>) -> Anomaly {
        let (op, first, second) = (&self.op, first.id(), second.id());
        Anomaly {
            name: DUPLICATE.into(),
            key: Some(key.clone()),
            ops: vec![second, first],
            because: format!("{op} returned the id {} twice ({first} and {second})", short(key)),
            evidence: vec![Evidence::Text(format!(
                "the system may have lost the first object; `creates` declares that each {op} returns a new id"
            ))],
            ..Anomaly::default()
        }
    }

    /// Why an object may be gone, if none of its closing operations succeeded.
    fn unread(&self, history: &History) -> Option<String> {
        let (_, from) = history.closing_phase().filter(|_| self.has_closing)?;
        let mut best = BTreeMap::new();
        for op in history.ops().filter(|op| op.inv_time() >= from) {
            let known = best.entry(op.key_id()).or_insert(op);
            if op.is_ok() {
                *known = op;
            }
        }
        let failed = best.into_values().find(|op| !op.is_ok())?;
        Some(format!(
            "{} created {}, but no closing operation on it succeeded ({}: {}); if that means that it \
             is gone, make it a result, as in 404 = \"nil\"",
            self.op,
            short(&failed.key()?),
            failed.id(),
            short(&failed.reason().unwrap_or("no answer"))
        ))
    }
}

pub(super) fn short(value: &impl ToString) -> String {
    let text = value.to_string();
    let cut = text.chars().nth(MAX_CHARS).map(|_| '…');
    text.chars().take(MAX_CHARS).chain(cut).collect()
}

impl Checker for Creation {
    fn name(&self) -> &'static str {
        Self::CHECKER
    }

    fn decides(&self) -> &'static str {
        "every new object has an id of its own"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &[DUPLICATE]
    }

    fn violations_are_final(&self) -> Result<(), &'static str> {
        Ok(())
    }

    fn check(&self, history: &History, _: &Limits) -> Finding {
        let (mut created, mut anomalies, mut unnamed) = (BTreeMap::new(), Vec::new(), None);
        for op in history.ops().filter(|op| op.is_ok() && op.f() == self.op) {
            let result = op.ret().unwrap_or_default();
            let Some(key) = self.key(&result) else {
                unnamed.get_or_insert_with(|| format!("{} returned {}", op.id(), short(&result)));
                continue;
            };
            // The text "1" and the integer 1 are the same object in a URL.
            let text = key.str().map_or_else(|| key.to_string(), str::to_owned);
            let first = created.insert(text, op).filter(|_| anomalies.len() < MAX_ANOMALIES);
            anomalies.extend(first.map(|first| self.duplicate(key, first, op)));
        }
        if !anomalies.is_empty() {
            return Finding::invalid(Self::CHECKER, anomalies);
        }
        let op = &self.op;
        if created.is_empty() {
            let fix = unnamed.map(|example| {
                format!(": {example}; set `creates` to the field with the id, a text or an integer")
            });
            let why = format!("no {op} returned an id{}", fix.unwrap_or_default());
            return Finding::unknown(Self::CHECKER, why);
        }
        if let Some(why) = self.unread(history) {
            return Finding::unknown(Self::CHECKER, why);
        }
        let mut reason = format!("the ids that {op} returned are distinct");
        reason.extend(unnamed.map(|example| format!(", and sometimes none: {example}")));
        Finding::valid(Self::CHECKER, reason).stat("objects", created.len() as u64)
    }
}

/// The checker of a model, for histories that also have creations.
struct WithoutCreation {
    creation: Creation,
    model: Box<dyn Checker>,
}

impl Checker for WithoutCreation {
    fn name(&self) -> &'static str {
        self.model.name()
    }

    fn decides(&self) -> &'static str {
        self.model.decides()
    }

    fn anomalies(&self) -> &'static [&'static str] {
        self.model.anomalies()
    }

    fn violations_are_final(&self) -> Result<(), &'static str> {
        self.model.violations_are_final()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        self.check_levels(history, limits).0
    }

    fn check_levels(
        &self,
        history: &History,
        limits: &Limits,
    ) -> (Finding, Option<IsolationLevels>) {
        match self.creation.remove_from(history) {
            Ok(rest) => self.model.check_levels(&rest, limits),
            Err(why) => (Finding::unknown(self.name(), why), None),
        }
    }
}
