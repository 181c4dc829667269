//! One value with reads, writes and compare-and-sets.

use danso_checkers_common::spec::{INITIAL, Spec};
use danso_vocab::{Access, Model, Ret, Value};

use crate::alphabet::register::versioned;
pub use crate::alphabet::register::{plain, refused, swap};
use crate::linearizable::Linearizability;

/// The checker `register`.
pub const REGISTER: Spec<dyn Linearizability> = Spec {
    name: "register",
    about: "read -> value, write value; a history with cas or delete is taken for what it is",
    params: &[INITIAL],
    make: |params| Ok(super::cas_register(params.get("initial").clone())),
};

/// The checker `cas-register`.
pub const CAS_REGISTER: Spec<dyn Linearizability> = Spec {
    name: "cas-register",
    about: "read -> value, write value, cas [old new] (old is nil for \"if there is none\"), delete",
    params: &[INITIAL],
    make: |params| Ok(super::cas_register(params.get("initial").clone())),
};

const NIL: &Value = &Value::Nil;

/// A register: `read` returns the value, `write` replaces it. An absent value is [`Value::Nil`],
/// and reading it is an observation like any other. (Knossos accepts any value for a read of `nil`;
/// here a read of unknown result must be recorded as `info`.)
///
/// Results may contain a version, for procedures that use it: `{version: 7}` from a write, `{value:
/// 3, version: 7}` from a read. The result of a write is otherwise ignored.
#[derive(Clone, Debug, Default)]
pub struct Register {
    initial: Value,
}

impl Register {
    /// A register with the value `initial` before the first operation.
    pub fn new(initial: Value) -> Self {
        Register { initial }
    }
}

impl Model for Register {
    type State = Value;

    fn name(&self) -> &'static str {
        "register"
    }

    fn init(&self) -> Value {
        self.initial.clone()
    }

    fn step(&self, state: &Value, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Value> {
        matches!(f, "read" | "write").then(|| CasRegister::default().step(state, f, arg, ret))?
    }

    fn is_read(&self, f: &str) -> bool {
        f == "read"
    }

    fn overwrites<'a>(&self, f: &str, arg: &'a Value) -> Option<&'a Value> {
        (f == "write" && versioned(arg).is_none()).then_some(arg)
    }

    fn access<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<Access<'a>> {
        match (f, ret) {
            ("read", Ret::Saw(value)) => Some(Access::Reads(plain(value))),
            _ => self.overwrites(f, arg).map(Access::Writes),
        }
    }

    fn describe(&self, state: &Value) -> String {
        state.to_string()
    }
}

/// A register that also supports `cas [old new]`: replace the value if it is `old`; and `delete`:
/// set it to [`Value::Nil`]. A refused compare-and-set normally counts as `fail` and constrains
/// nothing. Where the target guarantees that this was the reason, it may be recorded as `ok` with
/// result `mismatch` (or `false`): then it observed that the value was not `old`.
#[derive(Clone, Debug, Default)]
pub struct CasRegister {
    initial: Value,
}

impl CasRegister {
    /// A register with the value `initial` before the first operation.
    pub fn new(initial: Value) -> Self {
        CasRegister { initial }
    }
}

/// The value after a compare-and-set, if it can have this result.
pub(super) fn swapped(
    state: &Value,
    (old, new): (&Value, &Value),
    ret: Ret<'_>,
    refused: fn(&Value) -> bool,
) -> Option<Value> {
    match ret {
        Ret::Saw(ret) if refused(ret) == (state == old) => None,
        _ => Some(if state == old { new } else { state }.clone()),
    }
}

impl Model for CasRegister {
    type State = Value;

