//! Several registers, read and written together.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::spec::{INITIAL, Spec};
use danso_vocab::{DataFlow, Model, Parts, Ret, Unit, Value};

use crate::linearizable::{CellAccess, Cells, Linearizability, Linearizable};

/// The checker `multi-register`.
pub const MULTI_REGISTER: Spec<dyn Linearizability> = Spec {
    name: "multi-register",
    about: "txn [[read x nil] [write y 2]], read {x nil} -> {x 1}, write {x 1}",
    params: &[INITIAL],
    make: |params| {
        Ok(Box::new(Linearizable::of_cells(MultiRegister::new(params.get("initial").clone()))))
    },
};

/// Registers by name. `txn` reads and writes some of them atomically, one step after the other:
/// `[[read x nil] [write y 2]]`, also with `r` and `w`; it returns the same list with the values it
/// read filled in, or nothing. `read` returns a map of the registers in its argument, a map or a
/// list, or, without an argument, of those in its result; `write` takes a map. Reading `nil` is an
/// observation. A register is named by text or by number; 1 and "1" are the same.
#[derive(Clone, Debug, Default)]
pub struct MultiRegister {
    initial: Value,
}

impl MultiRegister {
    /// Registers with the initial values of this map; registers that are not in it start with nil.
    /// Any value other than a map is the initial value of every register.
    pub fn new(initial: Value) -> Self {
        MultiRegister { initial }
    }

    fn initial(&self, register: &str) -> &Value {
        match &self.initial {
            Value::Map(map) => map.get(register).unwrap_or(&Value::Nil),
            other => other,
        }
    }

    fn holds(&self, state: &Registers, register: &str, value: &Value) -> bool {
        state.get(register).unwrap_or(self.initial(register)) == value
    }

    fn txn(&self, state: &Registers, arg: &Value, ret: Ret<'_>) -> Option<Registers> {
        let steps = arg.list()?;
        let answers = match ret {
            Ret::Saw(Value::List(answers)) if answers.len() == steps.len() => Some(answers),
            // It took effect, and returned nothing.
            Ret::Saw(Value::Nil) | Ret::Unknown => None,
            Ret::Saw(_) => return None,
        };
        // Most transactions that a search tries fail at a read, so the state is copied last.
        let mut written = BTreeMap::new();
        for (i, step) in steps.iter().enumerate() {
            let (f, register, value) = micro(step)?;
            let name = name(register)?;
            match f {
                "read" | "r" => {
                    let Some(answers) = answers else { continue };
                    let (f, register, saw) = micro(&answers[i])?;
                    let same = matches!(f, "read" | "r") && self::name(register)? == name;
                    let own = written.get(&name).map(|own| *own == saw);
                    if !same || !own.unwrap_or_else(|| self.holds(state, &name, saw)) {
                        return None;
                    }
                }
                "write" | "w" => _ = written.insert(name, value),
                _ => return None,
            }
        }
        let mut next = state.clone();
        next.extend(written.into_iter().map(|(name, value)| (name.into_owned(), value.clone())));
        Some(next)
    }

    fn read(&self, state: &Registers, arg: &Value, ret: Ret<'_>) -> Option<Registers> {
        let wanted: Vec<Cow<'_, str>> = match arg {
            Value::Nil => Vec::new(),
            Value::Map(map) => map.keys().map(|name| name.as_str().into()).collect(),
            Value::List(names) => names.iter().map(name).collect::<Option<_>>()?,
            _ => return None,
        };
        let Ret::Saw(ret) = ret else { return Some(state.clone()) };
        let saw = ret.map()?;
        let all = wanted.iter().all(|name| saw.contains_key(&**name));
        let right = saw.iter().all(|(name, value)| self.holds(state, name, value));
        (all && right).then(|| state.clone())
    }

    /// What must have been written for a register to hold this value; `None` if it is the initial
    /// one.
    fn read_flow(&self, name: &str, value: &Value) -> Option<Cow<'static, Value>> {
        (value != self.initial(name)).then(|| Cow::Owned(entry(name, value)))
    }

    fn txn_flow<'a>(&self, steps: &'a [Value], ret: Ret<'a>) -> Option<DataFlow<'a>> {
        let answers = match ret {
            Ret::Saw(Value::List(answers)) if answers.len() == steps.len() => answers.as_slice(),
            _ => &[],
        };
        let (mut flow, mut own) = (DataFlow::default(), BTreeSet::new());
        for (i, step) in steps.iter().enumerate() {
            let (f, register, value) = micro(step)?;
            let name = name(register)?;
            match (f, answers.get(i).and_then(micro)) {
                ("write" | "w", _) => {
                    flow.writes.push(Cow::Owned(entry(&name, value)));
                    own.insert(name);
                }
                ("read" | "r", Some((_, _, saw))) if !own.contains(&name) => {
                    flow.reads.extend(self.read_flow(&name, saw));
                }
                ("read" | "r", _) => {}
                _ => return None,
            }
        }
        Some(flow)
    }
}

