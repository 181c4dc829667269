//! How the search has reached each state.

use fnv::FnvHashSet;

use super::{Answer, Edge, Question, Session, StateId};

/// The number of steps into a state that are kept.
const MAX_ORIGINS: usize = 3;

/// See the [module](self).
#[derive(Default)]
pub(super) struct Paths {
    /// By state. The first step comes from an earlier state, except for the initial one.
    origins: Vec<[Option<Edge>; MAX_ORIGINS]>,
    replayed: FnvHashSet<Question>,
}

impl Paths {
    pub(super) fn add(&mut self, question: Question, answer: &Answer) {
        for (outcome, &(_, next)) in (0..).zip(answer.outcomes()) {
            if self.origins.len() <= next as usize {
                self.origins.resize(next as usize + 1, [None; MAX_ORIGINS]);
            }
            let free = self.origins[next as usize].iter_mut().find(|origin| origin.is_none());
            if let Some(free) = free.filter(|_| next != question.state) {
                *free = Some(Edge { question, outcome });
            }
        }
    }
}

impl Session {
    /// The steps by which a state was first reached.
    pub(crate) fn path_to(&self, state: StateId) -> Vec<Edge> {
        let origin =
            |state: StateId| self.paths.origins.get(state as usize)?[0].filter(|_| state > 0);
        let backwards = std::iter::successors(origin(state), |edge| origin(edge.question.state));
        let mut path: Vec<Edge> = backwards.collect();
        path.reverse();
        path
    }

    /// Paths to a state with other last steps than that.
    pub(crate) fn detours_to(&self, state: StateId) -> impl Iterator<Item = Vec<Edge>> {
        let origins = self.paths.origins.get(state as usize).into_iter().flatten().flatten();
        let others = origins.skip(usize::from(state > 0));
        others.map(|edge| [self.path_to(edge.question.state), vec![*edge]].concat())
    }

    /// True only once for each question.
    pub(crate) fn is_first_replay(&mut self, question: Question) -> bool {
        self.paths.replayed.insert(question)
    }
}
