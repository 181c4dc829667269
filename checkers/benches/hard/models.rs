//! The simulated object of each model whose checker looks for an order.

#[path = "collections.rs"]
mod collections;
#[path = "numbers.rs"]
mod numbers;
#[path = "simulation.rs"]
pub(crate) mod simulation;
#[path = "stores.rs"]
mod stores;

use danso_checkers::{AnyChecker, CHECKERS, find};
use danso_vocab::{History, Model, Ret, Value, Verdict};

use collections::{Container, Leaves, List, Log, Set};
use numbers::{Bank, Counter, Lock, Tickets};
use simulation::{Object, Shape, history, plant, simulate};
use stores::{Kv, Register, Transactions};

/// The model `append-log`, with other operations.
const LIST: &str = "append-log/list";

/// All models of linearizability, and those of transactions on registers and lists.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    let is_object = |name: &&str| checker(name).object().is_some();
    CHECKERS.iter().map(|spec| spec.name).filter(is_object).chain([
        "rw-register",
        "list-append",
        LIST,
    ])
}

pub(crate) fn checker(model: &str) -> AnyChecker {
    let initial = match model {
        "semaphore" => 3.into(),
        "lin-bank" => Bank::INITIAL.balances(),
        _ => Value::Nil,
    };
    find(if model == LIST { "append-log" } else { model }).unwrap().starting(initial).unwrap()
}

/// A correct history, the same with a violation after three quarters, and with one at the very end.
/// None if the shape has repeated values, and the clients of this model choose no values.
pub(crate) fn histories(model: &str, shape: Shape) -> Vec<(Verdict, History)> {
    let without_values = || without_values(model).filter(|_| shape.repeated == 0);
    let Some(mut object) = with_values(model).or_else(without_values) else {
        assert!(shape.repeated > 0, "there is no simulation of {model}");
        return Vec::new();
    };
    let ops = simulate(&mut *object, shape);
    let violated = |from: usize| {
        let mut ops = ops.clone();
        plant(&*object, &mut ops, from);
        (Verdict::Invalid, history(&ops))
    };
    vec![(Verdict::Valid, history(&ops)), violated(ops.len() * 3 / 4), violated(ops.len())]
}

pub(crate) fn with_values(model: &str) -> Option<Box<dyn Object>> {
    let container = |leaves| Box::new(Container(leaves, Default::default()));
    Some(match model {
        "register" => Box::new(Register { has_cas: false, value: Value::Nil }),
        "cas-register" => Box::new(Register { has_cas: true, value: Value::Nil }),
        "kv" | "kv-map" => Box::new(Kv { is_map: model == "kv-map", texts: Default::default() }),
        "multi-register" | "rw-register" => Box::new(Transactions::new("w")),
        "list-append" => Box::new(Transactions::new("append")),
        "fifo-queue" => container(Leaves::Oldest),
        "drained-queue" => container(Leaves::Drained),
        "stack" => container(Leaves::Newest),
        "priority-queue" => container(Leaves::Least),
        "max-priority-queue" => container(Leaves::Greatest),
        "bag" => container(Leaves::Any),
        "lin-set" => Box::<Set>::default(),
        LIST => Box::<List>::default(),
        "append-log" => Box::<Log>::default(),
        _ => return None,
    })
}

fn without_values(model: &str) -> Option<Box<dyn Object>> {
    Some(match model {
        "counter" => Box::new(Counter(0)),
        "fetch-and-increment" | "unique-ids" => Box::new(Tickets(0)),
        "lin-bank" => Box::new(Bank::INITIAL),
        "semaphore" => Box::new(Lock::new(Lock::PLAIN, 3)),
        "rw-lock" => Box::new(Lock::new(Lock::READ_WRITE, 100)),
        _ if model.ends_with("mutex") => Box::new(Lock::new(Lock::PLAIN, 1)),
        _ => return None,
    })
}

/// A model that tells nothing but its steps, like most of those that users write.
pub(crate) struct Opaque<M>(pub(crate) M);

impl<M: Model> Model for Opaque<M> {
    type State = M::State;

    fn name(&self) -> &'static str {
        "opaque"
    }

    fn init(&self) -> M::State {
        self.0.init()
    }

    fn step(&self, state: &M::State, f: &str, arg: &Value, ret: Ret<'_>) -> Option<M::State> {
        self.0.step(state, f, arg, ret)
    }
}
