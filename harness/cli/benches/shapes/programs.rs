//! Histories for models that are programs, with each model in Python, and the seat in Rust too.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use danso_vocab::{Model, Ret, Rng, Value, codec};

/// The Python classes `Seat` and `Wallet`.
pub(crate) const CLASSES: &str = r#"
class Seat:
    def __init__(self): self.user, self.confirmed = None, False
    def hold(self, user):
        if self.user is not None: return "taken"
        self.user = user
        return "held"
    def confirm(self, user):
        if self.user != user or self.confirmed: return "not yours"
        self.confirmed = True
        return "confirm"
    def cancel(self, user):
        if self.user != user: return "not yours"
        self.user, self.confirmed = None, False
        return "cancel"
    def look(self): return self.user

class Wallet:
    def __init__(self): self.balance, self.answers = 300, {}
    def pay(self, key, amount):
        if key not in self.answers:
            self.answers[key] = "paid" if amount <= self.balance else "declined"
            self.balance -= amount if amount <= self.balance else 0
        return self.answers[key]
    def look(self): return self.balance
"#;

const CLIENTS: usize = 10;

/// The keys that are in use at a time.
const KEYS: u64 = 4;

/// The class `Seat` in Rust.
pub(crate) struct Seat;

impl Seat {
    fn apply((user, confirmed): &mut (Value, bool), f: &str, arg: &Value) -> Value {
        match f {
            "look" => return user.clone(),
            "hold" if !user.is_nil() => return "taken".into(),
            "hold" => *user = arg.clone(),
            "confirm" if user == arg && !*confirmed => *confirmed = true,
            "cancel" if user == arg => (*user, *confirmed) = (Value::Nil, false),
            _ => return "not yours".into(),
        }
        if f == "hold" { "held".into() } else { f.into() }
    }
}

impl Model for Seat {
    type State = (Value, bool);

    fn name(&self) -> &'static str {
        "seat"
    }

    fn init(&self) -> Self::State {
        (Value::Nil, false)
    }

    fn step(&self, state: &Self::State, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Self::State> {
        let mut next = state.clone();
        let result = Seat::apply(&mut next, f, arg);
        (ret == Ret::Unknown || ret == Ret::Saw(&result)).then_some(next)
    }

    fn is_read(&self, f: &str) -> bool {
        f == "look"
    }
}

/// A correct history of seats, as JSON lines.
pub(crate) fn seats(ops: u64) -> String {
    let call = |rng: &mut Rng, _| match rng.below(9) {
        0 => ("look", Value::Nil),
        n => {
            let f = if n == 1 {
                "confirm"
            } else if n < 5 {
                "hold"
            } else {
                "cancel"
            };
            (f, Value::Int(rng.below(3) as i64))
        }
    };
    simulate(ops, 100, call, Seat::apply)
}

/// A correct history of payments, as JSON lines. Idempotency keys recur only within a few operations.
pub(crate) fn payments(ops: u64) -> String {
    let call = |rng: &mut Rng, i: u64| match (rng.chance(7, 10), i as i64 / 8) {
        (true, n) => ("pay", Value::List(vec![format!("p{n}").into(), (1 + n % 20).into()])),
        (false, _) => ("look", Value::Nil),
    };
    let apply = |(spent, answers): &mut (i64, BTreeMap<Value, bool>), _: &str, arg: &Value| {
        let Some((key, &Value::Int(amount))) = arg.pair() else { return Value::Int(300 - *spent) };
        let is_paid = *answers.entry(key.clone()).or_insert_with(|| {
            let is_covered = *spent + amount <= 300;
            *spent += if is_covered { amount } else { 0 };
            is_covered
        });
        if is_paid { "paid".into() } else { "declined".into() }
    };
    simulate(ops, 50, call, apply)
}

/// Clients that call an object, whose operations take effect at a random time while they are open.
/// One in a hundred has an unknown outcome.
fn simulate<S: Default>(
    ops: u64,
    ops_per_key: u64,
    call: impl Fn(&mut Rng, u64) -> (&'static str, Value),
    apply: impl Fn(&mut S, &str, &Value) -> Value,
) -> String {
    let (mut rng, mut text, mut objects) = (Rng::new(1), String::new(), BTreeMap::new());
    let mut processes: Vec<usize> = (0..CLIENTS).collect();
    let mut open: Vec<Option<(u64, &str, Value, bool)>> = vec![None; CLIENTS];
    let (mut begun, mut ended) = (0, 0);
    while ended < ops {
        let client = rng.below(CLIENTS as u64) as usize;
        let (kind, key, f, value) = match open[client].take() {
            None if begun == ops => continue,
            None => {
                let key = begun / (KEYS * ops_per_key) * KEYS + rng.below(KEYS);
                let (f, arg) = call(&mut rng, begun);
                (begun, open[client]) = (begun + 1, Some((key, f, arg.clone(), false)));
                ("invoke", key, f, arg)
            }
            Some((key, f, arg, false)) => {
                open[client] =
                    Some((key, f, apply(objects.entry(key).or_default(), f, &arg), true));
                continue;
            }
            Some((key, f, _, true)) if rng.chance(1, 100) => ("info", key, f, Value::Nil),
            Some((key, f, result, true)) => ("ok", key, f, result),
        };
        let (process, value) = (processes[client], codec::json::to_string(&value));
        let fields = format!(r#""process":{process},"type":"{kind}","f":"{f}","key":{key}"#);
        writeln!(text, r#"{{{fields},"value":{value}}}"#).unwrap();
        ended += u64::from(kind != "invoke");
        processes[client] += if kind == "info" { CLIENTS } else { 0 };
    }
    text
}
