//! The closing phase of most workloads: one call to every node, repeated until it succeeds.

use std::collections::VecDeque;
use std::time::Duration;

use danso_vocab::{Call, Generator, Outcome, Rng, Step, WorkerInfo};

/// The pause before a call that did not succeed is repeated.
pub(crate) const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Repeats one call to this worker's home node until it has succeeded a given number of times, and
/// pauses before each repetition. Of the workers of one home node only the first makes the calls.
pub struct FinalRead {
    call: Call,
    remaining: u32,
    settle: Duration,
    /// The next step is a pause.
    pause: Option<Duration>,
}

impl FinalRead {
    /// Makes no call.
    pub(crate) fn never() -> FinalRead {
        FinalRead { call: Call::new("read", ()), remaining: 0, settle: Duration::ZERO, pause: None }
    }

    /// Repeats the call until it succeeds once.
    pub fn once(info: WorkerInfo, call: Call) -> FinalRead {
        let remaining = u32::from(info.is_first_at_home());
        FinalRead { call, remaining, settle: Duration::ZERO, pause: None }
    }

    /// Repeats the call until it succeeds, then once more after `settle`: the last answer is the
    /// final state of the system, and anything that only this answer shows had existed before, so
    /// the first answer was stale.
    pub fn twice(info: WorkerInfo, call: Call, settle: Duration) -> FinalRead {
        let remaining = 2 * u32::from(info.is_first_at_home());
        FinalRead { call, remaining, settle, pause: None }
    }
}

impl Generator for FinalRead {
    fn next(&mut self, _: &mut Rng) -> Step {
        if self.remaining == 0 {
            return Step::Done;
        }
        match self.pause.take() {
            Some(pause) => Step::Wait(pause),
            None => Step::Invoke(self.call.clone()),
        }
    }

    fn observe(&mut self, _: &Call, outcome: &Outcome) {
        if let Outcome::Ok(_) = outcome {
            self.remaining = self.remaining.saturating_sub(1);
            self.pause = Some(self.settle);
        } else {
            self.pause = Some(RETRY_DELAY);
        }
    }
}

/// Makes these calls one after the other, each until it succeeds.
pub(crate) struct FinalReads {
    remaining: VecDeque<Call>,
    /// Whether a call that did not succeed is repeated only after the others.
    rotates: bool,
    pause: Option<Duration>,
}

impl FinalReads {
    /// These calls if this is the first worker, otherwise none.
    pub(crate) fn new(info: WorkerInfo, calls: Vec<Call>) -> FinalReads {
        let remaining = if info.worker == 0 { calls.into() } else { VecDeque::new() };
        FinalReads { remaining, rotates: false, pause: None }
    }

    /// These calls, whichever worker this is.
    pub(crate) fn by_all(calls: Vec<Call>) -> FinalReads {
        FinalReads { remaining: calls.into(), rotates: false, pause: None }
    }

    /// These calls, in any order, if this is the first worker of its node.
    pub(crate) fn at_home(info: WorkerInfo, calls: Vec<Call>) -> FinalReads {
        let remaining = if info.is_first_at_home() { calls.into() } else { VecDeque::new() };
        FinalReads { remaining, rotates: true, pause: None }
    }
}

impl Generator for FinalReads {
    fn next(&mut self, _: &mut Rng) -> Step {
        match (self.pause.take(), self.remaining.front()) {
            (_, None) => Step::Done,
            (Some(pause), _) => Step::Wait(pause),
            (None, Some(call)) => Step::Invoke(call.clone()),
        }
    }

    fn observe(&mut self, _: &Call, outcome: &Outcome) {
        if let Outcome::Ok(_) = outcome {
            self.remaining.pop_front();
        } else {
            self.remaining.rotate_left(usize::from(self.rotates));
            self.pause = Some(RETRY_DELAY);
        }
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::Value;

    use super::*;

    #[test]
    fn a_node_is_asked_until_it_answered() {
        let info = WorkerInfo { worker: 1, workers: 6, nodes: 3 };
        let read = || Call::new("read", ());
        let mut closing = FinalRead::twice(info, read(), Duration::from_millis(7));
        let mut rng = Rng::new(0);
        let answers = [false, true, false, true];
        let pauses = [RETRY_DELAY, Duration::from_millis(7), RETRY_DELAY];
        for (answered, pause) in answers.into_iter().zip(pauses.map(Some).into_iter().chain([None]))
        {
            assert_eq!(closing.next(&mut rng), Step::Invoke(read()));
            let outcome =
                if answered { Outcome::Ok(Value::Nil) } else { Outcome::Fail("refused".into()) };
            closing.observe(&read(), &outcome);
            assert_eq!(closing.next(&mut rng), pause.map_or(Step::Done, Step::Wait));
        }
        let silent = WorkerInfo { worker: 4, ..info };
        assert_eq!(FinalRead::once(silent, read()).next(&mut rng), Step::Done);
    }

    #[test]
    fn every_question_is_asked_until_it_is_answered() {
        let calls: Vec<Call> = (0..2).map(|key| Call::new("read", ()).on(key)).collect();
        let info = WorkerInfo { worker: 0, workers: 6, nodes: 3 };
        let mut closing = FinalReads::new(info, calls.clone());
        let mut rng = Rng::new(0);
        for (call, outcome) in [
            (&calls[0], Outcome::Fail("refused".into())),
            (&calls[0], Outcome::Ok(Value::Nil)),
            (&calls[1], Outcome::Ok(Value::Nil)),
        ] {
            assert_eq!(closing.next(&mut rng), Step::Invoke(call.clone()));
            closing.observe(call, &outcome);
            if outcome != Outcome::Ok(Value::Nil) {
                assert_eq!(closing.next(&mut rng), Step::Wait(RETRY_DELAY));
            }
        }
        assert_eq!(closing.next(&mut rng), Step::Done);
        assert_eq!(
            FinalReads::new(WorkerInfo { worker: 1, ..info }, calls).next(&mut rng),
            Step::Done
        );
    }
}
