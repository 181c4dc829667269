//! The accounts of the three services: stock, money, parcels.

use std::collections::BTreeMap;

use danso_vocab::Value;

use super::message::{Order, SagaStep, int};
use super::settings::Settings;

/// An item that is never in stock.
const NO_ITEM: &str = "unicorn";
/// An address to which shipping is not possible.
const NO_ADDRESS: &str = "nowhere";

/// The accounts of one service.
#[derive(Clone, Debug, Default)]
pub(super) struct Store {
    /// The initial and the remaining amounts: by item, by customer.
    initial: BTreeMap<String, i64>,
    free: BTreeMap<String, i64>,
    /// The amounts taken: reserved, charged, shipped.
    taken: BTreeMap<String, i64>,
    /// The amounts returned, where these are recorded separately: refunded.
    returned: BTreeMap<String, i64>,
    /// The initial amount of every account.
    endowment: i64,
}

impl Store {
    /// The store of a step's service.
    pub(super) fn new(step: SagaStep, settings: &Settings) -> Store {
        let endowment = match step {
            SagaStep::Reserve => settings.stock,
            SagaStep::Charge => settings.credit,
            SagaStep::Arrange => 0,
        };
        Store { endowment, ..Store::default() }
    }

    /// The account that an order changes, and by how much.
    fn moves(step: SagaStep, order: &Order) -> (&str, i64) {
        match step {
            SagaStep::Reserve => (&order.item, order.quantity),
            SagaStep::Charge => (&order.customer, order.amount),
            SagaStep::Arrange => ("", 1),
        }
    }

    /// Whether the step can be applied.
    pub(super) fn can(&self, step: SagaStep, order: &Order) -> bool {
        let (whose, much) = Store::moves(step, order);
        match step {
            SagaStep::Reserve if order.item == NO_ITEM => false,
            SagaStep::Reserve | SagaStep::Charge => {
                much > 0 && self.free.get(whose).copied().unwrap_or(self.endowment) >= much
            }
            SagaStep::Arrange => order.address != NO_ADDRESS,
        }
    }

    /// Applies the step.
    pub(super) fn apply(&mut self, step: SagaStep, order: &Order) {
        let (whose, much) = Store::moves(step, order);
        if step != SagaStep::Arrange {
            self.initial.entry(whose.to_owned()).or_insert(self.endowment);
            *self.free.entry(whose.to_owned()).or_insert(self.endowment) -= much;
        }
        *self.taken.entry(whose.to_owned()).or_default() += much;
    }

    /// Compensates the step.
    pub(super) fn compensate(&mut self, step: SagaStep, order: &Order) {
        let (whose, much) = Store::moves(step, order);
        match step {
            SagaStep::Reserve => {
                *self.free.entry(whose.to_owned()).or_default() += much;
                *self.taken.entry(whose.to_owned()).or_default() -= much;
            }
            // A refund is a transaction of its own: the accounts show both.
            SagaStep::Charge => {
                *self.free.entry(whose.to_owned()).or_default() += much;
                *self.returned.entry(whose.to_owned()).or_default() += much;
            }
            SagaStep::Arrange => *self.taken.entry(whose.to_owned()).or_default() -= much,
        }
    }

    /// The accounts as the API shows them, with the number of journal entries they include.
    pub(super) fn value(&self, step: SagaStep, journal: usize) -> Value {
        let map = |m: &BTreeMap<String, i64>| {
            Value::Map(m.iter().map(|(k, v)| (k.clone(), (*v).into())).collect())
        };
        let journal = int(journal as u64);
        let (initial, free, taken) = (map(&self.initial), map(&self.free), map(&self.taken));
        match step {
            SagaStep::Reserve => Value::from_entries([
                ("initial", initial),
                ("stock", free),
                ("reserved", taken),
                ("journal", journal),
            ]),
            SagaStep::Charge => Value::from_entries([
                ("initial", initial),
                ("accounts", free),
                ("charged", taken),
                ("refunded", map(&self.returned)),
                ("journal", journal),
            ]),
            SagaStep::Arrange => Value::from_entries([
                ("shipments", self.taken.get("").copied().unwrap_or(0).into()),
                ("journal", journal),
            ]),
        }
    }
}
