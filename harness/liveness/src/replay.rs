//! Passes a stored history to a [`Monitor`], in the order in which its run did.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

use danso_vocab::History;

use crate::{Monitor, Obligations};

impl Monitor {
    /// The monitor after all events of this history.
    pub fn replay(history: &History, obligations: Obligations) -> Monitor {
        let mut monitor = Monitor::new(obligations);
        let (mut ops, mut notes) = (history.ops().peekable(), history.notes().peekable());
        // The index of the completion of each pending operation, and its row.
        let mut pending = BinaryHeap::<Reverse<(u32, usize)>>::new();
        loop {
            let completion = pending.peek().map_or(u32::MAX, |Reverse((index, _))| *index);
            let note = notes.peek().map_or(u32::MAX, |(index, ..)| *index);
            if let Some(op) = ops.next_if(|op| op.id().0 <= completion.min(note)) {
                let key = op.key().map(Cow::into_owned);
                monitor.invoke(op.inv_time(), op.process(), op.f(), op.node(), key);
                pending.extend(op.res_index().map(|index| Reverse((index, op.row()))));
            } else if let Some((_, time, note)) = notes.next_if(|_| note <= completion) {
                monitor.note(time, note);
            } else if let Some(Reverse((_, row))) = pending.pop() {
                let op = history.row(row);
                let error = (!op.is_ok()).then(|| op.reason().unwrap_or_default());
                let ended = op.res_time().unwrap_or(op.inv_time());
                monitor.complete(ended, op.process(), error, op.error_class());
            } else {
                return monitor;
            }
        }
    }
}
