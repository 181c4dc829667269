//! Models without hints, as users write them, and a seat service with a race.

use danso_vocab::{Call, Event, History, Model, Outcome, Process, Ret, Rng, Time, Value};

use crate::linearizable::tests::simulate::{Behaviour, Shape};

/// The model of an object that behaves like this. A state is a list of numbers.
#[derive(Clone, Copy)]
pub(in crate::linearizable) struct Plain {
    pub(in crate::linearizable) behaviour: Behaviour,
    pub(in crate::linearizable) draw: fn(&mut Rng, &Shape, &mut i64) -> Call,
    /// Whether it lists its results.
    pub(in crate::linearizable) lists: bool,
}

impl Plain {
    pub(in crate::linearizable) fn apply(
        &self,
        state: &[i64],
        f: &str,
        arg: &Value,
    ) -> Option<(Value, Vec<i64>)> {
        let mut state = state.to_vec();
        let call = Call { f: f.to_owned().into(), key: None, arg: arg.clone() };
        Some(((self.behaviour)(&mut state, &call)?, state))
    }
}

impl Model for Plain {
    type State = Vec<i64>;

    fn name(&self) -> &'static str {
        "plain"
    }

    fn init(&self) -> Vec<i64> {
        Vec::new()
    }

    fn step(&self, state: &Vec<i64>, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Vec<i64>> {
        let (result, next) = self.apply(state, f, arg)?;
        (ret == Ret::Unknown || ret == Ret::Saw(&result)).then_some(next)
    }

    fn allowed_results(&self, state: &Vec<i64>, f: &str, arg: &Value) -> Option<Vec<Value>> {
        self.apply(state, f, arg).filter(|_| self.lists).map(|(result, _)| vec![result])
    }
}

fn first(state: &[i64]) -> Value {
    state.first().map_or(Value::Nil, |value| Value::Int(*value))
}

/// A seat: free, or its user and whether it is confirmed.
pub(in crate::linearizable) const SEAT: Plain = Plain {
    behaviour: |seat, call| {
        let (answer, next) = match (&*call.f, call.arg.int(), &seat[..]) {
            ("look", ..) => return Some(first(seat)),
            ("hold", user, []) => ("held", vec![user?, 0]),
            ("hold", ..) => return Some("taken".into()),
            ("confirm", user, [own, 0]) if user == Some(*own) => ("confirm", vec![*own, 1]),
            ("cancel", user, [own, _]) if user == Some(*own) => ("cancel", Vec::new()),
            _ => return Some("not yours".into()),
        };
        *seat = next;
        Some(answer.into())
    },
    draw: |rng, _, _| seat_call(rng),
    lists: true,
};

fn seat_call(rng: &mut Rng) -> Call {
    let user = rng.below(3) as i64;
    match rng.below(9) {
        0..=2 => Call::new("hold", user),
        3 => Call::new("confirm", user),
        4..=7 => Call::new("cancel", user),
        _ => Call::new("look", ()),
    }
}

/// A register.
pub(in crate::linearizable) const CELL: Plain = Plain {
    behaviour: |cell, call| match call.arg.int() {
        Some(value) => {
            *cell = vec![value];
            Some(Value::Nil)
        }
        None => Some(first(cell)),
    },
    draw: |rng, _, _| match rng.below(2) {
        0 => Call::new("get", ()),
        _ => Call::new("set", rng.below(3) as i64),
    },
    lists: true,
};

/// A sum, whose states never recur.
pub(in crate::linearizable) const SUM: Plain = Plain {
    behaviour: |sum, call| {
        let before = sum.first().copied().unwrap_or(0);
        let Some(by) = call.arg.int() else { return Some(before.into()) };
        *sum = vec![before + by];
        Some(Value::Nil)
    },
    draw: |rng, _, _| match rng.below(3) {
        0 => Call::new("read", ()),
        _ => Call::new("add", 1 + rng.below(3) as i64),
    },
    lists: true,
};

