//! [`FaultCount`]: how many faults took effect.

use std::collections::BTreeMap;

use danso_vocab::results::FaultReport;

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
