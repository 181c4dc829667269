//! Replays the starts and commits of transactions.

use danso_checkers_common::brief::brief;
use danso_vocab::certificate::Rejected;
use danso_vocab::{Op, OpId};
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashMap;

use super::ensure;
use super::facts::{HistoryFacts, KeyAccess};
use crate::ids::KeyId;

/// The committed values of all keys: the elements of a list, or the value of a register.
struct Store<'f, 'h> {
    facts: &'f HistoryFacts<'h>,
    state: IndexVec<KeyId, Vec<u32>>,
    /// The number of the event that changed each key last.
    changed: IndexVec<KeyId, usize>,
}

/// Runs each transaction on what had been committed at its start. Each is there twice: its start and
/// its commit. Returns what the order keeps of time: 0 for nothing, 1 for the order of each process,
/// 2 also for real-time order.
pub(super) fn replay(facts: &HistoryFacts<'_>, events: &[OpId]) -> Result<usize, Rejected> {
    let (history, keys) = (facts.history, facts.history.txn_keys());
    let mut store =
        Store { facts, state: index_vec![Vec::new(); keys], changed: index_vec![0; keys] };
    // By row: when it started, and whether it committed.
    let mut begun = vec![(0, false); history.len()];
    // The latest invocations among those that started: of all, and of each process.
    let (mut latest, mut of_process) = (0, FxHashMap::<u32, u32>::default());
    let (mut real_time, mut sessions) = (true, true);
    for (now, id) in (1..).zip(events) {
        let op = facts.find(*id)?;
        let (start, committed) = &mut begun[op.row()];
        let last = of_process.entry(op.process().0).or_default();
        if *start == 0 {
            *start = now;
            store.run(op)?;
            latest = op.inv_rank().max(latest);
            *last = op.inv_rank().max(*last);
            continue;
        }
        ensure(!*committed, || format!("{} is in it too often", brief(op)))?;
        *committed = true;
        store.commit(op, *start, now)?;
        // Whatever was invoked after it had ended must not have started before.
        real_time &= latest <= op.res_rank();
        sessions &= *last <= op.inv_rank();
    }
    for op in history.ops() {
        let (start, committed) = begun[op.row()];
        let missing = if op.is_ok() { !committed } else { start > 0 && !committed };
        ensure(!missing, || format!("the commit of {} is not in it", brief(op)))?;
    }
    ensure(!events.is_empty(), || "there is no transaction, so nothing is proved".to_owned())?;
    Ok(match (sessions, real_time) {
        (false, _) => 0,
        (true, false) => 1,
        (true, true) => 2,
    })
}

impl<'h> Store<'_, 'h> {
    /// Checks that a transaction that starts now reads what it read.
    fn run(&self, op: Op<'h>) -> Result<(), Rejected> {
        let mut own = FxHashMap::<KeyId, Vec<u32>>::default();
        for (key, step) in self.facts.steps(op) {
            let before = &self.state[key];
            let mine = own.entry(key).or_default();
            let fits = match step {
                KeyAccess::Write(value) => {
                    mine.push(value);
                    true
                }
                KeyAccess::List(seen) => {
                    seen.strip_prefix(before.as_slice()) == Some(mine.as_slice())
                }
                KeyAccess::Value(seen) => match mine.last().or(before.last()) {
                    None => seen.is_none_or(|id| self.facts.is_initial_id(key, id)),
                    last => seen == last.copied(),
                },
            };
            ensure(fits, || format!("{} cannot have read that in this order", brief(op)))?;
        }
        Ok(())
    }

    fn commit(&mut self, op: Op<'h>, start: usize, now: usize) -> Result<(), Rejected> {
        for (key, step) in self.facts.steps(op) {
            let KeyAccess::Write(value) = step else { continue };
            let (object, changed) = (&mut self.state[key], &mut self.changed[key]);
            ensure(*changed < start || *changed == now, || {
                format!("{} overwrites what was committed after its start", brief(op))
            })?;
            *changed = now;
            if !self.facts.has_lists() {
                object.clear();
            }
            object.push(value);
        }
        Ok(())
    }
}
