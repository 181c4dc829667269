//! Backtracking over what a history leaves open: unknown outcomes, and the order of operations that
//! overlap.
//!
//! **Algorithm.** Goals are satisfied one after the other. If one cannot be, bisection finds the
//! earlier goal whose choices prevent it, and from then on both are searched together (independence
//! detection: Standley 2010). A group that fails without any other choice refutes the history.
//!
//! **Cost.** Linear if choices rarely conflict. The search of a group is exponential, and limited.

use danso_checkers_common::limits::{CheckError, LimitExceeded, check_time};
use danso_vocab::{Anomaly, Finding, Limits, Verdict};

/// The maximum number of choices that are tried for one group of goals.
const MAX_STEPS: u32 = 1_000_000;

/// The error of a search that could not try everything.
pub(crate) const TOO_MANY_CHOICES: LimitExceeded = LimitExceeded::TooLarge(
    "no anomaly was found, but writes that overlap or have an unknown outcome have too many \
     possible orders; use more keys or fewer clients",
);

/// A way to satisfy a goal.
pub(crate) enum Branch<P: Problem + ?Sized> {
    Choose(P::Choice),
    /// The branches of another goal, which are computed only if they are needed.
    More(P::Goal),
}

/// Goals, and the choices that have been made so far. A choice only ever excludes solutions.
pub(crate) trait Problem {
    type Goal: Copy;
    type Choice: Copy;

    /// `None` if the goal is satisfied. Otherwise, if there is a solution, one has one of these branches.
    fn branches(&self, goal: Self::Goal) -> Option<Vec<Branch<Self>>>;

    /// Makes a choice, and returns the goals that must be examined again; `None` if it contradicts
    /// the other choices. It must be undone in both cases.
    fn choose(&mut self, choice: Self::Choice) -> Option<Vec<Self::Goal>>;

    /// Reverts the last choice.
    fn undo(&mut self);
}

/// Some goals that cannot all be satisfied, in their given order; `None` if all can be. In the
/// first case the problem is left as it was, in the second with the choices of a solution.
///
/// # Errors
/// If a limit is reached.
pub(crate) fn conflict<P: Problem>(
    problem: &mut P,
    goals: &[P::Goal],
    limits: &Limits,
) -> Result<Option<Vec<P::Goal>>, LimitExceeded> {
    let mut search = Search { problem, goals, limits, choices: Vec::new(), made: 0 };
    let mut waiting: Vec<Vec<usize>> = (0..goals.len()).rev().map(|at| vec![at]).collect();
    // Each group with the number of choices before it.
    let mut satisfied = Vec::<(Vec<usize>, usize)>::new();
    while let Some(mut group) = waiting.pop() {
        let before = search.choices.len();
        if let Some(choices) = search.solve(&group, before)? {
            search.choices.extend(choices);
            satisfied.push((group, before));
            continue;
        }
        // The group can be satisfied after `good` of the others, but not after `bad`.
        let (mut good, mut bad, mut stride) = (None::<usize>, satisfied.len(), 1);
        while bad > good.map_or(0, |good| good + 1) {
            let probe = good.map_or(bad.saturating_sub(stride), |good| good.midpoint(bad));
            match search.solve(&group, satisfied[probe].1)? {
                Some(_) => good = Some(probe),
                None => (bad, stride) = (probe, 2 * stride),
            }
        }
        let Some(cause) = good else {
            return Ok(Some(group.into_iter().map(|at| goals[at]).collect()));
        };
        waiting.extend(satisfied.drain(cause + 1..).rev().map(|(group, _)| group));
        let (other, before) = satisfied.remove(cause);
        search.seek(before);
        search.choices.truncate(before);
        group.extend(other);
        group.sort_unstable();
        waiting.push(group);
    }
    search.seek(search.choices.len());
    Ok(None)
}

struct Search<'s, P: Problem> {
    problem: &'s mut P,
    goals: &'s [P::Goal],
    limits: &'s Limits,
    /// The choices of the satisfied groups, and how many of them are in force.
    choices: Vec<P::Choice>,
    made: usize,
}

impl<P: Problem> Search<'_, P> {
    /// Puts the first `count` choices in force.
    fn seek(&mut self, count: usize) {
        (count..self.made).for_each(|_| self.problem.undo());
        for at in self.made..count {
            self.problem.choose(self.choices[at]);
        }
        self.made = count;
    }

    /// The choices that satisfy a group after the first `count` ones, by depth-first search.
    fn solve(
        &mut self,
        group: &[usize],
        count: usize,
    ) -> Result<Option<Vec<P::Choice>>, LimitExceeded> {
        self.seek(count);
        let mut open: Vec<P::Goal> = group.iter().rev().map(|at| self.goals[*at]).collect();
        let (mut path, mut untried, mut is_consistent) = (Vec::new(), Vec::new(), true);
        for _ in 0..MAX_STEPS {
            check_time(&self.limits.stop)?;
            if is_consistent {
                let Some(goal) = open.pop() else {
                    path.iter().for_each(|_| self.problem.undo());
                    return Ok(Some(path));
                };
                let Some(branches) = self.problem.branches(goal) else { continue };
                untried.push((branches.into_iter(), open.clone(), path.len()));
            }
            let Some((branches, rest, depth)) = untried.last_mut() else { return Ok(None) };
            path.drain(*depth..).for_each(|_| self.problem.undo());
            open.clone_from(rest);
            let more = match branches.next() {
                Some(Branch::More(goal)) => Some(vec![goal]),
                Some(Branch::Choose(choice)) => {
                    path.push(choice);
                    let more = self.problem.choose(choice);
                    more.filter(|more| more.iter().all(|goal| self.is_possible(*goal)))
                }
                None => untried.pop().and(None),
            };
            is_consistent = more.is_some();
            open.extend(more.into_iter().flatten());
        }
        Err(TOO_MANY_CHOICES)
    }

    fn is_possible(&self, goal: P::Goal) -> bool {
        self.problem.branches(goal).is_none_or(|branches| !branches.is_empty())
    }
}

/// Completes the finding of a checker's rules. Unless they have found an anomaly, `search` decides.
pub(crate) fn complete(
    finding: Finding,
    search: impl FnOnce() -> Result<Option<Anomaly>, CheckError>,
) -> Finding {
    if finding.verdict == Verdict::Invalid {
        return finding;
    }
    let mut completed = match search() {
        Ok(Some(anomaly)) => {
            let name = anomaly.name.clone();
            Finding::invalid(finding.checker, vec![anomaly]).stat(name, 1_u64)
        }
        Err(why) if finding.verdict == Verdict::Valid => Finding::unknown(finding.checker, why),
        _ => return finding,
    };
    completed.stats.extend(finding.stats);
    completed
}
