//! [`Case`]: the two operations of a pair with one choice of arguments.

use danso_vocab::scenario::Pair;

use crate::custom::definition::{Definition, Operation};
use crate::custom::values::ValueSpec;

/// One of the arguments of an operation. Each has its own unique values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Argument {
    /// That of a call which only prepares the object, or reads it.
    Setup,
    /// The position of a [choice](ValueSpec::choices).
    Chosen(usize),
    /// The same with other unique values.
    Copy(usize),
}

impl Argument {
    /// It stands for the argument in labels.
    pub(super) fn number(self) -> usize {
        match self {
            Argument::Setup => 0,
            Argument::Chosen(at) => 2 * at + 1,
            Argument::Copy(at) => 2 * at + 2,
        }
    }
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

/// The cases of a pair: each combination of the `choices` of its operations, first those with different ones.
pub(super) fn cases(definition: &Definition, pair: &Pair, choices: &[Vec<ValueSpec>]) -> Vec<Case> {
    let ops = &definition.ops;
    let [one, other] = pair
        .each_ref()
        .map(|name| ops.iter().position(|op| op.name == *name).expect("the pairs are validated"));
    // A model or a check may rely on a unique value being sent once.
    let may_repeat = definition.is_serial() || !ops[one].value.has_unique(false);
    let mut cases = Vec::new();
    for (i, first) in choices[one].iter().enumerate() {
        for (j, second) in choices[other].iter().enumerate().skip(if one == other { i } else { 0 })
        {
            let shares_unique = (one, i) == (other, j) && first.has_unique(true);
            let seconds = [
                shares_unique.then_some(Argument::Copy(j)),
                (!shares_unique || may_repeat).then_some(Argument::Chosen(j)),
            ];
            cases.extend(seconds.into_iter().flatten().map(|argument| Case {
                setup: setup(ops, [first, second]),
                actions: [
                    Action { op: one, argument: Argument::Chosen(i), client: 0 },
                    Action { op: other, argument, client: 1 },
                ],
            }));
        }
    }
    cases.sort_by_key(|case| case.actions[0].argument == case.actions[1].argument);
    cases
}

/// The fewest calls after which both operations have arguments.
fn setup(ops: &[Operation], pair: [&ValueSpec; 2]) -> Vec<Action> {
    let can_follow = |value: &ValueSpec, earlier: &[usize]| {
        let is_called = |name: &str| {
            ops.iter()
                .enumerate()
                .any(|(at, it)| it.name == name && (it.creates.is_some() || earlier.contains(&at)))
        };
        value.unavailable(&is_called).is_none()
    };
    let suffices = |order: &[usize]| {
        pair.iter().all(|value| can_follow(value, order))
            && (0..order.len()).all(|at| can_follow(&ops[order[at]].value, &order[..at]))
    };
    let mut order = Vec::new();
    while !suffices(&order)
        && let Some(op) = (0..ops.len()).find(|op| {
            ops[*op].weight > 0 && !order.contains(op) && can_follow(&ops[*op].value, &order)
        })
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
