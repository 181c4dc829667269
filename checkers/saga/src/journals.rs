//! [`Journals`]: the evidence in the journals of the services and of their decider.
//!
//! They stay in their columns. One saga after another is copied to a [`Log`] and judged like any
//! other; `entries.rs` copies it, `proofs.rs` says what the journals prove about it, and
//! `anomalies.rs` finds what only they can show. The [crate](crate#journals) describes their format.

mod anomalies;
pub(crate) mod checker;
pub(crate) mod definition;
mod entries;
mod entry;
mod evidence;
mod isolation;
mod keys;
mod listing;
mod pages;
mod proofs;
mod states;
#[cfg(test)]
mod tests;
pub(crate) mod timestamps;
mod unchecked;
mod windows;

use danso_checkers_common::index::{Row, indices};
use danso_checkers_common::rows::Rows;
use danso_vocab::{History, Limits, Op};
use index_vec::{Idx, IndexVec};

use self::definition::Definition;
use self::entries::Entries;
use self::evidence::{EffectIdx, JournalIdx, RecordIdx, SagaEvidence, SagaIdx};
use self::timestamps::Timestamps;
use self::unchecked::Unchecked;
use self::windows::Windows;
use crate::effects::log::Log;
use crate::judge::case::Case;
use crate::judge::precedence::Event;
use crate::judge::tally::AnomalyTally;
use crate::judge::verdict::{Orders, Totals};
use crate::judge::{self, POLL_INTERVAL};
use crate::table::{SagaOutcome, SagaTable};

/// An amount of 1, in billionths.
const UNIT: i128 = 1_000_000_000;

/// The results of all sagas in journals.
#[derive(Default)]
struct JournalTotals {
    tally: AnomalyTally,
    unchecked: Unchecked,
    committed: u64,
    aborted: u64,
    /// Sagas of which neither a commit nor an abort is known.
    open: u64,
    /// Sagas that were read too early for missing effects to be judged, and the others with an outcome.
    unsettled: u64,
    settled: u64,
    compensations: u64,
    null_compensations: u64,
    orders: Orders,
}

struct Journals<'a> {
    history: &'a History,
    definition: &'a Definition,
    table: SagaTable,
    evidence: &'a SagaEvidence<'a>,
    effects: Rows<EffectIdx, SagaIdx>,
    records: Rows<RecordIdx, SagaIdx>,
    windows: Windows,
    timestamps: Timestamps,
    /// The journal of each step.
    journal: Vec<JournalIdx>,
}

impl<'a> Journals<'a> {
    fn new(
        history: &'a History,
        definition: &'a Definition,
        evidence: &'a SagaEvidence<'a>,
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
    fn judge(&self, limits: &Limits) -> Result<JournalTotals, String> {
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
        let Totals { mut tally, compensations, orders, .. } = totals;
        own.unchecked.orders(orders, &self.timestamps);
        self.check_states(&mut tally, &mut own.unchecked);
        Ok(JournalTotals { tally, compensations, orders, ..own })
    }
}

/// The entries of each saga, given the saga of each entry.
fn by_saga<I: Idx + Default>(sagas: usize, saga: &IndexVec<I, SagaIdx>) -> Rows<I, SagaIdx> {
    Rows::new(sagas, saga.iter().copied().zip(indices(saga.len())))
}
