//! The arguments of pairs: values in which nothing is left to chance.

use std::collections::BTreeSet;

use danso_vocab::Rng;

use super::{Node, ValueSpec};

/// A range or a `one-of` with at most so many members has all of them chosen.
const SHORT: usize = 4;
/// The number of candidates.
const DRAWS: usize = 200;

impl ValueSpec {
    /// A few different ones: the members of a short `one-of`, the ends of a range, and a random value.
    pub(in crate::custom) fn choices(&self, rng: &Rng) -> Vec<ValueSpec> {
        let mut draws = rng.split("ends");
        let mut candidates = Vec::from_iter((0..DRAWS).map(|_| self.root.choose(&mut draws, true)));
        let (mut chosen, mut used) = (Vec::new(), BTreeSet::new());
        // Each member comes once before any comes in another combination.
        while chosen.len() < SHORT
            && let Some(next) = candidates
                .iter()
                .max_by_key(|it| {
                    it.parts().into_iter().enumerate().filter(|part| !used.contains(part)).count()
                })
                .cloned()
        {
            candidates.retain(|other| *other != next);
            used.extend(next.parts().into_iter().enumerate());
            chosen.push(next);
        }
        chosen.sort();
        let random = self.root.choose(&mut rng.split("argument"), false);
        chosen.extend((!chosen.contains(&random)).then_some(random));
        chosen
            .into_iter()
            .map(|root| ValueSpec {
                root,
                references: self.references.clone(),
                warnings: Vec::new(),
            })
            .collect()
    }
}

impl Node {
    /// Makes its random choices; with `at_ends`, a long range gives one of its ends.
    fn choose(&self, rng: &mut Rng, at_ends: bool) -> Node {
        match self {
            Node::Int(low, high) if at_ends && high.abs_diff(*low) >= SHORT as u64 => {
                Node::Const(if rng.chance(1, 2) { *low } else { *high }.into())
            }
            Node::Int(low, high) => {
                Node::Const(low.wrapping_add_unsigned(rng.between(0, high.abs_diff(*low))).into())
            }
            Node::OneOf(members) => {
                members[rng.below(members.len() as u64) as usize].choose(rng, at_ends)
            }
            // A pair with equal arguments repeats it.
            Node::Repeat { fresh, .. } => fresh.choose(rng, at_ends),
            Node::List(items) => {
                Node::List(items.iter().map(|it| it.choose(rng, at_ends)).collect())
            }
            Node::Table(fields) => Node::Table(
                fields.iter().map(|(name, it)| (name.clone(), it.choose(rng, at_ends))).collect(),
            ),
            Node::Const(_) | Node::Unique(_) | Node::Earlier(_) => self.clone(),
        }
    }

    fn parts(&self) -> Vec<Node> {
        match self {
            Node::List(items) => items.iter().flat_map(Node::parts).collect(),
            Node::Table(fields) => fields.values().flat_map(Node::parts).collect(),
            _ => vec![self.clone()],
        }
    }
}
