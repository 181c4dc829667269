//! Waiting for late effects: the final reads, or a check, are repeated in rounds until nothing is
//! missing or the deadline has passed.
//!
//! Behind a load balancer, rounds may miss the replica that lost data. So complete rounds of reads are
//! followed by *confirming* ones, which have no pauses, and continue past the deadline.
//!
//! Each round is a note of the history. The run and the judge both derive from these notes how the
//! wait ended, so a run folder always gets the verdict of its run.

use std::time::Duration;

use danso_vocab::{History, Note};
use serde::{Deserialize, Serialize};

use super::recorded::{DamagedNote, Recorded};
use super::{Phase, RunNote};

/// The number of complete rounds in a row that usually end a wait.
pub const AGREEING_ROUNDS: usize = 2;
/// How many more are needed each time that a round lacks what the one before it showed. Behind a load
/// balancer, two rounds may both miss the replica that lost data.
const ROUNDS_PER_RELAPSE: usize = 6;
/// The reads of each key that confirm its final state. All of them miss one of three replicas with a
/// probability of 0.0004 %, and one of five with 0.1 %.
pub const CONFIRMING_READS: u64 = 31;
/// The most rounds that begin after the deadline, apart from confirming ones.
const MAX_OVERTIME_ROUNDS: u32 = 2;

/// How long a wait may take if each round takes this long. One may begin just before the deadline.
pub fn max_wait(deadline: Duration, round: Duration) -> Duration {
    deadline.saturating_add(round.saturating_mul(1 + MAX_OVERTIME_ROUNDS))
}

/// What the system still has to do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Backlog {
    /// The number of missing effects.
    pub missing: u64,
    /// The number of distinct states so far, where `missing` may not show progress.
    pub states: u64,
    /// Whether there is also an anomaly that no later round can remove.
    pub is_invalid: bool,
    /// Whether a check has reported pending work, and not a violation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_pending: bool,
    /// What is missing, in words. Only the first round that lacks something has it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub example: String,
}

/// One round of final reads, or one execution of a check.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Round {
    /// The position of the check in the plan; `None` for the final reads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check: Option<usize>,
    /// When it began, in ms since the first round did.
    pub after_ms: u64,
    /// Whether all its reads finished, and were checked.
    pub whole: bool,
    /// What it lacks.
    pub backlog: Backlog,
    /// What it has read, if its wait confirms the final state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reads: Option<Reads>,
}

/// The reads of one round.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Reads {
    /// How often it has read each of its keys, at least.
    pub each: u64,
    /// The number of its keys.
    pub keys: u64,
    /// The number of all keys. It is greater if the round has read only a sample.
    pub all_keys: u64,
}

impl Recorded for Round {
    const NOTE: &str = "closing-round";
}

impl Round {
    /// When it began, from the beginning of the first round.
    pub fn after(&self) -> Duration {
        Duration::from_millis(self.after_ms)
    }

    /// Whether it shows everything.
    pub fn is_complete(&self) -> bool {
        self.whole && self.backlog.missing == 0
    }
}

/// How a wait ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// Enough rounds in a row showed everything.
    Complete,
    /// The last round lacks nothing, but is not whole, or too few agree with it.
    Unconfirmed,
    /// Effects are missing, and the run ended before the deadline.
    Early,
    /// Effects are missing at the deadline, and others arrived in the last third of the wait.
    Shrinking,
    /// Effects are missing at the deadline, and none arrived in the last third of the wait.
    Stalled,
}

/// The rounds of one wait.
#[derive(Clone, Debug)]
pub struct Wait {
    /// `expect.deadline`.
    pub deadline: Duration,
    /// The rounds so far.
    pub rounds: Vec<Round>,
    check: Option<usize>,
    agreeing: usize,
    confirms: bool,
}

impl Wait {
    /// A wait without rounds, for a check or else for the final reads.
    pub fn new(check: Option<usize>, deadline: Duration, agreeing: usize) -> Wait {
        Wait { deadline, rounds: Vec::new(), check, agreeing, confirms: false }
    }

    /// The same wait, which then also needs [`CONFIRMING_READS`] of each key.
    #[must_use]
    pub fn confirming(self) -> Wait {
        Wait { confirms: true, ..self }
    }

    /// Whether it needs [`CONFIRMING_READS`].
    pub fn confirms(&self) -> bool {
        self.confirms
    }

    /// How often the complete rounds at the end have read each key, at least.
    pub fn agreeing_reads(&self) -> u64 {
        self.agreeing().iter().filter_map(|round| round.reads).map(|reads| reads.each).sum()
    }

    /// Whether the next round is a confirming one.
    pub fn is_confirming(&self) -> bool {
        self.confirms && self.agreeing().len() >= self.agreeing && self.ending() != Ending::Complete
    }

