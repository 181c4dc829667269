//! Reads and validates the table `[saga]`.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::Value;
use danso_vocab::suggest::no_such;
use danso_vocab::time::parse_duration;

use super::condition::Condition;
use super::field::{Field, decimal, scalar};
use super::{
    EffectFields, Export, Initial, Quantity, Reported, SagaTable, StepKind, TableError, TableStep,
};

const KEYS: &[&str] =
    &["steps", "start", "outcomes", "effect", "conserved", "recovery", "max-skew", "export"];
const EFFECT_KEYS: &[&str] = &[
    "saga",
    "step",
    "at",
    "unit",
    "id",
    "outcome",
    "done",
    "refused",
    "undo",
    "compensated",
    "ignore",
];
/// What the plan of a run adds to the table.
const PLAN_KEYS: &[&str] = &["ask-outcome", "shared-clock", "shared-data", "run deadline"];
const OUTCOMES: [(&str, Reported); 3] =
    [("committed", Reported::Committed), ("aborted", Reported::Aborted), ("open", Reported::Open)];
const KINDS: [(&str, StepKind); 3] = [
    ("compensatable", StepKind::Compensatable),
    ("pivot", StepKind::Pivot),
    ("retriable", StepKind::Retriable),
];
const EXPORTS: [(&str, Export); 2] = [("complete", Export::Complete), ("window", Export::Window)];
const UNITS: [(&str, i128); 5] =
    [("d", 86_400_000_000_000), ("s", 1_000_000_000), ("ms", 1_000_000), ("us", 1_000), ("ns", 1)];

type Parsed<T> = Result<T, TableError>;

/// A value of the table, and the way to it.
struct Place<'v> {
    value: &'v Value,
    path: Vec<String>,
}

impl<'v> Place<'v> {
    fn error(&self, why: impl Into<String>) -> TableError {
        TableError { path: self.path.clone(), why: why.into() }
    }

    fn expected(&self, what: &str) -> TableError {
        match self.value {
            Value::Nil => self.error(format!("missing: expected {what}")),
            value => self.error(format!("expected {what}, found {value}")),
        }
    }

    fn child(&self, name: &str, value: &'v Value) -> Place<'v> {
        Place { value, path: [self.path.as_slice(), &[name.to_owned()]].concat() }
    }

    fn key(&self, name: &str) -> Place<'v> {
        const NIL: &Value = &Value::Nil;
        self.child(name, self.value.get(name).unwrap_or(NIL))
    }

    /// The result of `read`, if the key is given.
    fn optional<T>(&self, read: impl FnOnce(&Self) -> Parsed<T>) -> Parsed<Option<T>> {
        if self.value.is_nil() { Ok(None) } else { read(self).map(Some) }
    }

    /// The entries of a table; none if it is not given.
    fn entries(&self) -> Parsed<Vec<(&'v str, Place<'v>)>> {
        let map = self.optional(|it| it.value.map().ok_or_else(|| it.expected("a table")))?;
        let entries = map.into_iter().flatten();
        Ok(entries.map(|(name, value)| (name.as_str(), self.child(name, value))).collect())
    }

    fn only_keys(&self, known: &[&str], hidden: &[&str]) -> Parsed<()> {
        let is_unknown = |name: &str| !known.contains(&name) && !hidden.contains(&name);
        match self.entries()?.iter().find(|(name, _)| is_unknown(name)) {
            Some((name, place)) => Err(place.error(no_such("key", name, known))),
            None => Ok(()),
        }
    }

