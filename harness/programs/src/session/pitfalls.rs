//! Two ways in which a program that lists outcomes can mislead: the state `0`, and lost replies with parts.

use danso_vocab::History;

use super::{Answer, Question, Session};

impl Session {
    /// A warning if the program may have taken a state for the initial one.
    pub(crate) fn warning_of_zero(&self) -> Option<String> {
        let numbers_states =
            self.greeting.as_ref().is_some_and(|it| it.describes || it.driver.is_some());
        let step = self.step(self.return_to_zero.filter(|_| !numbers_states)?);
        Some(format!(
            "the model {} answered {step} with the state 0, which is the initial state; if it means the \
             number 0, wrap it in an object, or greet with `init` (danso help model-protocol)",
            self.name()
        ))
    }

    /// Notes which operations return objects or lists. A part of the history may not show that.
    pub(crate) fn learn_forms(&mut self, history: &History) {
        for op in history.ops().filter(|op| op.is_ok()) {
            let is_composite = op.ret().is_some_and(|it| it.list().is_some() || it.map().is_some());
            *self.is_composite.entry(self.names.id(op.f())).or_default() |= is_composite;
        }
    }

    /// Whether one placeholder can stand for the lost result of a step with this answer. If the operation
    /// has never returned anything, the program must have stored the placeholder as it is.
    pub(crate) fn is_scalar(&self, question: Question, answer: &Answer, placeholder: &str) -> bool {
        let is_stored =
            |next| next == question.state || self.states.text(next).contains(placeholder);
        match self.is_composite.get(&question.call.f) {
            _ if self.driver().is_some() => true,
            Some(is_composite) => !is_composite,
            None => answer.outcomes().iter().all(|(_, next)| is_stored(*next)),
        }
    }
}
