//! [`Quiescence`]: when the updates of a key are over.

use danso_vocab::{History, Op, OpId, Status, Time};

/// When a key is quiet: all its updates are over and the closing phase, if there is one, began.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Quiescence {
    /// Final reads begin after this event of the history.
    index: Option<u32>,
    /// They also begin after this event in the order that treats events with the same timestamp as
    /// concurrent.
    rank: Option<u32>,
    /// The time of that event.
    pub(super) time: Time,
    /// An update that never ended.
    pub(super) open: Option<OpId>,
}

impl Quiescence {
    /// The beginning of the closing phase, if the history marks it; no key is quiet before.
    pub(super) fn closing(history: &History) -> Quiescence {
        match history.closing_phase() {
            Some((index, time)) => Quiescence { index: Some(index), time, ..Quiescence::default() },
            None => Quiescence::default(),
        }
    }

    /// Extends this to the end of these updates.
    pub(super) fn after(self, updates: &[Op<'_>]) -> Quiescence {
        let mut quiet = self;
        for op in updates.iter().filter(|op| op.status() != Status::Fail) {
            let Some(index) = op.res_index() else {
                quiet.open = Some(op.id());
                continue;
            };
            quiet.index = quiet.index.max(Some(index));
            quiet.time = quiet.time.max(op.res_time().unwrap_or_default());
            if op.is_ok() {
                quiet.rank = quiet.rank.max(Some(op.res_rank()));
            }
        }
        quiet
    }

    /// Whether this operation began when the key was quiet. One that is marked as final does not
    /// wait for updates that never end.
    pub(super) fn before(self, op: Op<'_>) -> bool {
        (self.open.is_none() || op.is_final())
            && self.index.is_none_or(|index| op.id().0 > index)
            && self.rank.is_none_or(|rank| op.inv_rank() > rank)
    }
}
