//! Elements that are in the set or not.

use std::collections::BTreeSet;

use danso_checkers_common::spec::Spec;
use danso_vocab::{Access, DataFlow, Model, Parts, Ret, Unit, Value};

pub use crate::alphabet::set::SetWord;
use crate::linearizable::{Linearizability, polynomial};

/// The checker `lin-set`.
pub const LIN_SET: Spec<dyn Linearizability> = Spec {
    name: "lin-set",
    about: "add value -> was it new, remove value -> was it in, contains value, read -> list",
    params: &[],
    make: |_| Ok(super::with(LinSet, polynomial::LinSet)),
};

/// A set that is initially empty.
///
/// | operation | answer |
/// | --- | --- |
/// | `add v` (`insert`) | `true` if it was not in, `false` if it was; anything else leaves that open |
/// | `remove v` (`delete`) | `true` if it was in, `false` if it was not; anything else leaves that open |
/// | `contains v` (`member`) | whether it is in |
/// | `read` | the list of all elements, in any order; `nil` for none |
///
/// Elements are anything but `nil`, and may be added again after they were removed.
#[derive(Clone, Copy, Debug, Default)]
pub struct LinSet;

impl LinSet {
    /// What an operation does.
    pub fn word(f: &str) -> Option<SetWord> {
        SetWord::parse(f)
    }
}

impl Model for LinSet {
    type State = BTreeSet<Value>;

    fn name(&self) -> &'static str {
        "lin-set"
    }

    fn init(&self) -> BTreeSet<Value> {
        BTreeSet::new()
    }

    fn step(&self, state: &Self::State, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Self::State> {
        let word = LinSet::word(f).filter(|word| possible(*word, state, arg, ret))?;
        let mut next = state.clone();
        change(&mut next, word, arg);
        Some(next)
    }

    fn step_in_place(&self, state: &mut Self::State, f: &str, arg: &Value, ret: Ret<'_>) -> bool {
        let word = LinSet::word(f).filter(|word| possible(*word, state, arg, ret));
        word.map(|word| change(state, word, arg)).is_some()
    }

    fn is_read(&self, f: &str) -> bool {
        matches!(LinSet::word(f), Some(SetWord::Contains | SetWord::Read))
    }

    /// Each element is a register that holds the element or, if it is not in the set, `nil`.
    fn access<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<Access<'a>> {
        const OUT: &Value = &Value::Nil;
        let saw = if let Ret::Saw(ret) = ret { ret.bool() } else { None };
        Some(match (LinSet::word(f).filter(|_| !arg.is_nil())?, saw) {
            (SetWord::Add, Some(true)) => Access::Swaps { old: OUT, new: arg },
            (SetWord::Remove, Some(true)) => Access::Swaps { old: arg, new: OUT },
            (SetWord::Add, None) => Access::Writes(arg),
            (SetWord::Remove, None) => Access::Writes(OUT),
            (SetWord::Add, Some(false)) | (SetWord::Contains, Some(true)) => Access::Reads(arg),
            (SetWord::Remove, Some(false)) | (SetWord::Contains, Some(false)) => Access::Reads(OUT),
            (SetWord::Contains, None) | (SetWord::Read, _) => return None,
        })
    }

    fn parts<'a>(&self, f: &str, arg: &'a Value, _: Ret<'a>) -> Parts<'a> {
        match LinSet::word(f) {
            Some(SetWord::Read) | None => Parts::All,
            Some(_) => Parts::Of(vec![arg]),
        }
    }

    fn unit<'a>(&self, f: &str, _: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        match (LinSet::word(f), ret) {
            (Some(SetWord::Contains | SetWord::Read), _) => Unit::Observer,
            // It changed nothing. A read of all elements may reveal the operation that did.
            (Some(_), Ret::Saw(Value::Bool(false))) => Unit::Observer,
            _ => Unit::Fixed,
        }
    }

    fn data_flow<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<DataFlow<'a>> {
        let word = LinSet::word(f)?;
        Some(match (word, ret) {
            (SetWord::Add, Ret::Saw(Value::Bool(false)))
            | (SetWord::Remove | SetWord::Contains, Ret::Saw(Value::Bool(true))) => {
                DataFlow::new([arg], [])
            }
            (SetWord::Add, _) => DataFlow::new([], [arg]),
            (SetWord::Read, Ret::Saw(ret)) => DataFlow::new(ret.list().unwrap_or_default(), []),
            _ => DataFlow::default(),
        })
    }

    fn describe(&self, state: &BTreeSet<Value>) -> String {
        Value::List(state.iter().cloned().collect()).to_string()
    }
}

