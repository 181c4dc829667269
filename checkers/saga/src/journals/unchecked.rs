//! [`Unchecked`]: what a valid verdict does not cover, because the evidence is missing.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use danso_vocab::words::joined;

use super::timestamps::Timestamps;

/// Prints as the end of a sentence.
#[derive(Default)]
pub(super) struct Unchecked {
    orders: Option<String>,
    /// The fields that are missing, by the place that lacks them.
    fields: BTreeMap<String, BTreeSet<String>>,
    /// The services whose state no client read.
    unread: Vec<String>,
}

impl Unchecked {
    /// Adds the sagas whose events have no known order.
    pub(super) fn orders(&mut self, [steps, compensations]: [u64; 2], timestamps: &Timestamps) {
        let sagas = |count: u64| format!("{count} saga{}", if count == 1 { "" } else { "s" });
        let what = match (compensations, steps) {
            (0, 0) => return,
            (0, steps) => format!("steps was not checked in {}", sagas(steps)),
            (count, 0) => format!("compensations was not checked in {}", sagas(count)),
            (count, steps) => format!(
                "compensations was not checked in {}, nor that of steps in {steps}",
                sagas(count)
            ),
        };
        let why = match &timestamps.unusable {
            Some(why) => format!("timestamps (`at`) were not used, since {why}"),
            None => "journal entries need distinct timestamps (`at`), or `after` and `done`".into(),
        };
        self.orders = Some(format!("the order of {what}: {why}"));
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
}

impl fmt::Display for Unchecked {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(orders) = &self.orders {
            write!(out, "; {orders}")?;
        }
        let lacks = |(place, fields): (&String, &BTreeSet<String>)| {
            format!("{} in {place}", joined(fields.iter().map(|it| format!("`{it}`")), "and"))
        };
        if !self.fields.is_empty() {
            let all: Vec<String> = self.fields.iter().map(lacks).collect();
            let why = "fields are missing or have another type";
            write!(out, "; some amounts were not checked, since {why}: {}", all.join(", "))?;
        }
        if !self.unread.is_empty() {
            let services = joined(&self.unread, "and");
            write!(
                out,
                "; conservation was not checked for {services}, since no `state` was read"
            )?;
        }
        Ok(())
    }
}
