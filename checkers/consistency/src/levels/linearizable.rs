//! Linearizability: each operation takes effect at one instant between its invocation and its
//! completion.

use danso_linearizable::linearizable::ANOMALIES;
use danso_vocab::Verdict;

use super::{Level, sequential};
use crate::analysis::Decision;
use crate::object::{ObjectKind, REPLICATED};

pub(super) const LEVEL: Level = Level {
    name: "linearizable",
    implies: &["sequential", "last-write", "bounded-staleness"],
    anomalies: ANOMALIES,
    objects: &[
        ObjectKind::Register,
        ObjectKind::Log,
        ObjectKind::GrowingSet,
        ObjectKind::GrowingCounter,
        ObjectKind::Counter,
        ObjectKind::Set,
        ObjectKind::Queue,
        ObjectKind::Other,
    ],
    decide: |analysis| {
        let finding = analysis.linearizability();
        match (finding.verdict, finding.anomalies.first()) {
            // Any other level that is violated rules this one out.
            (Verdict::Valid, _)
                if analysis.has_ties() && REPLICATED.contains(&analysis.object.kind) =>
            {
                analysis.decide("non-sequential", sequential::RULE)
            }
            (Verdict::Valid, _) => Decision::Holds,
            (Verdict::Invalid, Some(anomaly)) => Decision::violated(anomaly.clone()),
            _ => Decision::Undecided(finding.reason.clone()),
        }
    },
};