/// Whether an operation can have this result.
fn possible(word: SetWord, state: &BTreeSet<Value>, arg: &Value, ret: Ret<'_>) -> bool {
    let is_in = state.contains(arg);
    let saw = if let Ret::Saw(ret) = ret { ret.bool() } else { None };
    match (word, ret) {
        (SetWord::Read, Ret::Unknown) => arg.is_nil(),
        (SetWord::Read, Ret::Saw(ret)) if ret.is_nil() => arg.is_nil() && state.is_empty(),
        (SetWord::Read, Ret::Saw(ret)) => {
            let elements =
                |list: &[Value]| list.iter().collect::<BTreeSet<_>>().into_iter().eq(state);
            arg.is_nil() && ret.list().is_some_and(elements)
        }
        _ if arg.is_nil() => false,
        (SetWord::Contains, Ret::Saw(_)) => saw == Some(is_in),
        (SetWord::Contains, Ret::Unknown) => true,
        // Any other answer than a boolean does not tell whether the set changed.
        (SetWord::Add, _) => saw != Some(is_in),
        (SetWord::Remove, _) => saw != Some(!is_in),
    }
}

/// What a possible operation does to the elements.
fn change(state: &mut BTreeSet<Value>, word: SetWord, arg: &Value) {
    match word {
        SetWord::Add => drop(state.insert(arg.clone())),
        SetWord::Remove => drop(state.remove(arg)),
        SetWord::Contains | SetWord::Read => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_tell_what_was_in() {
        let out = BTreeSet::new();
        let one = BTreeSet::from([Value::Int(1)]);
        let step = |state: &BTreeSet<Value>, f, ret: Value| {
            LinSet.step(state, f, &1.into(), Ret::Saw(&ret))
        };
        assert_eq!(step(&out, "add", true.into()), Some(one.clone()));
        assert_eq!(step(&out, "add", Value::Nil), Some(one.clone()));
        assert_eq!(step(&out, "add", false.into()), None);
        assert_eq!(step(&one, "add", false.into()), Some(one.clone()));
        assert_eq!(step(&one, "add", true.into()), None);
        assert_eq!(step(&one, "add", "ok".into()), Some(one.clone()));
        assert_eq!(step(&one, "remove", true.into()), Some(out.clone()));
        assert_eq!(step(&out, "remove", true.into()), None);
        assert_eq!(step(&one, "remove", false.into()), None);
        assert_eq!(step(&out, "delete", false.into()), Some(out.clone()));
        assert_eq!(step(&one, "contains", true.into()), Some(one.clone()));
        assert_eq!(step(&one, "contains", false.into()), None);
        assert_eq!(step(&one, "contains", Value::Nil), None);
        for f in ["add", "remove", "contains"] {
            assert!(LinSet.step(&one, f, &1.into(), Ret::Unknown).is_some());
        }
    }

    #[test]
    fn reads_tell_all() {
        let two = BTreeSet::from([Value::Int(1), Value::Int(2)]);
        let read = |state: &BTreeSet<Value>, ret: Value| {
            LinSet.step(state, "read", &Value::Nil, Ret::Saw(&ret)).is_some()
        };
        assert!(read(&two, [2, 1].into()));
        assert!(!read(&two, [2].into()));
        assert!(!read(&two, [1, 2, 3].into()));
        assert!(read(&BTreeSet::new(), Value::Nil));
        assert!(LinSet.step(&two, "read", &Value::Nil, Ret::Unknown).is_some());
    }
}
