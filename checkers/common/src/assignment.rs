//! The search for an assignment of reads to writes of equal values.
//!
//! With such an assignment all values are distinct, and a fast procedure decides the history. If it
//! refutes it, it names the choices that its refutation needs: a *nogood*.
//!
//! **Algorithm.** Repair of a complete assignment with nogood recording, as in weak-commitment search
//! (Yokoo 1994). Where no single change avoids all nogoods, those that exclude the values of one
//! variable are resolved into a new one. Most conflicts are local, so windows of the history are
//! checked before the whole.
//!
//! **Invariant.** Every assignment that is checked avoids all nogoods, so no conflict is found twice.
//!
//! **Cost.** O(log *n*) checks of the history, and a window for each wrong guess. The number of
//! nogoods is exponential at worst.

use std::collections::BTreeSet;
use std::ops::Range;

use danso_vocab::Stop;
use rustc_hash::FxHashMap;

use crate::limits::{LimitExceeded, check_time};

/// The factor by which windows grow.
const GROWTH: usize = 16;

/// The maximum number of choices in all nogoods.
const MAX_CHOICES: usize = 1 << 22;

/// The error of a search that has found too many nogoods.
pub const TOO_MANY_ASSIGNMENTS: LimitExceeded = LimitExceeded::TooLarge(
    "equal values can be assigned to their writers in too many ways; write each value only once",
);

/// A read with several possible writers. They are numbered from 0, the most likely one first.
#[derive(Clone, Copy, Debug)]
pub struct Variable {
    /// The position of its operation.
    pub position: usize,
    /// The number of its writers, at least one.
    pub candidates: usize,
}

/// Why an assignment fails.
pub struct Conflict<E> {
    /// Every assignment fails that has the same choices for these variables.
    pub variables: Vec<usize>,
    /// What the caller needs to explain it.
    pub evidence: E,
}

/// The result of a search.
pub enum Assignment<E> {
    /// The choice for each variable. The last check was that of all operations with these choices.
    Found(Vec<usize>),
    /// Conflicts of which every assignment has one.
    Impossible(Vec<E>),
}

/// Searches for choices for which `check` finds no conflict in a history of `len` operations. `check`
/// gets the range of operations to look at, at first of `window` operations.
///
/// # Errors
/// Those of `check`, and if a limit is reached.
pub fn search<E, X: From<LimitExceeded>>(
    variables: &[Variable],
    (len, window): (usize, usize),
    stop: &Stop,
    mut check: impl FnMut(Range<usize>, &[usize]) -> Result<Option<Conflict<E>>, X>,
) -> Result<Assignment<E>, X> {
    let around = |variable: &Variable, size: usize| {
        let start = variable.position / size * size;
        (start.saturating_sub(window / 2), len.min(start + size + window / 2))
    };
    let sizes = std::iter::successors(Some(window), |size| Some(size * GROWTH));
    let sizes: Vec<usize> = sizes.take_while(|size| 4 * size <= len).collect();
    // The last one is checked next.
    let mut windows = vec![(0, len)];
    for size in sizes.iter().rev() {
        let all: BTreeSet<_> = variables.iter().map(|it| around(it, *size)).collect();
        windows.extend(all.into_iter().rev());
    }
    let (mut nogoods, mut evidence) = (Nogoods::new(variables), Vec::new());
    while let Some(&(start, end)) = windows.last() {
        check_time(stop)?;
        let Some(conflict) = check(start..end, &nogoods.choices)? else {
            windows.pop();
            continue;
        };
        evidence.push((nogoods.add(conflict.variables, Vec::new()), conflict.evidence));
        let Some(changed) = nogoods.repair(stop)? else {
            let core = nogoods.core();
            let needed = evidence.into_iter().filter(|(nogood, _)| core.contains(nogood));
            return Ok(Assignment::Impossible(needed.map(|(_, evidence)| evidence).collect()));
        };
        if end - start > 2 * window && !sizes.is_empty() {
            windows.extend(changed.into_iter().map(|at| around(&variables[at], window)));
        }
    }
    Ok(Assignment::Found(nogoods.choices))
}

/// A variable and one of its candidates.
type Choice = (usize, usize);

struct Nogood {
    /// By variable.
    choices: Vec<Choice>,
    /// The nogoods from which it follows.
    premises: Vec<usize>,
}

/// The current choices, and those that cannot hold together.
struct Nogoods<'v> {
    variables: &'v [Variable],
    choices: Vec<usize>,
    all: Vec<Nogood>,
    containing: FxHashMap<Choice, Vec<usize>>,
    size: usize,
}