    /// The items of a list. A single value stands for a list of it.
    fn items(&self) -> Vec<Place<'v>> {
        match self.value {
            Value::Nil => Vec::new(),
            Value::List(items) => {
                items.iter().enumerate().map(|(i, item)| self.child(&i.to_string(), item)).collect()
            }
            value => vec![Place { value, path: self.path.clone() }],
        }
    }

    fn name(&self) -> Parsed<String> {
        let name = self.value.str().map(str::trim).filter(|name| !name.is_empty());
        name.map(str::to_owned).ok_or_else(|| self.expected("a name"))
    }

    fn flag(&self) -> Parsed<bool> {
        let flag = self.optional(|it| it.value.bool().ok_or_else(|| it.expected("true or false")));
        Ok(flag?.unwrap_or(false))
    }

    fn word<T: Copy>(&self, words: &[(&str, T)]) -> Parsed<T> {
        let found = words.iter().find(|(word, _)| self.value.str() == Some(word));
        let all = || words.iter().map(|(word, _)| *word).collect::<Vec<_>>().join(", ");
        found.map(|(_, it)| *it).ok_or_else(|| self.expected(&format!("one of {}", all())))
    }

    fn duration(&self) -> Parsed<Duration> {
        let text = self.value.str().ok_or_else(|| self.expected("a duration, as in \"30s\""))?;
        parse_duration(text).map_err(|why| self.error(why))
    }

    fn field(&self) -> Parsed<Field> {
        let text = scalar(self.value).ok_or_else(|| self.expected("a field, as in \"/trip\""))?;
        Ok(Field::new(&text))
    }

    fn fields(&self) -> Parsed<Vec<Field>> {
        self.items().iter().map(Place::field).collect()
    }

    fn condition(&self) -> Parsed<Condition> {
        let text = |item: &Place<'_>| {
            let text = scalar(item.value).map(Into::into);
            text.ok_or_else(|| item.expected("text, a number, true or false"))
        };
        let entry = |(name, values): (&str, Place<'_>)| {
            Ok((Field::new(name), values.items().iter().map(text).collect::<Parsed<_>>()?))
        };
        self.entries()?.into_iter().map(entry).collect()
    }

    /// The positions of the steps that a list names; `what` describes the candidates.
    fn steps(&self, steps: &[TableStep], what: &str) -> Parsed<Vec<usize>> {
        let names: Vec<&str> = steps.iter().map(|step| step.name.as_str()).collect();
        let position = |item: &Place<'_>| {
            let name = item.name()?;
            let found = names.iter().position(|known| *known == name);
            found.ok_or_else(|| item.error(no_such(what, &name, &names)))
        };
        self.items().iter().map(position).collect()
    }
}

impl SagaTable {
    /// Reads the keys of `[saga]`. A nil value is a key that is not given. `start` belongs to the
    /// generator, and is not read.
    ///
    /// # Errors
    /// If a key is unknown or has an invalid value.
    pub fn parse(table: &BTreeMap<String, Value>) -> Result<SagaTable, TableError> {
        let root = Place { value: &Value::Map(table.clone()), path: Vec::new() };
        root.only_keys(KEYS, PLAN_KEYS)?;
        let (mut steps, effect) = (steps(&root.key("steps"))?, effect(&root.key("effect"))?);
        // Compensations that a field marks need no names.
        if effect.undo.len() + effect.compensated.len() > 0
            && steps.iter().all(|it| it.undo.is_none())
        {
            for step in steps.iter_mut().filter(|step| step.kind == StepKind::Compensatable) {
                step.undo = Some(format!("undo_{}", step.name));
            }
        }
        let mut outcomes: BTreeMap<_, _> = OUTCOMES.map(|(word, it)| (word.to_owned(), it)).into();
        for (word, meaning) in root.key("outcomes").entries()? {
            outcomes.insert(
                word.to_owned(),
                meaning.word(&[&OUTCOMES[..], &[("ended", Reported::Ended)]].concat())?,
            );
        }
        let conserved = root.key("conserved").items();
        Ok(SagaTable {
            outcomes,
            effect,
            conserved: conserved.iter().map(|it| quantity(it, &steps)).collect::<Parsed<_>>()?,
            steps,
            recovery: root.key("recovery").optional(Place::duration)?,
            deadline: root.key("run deadline").optional(Place::duration)?,
            export: root.key("export").optional(|it| it.word(&EXPORTS))?,
            max_skew: root.key("max-skew").optional(Place::duration)?,
            shared_clock: root.key("shared-clock").flag()?,
            shared_data: root.key("shared-data").flag()?,
        })
    }
}

fn steps(list: &Place<'_>) -> Parsed<Vec<TableStep>> {
    let items = list.items();
    if items.is_empty() {
        return Err(list.expected("steps, as in [{ do = \"book\", undo = \"cancel\" }]"));
    }
    if items.len() > SagaTable::MAX_STEPS {
        let (count, max) = (items.len(), SagaTable::MAX_STEPS);
        return Err(list.error(format!("there are {count} steps; a saga has at most {max}")));
    }
    let mut steps = Vec::new();
    for item in &items {
        steps.push(step(item, &steps)?);
    }
    Ok(steps)
}