    /// This wait with the rounds that a history records. A run waits again each time that its load has
    /// resumed. The first wait that was not complete counts, or else the last.
    ///
    /// # Errors
    /// If their notes are damaged.
    pub fn recorded(self, history: &History) -> Result<Wait, DamagedNote> {
        let is_resumption =
            |note: &Note| RunNote::from_note(note) == Some(RunNote::Phase(Phase::Recovery));
        let resumptions = history.notes().filter(|(.., note)| is_resumption(note));
        let rounds = Round::all(history)?.into_iter();
        let mut rounds = rounds.filter(|(.., round)| round.check == self.check).peekable();
        for (_, resumed, _) in resumptions {
            let own = std::iter::from_fn(|| rounds.next_if(|(time, ..)| *time < resumed));
            let wait = Wait { rounds: own.map(|(.., round)| round).collect(), ..self.clone() };
            if wait.ending() != Ending::Complete {
                return Ok(wait);
            }
        }
        Ok(Wait { rounds: rounds.map(|(.., round)| round).collect(), ..self })
    }

    /// Adds a round that began `after` the first one, and returns it.
    pub fn push(
        &mut self,
        after: Duration,
        whole: bool,
        mut backlog: Backlog,
        reads: Option<Reads>,
    ) -> Round {
        if backlog.missing == 0 || self.first_lacking().is_some() {
            backlog.example.clear();
        }
        let after_ms = u64::try_from(after.as_millis()).unwrap_or(u64::MAX);
        let round = Round { check: self.check, after_ms, whole, backlog, reads };
        self.rounds.push(round.clone());
        round
    }

    /// The first round that lacks something.
    pub fn first_lacking(&self) -> Option<&Round> {
        self.rounds.iter().find(|round| round.backlog.missing > 0)
    }

    /// The complete rounds at the end.
    pub fn agreeing(&self) -> &[Round] {
        self.rounds.rsplit(|round| !round.is_complete()).next().unwrap_or_default()
    }

    /// The last round that lacks less than every whole one before it, or shows a new state.
    pub fn last_progress(&self) -> Option<&Round> {
        let is_measured = |round: &&Round| round.whole || round.backlog.missing > 0;
        // A complete round that a later one contradicts was only lucky.
        let is_lucky = |round: &&Round| self.confirms && round.backlog.missing == 0;
        let (earlier, agreeing) = self.rounds.split_at(self.rounds.len() - self.agreeing().len());
        let rounds = earlier.iter().filter(|round| !is_lucky(round)).chain(agreeing);
        let mut rounds = rounds.filter(is_measured);
        let first = rounds.next()?;
        let (mut least, mut states, mut last) = (first, first.backlog.states, None);
        let mut was_pending = first.backlog.is_pending;
        for round in rounds {
            let is_violated = !round.backlog.is_pending && round.backlog.missing > 0;
            if std::mem::replace(&mut was_pending, round.backlog.is_pending) && is_violated {
                // Violations are not a smaller backlog, and what led to them was not progress.
                (least, last) = (round, None);
                continue;
            }
            let is_less = round.backlog.missing < least.backlog.missing;
            if is_less || round.backlog.states > states {
                last = Some(round);
            }
            // A round that did not reach every node may have missed the one that lacks most.
            if is_less || !least.whole {
                least = round;
            }
            states = states.max(round.backlog.states);
        }
        last
    }

    /// When the last third of the wait begins.
    pub fn last_third(&self) -> Duration {
        self.deadline * 2 / 3
    }

    /// How it ends if no round follows.
    pub fn ending(&self) -> Ending {
        let is_relapse = |pair: &&[Round]| pair[0].is_complete() && pair[1].backlog.missing > 0;
        let relapses = self.rounds.windows(2).filter(is_relapse).count();
        let has_no_keys =
            self.rounds.last().and_then(|last| last.reads).is_some_and(|it| it.all_keys == 0);
        let is_confirmed =
            !self.confirms || has_no_keys || self.agreeing_reads() >= CONFIRMING_READS;
        if is_confirmed && self.agreeing().len() >= self.agreeing + ROUNDS_PER_RELAPSE * relapses {
            return Ending::Complete;
        }
        let is_recent = |round: &Round| round.after() > self.last_third();
        match self.rounds.last() {
            Some(last) if last.backlog.missing == 0 => Ending::Unconfirmed,
            Some(last) if last.after() >= self.deadline => {
                match self.last_progress().is_some_and(is_recent) {
                    true => Ending::Shrinking,
                    false => Ending::Stalled,
                }
            }
            _ => Ending::Early,
        }
    }