impl<'v> Nogoods<'v> {
    fn new(variables: &'v [Variable]) -> Nogoods<'v> {
        let (choices, containing) = (vec![0; variables.len()], FxHashMap::default());
        Nogoods { variables, choices, all: Vec::new(), containing, size: 0 }
    }

    /// Excludes the current choices for these variables, and returns the number of the nogood.
    fn add(&mut self, mut variables: Vec<usize>, premises: Vec<usize>) -> usize {
        variables.sort();
        variables.dedup();
        let choices: Vec<Choice> = variables.into_iter().map(|at| (at, self.choices[at])).collect();
        for choice in &choices {
            self.containing.entry(*choice).or_default().push(self.all.len());
        }
        self.size += choices.len() + premises.len();
        self.all.push(Nogood { choices, premises });
        self.all.len() - 1
    }

    /// The nogoods that exclude a choice, given all other choices.
    fn against(&self, choice: Choice) -> impl Iterator<Item = usize> {
        let holds = move |other: &Choice| *other == choice || self.choices[other.0] == other.1;
        let all = self.containing.get(&choice).into_iter().flatten().copied();
        all.filter(move |nogood| self.all[*nogood].choices.iter().all(holds))
    }

    fn alternatives(&self, variable: usize) -> impl Iterator<Item = Choice> + use<> {
        (0..self.variables[variable].candidates).map(move |candidate| (variable, candidate))
    }

    /// Changes choices until they avoid the last nogood, too. Returns the variables that changed;
    /// `None` if the empty nogood follows.
    fn repair(&mut self, stop: &Stop) -> Result<Option<BTreeSet<usize>>, LimitExceeded> {
        let (mut violated, mut changed) = (vec![self.all.len() - 1], BTreeSet::new());
        while let Some(&nogood) = violated.last() {
            check_time(stop)?;
            if self.size > MAX_CHOICES {
                return Err(TOO_MANY_ASSIGNMENTS);
            }
            let choices = &self.all[nogood].choices;
            if choices.iter().any(|(variable, chosen)| self.choices[*variable] != *chosen) {
                violated.pop();
                continue;
            }
            let Some(&(last, _)) = choices.last() else { return Ok(None) };
            let is_free = |choice: &Choice| self.against(*choice).next().is_none();
            let free = choices.iter().rev().filter_map(|it| self.alternatives(it.0).find(is_free));
            // A change may break nogoods of later variables only, so that repairs end.
            let by_earlier = |choice: Choice| {
                self.against(choice).find(|other| self.all[*other].choices.last() == Some(&choice))
            };
            let choice = free
                .min_by_key(|(_, candidate)| *candidate)
                .or_else(|| self.alternatives(last).find(|it| by_earlier(*it).is_none()));
            if let Some(choice @ (variable, candidate)) = choice {
                self.choices[variable] = candidate;
                changed.insert(variable);
                violated.extend(self.against(choice));
                continue;
            }
            let premises: Vec<usize> = self.alternatives(last).filter_map(by_earlier).collect();
            let others = premises.iter().flat_map(|premise| &self.all[*premise].choices);
            let others = others.map(|(variable, _)| *variable).filter(|other| *other != last);
            violated.push(self.add(others.collect(), premises));
        }
        Ok(Some(changed))
    }

    /// The nogoods from which the last one follows.
    fn core(&self) -> BTreeSet<usize> {
        let (mut open, mut core) = (vec![self.all.len() - 1], BTreeSet::new());
        while let Some(nogood) = open.pop() {
            if core.insert(nogood) {
                open.extend(&self.all[nogood].premises);
            }
        }
        core
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::Rng;

    use super::*;

    #[test]
    fn it_agrees_with_trying_all_assignments() {
        let (mut rng, mut seen) = (Rng::new(1), [0; 2]);
        let variables = [0, 1, 2, 3, 4].map(|position| Variable { position, candidates: 3 });
        let has = |choices: &[usize], rule: &[Choice]| rule.iter().all(|it| choices[it.0] == it.1);
        for _ in 0..3_000 {
            let count = rng.below(70);
            let mut choice = |_| (rng.below(5) as usize, rng.below(3) as usize);
            let rules: Vec<Vec<Choice>> =
                (0..count).map(|nth| (0..2 + nth % 2).map(&mut choice).collect()).collect();
            let check = |range: Range<usize>, choices: &[usize]| {
                let is_inside = |rule: &[Choice]| rule.iter().all(|it| range.contains(&it.0));
                let broken = rules.iter().find(|rule| is_inside(rule) && has(choices, rule));
                Ok::<_, LimitExceeded>(broken.map(|rule| Conflict {
                    variables: rule.iter().map(|it| it.0).collect(),
                    evidence: rule,
                }))
            };
            match search(&variables, (5, 1), &Stop::default(), check).unwrap() {
                Assignment::Found(choices) => {
                    seen[0] += 1;
                    assert!(!rules.iter().any(|rule| has(&choices, rule)), "{rules:?}");
                }
                Assignment::Impossible(core) => {
                    seen[1] += 1;
                    let mut all = (0..243).map(|n| [1, 3, 9, 27, 81].map(|unit| n / unit % 3));
                    assert!(all.all(|it| core.iter().any(|rule| has(&it, rule))), "{rules:?}");
                }
            }
        }
        assert!(seen.iter().all(|count| *count > 100), "{seen:?}");
    }
}
