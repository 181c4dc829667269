//! [`CycleCases`]: cycles of dependencies, of which every order of versions has one.

use danso_checkers_common::minimize::minimize;
use danso_vocab::{Op, Stop};

use crate::graph::EdgeKinds;
use crate::ids::{KeyId, TxnId, TxnName};
use crate::proof::cycles::is_certain_within;

/// The comparisons with cycles that may be spent on leaving out cases.
const REDUCTION_BUDGET: u64 = 1 << 21;

/// `(key, a, b)`: transaction `a` wrote this key before `b` did.
pub(crate) type AssumedOrder = (KeyId, TxnId, TxnId);

/// A dependency on a cycle: the transaction of the next step depends on this one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CycleStep {
    pub(crate) from: TxnId,
    pub(crate) kind: EdgeKinds,
    /// The key, if it is known which one causes the dependency.
    pub(crate) key: Option<KeyId>,
    /// The dependency exists only if this transaction wrote the key before the next one did.
    pub(crate) earlier: Option<TxnId>,
}

impl CycleStep {
    /// A dependency that exists in every order of versions.
    pub(crate) fn certain(from: TxnId, kind: EdgeKinds) -> CycleStep {
        CycleStep { from, kind, key: None, earlier: None }
    }
}

/// Why a dependency exists.
pub(crate) struct Justification {
    pub(crate) text: String,
    /// Further transactions without which the history would not show it.
    pub(crate) witnesses: Vec<TxnId>,
}

impl From<String> for Justification {
    fn from(text: String) -> Justification {
        Justification { text, witnesses: Vec::new() }
    }
}

/// A read or a write of a transaction.
pub(crate) struct Access {
    /// `None` for a search, which reads every row.
    pub(crate) key: Option<KeyId>,
    pub(crate) is_write: bool,
    pub(crate) text: String,
}

impl Access {
    /// Whether it uses this key; `None` stands for any.
    pub(crate) fn may_use(&self, key: Option<KeyId>) -> bool {
        self.key.zip(key).is_none_or(|(own, key)| own == key)
    }
}

/// What a history says about its transactions and their dependencies.
pub(crate) trait Evidence {
    fn op(&self, txn: TxnId) -> Op<'_>;

    fn name(&self, txn: TxnId) -> TxnName {
        self.op(txn).into()
    }

    /// The reads and writes of a transaction, in their order.
    fn accesses(&self, txn: TxnId) -> Vec<Access>;

    /// The name of a key.
    fn key(&self, key: KeyId) -> String;

    /// Whether it is known that one transaction wrote a key before the other one.
    fn is_ordered(&self, key: KeyId, earlier: TxnId, later: TxnId) -> bool;

    /// Why a transaction depends on that of a step by ww, wr or rw.
    fn why(&self, step: CycleStep, to: TxnId) -> Justification;
}

/// See the [module](self). A cycle that needs no order of versions is the only case.
#[derive(Clone, Debug)]
pub(crate) struct CycleCases(pub(crate) Vec<Vec<CycleStep>>);

impl CycleCases {
    /// A cycle that exists in every order of versions.
    pub(crate) fn certain(cycle: &[(TxnId, EdgeKinds)]) -> CycleCases {
        CycleCases(vec![
            cycle.iter().map(|(from, kind)| CycleStep::certain(*from, *kind)).collect(),
        ])
    }

    /// The transactions on the cycles, and those whose versions they order; some more than once.
    pub(crate) fn txns(&self) -> impl Iterator<Item = TxnId> + '_ {
        self.0.iter().flatten().flat_map(|step| [step.from].into_iter().chain(step.earlier))
    }

    /// Fewer cases, of which every order of versions still has one.
    pub(crate) fn reduced(&self, evidence: &dyn Evidence, stop: &Stop) -> CycleCases {
        let needs: Vec<Vec<AssumedOrder>> =
            self.0.iter().map(|cycle| assumed(cycle, evidence)).collect();
        let certain = self.0.iter().zip(&needs).filter(|(_, needs)| needs.is_empty());
        if let Some((cycle, _)) = certain.min_by_key(|(cycle, _)| cycle.len()) {
            return CycleCases(vec![cycle.clone()]);
        }
        let mut left = REDUCTION_BUDGET;
        let kept = minimize(&(), vec![true; needs.len()], stop, |kept| {
            let rest = || needs.iter().zip(kept).filter(|(_, kept)| **kept);
            let rest = || rest().map(|(needs, _)| needs.clone()).collect::<Vec<_>>();
            left > 0 && is_certain_within(&rest(), &mut left) == Ok(true)
        });
        let kept = self.0.iter().zip(needs).zip(kept).filter(|(_, kept)| *kept);
        let mut kept: Vec<_> = kept.map(|(case, _)| case).collect();
        // Those with fewer assumptions are easier to follow.
        kept.sort_by_key(|(_, needs)| needs.len());
        CycleCases(kept.into_iter().map(|(cycle, _)| cycle.clone()).collect())
    }
}

/// Each step of a cycle with the transaction to which it leads.
pub(crate) fn with_next(cycle: &[CycleStep]) -> impl Iterator<Item = (CycleStep, TxnId)> + '_ {
    cycle.iter().copied().zip(cycle.iter().cycle().skip(1).map(|next| next.from))
}

/// The orders of versions that a cycle needs and the history does not show.
pub(crate) fn assumed(cycle: &[CycleStep], evidence: &dyn Evidence) -> Vec<AssumedOrder> {
    let pairs = with_next(cycle).filter_map(|(step, to)| Some((step.key?, step.earlier?, to)));
    let mut pairs: Vec<AssumedOrder> = pairs
        .filter(|(key, earlier, later)| !evidence.is_ordered(*key, *earlier, *later))
        .collect();
    pairs.sort();
    pairs.dedup();
    pairs
}