/// A first-in-first-out queue.
pub(in crate::linearizable) const QUEUE: Plain = Plain {
    behaviour: |queue, call| {
        let head = first(queue);
        match &*call.f {
            "put" => queue.push(call.arg.int()?),
            "take" => _ = queue.drain(..queue.len().min(1)),
            _ => {}
        }
        Some(if call.f == "put" { Value::Nil } else { head })
    },
    draw: |rng, _, fresh| match rng.below(5) {
        0 | 1 => {
            *fresh += 1;
            Call::new("put", *fresh)
        }
        2 | 3 => Call::new("take", ()),
        _ => Call::new("peek", ()),
    },
    lists: true,
};

/// Payments with idempotency keys: many independent facts in one state.
pub(in crate::linearizable) const PAYMENTS: Plain = Plain {
    behaviour: |paid, call| {
        let key = call.arg.int()?;
        let Err(at) = paid.binary_search(&key) else { return Some("duplicate".into()) };
        paid.insert(at, key);
        Some("charged".into())
    },
    draw: |rng, _, _| Call::new("pay", rng.below(8) as i64),
    lists: true,
};

/// The parameters of a simulated seat service.
#[derive(Clone, Copy)]
pub(in crate::linearizable) struct Service {
    pub(in crate::linearizable) ops: usize,
    /// The number of operations before the race is possible.
    pub(in crate::linearizable) correct_ops: usize,
    /// How many of 10,000 operations have an unknown outcome.
    pub(in crate::linearizable) unknown: u64,
}

enum Phase {
    Idle,
    Sent(Call),
    /// A hold has found the seat free, and has not yet booked it.
    Checked(i64),
    Done(Value),
}

/// A history of six clients of a service that keeps a row for each booking of one seat. A hold
/// checks that there is none, and later inserts its own.
pub(in crate::linearizable) fn racing(rng: &mut Rng, service: Service) -> History {
    let mut clients: Vec<(u32, Phase)> = (0..6).map(|process| (process, Phase::Idle)).collect();
    let (mut rows, mut events, mut begun) = (Vec::<Vec<i64>>::new(), Vec::new(), 0);
    while begun < service.ops || clients.iter().any(|(_, phase)| !matches!(phase, Phase::Idle)) {
        let (number, phase) = &mut clients[rng.below(6) as usize];
        let process = Process(*number);
        let mut is_unknown = || rng.chance(service.unknown, 20_000);
        *phase = match std::mem::replace(phase, Phase::Idle) {
            Phase::Idle if begun == service.ops => Phase::Idle,
            Phase::Idle => {
                let call = seat_call(rng);
                begun += 1;
                events.push(Event::Invoke { process, node: None, call: call.clone() });
                Phase::Sent(call)
            }
            Phase::Sent(_) | Phase::Done(_) if is_unknown() => {
                events.push(Event::Complete { process, outcome: Outcome::Info("timeout".into()) });
                *number += 6;
                Phase::Idle
            }
            Phase::Sent(call) => match (&*call.f, call.arg.int()) {
                ("hold", Some(user)) if rows.is_empty() && begun > service.correct_ops => {
                    Phase::Checked(user)
                }
                (_, user) => {
                    let own = rows.iter().position(|row| Some(row[0]) == user).unwrap_or(0);
                    rows.resize(rows.len().max(1), Vec::new());
                    let answer = (SEAT.behaviour)(&mut rows[own], &call).unwrap();
                    rows.retain(|row| !row.is_empty());
                    Phase::Done(answer)
                }
            },
            Phase::Checked(user) => {
                rows.push(vec![user, 0]);
                Phase::Done("held".into())
            }
            Phase::Done(answer) => {
                events.push(Event::Complete { process, outcome: Outcome::Ok(answer) });
                Phase::Idle
            }
        };
    }
    History::from_events((1..).map(Time).zip(events)).unwrap()
}

/// A history of these operations and results, one after the other.
pub(in crate::linearizable) fn in_turn(
    ops: impl IntoIterator<Item = (&'static str, Value, Option<Value>)>,
) -> History {
    let events = ops.into_iter().zip(0..).flat_map(|((f, arg, ret), process)| {
        let outcome = ret.map_or(Outcome::Info("timeout".into()), Outcome::Ok);
        let (process, call) = (Process(process), Call::new(f, arg));
        [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }]
    });
    History::from_events((1..).map(Time).zip(events)).unwrap()
}