fn step(item: &Place<'_>, earlier: &[TableStep]) -> Parsed<TableStep> {
    let keys = ["do", "undo", "service", "after", "kind", "optional", "idempotent"];
    item.only_keys(&keys, &[])?;
    let (name, undo) = (item.key("do").name()?, item.key("undo").optional(Place::name)?);
    let is_taken =
        |new: &str| earlier.iter().any(|s| s.name == new || s.undo.as_deref() == Some(new));
    let repeated = match &undo {
        _ if is_taken(&name) => Some(("do", &name)),
        Some(undo) if *undo == name || is_taken(undo) => Some(("undo", undo)),
        _ => None,
    };
    if let Some((key, name)) = repeated {
        let why = format!(
            "`{name}` is used twice; each step and compensation needs its own name, also if \
             `effect.undo` marks the rows of compensations"
        );
        return Err(item.key(key).error(why));
    }
    let after = item.key("after").optional(|it| it.steps(earlier, "earlier step"))?;
    let after = after.unwrap_or_else(|| earlier.len().checked_sub(1).into_iter().collect());
    let pivot = after.iter().map(|i| &earlier[*i]).find(|step| step.is_past_pivot(earlier));
    let default = if pivot.is_some() { StepKind::Retriable } else { StepKind::Compensatable };
    let kind = item.key("kind").optional(|it| it.word(&KINDS))?.unwrap_or(default);
    if kind == StepKind::Pivot && undo.is_some() {
        return Err(item
            .key("undo")
            .error("a pivot is never compensated; remove `undo` or `kind`"));
    }
    if let Some(before) = pivot.filter(|_| kind == StepKind::Compensatable) {
        return Err(item.key("kind").error(format!(
            "after `{}` the saga must complete, so `{name}` cannot be compensatable; make it \
             retriable, or move it before the pivot",
            before.name
        )));
    }
    Ok(TableStep {
        name,
        undo,
        service: item.key("service").optional(Place::name)?,
        needs: after.iter().fold(0, |mask, i| mask | earlier[*i].needs | 1 << i),
        after,
        kind,
        optional: item.key("optional").flag()?,
        idempotent: item.key("idempotent").flag()?,
    })
}

impl TableStep {
    /// Whether it is a pivot, or needs one.
    fn is_past_pivot(&self, steps: &[TableStep]) -> bool {
        let needed = super::members(self.needs).map(|i| &steps[i]);
        needed.chain([self]).any(|step| step.kind == StepKind::Pivot)
    }
}

fn effect(table: &Place<'_>) -> Parsed<EffectFields> {
    table.only_keys(EFFECT_KEYS, &[])?;
    let field = |key: &str| -> Parsed<Field> {
        Ok(table.key(key).optional(Place::field)?.unwrap_or_else(|| Field::default_for(key)))
    };
    Ok(EffectFields {
        saga: field("saga")?.or_at(0),
        step: field("step")?.or_at(1),
        at: field("at")?.or_at(2),
        outcome: field("outcome")?,
        id: table.key("id").optional(Place::field)?,
        unit: table.key("unit").optional(|it| it.word(&UNITS))?,
        done: table.key("done").condition()?,
        refused: table.key("refused").condition()?,
        undo: table.key("undo").condition()?,
        compensated: table.key("compensated").condition()?,
        ignore: table.key("ignore").fields()?,
    })
}

fn quantity(item: &Place<'_>, steps: &[TableStep]) -> Parsed<Quantity> {
    let keys = ["name", "take", "give", "amount", "object", "initial", "free", "held", "returned"];
    item.only_keys(&keys, &[])?;
    let mask = |key: &str| -> Parsed<u32> {
        Ok(item.key(key).steps(steps, "step")?.iter().fold(0, |mask, i| mask | 1 << i))
    };
    let initial = |it: &Place<'_>| match decimal(it.value) {
        Some((amount, _)) => Ok(Initial::Amount(amount)),
        None => it.field().map(Initial::Field),
    };
    let quantity = Quantity {
        name: item.key("name").name()?,
        take: mask("take")?,
        give: mask("give")?,
        amount: item.key("amount").optional(Place::field)?,
        object: item.key("object").optional(Place::field)?,
        initial: item.key("initial").optional(initial)?,
        free: item.key("free").optional(Place::field)?,
        held: item.key("held").fields()?,
        returned: item.key("returned").fields()?,
    };
    let (key, why) = if quantity.take == 0 {
        ("take", "name the steps that take from this quantity")
    } else if quantity.take & quantity.give != 0 {
        ("give", "a step cannot both take and give")
    } else if quantity.free.is_some() && quantity.initial.is_none() {
        ("free", "this needs `initial`: a number, or a field of the state")
    } else if quantity.free.is_none() && quantity.initial.is_some() {
        ("initial", "this needs `free`: the field of the state with the amount that is left")
    } else if quantity.held.is_empty() && !quantity.returned.is_empty() {
        ("returned", "this needs `held`: the fields from which it is subtracted")
    } else if !quantity.needs_state() && quantity.amount.is_none() && quantity.object.is_none() {
        ("name", "there is nothing to check; add `amount`, `free` or `held`")
    } else {
        return Ok(quantity);
    };
    Err(item.key(key).error(why))
}
