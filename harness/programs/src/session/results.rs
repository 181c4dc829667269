//! Programs whose steps take their results, and answer the possible next states.
//!
//! [`Given::Nothing`] is an unknown result here. Each next state becomes an outcome that allows any
//! result, since the program has judged that already.

use std::sync::Arc;

use danso_vocab::{History, Op, Value};

use super::{Answer, Failure, Given, Question, Session, clip};
use crate::protocol::{Expected, Line, UNCOMPARED};

/// The number of steps of each operation that are tried again with an unknown result.
const MAX_RETRIED: usize = 50;

impl Session {
    /// Whether the program has greeted with an initial state.
    pub(crate) fn takes_results(&self) -> bool {
        self.greeting.as_ref().is_some_and(|greeting| greeting.init.is_some())
    }

    /// What a question says about this result; nothing to any other program.
    pub(crate) fn given(&mut self, seen: Option<&Value>) -> Given {
        let seen = seen.filter(|it| self.takes_results() && it.str() != Some(UNCOMPARED));
        seen.map_or(Given::Nothing, |it| Given::Value(self.value(it)))
    }

    pub(super) fn send_steps(&mut self, questions: &[Question]) -> Result<Vec<Answer>, Failure> {
        let steps = Vec::from_iter(questions.iter().map(|it| format!("{{{}}}", self.fields(*it))));
        let later = if steps.len() > 1 { " or a later step" } else { "" };
        let doing = format!("at {}{later}", self.step(questions[0]));
        let all = match self.request(&format!("{{\"steps\":[{}]}}\n", steps.join(",")), &doing)? {
            Line::Next(all) if all.len() == steps.len() => all,
            _ => {
                let name = self.name();
                return Err(self.fail(&format!("the model {name} broke the protocol {doing}: `next` needs one entry for each step")));
            }
        };
        let answer = |next: Result<Vec<String>, String>| {
            next.map_or_else(Answer::Error, |states| {
                // Their order means nothing, and may differ when a step is repeated.
                let mut states = Vec::from_iter(states.iter().map(|it| self.states.id(it)));
                states.sort_unstable();
                states.dedup();
                Answer::Outcomes(
                    states.into_iter().map(|it| (Expected::Any, it)).collect(),
                    Vec::new(),
                )
            })
        };
        Ok(all.into_iter().map(answer).collect())
    }

    /// Adds the answers to the memo, and returns their number.
    pub(super) fn ask_steps(&mut self, questions: &[Question]) -> Result<usize, Failure> {
        for (question, answer) in questions.iter().zip(self.send_steps(questions)?) {
            self.remember(*question, Arc::new(answer));
        }
        Ok(questions.len())
    }

    /// Whether the program allows this call twice in a row, with a result that no system gives.
    pub(crate) fn ignores_result(&mut self, op: Op<'_>) -> Result<bool, Failure> {
        let (call, result) =
            (self.call(op.f(), &op.arg()), self.given(Some(&"danso:no result".into())));
        let mut state = 0;
        for _ in 0..2 {
            let answer = self.ask(Question { state, call, result })?;
            let Some((_, next)) = answer.outcomes().first() else { return Ok(false) };
            state = *next;
        }
        Ok(true)
    }

    /// Fails if a step is possible with its result, but not with an unknown one. Such a model would
    /// refute a correct history in which a reply was lost.
    pub(crate) fn require_unknown_results(&mut self, history: &History) -> Result<(), Failure> {
        for (f, _) in history.counts().into_iter().filter(|(_, counts)| counts.info > 0) {
            let f = self.names.id(f);
            let changing = self.memo.iter().filter(|(question, answer)| {
                question.call.f == f && answer.outcomes().iter().any(|it| it.1 != question.state)
            });
            for known in Vec::from_iter(changing.take(MAX_RETRIED).map(|(question, _)| *question)) {
                let answer = self.ask(Question { result: Given::Nothing, ..known })?;
                if matches!(&*answer, Answer::Outcomes(next, _) if next.is_empty()) {
                    let (name, step, state) =
                        (self.name(), self.step(known), clip(&self.describe(known.state)));
                    return Err(self.fail(&format!("the model {name} allows {step} in the state ({state}), but not if its result is unknown; \
                         return the states that the operation can leave with any result")));
                }
            }
        }
        Ok(())
    }
}