    /// When the next round begins, if the last one `ended` then; `None` if the wait is over. Pauses
    /// grow with the wait, so that an hour has about 50 rounds.
    pub fn next(&self, ended: Duration, shortest: Duration) -> Option<Duration> {
        let shortest = shortest.min(self.deadline / 6);
        let overtime = self.rounds.iter().filter(|round| round.after() >= self.deadline).count();
        if self.is_confirming() {
            return Some(ended);
        }
        if self.ending() == Ending::Complete || overtime >= MAX_OVERTIME_ROUNDS as usize {
            return None;
        }
        // The verdict is certain, so waiting pays only while it shortens the list of losses.
        if let [_, .., last] = &self.rounds[..]
            && last.backlog.is_invalid
            && self.last_progress() != Some(last)
        {
            return None;
        }
        if !self.agreeing().is_empty() && self.agreeing().len() < self.agreeing {
            return Some(ended + shortest);
        }
        let pause = (ended / 4).min(self.deadline / 20).max(shortest);
        (overtime == 0).then(|| (ended + pause).min(self.deadline))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The wait for a system that lacks this much, by round and second.
    fn wait(deadline: u64, missing: impl Fn(usize, u64) -> u64) -> Wait {
        let mut wait = Wait::new(None, Duration::from_secs(deadline), AGREEING_ROUNDS);
        let mut next = Some(Duration::ZERO);
        while let Some(now) = next {
            let missing = missing(wait.rounds.len(), now.as_secs());
            wait.push(now, true, Backlog { missing, ..Backlog::default() }, None);
            next = wait.next(now, Duration::from_millis(250));
        }
        wait
    }

    #[test]
    fn two_complete_rounds_end_the_wait() {
        for (deadline, lacking) in [(0, 0), (30, 0), (30, 5)] {
            let wait = wait(deadline, |round, _| u64::from(round < lacking));
            assert_eq!((wait.ending(), wait.rounds.len()), (Ending::Complete, lacking + 2));
        }
        assert_eq!(wait(30, |_, second| u64::from(second < 30)).ending(), Ending::Complete);
    }

    #[test]
    fn the_last_third_tells_a_backlog_from_a_loss() {
        assert_eq!(wait(30, |_, second| 100 - second).ending(), Ending::Shrinking);
        assert_eq!(wait(30, |_, second| 16 - second.min(15)).ending(), Ending::Stalled);
        assert_eq!(wait(30, |_, second| 1 + second).ending(), Ending::Stalled);
        assert_eq!(wait(30, |round, _| 1 + round as u64 % 3).ending(), Ending::Stalled);
    }

    #[test]
    fn lucky_rounds_do_not_end_the_wait() {
        for period in 2..8 {
            let ending = wait(30, |round, _| u64::from(round % period == 1)).ending();
            assert!(matches!(ending, Ending::Stalled | Ending::Unconfirmed), "{ending:?}");
        }
        assert_eq!(wait(30, |round, _| u64::from(round != 3)).ending(), Ending::Stalled);
    }

    /// The wait for three nodes, behind which a replica lacks something in these rounds.
    fn confirmed(deadline: u64, lacks: impl Fn(usize, Duration) -> bool) -> Wait {
        let mut wait = Wait::new(None, Duration::from_secs(deadline), AGREEING_ROUNDS).confirming();
        let mut next = Some(Duration::ZERO);
        while let Some(now) = next {
            let backlog =
                Backlog { missing: lacks(wait.rounds.len(), now).into(), ..Backlog::default() };
            wait.push(now, true, backlog, Some(Reads { each: 3, keys: 1, all_keys: 1 }));
            next = wait.next(now, Duration::from_secs(1));
        }
        wait
    }

    #[test]
    fn a_final_state_needs_31_reads_even_past_the_deadline() {
        for deadline in [0, 30] {
            let wait = confirmed(deadline, |_, now| now.as_secs() < deadline);
            assert_eq!((wait.ending(), wait.agreeing_reads()), (Ending::Complete, 33));
            assert!(
                wait.rounds.last().unwrap().after().as_secs() <= deadline + 1,
                "there were pauses"
            );
        }
        for period in 2..=11 {
            let wait = confirmed(30, |round, _| round % period == period - 1);
            assert_eq!(wait.ending(), Ending::Stalled, "{period}");
        }
    }

    #[test]
    fn pending_work_that_turns_into_violations_has_not_progressed() {
        let mut wait = Wait::new(Some(0), Duration::from_secs(6), AGREEING_ROUNDS);
        for (ms, missing, is_pending) in
            [(0, 5, true), (4_500, 3, true), (5_000, 2, false), (6_000, 2, false)]
        {
            let backlog = Backlog { missing, is_pending, ..Backlog::default() };
            wait.push(Duration::from_millis(ms), true, backlog, None);
        }
        assert_eq!(wait.ending(), Ending::Stalled);
    }

    #[test]
    fn an_hour_has_few_rounds() {
        assert!(wait(3600, |_, _| 1).rounds.len() < 60);
        assert!(wait(3600, |round, _| round as u64 % 2).rounds.len() < 120);
    }
}
