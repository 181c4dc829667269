//! [`Amounts`]: the numbers in a service's state. A field that is missing is unknown, not 0.

use std::collections::BTreeSet;

use danso_vocab::Value;

use super::definition::AmountFields;

/// A state, and the fields that account for one step.
#[derive(Clone, Copy)]
pub(super) struct Amounts<'v> {
    pub(super) state: &'v Value,
    pub(super) ledger: &'v AmountFields,
}

/// The amount that a state reports as held.
#[derive(Default)]
pub(super) struct Held<'v> {
    /// The sum of the fields that it has.
    pub(super) known: i128,
    /// The others, and whether each is subtracted.
    pub(super) missing: Vec<(&'v str, bool)>,
}

impl Held<'_> {
    /// Whether the missing fields can bring the amount into this range. None of them is negative.
    pub(super) fn may_be(&self, min: i128, max: i128) -> bool {
        let has = |subtracted: bool| self.missing.iter().any(|(_, it)| *it == subtracted);
        (self.known >= min || has(false)) && (self.known <= max || has(true))
    }
}

impl<'v> Amounts<'v> {
    /// The amount of an object in a field. A map that does not list the object has none of it.
    pub(super) fn get(self, field: &str, object: &str) -> Option<i128> {
        let amount = match self.state.get(field)? {
            Value::Map(map) => map.get(object).map_or(Some(0), Value::int),
            plain => plain.int().filter(|_| self.ledger.object.is_none()),
        };
        amount.map(i128::from)
    }

    /// The amount that is held of these objects together.
    pub(super) fn held(self, objects: &[&str]) -> Held<'v> {
        let mut held = Held::default();
        for (field, subtracted) in &self.ledger.held {
            let amounts = objects.iter().map(|object| self.get(field, object));
            match self.get(field, "").and(amounts.sum::<Option<i128>>()) {
                Some(amount) => held.known += if *subtracted { -amount } else { amount },
                None => held.missing.push((field, *subtracted)),
            }
        }
        held
    }

    /// The objects that occur in the state; the empty name if the step has none.
    pub(super) fn objects(self) -> BTreeSet<&'v str> {
        let AmountFields { held, free, object, .. } = self.ledger;
        let fields = held.iter().map(|(field, _)| field).chain(free.iter().flatten());
        let maps = fields.filter_map(|field| self.state.get(field)?.map());
        let names = maps.flat_map(|map| map.keys().map(String::as_str));
        names.chain(object.is_none().then_some("")).collect()
    }
}