    fn name(&self) -> &'static str {
        "cas-register"
    }

    fn init(&self) -> Value {
        self.initial.clone()
    }

    fn step(&self, state: &Value, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Value> {
        match (f, ret) {
            ("read", Ret::Saw(value)) => (state == plain(value)).then(|| state.clone()),
            ("read", Ret::Unknown) => Some(state.clone()),
            ("write", _) => versioned(arg).is_none().then(|| arg.clone()),
            ("delete", _) => Some(Value::Nil),
            ("cas", ret) => swapped(state, swap(arg)?, ret, refused),
            _ => None,
        }
    }

    fn step_in_place(&self, state: &mut Value, f: &str, arg: &Value, ret: Ret<'_>) -> bool {
        match (f, ret) {
            ("read", Ret::Saw(value)) => state == plain(value),
            _ => self.step(state, f, arg, ret).map(|next| *state = next).is_some(),
        }
    }

    fn is_read(&self, f: &str) -> bool {
        f == "read"
    }

    fn overwrites<'a>(&self, f: &str, arg: &'a Value) -> Option<&'a Value> {
        match f {
            "write" => Some(arg).filter(|arg| versioned(arg).is_none()),
            "delete" => Some(NIL),
            _ => None,
        }
    }

    fn access<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<Access<'a>> {
        match (f, ret) {
            ("read", Ret::Saw(value)) => Some(Access::Reads(plain(value))),
            ("cas", Ret::Saw(ret)) if refused(ret) => Some(Access::Misses(swap(arg)?.0)),
            ("cas", _) => swap(arg).map(|(old, new)| Access::Swaps { old, new }),
            _ => self.overwrites(f, arg).map(Access::Writes),
        }
    }

    fn describe(&self, state: &Value) -> String {
        state.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::alphabet::register::version;

    fn values() -> Vec<Value> {
        vec![Value::Nil, 1.into(), 2.into(), "mismatch".into()]
    }

    fn with_version(value: &Value) -> Value {
        Value::from_entries([("value", value.clone()), ("version", 7.into())])
    }

    /// Every call and result over a few values.
    fn calls() -> Vec<(&'static str, Value, Option<Value>)> {
        let mut calls =
            vec![("delete", Value::Nil, Some(Value::Nil)), ("delete", Value::Nil, None)];
        for a in values() {
            calls.push(("read", Value::Nil, Some(a.clone())));
            calls.push(("read", Value::Nil, Some(with_version(&a))));
            calls.push(("write", a.clone(), Some(Value::Nil)));
            calls.push(("write", a.clone(), None));
            for b in values() {
                let arg = Value::from([a.clone(), b]);
                for ret in [
                    None,
                    Some(Value::Nil),
                    Some(true.into()),
                    Some("mismatch".into()),
                    Some(with_version(&false.into())),
                ] {
                    calls.push(("cas", arg.clone(), ret));
                }
            }
        }
        calls
    }

    fn agrees<M: Model<State = Value>>(model: &M, fs: &[&str]) {
        for (f, arg, ret) in calls().iter().filter(|(f, ..)| fs.contains(f)) {
            let ret = ret.as_ref().map_or(Ret::Unknown, Ret::Saw);
            let access = model.access(f, arg, ret).unwrap();
            for state in values() {
                let says = match access {
                    Access::Reads(v) => (state == *v).then(|| state.clone()),
                    Access::Misses(v) => (state != *v).then(|| state.clone()),
                    Access::Writes(v) => Some(v.clone()),
                    Access::Swaps { old, new } if state == *old => Some(new.clone()),
                    Access::Swaps { .. } if ret == Ret::Unknown => Some(state.clone()),
                    Access::Swaps { .. } => None,
                };
                assert_eq!(model.step(&state, f, arg, ret), says, "{state} {f} {arg} {ret:?}");
            }
        }
    }

    #[test]
    fn access_agrees_with_step() {
        agrees(&CasRegister::default(), &["read", "write", "cas", "delete"]);
        agrees(&Register::default(), &["read", "write"]);
    }

    #[test]
    fn versions_are_not_part_of_the_value() {
        let (model, state) = (CasRegister::new(3.into()), Value::from(3));
        let saw = |ret: &Value| model.step(&state, "read", &Value::Nil, Ret::Saw(ret));
        assert_eq!(saw(&with_version(&3.into())), Some(3.into()));
        assert_eq!(saw(&with_version(&4.into())), None);
        // Only this exact form: a map with more entries is a value like any other.
        let other =
            Value::from_entries([("value", 3.into()), ("version", 7.into()), ("by", 1.into())]);
        assert_eq!(saw(&other), None);
        assert_eq!(model.step(&state, "write", &other, Ret::Unknown), Some(other));
        let held = with_version(&3.into());
        assert_eq!(model.step(&state, "write", &held, Ret::Unknown), None);
        assert_eq!(version(&Value::from_entries([("zxid", 4.into())])), Some(4));
        assert_eq!(version(&7.into()), None);
    }

    #[test]
    fn foreign_operations_are_refused() {
        let (nil, model) = (Value::Nil, CasRegister::default());
        assert_eq!(model.step(&nil, "enqueue", &1.into(), Ret::Unknown), None);
        assert_eq!(model.step(&nil, "cas", &1.into(), Ret::Unknown), None);
        assert_eq!(Register::default().step(&nil, "cas", &[1, 2].into(), Ret::Unknown), None);
    }
}
