//! The former judge of journals, which `tests/compare.rs` compares with the present one.

use danso_checkers_common::index::indices;
use danso_checkers_common::rows::Rows;
use index_vec::{Idx, IndexVec};

use super::*;
use super::{
    evidence::SagaIdx, judge::Judge, tally::AnomalyTally, timestamps::Timestamps,
    unchecked::Unchecked, windows::Windows,
};

const POLL_INTERVAL: usize = 4_096;

impl Sagas {
    pub(super) fn decide_as_before(
        &self,
        history: &History,
        evidence: &Evidence<'_>,
        limits: &Limits,
    ) -> Finding {
        let (name, sagas) = (self.name(), evidence.sagas.len());
        let (effects, records) =
            (by_saga(sagas, &evidence.effects.saga), by_saga(sagas, &evidence.decisions.saga));
        let windows = Windows::new(evidence, &effects, &records);
        let mut tally = AnomalyTally::default();
        for rewritten in &evidence.rewritten {
            tally.add("journal-rewritten", || journal_rewritten(history, rewritten));
        }
        let timestamps = Timestamps::new(history, evidence, &windows);
        let definition = &self.definition;
        let mut judge =
            Judge::new(history, definition, evidence, &effects, &records, &windows, &timestamps);
        for saga in 0..sagas {
            if saga % POLL_INTERVAL == 0 && limits.stop.is_tripped() {
                let reason = format!("stopped after {saga} of {sagas} sagas");
                return Finding::unknown(name, reason);
            }
            judge.judge(SagaIdx::new(saga), &mut tally);
        }
        let stats = judge.stats;
        keys::reused_keys(history, evidence, &mut tally);
        let dirty = isolation::dirty_reads(history, &self.definition, evidence, &mut tally);
        let mut unchecked = Unchecked::default();
        unchecked.orders([stats.unordered_steps, stats.unordered_compensations], &timestamps);
        conservation::check(history, definition, evidence, &records, &mut tally, &mut unchecked);

        let mut missing = evidence.missing.clone();
        if !evidence.decisions.asked {
            // Without that journal the decisions are unknown; the answers to clients must suffice.
            missing.retain(|m| !m.ends_with(&*self.definition.decider));
        }
        let settled =
            (stats.committed + stats.aborted).wrapping_sub(stats.unsettled.min(sagas as u64));
        let counts: Vec<(&str, u64)> = tally.counts().collect();
        let found: u64 = counts.iter().map(|(_, n)| n).sum();
        let shown = tally.shown();
        let mut finding = if found > 0 {
            let all: Vec<String> = counts.iter().map(|(name, n)| format!("{n} {name}")).collect();
            let mut finding = Finding::invalid(name, shown);
            finding.reason += &format!(" (in all {})", all.join(", "));
            finding
        } else if !missing.is_empty() {
            Finding::unknown(name, missing.join("; "))
        } else if stats.committed + stats.aborted == 0 || settled == 0 {
            Finding::unknown(name, "no saga is known to have ended, so nothing could be judged")
        } else {
            let none =
                if stats.compensations == 0 { ", so compensation was not tested" } else { "" };
            Finding::valid(
                name,
                format!(
                    "{} sagas committed and {} were compensated, with {} compensations{none}{unchecked}",
                    stats.committed, stats.aborted, stats.compensations
                ),
            )
        };
        for (name, value) in [
            ("sagas", sagas as u64),
            ("committed", stats.committed),
            ("aborted", stats.aborted),
            ("open", stats.open),
            ("unsettled", stats.unsettled),
            ("entries", (evidence.effects.saga.len() + evidence.decisions.saga.len()) as u64),
            ("compensations", stats.compensations),
            ("null-compensations", stats.null_compensations),
            ("unordered-steps", stats.unordered_steps),
            ("unordered-compensations", stats.unordered_compensations),
            ("dirty-reads", dirty),
            ("states", evidence.states.len() as u64),
        ] {
            finding.stats.insert(name.into(), value);
        }
        for (name, count) in counts {
            finding.stats.insert(format!("anomalies-{name}").into(), count);
        }
        finding
    }
}

/// The entries of each saga, given the saga of each entry.
fn by_saga<I: Idx + Default>(sagas: usize, saga: &IndexVec<I, SagaIdx>) -> Rows<I, SagaIdx> {
    Rows::new(sagas, saga.iter().copied().zip(indices(saga.len())))
}
