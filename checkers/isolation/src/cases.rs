//! [`Cases`]: cycles of dependencies, of which every order of versions has one.

use danso_checkers_common::minimize::minimize;
use danso_vocab::{Op, Stop};

use super::graph::Kinds;
use super::proof::cycles::{Pair, is_certain_within};

/// Comparisons with cycles that are spent on leaving out cases.
const EFFORT: u64 = 1 << 21;

/// A dependency on a cycle: the transaction of the next step depends on this one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) from: u32,
    pub(crate) kind: Kinds,
    /// The object, if it is known which one causes the dependency.
    pub(crate) key: Option<u32>,
    /// The dependency exists only if this transaction wrote the object before the next one did.
    pub(crate) earlier: Option<u32>,
}

impl Step {
    /// A dependency that exists in every order of versions.
    pub(crate) fn certain(from: u32, kind: Kinds) -> Step {
        Step { from, kind, key: None, earlier: None }
    }
}

/// Why a dependency exists.
pub(crate) struct Reason {
    pub(crate) words: String,
    /// Further transactions without which the history would not show it.
    pub(crate) witnesses: Vec<u32>,
}

impl From<String> for Reason {
    fn from(words: String) -> Reason {
        Reason { words, witnesses: Vec::new() }
    }
}

/// What a history says about its transactions and their dependencies.
pub(crate) trait Evidence {
    fn op(&self, txn: u32) -> Op<'_>;

    /// A transaction in a few words.
    fn summary(&self, txn: u32) -> String;

    /// The name of an object.
    fn key(&self, key: u32) -> String;

    /// Whether it is known that one transaction wrote an object before the other one.
    fn is_ordered(&self, key: u32, earlier: u32, later: u32) -> bool;

    /// Why a transaction depends on that of a step by ww, wr or rw.
    fn why(&self, step: Step, to: u32) -> Reason;
}

/// See the [module](self). A cycle that needs no order of versions is the only case.
#[derive(Clone, Debug)]
pub(crate) struct Cases(pub(crate) Vec<Vec<Step>>);

impl Cases {
    /// A cycle that exists in every order of versions.
    pub(crate) fn certain(cycle: &[(u32, Kinds)]) -> Cases {
        Cases(vec![cycle.iter().map(|(from, kind)| Step::certain(*from, *kind)).collect()])
    }

    /// The transactions on the cycles, and those whose versions they order; some more than once.
    pub(crate) fn txns(&self) -> impl Iterator<Item = u32> + '_ {
        self.0.iter().flatten().flat_map(|step| [step.from].into_iter().chain(step.earlier))
    }

    /// Fewer cases, of which every order of versions still has one.
    pub(crate) fn reduced(&self, evidence: &dyn Evidence, stop: &Stop) -> Cases {
        let needs: Vec<Vec<Pair>> = self.0.iter().map(|cycle| assumed(cycle, evidence)).collect();
        let certain = self.0.iter().zip(&needs).filter(|(_, needs)| needs.is_empty());
        if let Some((cycle, _)) = certain.min_by_key(|(cycle, _)| cycle.len()) {
            return Cases(vec![cycle.clone()]);
        }
        let mut left = EFFORT;
        let kept = minimize(&(), vec![true; needs.len()], stop, |kept| {
            let rest = || needs.iter().zip(kept).filter(|(_, kept)| **kept);
            let rest = || rest().map(|(needs, _)| needs.clone()).collect::<Vec<_>>();
            left > 0 && is_certain_within(&rest(), &mut left) == Ok(true)
        });
        let kept = self.0.iter().zip(needs).zip(kept).filter(|(_, kept)| *kept);
        let mut kept: Vec<_> = kept.map(|(case, _)| case).collect();
        // Those with fewer assumptions are easier to follow.
        kept.sort_by_key(|(_, needs)| needs.len());
        Cases(kept.into_iter().map(|(cycle, _)| cycle.clone()).collect())
    }
}

/// Each step of a cycle with the transaction to which it leads.
pub(crate) fn with_next(cycle: &[Step]) -> impl Iterator<Item = (Step, u32)> + '_ {
    cycle.iter().copied().zip(cycle.iter().cycle().skip(1).map(|next| next.from))
}

/// The orders of versions that a cycle needs and the history does not show.
pub(crate) fn assumed(cycle: &[Step], evidence: &dyn Evidence) -> Vec<Pair> {
    let pairs = with_next(cycle).filter_map(|(step, to)| Some((step.key?, step.earlier?, to)));
    let mut pairs: Vec<Pair> = pairs
        .filter(|(key, earlier, later)| !evidence.is_ordered(*key, *earlier, *later))
        .collect();
    pairs.sort_unstable();
    pairs.dedup();
    pairs
}
