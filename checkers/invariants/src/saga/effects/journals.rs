//! [`Journals`]: the evidence in the journals of the services and of their decider.
//!
//! They stay in their columns. One saga after another is copied to a [`Log`] and judged like any
//! other; `entries.rs` copies it, `proofs.rs` says what the journals prove about it, and
//! `anomalies.rs` finds what only they can show.

mod anomalies;
mod entries;
mod listing;
mod proofs;
mod states;

use danso_checkers_common::index::{Row, indices};
use danso_checkers_common::rows::Rows;
use danso_vocab::{History, Limits, Op};
use index_vec::{Idx, IndexVec};

use self::entries::Entries;
use super::case::Case;
use super::judge::{self, POLL_INTERVAL};
use super::log::Log;
use super::verdict::Totals;
use crate::saga::definition::Definition;
use crate::saga::evidence::{EffectIdx, Evidence, JournalIdx, RecordIdx, SagaIdx};
use crate::saga::precedence::Event;
use crate::saga::table::{SagaOutcome, SagaTable};
use crate::saga::tally::AnomalyTally;
use crate::saga::timestamps::Timestamps;
use crate::saga::unchecked::Unchecked;
use crate::saga::windows::Windows;

/// An amount of 1, in billionths.
const UNIT: i128 = 1_000_000_000;

/// The results of all sagas in journals.
#[derive(Default)]
pub(in crate::saga) struct JournalTotals {
    pub(in crate::saga) tally: AnomalyTally,
    pub(in crate::saga) unchecked: Unchecked,
    pub(in crate::saga) committed: u64,
    pub(in crate::saga) aborted: u64,
    /// Sagas of which neither a commit nor an abort is known.
    pub(in crate::saga) open: u64,
    /// Sagas that were read too early for missing effects to be judged, and the others with an outcome.
    pub(in crate::saga) unsettled: u64,
    pub(in crate::saga) settled: u64,
    pub(in crate::saga) compensations: u64,
    pub(in crate::saga) null_compensations: u64,
    /// Sagas in which the order of some steps is unknown, and that of some compensations.
    pub(in crate::saga) unordered: [u64; 2],
}

pub(in crate::saga) struct Journals<'a> {
    history: &'a History,
    definition: &'a Definition,
    table: SagaTable,
    evidence: &'a Evidence<'a>,
    effects: Rows<EffectIdx, SagaIdx>,
    records: Rows<RecordIdx, SagaIdx>,
    windows: Windows,
    timestamps: Timestamps,
    /// The journal of each step.
    journal: Vec<JournalIdx>,
}

impl<'a> Journals<'a> {
    pub(in crate::saga) fn new(
        history: &'a History,
        definition: &'a Definition,
        evidence: &'a Evidence<'a>,
    ) -> Journals<'a> {
        let effects = by_saga(evidence.sagas.len(), &evidence.effects.saga);
        let records = by_saga(evidence.sagas.len(), &evidence.decisions.saga);
        let windows = Windows::new(evidence, &effects, &records);
        let timestamps = Timestamps::new(history, evidence, &windows);
        let journal = |service: &str| evidence.journals.position(|it| it.service == service);
        let journal = definition.steps.iter().filter_map(|step| journal(&step.service)).collect();
        let table = definition.table();
        Journals {
            history,
            definition,
            table,
            evidence,
            effects,
            records,
            windows,
            timestamps,
            journal,
        }
    }

    fn op(&self, row: Row) -> Op<'a> {
        row.op(self.history)
    }

    /// Judges all sagas and states.
    ///
    /// # Errors
    /// If it was stopped: how far it got.
    pub(in crate::saga) fn judge(&self, limits: &Limits) -> Result<JournalTotals, String> {
        let (mut own, mut totals) = (JournalTotals::default(), Totals::default());
        let (mut log, mut effects) = (Log::default(), Vec::new());
        for saga in self.evidence.sagas.indices() {
            if saga.index() % POLL_INTERVAL == 0 && limits.stop.is_tripped() {
                return Err(format!(
                    "stopped after {} of {} sagas",
                    saga.index(),
                    self.evidence.sagas.len()
                ));
            }
            let entries = Entries::new(self, saga, &mut log);
            effects.clear();
            effects.extend(entries.log.effects.indices());
            let mut case = Case::new(&self.table, entries.log, Idx::from_usize(0), &effects);
            case.journal = Some(&entries);
            let known = entries.violations(&case, &mut own.unchecked);
            let ruling = judge::judge(&case, &entries, &[], known, &mut totals);
            *match case.claim() {
                Some((SagaOutcome::Committed, _)) => &mut own.committed,
                Some(_) => &mut own.aborted,
                None => &mut own.open,
            } += 1;
            own.unsettled += u64::from(ruling.is_open);
            own.settled += u64::from(!ruling.is_open && case.claim().is_some());
            let nulls = entries.events.iter().filter(|(event, _)| matches!(event, Event::Null(_)));
            own.null_compensations += nulls.count() as u64;
        }
        let Totals { mut tally, compensations, unordered, .. } = totals;
        own.unchecked.orders(unordered, &self.timestamps);
        self.check_states(&mut tally, &mut own.unchecked);
        Ok(JournalTotals { tally, compensations, unordered, ..own })
    }
}

/// The entries of each saga, given the saga of each entry.
fn by_saga<I: Idx + Default>(sagas: usize, saga: &IndexVec<I, SagaIdx>) -> Rows<I, SagaIdx> {
    Rows::new(sagas, saga.iter().copied().zip(indices(saga.len())))
}