/// A register's value as data: `{x: 1}`.
fn entry(name: &str, value: &Value) -> Value {
    Value::from_entries([(name, value.clone())])
}

/// The registers that were written.
type Registers = BTreeMap<String, Value>;

/// A step of a transaction: operation, register and value.
fn micro(step: &Value) -> Option<(&str, &Value, &Value)> {
    match step.list()? {
        [f, register] => Some((f.str()?, register, &Value::Nil)),
        // A database may return the number of the version as well.
        [f, register, value] | [f, register, value, Value::Int(_)] => {
            Some((f.str()?, register, value))
        }
        _ => None,
    }
}

/// The name of a register or an account.
pub(super) fn name(register: &Value) -> Option<Cow<'_, str>> {
    match register {
        Value::Str(name) => Some(name.as_str().into()),
        Value::Int(name) => Some(name.to_string().into()),
        _ => None,
    }
}

/// The unique value that identifies this register as a part; `None` for text that is also a number.
fn part(register: &Value) -> Option<&Value> {
    match register {
        Value::Str(name) if name.parse::<i64>().is_ok() => None,
        Value::Str(_) | Value::Int(_) => Some(register),
        _ => None,
    }
}

impl Cells for MultiRegister {
    fn accesses(&self, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Vec<(Value, CellAccess)>> {
        let each = |map: &Value, access: fn(Value) -> CellAccess| {
            let all = map.map()?.iter();
            Some(all.map(|(name, value)| (name.as_str().into(), access(value.clone()))).collect())
        };
        let answers = match (f, ret) {
            ("write", _) => return each(arg, CellAccess::Writes),
            ("read", Ret::Saw(ret)) => return each(ret, CellAccess::Reads),
            ("txn", Ret::Saw(Value::List(answers))) => answers.as_slice(),
            ("txn", _) => &[],
            _ => return None,
        };
        let (mut all, mut written) = (Vec::new(), BTreeMap::new());
        for (i, step) in arg.list()?.iter().enumerate() {
            let (f, register, value) = micro(step)?;
            let cell = Value::from(name(register)?.into_owned());
            if matches!(f, "write" | "w") {
                written.insert(cell, CellAccess::Writes(value.clone()));
            } else if let Some(answer) = answers.get(i).filter(|_| !written.contains_key(&cell)) {
                all.push((cell, CellAccess::Reads(micro(answer)?.2.clone())));
            }
        }
        all.extend(written);
        Some(all)
    }

    fn initial_value(&self, cell: &Value) -> &Value {
        self.initial(cell.str().unwrap_or_default())
    }
}

impl Model for MultiRegister {
    type State = Registers;

    fn name(&self) -> &'static str {
        "multi-register"
    }

    fn init(&self) -> Registers {
        Registers::new()
    }

