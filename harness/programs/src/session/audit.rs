//! Repeats questions, since a memo is correct only for a pure model.

use std::time::{Duration, Instant};

use super::{Answer, Failure, Session, clip};

/// The first questions of a session are repeated until this many have been, however few they are.
const MIN_REPEATED: usize = 200;
/// After this time, none of them is repeated more than once.
const MAX_CYCLING: Duration = Duration::from_secs(1);

/// The number of questions that a Python class is asked again at most. It also has replays.
const MAX_REPEATED: usize = 2_000;

impl Session {
    /// Repeats one in `share` of the new questions, the last first, and fails if an answer differs.
    pub(crate) fn audit(&mut self, share: usize) -> Result<(), Failure> {
        let asked = std::mem::take(&mut self.unaudited);
        let wanted = (asked.len() / share).max(MIN_REPEATED.saturating_sub(self.repeated));
        let wanted = self.driver().map_or(wanted, |_| wanted.min(MAX_REPEATED));
        let stride = (asked.len() / wanted.max(1)).max(1);
        let began = Instant::now();
        for (count, &question) in
            asked.iter().rev().step_by(stride).cycle().take(wanted).enumerate()
        {
            let is_slow = count >= asked.len() && began.elapsed() > MAX_CYCLING;
            if is_slow || count >= MIN_REPEATED && self.stop.is_tripped() || self.is_out_of_time() {
                break;
            }
            self.repeated += 1;
            let (first, again) = (self.memo[&question].clone(), self.send(question)?);
            if *first != again && !matches!((&*first, &again), (Answer::Error(_), Answer::Error(_)))
            {
                let state = clip(&self.describe(question.state));
                let (first, again) = (self.summary(&first), self.summary(&again));
                let (name, step) = (self.name(), self.step(question));
                return Err(self.fail(&format!(
                    "the model {name} is not pure: {step} in the state ({state}) gave first {first}, \
                     then {again}; a step must depend only on the state and the operation, not on \
                     time, chance or variables outside of the state"
                )));
            }
        }
        Ok(())
    }

    fn summary(&mut self, answer: &Answer) -> String {
        match answer {
            Answer::Outcomes(outcomes, _) if outcomes.is_empty() => "no outcome".to_owned(),
            Answer::Outcomes(outcomes, _) if self.takes_results() => {
                let each =
                    outcomes.iter().take(3).map(|(_, next)| format!("({})", self.describe(*next)));
                clip(&Vec::from_iter(each).join(" or "))
            }
            Answer::Outcomes(outcomes, _) => {
                let each = outcomes.iter().take(3).map(|(result, next)| {
                    format!(
                        "{} with the next state ({})",
                        result.example(&"any".into()),
                        self.describe(*next)
                    )
                });
                clip(&each.collect::<Vec<_>>().join(" or "))
            }
            Answer::NeedsResult => "a request for the result".to_owned(),
            Answer::Error(error) => {
                format!("the error {}", clip(error.lines().last().unwrap_or_default()))
            }
        }
    }
}
