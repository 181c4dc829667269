//! [`FaultCount`]: how many faults took effect.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use danso_record::{fault_kind, inert};
use danso_vocab::results::FaultReport;

/// The kinds of these faults, each once: the most important first, and then the most frequent.
pub(crate) fn kinds<'a>(faults: impl IntoIterator<Item = &'a FaultReport>) -> Vec<String> {
    let mut kinds = Vec::from_iter(FaultCount::by_kind(faults));
    kinds.sort_by_key(|(kind, count)| (fault_kind::rank(kind), Reverse(count.all)));
    kinds.into_iter().map(|(kind, _)| inert::brief(kind, 24)).collect()
}

/// The number of some faults, by their effect.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct FaultCount {
    pub(crate) all: usize,
    /// Those that took effect, without those that were only applied.
    pub(crate) effective: usize,
    /// Those that another system reported as injected, and that danso could not observe.
    pub(crate) applied: usize,
}

impl FaultCount {
    /// The count of each kind.
    pub(crate) fn by_kind<'a>(
        faults: impl IntoIterator<Item = &'a FaultReport>,
    ) -> BTreeMap<String, FaultCount> {
        let mut kinds = BTreeMap::<String, FaultCount>::new();
        for fault in faults {
            let count = kinds.entry(fault.kind.to_string()).or_default();
            count.all += 1;
            count.effective += usize::from(fault.took_effect() && !fault.is_only_applied());
            count.applied += usize::from(fault.is_only_applied());
        }
        kinds
    }

    /// What follows the number of all faults; nothing if all took effect.
    pub(crate) fn suffix(&self) -> String {
        let FaultCount { all, effective, applied } = *self;
        let (took_effect, how) = (format!(", {effective} took effect"), FaultReport::NOT_OBSERVED);
        match (effective, applied) {
            _ if effective == all => String::new(),
            (_, 0) => took_effect,
            (0, _) => format!(", {applied} {how}"),
            _ => format!("{took_effect}, {applied} {how}"),
        }
    }
}
