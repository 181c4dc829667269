//! [`Case`]: the two operations of a pair with one choice of arguments.

use danso_vocab::scenario::Pair;
use danso_vocab::{Rng, Value};

use crate::custom::definition::{Definition, Operation};

/// How many arguments are drawn to find one that differs from the first.
const DRAWS: u64 = 32;

/// One of the arguments of an operation. Each has its own unique values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Argument {
    /// That of a call which only prepares the object, or reads it.
    Setup,
    First,
    Second,
}

/// An operation by its position in the definition, with its argument and its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Action {
    pub(super) op: usize,
    pub(super) argument: Argument,
    pub(super) client: usize,
}

/// See the [module](self).
#[derive(Clone, Debug)]
pub(super) struct Case {
    /// The calls from which their arguments are taken.
    pub(super) setup: Vec<Action>,
    /// By client.
    pub(super) actions: [Action; 2],
}

impl Case {
    /// The setup, and then the operations of these clients.
    pub(super) fn order(&self, clients: &[usize]) -> Vec<Action> {
        self.setup
            .iter()
            .copied()
            .chain(clients.iter().map(|client| self.actions[*client]))
            .collect()
    }

    /// Whether both make the same call.
    pub(super) fn is_symmetric(&self) -> bool {
        let [one, other] = self.actions.map(|it| (it.op, it.argument));
        one == other
    }
}

/// The source of an argument. Operations with the same `value` get the same ones, so they collide.
pub(super) fn source(op: &Operation, argument: Argument, rng: &Rng) -> Rng {
    other_source(op, rng)
        .filter(|_| argument == Argument::Second)
        .unwrap_or_else(|| rng.split("argument"))
}

/// The source of an argument that differs from the first in more than its unique values.
fn other_source(op: &Operation, rng: &Rng) -> Option<Rng> {
    let sample = |mut rng: Rng| {
        op.value.sample(&mut rng, None).or_else(|| op.value.sample(&mut rng, Some(&Value::Nil)))
    };
    let first = sample(rng.split("argument"));
    (0..DRAWS)
        .map(|draw| rng.split(&format!("argument-{draw}")))
        .find(|other| sample(other.clone()) != first)
}

/// The cases of a pair: with different arguments and with equal ones, as far as there are such.
pub(super) fn cases(definition: &Definition, pair: &Pair, rng: &Rng) -> Vec<Case> {
    let ops = &definition.ops;
    let [one, other] = pair
        .each_ref()
        .map(|name| ops.iter().position(|op| op.name == *name).expect("the pairs are validated"));
    let varies = |op: usize| other_source(&ops[op], rng).is_some();
    let value = &ops[one].value;
    // A model or a check may rely on a unique value being sent once.
    let seconds = [
        (Argument::Second, varies(one) && varies(other) || one == other && value.has_unique(true)),
        (Argument::First, one != other || definition.is_serial() || !value.has_unique(false)),
    ];
    let case = |(argument, _)| Case {
        setup: setup(ops, [one, other]),
        actions: [
            Action { op: one, argument: Argument::First, client: 0 },
            Action { op: other, argument, client: 1 },
        ],
    };
    seconds.into_iter().filter(|(_, is_tried)| *is_tried).map(case).collect()
}

/// The fewest calls after which both operations have arguments.
fn setup(ops: &[Operation], pair: [usize; 2]) -> Vec<Action> {
    let can_follow = |op: usize, earlier: &[usize]| {
        let is_called = |name: &str| {
            ops.iter()
                .enumerate()
                .any(|(at, it)| it.name == name && (it.creates.is_some() || earlier.contains(&at)))
        };
        ops[op].value.unavailable(&is_called).is_none()
    };
    let suffices = |order: &[usize]| {
        pair.iter().all(|op| can_follow(*op, order))
            && (0..order.len()).all(|at| can_follow(order[at], &order[..at]))
    };
    let mut order = Vec::new();
    while !suffices(&order)
        && let Some(op) = (0..ops.len())
            .find(|op| ops[*op].weight > 0 && !order.contains(op) && can_follow(*op, &order))
    {
        order.push(op);
    }
    for at in (0..order.len()).rev() {
        if suffices(&[&order[..at], &order[at + 1..]].concat()) {
            order.remove(at);
        }
    }
    order.into_iter().map(|op| Action { op, argument: Argument::Setup, client: 0 }).collect()
}
