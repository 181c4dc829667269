//! Last in, first out.

use danso_checkers_common::spec::Spec;
use danso_vocab::{DataFlow, Ret, Unit, Value};

use super::words::{self, ContainerOp, container_model};
use crate::linearizable::{Linearizability, polynomial};

/// The checker `stack`.
pub const STACK: Spec<dyn Linearizability> = Spec {
    name: "stack",
    about: "push value, pop -> newest or nil, peek -> newest or nil",
    params: &[],
    make: |_| Ok(super::with(Stack, polynomial::Stack)),
};

/// A stack that is initially empty.
///
/// | operation | answer |
/// | --- | --- |
/// | `push v` | anything but `false` |
/// | `pop` | the newest element; `nil` or `empty` if there is none |
/// | `peek` (`top`) | the same, without removing it |
///
/// Elements are anything but `nil` and `empty`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Stack;

impl Stack {
    /// What an operation does.
    pub(crate) fn word(self, f: &str) -> Option<ContainerOp> {
        ContainerOp::parse_stack(f)
    }

    /// The element that leaves next.
    fn foremost(self, state: &[Value]) -> Option<&Value> {
        state.last()
    }

    /// What a possible operation does to the elements.
    fn change(self, state: &mut Vec<Value>, word: ContainerOp, arg: &Value) {
        match word {
            ContainerOp::Insert => state.push(arg.clone()),
            ContainerOp::Remove => drop(state.pop()),
            ContainerOp::Peek => {}
        }
    }
}

container_model!(Stack, "stack");

#[cfg(test)]
mod tests {
    use danso_vocab::Model;

    use super::*;

    #[test]
    fn the_newest_leaves_first() {
        let step = |state: &Vec<Value>, f, arg: Value, ret: Value| {
            Stack.step(state, f, &arg, Ret::Saw(&ret))
        };
        let two: Vec<Value> = vec![1.into(), 2.into()];
        assert_eq!(step(&vec![1.into()], "push", 2.into(), Value::Nil), Some(two.clone()));
        assert_eq!(step(&two, "pop", ().into(), 2.into()), Some(vec![1.into()]));
        assert_eq!(step(&two, "top", ().into(), 2.into()), Some(two.clone()));
        assert_eq!(step(&two, "pop", ().into(), 1.into()), None);
        assert_eq!(step(&two, "pop", ().into(), Value::Nil), None);
        assert_eq!(step(&vec![], "pop", ().into(), "empty".into()), Some(vec![]));
        assert_eq!(Stack.step(&two, "pop", &Value::Nil, Ret::Unknown), Some(vec![1.into()]));
        assert_eq!(Stack.step(&vec![], "pop", &Value::Nil, Ret::Unknown), Some(vec![]));
    }
}
