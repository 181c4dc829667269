//! [`Review`]: collects doubts about sagas.

use std::sync::Arc;

use danso_checkers_common::rows::Rows;
use rustc_hash::FxHashMap;

use crate::effects::log::{EffectIdx, Log, Place, SagaIdx};
use crate::judge::case::Case;
use crate::judge::verdict::Remarks;
use crate::table::SagaTable;

/// Where rows come from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    Files,
    Run,
}

pub(super) struct Review<'r> {
    pub(super) table: &'r SagaTable,
    pub(super) log: &'r Log,
    pub(super) effects: Rows<EffectIdx, SagaIdx>,
    pub(super) origin: Origin,
    pub(super) show: &'r dyn Fn(Place) -> String,
    pub(super) remarks: &'r mut Remarks,
    pub(super) unjudged: FxHashMap<SagaIdx, Arc<str>>,
}

impl Review<'_> {
    pub(super) fn case(&self, saga: SagaIdx) -> Case<'_> {
        Case::new(self.table, self.log, saga, self.effects.of(saga))
    }

    /// Keeps these sagas from being judged.
    pub(super) fn doubt(&mut self, sagas: impl IntoIterator<Item = SagaIdx>, why: String) {
        self.doubt_if(sagas, why, |_| true);
    }

    /// Keeps these sagas from being valid, and from being judged if an anomaly may be false.
    pub(super) fn doubt_if(
        &mut self,
        sagas: impl IntoIterator<Item = SagaIdx>,
        why: String,
        may_mislead: fn(&Case<'_>) -> bool,
    ) {
        let mut sagas: Vec<SagaIdx> = sagas.into_iter().collect();
        sagas.sort_unstable();
        sagas.dedup();
        let is_ours =
            |saga: SagaIdx| !self.table.shared_data || self.log.sagas[saga].start.is_some();
        let (shared, mut is_named) = (Arc::<str>::from(why.as_str()), false);
        for &saga in &sagas {
            if !self.unjudged.contains_key(&saga) && may_mislead(&self.case(saga)) {
                self.unjudged.insert(saga, shared.clone());
                is_named |= is_ours(saga);
            }
        }
        if !is_named && sagas.into_iter().any(is_ours) {
            self.remarks.doubts.push(why);
        }
    }
}

impl Case<'_> {
    /// Whether its verdict depends on how much time has passed.
    pub(super) fn is_pending(&self) -> bool {
        let outcome = self.claim().map(|(outcome, _)| outcome);
        !self.gaps(outcome).is_empty() || outcome.is_none() && self.saga.open.is_some()
    }

    pub(super) fn has_repeats(&self) -> bool {
        self.all().filter(|effect| effect.is_proven()).count() > self.firsts.len()
    }
}
