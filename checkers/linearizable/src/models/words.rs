//! What the models of containers have in common.

use danso_vocab::{DataFlow, Ret, Unit, Value};

pub use crate::alphabet::container::nothing;
pub(crate) use crate::alphabet::container::{ContainerOp, inserted};

/// Whether an operation is possible in a container from which `next` would be removed next.
pub(super) fn possible(word: ContainerOp, next: Option<&Value>, arg: &Value, ret: Ret<'_>) -> bool {
    if word == ContainerOp::Insert {
        return !nothing(arg) && inserted(ret);
    }
    arg.is_nil()
        && match (next, ret) {
            (_, Ret::Unknown) => true,
            (None, Ret::Saw(ret)) => nothing(ret),
            (Some(next), Ret::Saw(ret)) => next == ret,
        }
}

/// What may be removed from a history together with an operation of a container: an element with
/// all operations on it, or an answer that the container is empty.
pub(crate) fn unit<'a>(word: Option<ContainerOp>, arg: &'a Value, ret: Ret<'a>) -> Unit<'a> {
    match (word, ret) {
        (Some(ContainerOp::Insert), _) => Unit::Of(arg),
        (Some(ContainerOp::Peek), Ret::Unknown) => Unit::Observer,
        (Some(ContainerOp::Remove | ContainerOp::Peek), Ret::Saw(ret)) if nothing(ret) => {
            Unit::Observer
        }
        (Some(ContainerOp::Remove | ContainerOp::Peek), Ret::Saw(ret)) => Unit::Of(ret),
        // Without this operation, the element it may have taken could contradict other operations.
        _ => Unit::Fixed,
    }
}

/// The elements that an operation of a container reads and writes.
pub(crate) fn data_flow<'a>(
    word: Option<ContainerOp>,
    arg: &'a Value,
    ret: Ret<'a>,
) -> Option<DataFlow<'a>> {
    Some(match (word?, ret) {
        (ContainerOp::Insert, _) if inserted(ret) => DataFlow::new([], [arg]),
        (ContainerOp::Remove | ContainerOp::Peek, Ret::Saw(ret)) if !nothing(ret) => {
            DataFlow::new([ret], [])
        }
        _ => DataFlow::default(),
    })
}

/// The elements of a container as text: `[1 2]`.
pub(crate) fn listed(elements: &[Value]) -> String {
    let words: Vec<String> = elements.iter().map(Value::to_string).collect();
    format!("[{}]", words.join(" "))
}

/// Implements [`Model`](danso_vocab::Model) for a container with the methods `word`, `foremost`
/// and `change`. Its state is the list of its elements.
macro_rules! container_model {
    ($container:ty, $name:literal) => {
        impl danso_vocab::Model for $container {
            type State = Vec<Value>;

            fn name(&self) -> &'static str {
                $name
            }

            fn init(&self) -> Vec<Value> {
                Vec::new()
            }

            fn step(&self, now: &Vec<Value>, f: &str, arg: &Value, ret: Ret) -> Option<Vec<Value>> {
                let word = self.word(f)?;
                words::possible(word, self.foremost(now), arg, ret).then(|| {
                    let mut next = Vec::with_capacity(now.len() + 1);
                    next.extend_from_slice(now);
                    self.change(&mut next, word, arg);
                    next
                })
            }

            fn step_in_place(&self, now: &mut Vec<Value>, f: &str, arg: &Value, ret: Ret) -> bool {
                let possible =
                    |word: &ContainerOp| words::possible(*word, self.foremost(now), arg, ret);
                self.word(f).filter(possible).map(|word| self.change(now, word, arg)).is_some()
            }

            fn is_read(&self, f: &str) -> bool {
                self.word(f) == Some(ContainerOp::Peek)
            }

            fn unit<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Unit<'a> {
                words::unit(self.word(f), arg, ret)
            }

            fn data_flow<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<DataFlow<'a>> {
                words::data_flow(self.word(f), arg, ret)
            }

            fn describe(&self, state: &Vec<Value>) -> String {
                words::listed(state)
            }
        }
    };
}
pub(super) use container_model;
