//! [`Definition`]: the steps of a saga, the services that perform them, and what they move.

use std::time::Duration;

use danso_vocab::Name;

pub use crate::table::StepKind;
use crate::table::{Field, Initial, Quantity, SagaTable, TableStep};

/// One step: a forward action T of one service, and its compensation C by the same service.
#[derive(Clone, Debug)]
pub struct SagaStep {
    /// Its name in journals.
    pub name: Name,
    /// The name of its compensation in explanations.
    pub undo: Name,
    /// The service that performs it, and whose journal records it.
    pub service: Name,
    /// The steps that must be done before it, as positions in [`Definition::steps`].
    pub after: Vec<usize>,
    /// Whether it can be compensated.
    pub kind: StepKind,
    /// What it moves, if its service reports amounts.
    pub ledger: Option<AmountFields>,
}

/// How a service's final state accounts for the effects of a step. Names are fields of the state;
/// each is a map from object to integer, or a plain integer if there are no objects.
#[derive(Clone, Debug)]
pub struct AmountFields {
    /// The field of order and effect with the object: `item`.
    pub object: Option<Name>,
    /// The field of order and effect with the amount: `quantity`. Without it, the amount is 1.
    pub measure: Option<Name>,
    /// The fields with the initial amount and with the part of it that is free; never negative.
    pub free: Option<[Name; 2]>,
    /// The fields with the held amounts: added up, or subtracted if the flag is set.
    pub held: Vec<(Name, bool)>,
}

/// A kind of saga.
#[derive(Clone, Debug)]
pub struct Definition {
    /// The operation by which a client starts a saga; its result says how the saga ended.
    pub begin: Name,
    /// Its steps, at most [`Definition::MAX_STEPS`]; a step comes after those it needs.
    pub steps: Vec<SagaStep>,
    /// The service whose journal has the decisions.
    pub decider: Name,
    /// Sagas promise isolation by some countermeasure: a dirty read is then an anomaly, not a
    /// statistic.
    pub isolated: bool,
    /// How long a saga may stay open after everything has healed.
    pub recovery: Duration,
}

impl Definition {
    /// The maximum number of steps of a saga; sets of steps are bit masks.
    pub const MAX_STEPS: usize = 16;

    /// The sagas of an order service: reserve stock, charge the customer, arrange shipping, one
    /// after another, all of them compensatable. They are defined by a table `[saga]`, which
    /// `danso help sagas` shows.
    pub fn orders(recovery: Duration) -> Definition {
        let table = SagaTable::orders();
        let steps = table.steps.iter().enumerate().map(|(i, step)| SagaStep {
            name: step.name.clone().into(),
            undo: step.undo.clone().unwrap_or_default().into(),
            service: step.service.clone().unwrap_or_default().into(),
            after: step.after.clone(),
            kind: step.kind,
            ledger: table.conserved.iter().find(|it| it.take == 1 << i).map(amount_fields),
        });
        Definition {
            begin: "order".into(),
            steps: steps.collect(),
            decider: "coordinator".into(),
            isolated: false,
            recovery,
        }
    }

    /// The same saga as a table. Each step with amounts has a quantity of its own.
    pub(crate) fn table(&self) -> SagaTable {
        let mut table = SagaTable::orders();
        let conserved = self.steps.iter().enumerate().filter_map(|(i, step)| {
            let known = table
                .action(&step.name)
                .and_then(|action| table.conserved.iter().find(|it| it.take == action.mask()));
            let name =
                known.map_or(format!("the amount in {}", step.service), |it| it.name.clone());
            Some(quantity(name, i, step.ledger.as_ref()?))
        });
        table.conserved = conserved.collect();
        let steps = self.steps.iter().zip(self.predecessors()).map(|(step, needs)| TableStep {
            name: step.name.to_string(),
            undo: Some(step.undo.to_string()),
            service: Some(step.service.to_string()),
            after: step.after.clone(),
            needs,
            kind: step.kind,
            optional: false,
            idempotent: false,
            item: None,
        });
        table.steps = steps.collect();
        table
    }

    /// Why the definition is invalid; `None` if it is valid.
    pub(crate) fn defect(&self) -> Option<String> {
        if self.steps.is_empty() || self.steps.len() > Self::MAX_STEPS {
            return Some(format!("a saga has 1 to {} steps", Self::MAX_STEPS));
        }
        let early = |(i, step): (usize, &SagaStep)| step.after.iter().any(|before| *before >= i);
        self.steps
            .iter()
            .enumerate()
            .find(|(i, step)| early((*i, step)))
            .map(|(_, step)| format!("step {} comes before one it needs", step.name))
    }

    /// For each step, all of its direct and indirect predecessors as a bit mask.
    fn predecessors(&self) -> Vec<u32> {
        let mut masks: Vec<u32> = Vec::new();
        for step in &self.steps {
            let mask = step.after.iter().map(|i| masks[*i] | 1 << i).fold(0, |all, m| all | m);
            masks.push(mask);
        }
        masks
    }

    /// The services, each once, in order of their first step.
    pub(crate) fn services(&self) -> Vec<&str> {
        let mut services: Vec<&str> = Vec::new();
        for step in &self.steps {
            if !services.contains(&&*step.service) {
                services.push(&step.service);
            }
        }
        services
    }
}

fn quantity(name: String, step: usize, fields: &AmountFields) -> Quantity {
    let field = |name: &Name| Field::new(name);
    let held = |is_returned: bool| {
        fields.held.iter().filter(|it| it.1 == is_returned).map(|it| field(&it.0)).collect()
    };
    Quantity {
        name,
        take: 1 << step,
        give: 0,
        amount: fields.measure.as_ref().map(field),
        object: fields.object.as_ref().map(field),
        initial: fields.free.as_ref().map(|[initial, _]| Initial::Field(field(initial))),
        free: fields.free.as_ref().map(|[_, free]| field(free)),
        held: held(false),
        returned: held(true),
    }
}

fn amount_fields(quantity: &Quantity) -> AmountFields {
    let name = |field: &Field| Name::from(field.name());
    let held = quantity.held.iter().map(|field| (name(field), false));
    AmountFields {
        object: quantity.object.as_ref().map(name),
        measure: quantity.amount.as_ref().map(name),
        free: match (&quantity.initial, &quantity.free) {
            (Some(Initial::Field(initial)), Some(free)) => Some([initial, free].map(name)),
            _ => None,
        },
        held: held.chain(quantity.returned.iter().map(|field| (name(field), true))).collect(),
    }
}
