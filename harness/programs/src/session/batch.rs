//! Many questions in one round trip. The form here is that of danso's Python driver (`driver/batches.py`).

use std::fmt::Write as _;
use std::sync::Arc;

use fnv::{FnvHashMap, FnvHashSet};

use super::{Answer, Call, Failure, Given, Question, Session};
use crate::protocol::{Expected, Line};

/// The number of questions that are sent at a time, and of those about one state. The driver checks
/// its time between two states.
const MAX_QUESTIONS: usize = 4096;
const MAX_CALLS: usize = 64;
/// The same for other programs, which must answer all of them within the time for one step.
const MAX_STEPS: usize = 128;

/// What both sides have numbered.
#[derive(Default)]
pub(super) struct Batches {
    calls: FnvHashMap<Call, usize>,
    results: Vec<Expected>,
    /// By the driver's numbers of the result and the next state. Many steps have the same answer.
    answers: FnvHashMap<(u32, u32), Arc<Answer>>,
}

impl Session {
    /// Adds the answers to these questions to the memo, where that is faster than asking each.
    /// Questions about the same state should be adjacent. The next [`Session::ask`] reports a failure.
    pub(crate) fn ask_all(&mut self, questions: &[Question]) {
        if self.driver().is_none() && !self.takes_results() {
            return;
        }
        let mut distinct = FnvHashSet::default();
        let is_new = |it: &Question| {
            (it.result == Given::Nothing || self.takes_results())
                && !self.memo.contains_key(it)
                && distinct.insert(*it)
        };
        let new: Vec<Question> = questions.iter().copied().filter(is_new).collect();
        let mut rest = new.as_slice();
        while !rest.is_empty() && !self.stop.is_tripped() {
            match self.ask_some(&rest[..rest.len().min(MAX_QUESTIONS)]) {
                Ok(answered) => rest = &rest[answered..],
                Err(_) => return,
            }
        }
    }

    /// Returns the number of questions that the driver got to.
    fn ask_some(&mut self, questions: &[Question]) -> Result<usize, Failure> {
        self.check_memory()?;
        if self.takes_results() {
            return self.ask_steps(&questions[..questions.len().min(MAX_STEPS)]);
        }
        let (mut calls, mut batch) = (Vec::new(), String::new());
        let groups = questions.chunk_by(|a, b| a.state == b.state);
        for group in groups.flat_map(|group| group.chunks(MAX_CALLS)) {
            batch.push_str(if batch.is_empty() { "[" } else { ",[" });
            batch.push_str(self.states.text(group[0].state));
            for question in group {
                let known = self.batches.calls.len();
                let number = *self.batches.calls.entry(question.call).or_insert(known);
                calls.extend((number == known).then(|| format!("{{{}}}", self.fields(*question))));
                // Writing to a string cannot fail.
                let _ = write!(batch, ",{number}");
            }
            batch.push(']');
        }
        let line = format!("{{\"calls\":[{}],\"batch\":[{batch}]}}\n", calls.join(","));
        let doing = format!("at {} or a later step", self.step(questions[0]));
        let Line::Batch(numbers, results) = self.request(&line, &doing)? else {
            return Err(self.misunderstood());
        };
        self.batches.results.extend(results);
        for (question, &[result, next]) in questions.iter().zip(numbers.as_chunks().0) {
            let Batches { results, answers, .. } = &mut self.batches;
            let Some(expected) = results.get((result as usize).wrapping_sub(1)) else { continue };
            let answer = answers.entry((result, next)).or_insert_with(|| {
                let next = self.states.id(&next.to_string());
                Arc::new(Answer::Outcomes(vec![(expected.clone(), next)], Vec::new()))
            });
            let answer = answer.clone();
            self.remember(*question, answer);
        }
        Ok((numbers.len() / 2).clamp(1, questions.len()))
    }
}