    fn step(&self, state: &Registers, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Registers> {
        let mut next = match f {
            "txn" => self.txn(state, arg, ret)?,
            "read" => return self.read(state, arg, ret),
            "write" => {
                let mut next = state.clone();
                next.extend(arg.map()?.iter().map(|(name, value)| (name.clone(), value.clone())));
                next
            }
            _ => return None,
        };
        // So that equal states compare equal.
        next.retain(|name, value| value != self.initial(name));
        Some(next)
    }

    fn is_read(&self, f: &str) -> bool {
        f == "read"
    }

    fn parts<'a>(&self, f: &str, arg: &'a Value, _: Ret<'a>) -> Parts<'a> {
        let Some(steps) = arg.list().filter(|steps| f == "txn" && !steps.is_empty()) else {
            return Parts::All;
        };
        let parts = steps.iter().map(|step| part(micro(step)?.1));
        parts.collect::<Option<Vec<_>>>().map_or(Parts::All, Parts::Of)
    }

    fn unit<'a>(&self, f: &str, arg: &'a Value, _: Ret<'a>) -> Unit<'a> {
        let reads = |step: &Value| matches!(micro(step), Some(("read" | "r", ..)));
        let only_reads = f == "txn" && arg.list().is_some_and(|steps| steps.iter().all(reads));
        if only_reads || self.is_read(f) { Unit::Observer } else { Unit::Fixed }
    }

    fn data_flow<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<DataFlow<'a>> {
        match (f, ret) {
            ("txn", _) => self.txn_flow(arg.list()?, ret),
            ("read", Ret::Saw(ret)) => {
                let reads = ret.map()?.iter().filter_map(|(name, saw)| self.read_flow(name, saw));
                Some(DataFlow { reads: reads.collect(), writes: Vec::new() })
            }
            ("read", Ret::Unknown) => Some(DataFlow::default()),
            ("write", _) => {
                let writes = arg.map()?.iter().map(|(name, value)| entry(name, value));
                Some(DataFlow { reads: Vec::new(), writes: writes.map(Cow::Owned).collect() })
            }
            _ => None,
        }
    }

    fn describe(&self, state: &Registers) -> String {
        Value::Map(state.clone()).to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn txn(steps: &[(&str, &str, Option<i64>)]) -> Value {
        let step = |(f, name, value): &(&str, &str, Option<i64>)| {
            Value::List(vec![(*f).into(), (*name).into(), value.map_or(Value::Nil, Value::Int)])
        };
        Value::List(steps.iter().map(step).collect())
    }

    #[test]
    fn a_transaction_reads_what_it_wrote() {
        let model = MultiRegister::new(Value::from_entries([("x", 0.into())]));
        let asks = txn(&[("read", "x", None), ("write", "x", Some(2)), ("r", "x", None)]);
        let saw = |a, b| txn(&[("read", "x", Some(a)), ("write", "x", Some(2)), ("r", "x", b)]);
        let step = |ret: &Value| model.step(&model.init(), "txn", &asks, Ret::Saw(ret));
        assert_eq!(step(&saw(0, Some(2))), Some([("x".to_owned(), 2.into())].into()));
        assert_eq!(step(&saw(1, Some(2))), None);
        assert_eq!(step(&saw(0, Some(0))), None);
        assert_eq!(step(&saw(0, None)), None);
        assert_eq!(step(&txn(&[])), None);
        assert!(step(&Value::Nil).is_some());
        assert!(model.step(&model.init(), "txn", &asks, Ret::Unknown).is_some());
        assert_eq!(model.step(&model.init(), "txn", &Value::Nil, Ret::Unknown), None);
    }

    #[test]
    fn maps_read_and_write_too() {
        let model = MultiRegister::default();
        let x = |value: i64| Value::from_entries([("x", value.into())]);
        let one = model.step(&model.init(), "write", &x(1), Ret::Saw(&Value::Nil)).unwrap();
        let read =
            |arg: Value, ret: &Value| model.step(&one, "read", &arg, Ret::Saw(ret)).is_some();
        assert!(read(Value::Nil, &x(1)) && !read(Value::Nil, &x(2)));
        assert!(read(Value::from_entries([("x", ().into())]), &x(1)));
        assert!(!read(Value::from_entries([("y", ().into())]), &x(1)));
        assert!(read(
            Value::from(["x", "y"]),
            &Value::from_entries([("x", 1.into()), ("y", ().into())])
        ));
        let back =
            model.step(&one, "write", &Value::from_entries([("x", ().into())]), Ret::Unknown);
        assert_eq!(back, Some(model.init()));
    }

    #[test]
    fn one_register_has_one_name() {
        let model = MultiRegister::default();
        let write = |name: Value| Value::List(vec![Value::List(vec!["w".into(), name, 1.into()])]);
        let (number, text, word) = (write(7.into()), write("7".into()), write("x".into()));
        let step = |arg| model.step(&model.init(), "txn", arg, Ret::Unknown);
        assert_eq!(step(&number), step(&text));
        let parts = |arg| model.parts("txn", arg, Ret::Unknown);
        assert_eq!(parts(&number), Parts::Of(vec![&Value::Int(7)]));
        assert_eq!(parts(&text), Parts::All);
        assert_eq!(parts(&word), Parts::Of(vec![&Value::from("x")]));
    }
}
