//! [`Offsets`]: in a log, an offset has one message, and a message has one offset.

use std::borrow::Cow;
use std::collections::BTreeMap;

use danso_checkers_common::finding::FindingBuilder;
use danso_vocab::{Op, Value};
use rustc_hash::FxHashMap;

use super::report;

/// The offsets that sends and polls returned for one log.
#[derive(Default)]
pub(super) struct Offsets<'h> {
    /// The first message of each offset and the reverse, each with the operation that returned it.
    pub(super) known: BTreeMap<i64, (Cow<'h, Value>, Op<'h>)>,
    by_message: FxHashMap<Cow<'h, Value>, (i64, Op<'h>)>,
}

impl<'h> Offsets<'h> {
    /// The first known offset of a message.
    pub(super) fn get(&self, message: &Value) -> Option<i64> {
        self.by_message.get(message).map(|(offset, _)| *offset)
    }

    /// Records that `op` shows this message at this offset.
    pub(super) fn record(
        &mut self,
        key: &str,
        offset: i64,
        message: Cow<'h, Value>,
        op: Op<'h>,
        builder: &mut FindingBuilder,
    ) {
        let (other, by) = self.known.entry(offset).or_insert_with(|| (message.clone(), op));
        if *other != message {
            report(builder, "inconsistent-offsets", key, [op, *by], || {
                let (op, by) = (op.id(), by.id());
                format!(
                    "offset {offset} of log {key} holds message {message} ({op}) and message {other} ({by})"
                )
            });
        }
        let (other, by) = *self.by_message.entry(message.clone()).or_insert((offset, op));
        if other != offset {
            report(builder, "duplicate", key, [op, by], || {
                let (op, by) = (op.id(), by.id());
                format!(
                    "message {message} is at offset {offset} of log {key} ({op}) and at offset {other} ({by})"
                )
            });
        }
    }
}

/// The greatest offset that polls returned for one log, and the last poll to end that returned it.
#[derive(Clone, Copy, Default)]
pub(super) struct Tail<'h>(pub(super) Option<(i64, Op<'h>)>);

impl<'h> Tail<'h> {
    pub(super) fn record(&mut self, offset: i64, poll: Op<'h>) {
        if self.0.is_none_or(|(at, by)| (at, by.res_rank()) < (offset, poll.res_rank())) {
            self.0 = Some((offset, poll));
        }
    }

    /// Reports that the log has lost its end, if it had reached the offset `from`, where the final poll
    /// `empty` found nothing.
    pub(super) fn judge(self, key: &str, from: i64, empty: Op<'h>, builder: &mut FindingBuilder) {
        let Some((offset, poll)) = self.0.filter(|(offset, _)| from <= *offset) else { return };
        builder.may_be_late(offset.abs_diff(from).saturating_add(1));
        report(builder, "lost-write", key, [empty, poll], || {
            let (poll, empty) = (poll.id(), empty.id());
            format!(
                "log {key} has lost its end: {poll} shows offset {offset}, but the final poll from offset {from} on shows nothing ({empty})"
            )
        });
    }
}
