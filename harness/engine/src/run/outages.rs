//! What the recorded operations leave for the recovery phase to retry.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::notes::recovery::{ErrorClass, IN_A_ROW, MAX_KEYS, OutageRate};
use danso_vocab::{Call, Name, NodeId, Time, Value};

/// What became of the recorded operations of one kind.
#[derive(Clone, Copy, Default)]
pub(crate) struct Tally {
    /// The number that succeeded during the load.
    pub(super) in_load: u64,
    /// When the first success ended.
    pub(super) first_ok: Option<Time>,
    /// The last successes of any phase.
    pub(super) recent_ok: Recent,
    /// The last outages that followed a success of the same worker.
    pub(super) relapses: Recent,
    /// When the last one was invoked that met an outage.
    pub(super) last_outage: Time,
    /// The same for an unclear error that counts.
    pub(super) last_unclear: Time,
    /// Those between the first success and the first fault.
    pub(super) before_faults: OutageRate,
    /// Whether the last one of some worker timed out.
    pub(super) has_timed_out: bool,
}

/// When the last few operations of some sort were invoked, in that order.
#[derive(Clone, Copy, Default)]
pub(super) struct Recent([Time; IN_A_ROW as usize]);

impl Recent {
    fn add(&mut self, invoked: Time) {
        self.0[0] = invoked;
        self.0.rotate_left(1);
    }

    pub(super) fn count_after(self, time: Time) -> u64 {
        self.0.iter().filter(|invoked| **invoked > time).count() as u64
    }

    fn merge(&mut self, other: Recent) {
        let mut both = [self.0, other.0].concat();
        both.sort();
        self.0.copy_from_slice(&both[both.len() / 2..]);
    }
}

impl Tally {
    pub(super) fn add_success(&mut self, invoked: Time, ended: Time) {
        self.first_ok.get_or_insert(ended);
        self.recent_ok.add(invoked);
    }

    pub(super) fn add_outage(&mut self, invoked: Time) {
        if self.recent_ok.count_after(self.last_outage) > 0 {
            self.relapses.add(invoked);
        }
        self.last_outage = invoked;
    }

    pub(super) fn merge(&mut self, other: &Tally) {
        self.in_load += other.in_load;
        self.has_timed_out |= other.has_timed_out;
        self.first_ok = self.first_ok.into_iter().chain(other.first_ok).min();
        self.recent_ok.merge(other.recent_ok);
        self.relapses.merge(other.relapses);
        self.last_outage = self.last_outage.max(other.last_outage);
        self.last_unclear = self.last_unclear.max(other.last_unclear);
        self.before_faults.all += other.before_faults.all;
        self.before_faults.outages += other.before_faults.outages;
        self.before_faults.unclear += other.before_faults.unclear;
    }
}

/// The keys and operations whose last outcome at some node was an outage, or an unclear error that counts.
#[derive(Default)]
pub(super) struct FailedKeys(pub(super) BTreeMap<Value, BTreeMap<Name, KeyOutages>>);

/// The outages of one kind of operation on one key.
#[derive(Default)]
pub(super) struct KeyOutages {
    /// The nodes at which that was the last outcome.
    pub(super) nodes: BTreeSet<Option<NodeId>>,
    /// Their number since the last answer of any node.
    pub(super) in_a_row: u32,
}

impl FailedKeys {
    pub(super) fn add(&mut self, call: &Call, node: Option<NodeId>, class: Option<ErrorClass>) {
        let Some(key) = &call.key else { return };
        match class {
            Some(ErrorClass::Outage) if self.0.len() < MAX_KEYS || self.0.contains_key(key) => {
                let of_key = self.0.entry(key.clone()).or_default();
                let outages = of_key.entry(call.f.clone()).or_default();
                outages.nodes.insert(node);
                outages.in_a_row += 1;
            }
            Some(ErrorClass::Outage | ErrorClass::Unclear) => {}
            Some(ErrorClass::Refusal) | None => {
                let Some(of_key) = self.0.get_mut(key) else { return };
                if let Some(outages) = of_key.get_mut(&call.f) {
                    outages.nodes.remove(&node);
                    outages.in_a_row = 0;
                }
                if of_key.values().all(|outages| outages.nodes.is_empty()) {
                    self.0.remove(key);
                }
            }
        }
    }
}
