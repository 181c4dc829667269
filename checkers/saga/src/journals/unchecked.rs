//! [`Unchecked`]: what a valid verdict does not cover, because the evidence is missing.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::Property;
use danso_vocab::words::joined;

use super::timestamps::Timestamps;
use crate::judge::verdict::Orders;

/// See the [module](self).
#[derive(Default)]
pub(super) struct Unchecked {
    orders: Option<String>,
    /// The fields that are missing, by the place that lacks them.
    fields: BTreeMap<String, BTreeSet<String>>,
    /// The services whose state no client read.
    unread: Vec<String>,
}

impl Unchecked {
    /// Adds an order that no saga shows.
    pub(super) fn orders(&mut self, orders: Orders, timestamps: &Timestamps) {
        if !orders.is_unchecked() {
            return;
        }
        let Some(what) = orders.described() else { return };
        let why = match &timestamps.unusable {
            Some(why) => format!("timestamps (`at`) were not used, since {why}"),
            None => "journal entries need distinct timestamps (`at`), or `after` and `done`".into(),
        };
        self.orders = Some(format!("{what}: {why}"));
    }

    /// Adds a field that a place lacks: `the state of payment`.
    pub(super) fn field(&mut self, place: &str, field: &str) {
        if self.fields.get(place).is_none_or(|fields| !fields.contains(field)) {
            self.fields.entry(place.to_owned()).or_default().insert(field.to_owned());
        }
    }

    /// Adds a service whose state no client read.
    pub(super) fn state(&mut self, service: &str) {
        if !self.unread.iter().any(|known| known == service) {
            self.unread.push(service.to_owned());
        }
    }

    /// The properties that this leaves unchecked.
    pub(super) fn properties(&self) -> Vec<danso_vocab::Unchecked> {
        let mut all =
            Vec::from_iter(self.orders.as_ref().map(|why| Property::SagaOrder.unchecked(why)));
        let lacks = |(place, fields): (&String, &BTreeSet<String>)| {
            format!("{} in {place}", joined(fields.iter().map(|it| format!("`{it}`")), "and"))
        };
        if !self.fields.is_empty() {
            let fields: Vec<String> = self.fields.iter().map(lacks).collect();
            all.push(Property::SagaAmounts.unchecked(format!(
                "some amounts were not checked, since fields are missing or have another type: {}",
                fields.join(", ")
            )));
        }
        if !self.unread.is_empty() {
            all.push(Property::SagaAmounts.unchecked(format!(
                "conservation was not checked for {}, since no `state` was read",
                joined(&self.unread, "and")
            )));
        }
        all
    }
}
