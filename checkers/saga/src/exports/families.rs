//! Whether a child workflow is a part of the saga of its parent, or a saga of its own.
//!
//! It is a part, unless the parent has no steps and only starts sagas: then several of its children
//! have performed the first step, or all of them have attempted it.

use crate::effects::attempt::Attempt;
use crate::table::Action;

/// A workflow, which may be known only as a parent.
#[derive(Clone, Copy, Default)]
pub(super) struct Member {
    pub(super) parent: Option<usize>,
    pub(super) has_steps: bool,
    attempted_first: bool,
    performed_first: bool,
}

impl Member {
    pub(super) fn add(&mut self, action: Action, attempt: Attempt) {
        let is_first = action == Action::forward(0);
        self.has_steps = true;
        self.attempted_first |= is_first;
        self.performed_first |= is_first && attempt == Attempt::Done;
    }
}

/// The saga of a workflow.
#[derive(Clone, Copy)]
pub(super) struct Family {
    /// Its outermost workflow.
    pub(super) head: usize,
    /// The parent of that, if it is not known to start several sagas, and so may continue this one.
    pub(super) caller: Option<usize>,
}

/// The family of each workflow, in O(n).
pub(super) fn group(members: &[Member]) -> Vec<Family> {
    let mut children = vec![Vec::new(); members.len()];
    let mut order = Vec::new();
    for (at, member) in members.iter().enumerate() {
        member.parent.map_or(&mut order, |parent| &mut children[parent]).push(at);
    }
    let mut next = 0;
    while let Some(&at) = order.get(next) {
        order.extend(&children[at]);
        next += 1;
    }
    let mut totals = members.to_vec();
    let (mut joins, mut starts_sagas) = (vec![false; members.len()], vec![false; members.len()]);
    for &at in order.iter().rev() {
        let parts: Vec<Member> = children[at].iter().map(|it| totals[*it]).collect();
        starts_sagas[at] = parts.iter().filter(|it| it.performed_first).count() > 1;
        let has_later_part = parts.iter().any(|it| it.has_steps && !it.attempted_first);
        joins[at] = members[at].has_steps || has_later_part && !starts_sagas[at];
        for part in parts.iter().filter(|_| joins[at]) {
            totals[at].has_steps |= part.has_steps;
            totals[at].attempted_first |= part.attempted_first;
            totals[at].performed_first |= part.performed_first;
        }
    }
    let mut families: Vec<_> =
        (0..members.len()).map(|head| Family { head, caller: None }).collect();
    for at in order {
        match members[at].parent {
            Some(parent) if joins[parent] => families[at] = families[parent],
            parent => families[at].caller = parent.filter(|it| !starts_sagas[*it]),
        }
    }
    families
}
