//! [`Consumers`]: the position of each process in each log.
//!
//! A poll continues after the last message that its process polled from that log. Offsets without a
//! known message may be left out: transactions use some for their markers. The position may change:
//!
//! - at an `assign` or `subscribe`;
//! - under `subscribe`, between two operations and within one that reports a rebalance;
//! - after a transaction that failed: the consumer may poll the same messages again, or go on. If the
//!   history lacks what it polled, it may go on at any later offset.

use danso_checkers_common::brief::malformed;
use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_vocab::{History, Limits, Op, Process, Status, Time, Value};
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashMap;

use super::messages::{Log, Messages};
use super::parse::{Keys, LogIdx, Transaction, Transactions};
use crate::kafka::report;

/// A consumer that went from one offset to another one that does not follow it.
#[derive(Clone, Copy)]
pub(super) struct Jump<'h> {
    pub(super) key: LogIdx,
    /// The offset before it; `None` for the beginning of the log.
    pub(super) from: Option<i64>,
    pub(super) to: i64,
    /// The operations that returned these offsets, or that went to the beginning.
    pub(super) ops: [Op<'h>; 2],
    /// The first message between them, and an operation that shows it; `None` if it went back.
    pub(super) skipped: Option<(i64, Op<'h>)>,
}

/// The last poll of a consumer, which began when all sends had ended.
#[derive(Clone, Copy)]
pub(super) struct LastPoll<'h> {
    pub(super) op: Op<'h>,
    /// Whether it is meant to read all that is left: it belongs to the closing phase. In a history
    /// without one, it is marked as final, or its consumer went to the beginning of its logs when
    /// all sends had ended.
    pub(super) is_final: bool,
    /// Whether it returned no message of any log.
    pub(super) is_empty: bool,
    /// The offset from which it polled this log, if earlier polls show that.
    pub(super) from: Option<i64>,
    /// The `assign` with which its consumer went to the beginning when all sends had ended.
    pub(super) rewound: Option<Op<'h>>,
}

/// What the consumers did.
pub(super) struct Consumers<'h> {
    /// Changes of positions that nothing explains.
    pub(super) jumps: Vec<Jump<'h>>,
    /// By key: the most conclusive last poll of a consumer that it was assigned to.
    pub(super) last: IndexVec<LogIdx, Option<LastPoll<'h>>>,
    /// By key: of the polls with an unknown result, the one that its client gave up last.
    unknown: IndexVec<LogIdx, Option<Op<'h>>>,
    /// The last such poll of a consumer that may have polled any log.
    unknown_anywhere: Option<Op<'h>>,
}

/// The position of a consumer in one log.
#[derive(Clone, Copy)]
struct Position<'h> {
    /// The last offset that it has consumed, and the operation that returned it.
    consumed: Option<(i64, Op<'h>)>,
    /// The greatest one that failed transactions have returned since, or the same.
    reached: (i64, Op<'h>),
    /// The number of `assign` and `subscribe` operations of the process before that.
    epoch: u32,
    /// The row of the last operation that polled this log.
    row: usize,
}

/// One process.
#[derive(Default)]
struct Consumer<'h> {
    /// Its logs; `None` if the server chooses them.
    assigned: Option<Vec<LogIdx>>,
    is_subscribed: bool,
    epoch: u32,
    /// The `assign` of this epoch, if that went to the beginning.
    rewound: Option<Op<'h>>,
    positions: FxHashMap<LogIdx, Position<'h>>,
    /// Its last successful poll of this epoch, and whether that was empty.
    last: Option<(Op<'h>, bool)>,
    /// The row of its last failed transaction with a poll whose result is not recorded.
    aborted: Option<usize>,
}

/// When the client of an operation gave up, as an index.
fn given_up(op: Op<'_>) -> u32 {
    op.res_index().unwrap_or(u32::MAX)
}

fn later<'h>(one: Option<Op<'h>>, other: Option<Op<'h>>) -> Option<Op<'h>> {
    one.into_iter().chain(other).max_by_key(|op| given_up(*op))
}

impl<'h> Consumers<'h> {
    /// Follows all processes. If there is an `end`, the final polls are those from then on.
    ///
    /// # Errors
    /// If an operation has another form, or the time limit is reached.
    pub(super) fn follow(
        history: &'h History,
        transactions: &Transactions<'h>,
        messages: &Messages<'h>,
        end: Option<Time>,
        limits: &Limits,
        builder: &mut FindingBuilder,
    ) -> Result<Consumers<'h>, CheckError> {
        let keys = &transactions.keys;
        let mut all = Consumers {
            jumps: Vec::new(),
            last: index_vec![None; keys.len()],
            unknown: index_vec![None; keys.len()],
            unknown_anywhere: None,
        };
        // A process that polls before it has said what to poll may be subscribed if others are.
        let is_subscribed = history.fs().any(|f| f == "subscribe");
        let fresh = || Consumer { is_subscribed, ..Consumer::default() };
        let mut consumers = FxHashMap::<Process, Consumer<'h>>::default();
        let mut rest = transactions.all.iter().peekable();
        for (nth, op) in history.ops().enumerate() {
            poll_stop(nth, limits)?;
            let consumer = consumers.entry(op.process()).or_insert_with(fresh);
            if let Some(transaction) = rest.next_if(|next| next.op.row() == op.row()) {
                all.poll(consumer, transaction, messages, builder);
            } else if op.is_ok() && op.f() == "crash" {
                *consumer = fresh();
            } else if op.is_ok() && matches!(op.f(), "assign" | "subscribe") {
                consumer.choose(op, keys)?;
            }
        }
        let senders = transactions.all.iter().filter(|it| it.op.is_ok() && !it.sends.is_empty());
        let sent = senders.map(|it| it.op.res_rank()).max();
        let is_late = |op: Op<'_>| Some(op.inv_rank()) > sent;
        for consumer in consumers.into_values() {
            let Some((op, is_empty)) = consumer.last.filter(|(op, _)| is_late(*op)) else {
                continue;
            };
            let is_final = match end {
                Some(end) => op.inv_time() >= end,
                None => op.is_final() || consumer.rewound.is_some_and(is_late),
            };
            let rewound = consumer.rewound.filter(|assign| is_late(*assign));
            let weight = |poll: LastPoll<'_>| (poll.is_final, poll.is_empty, poll.op.row());
            for key in consumer.assigned.iter().flatten().copied() {
                let position = consumer.position(key).filter(|it| consumer.aborted < Some(it.row));
                let from = position.map(|it| it.reached.0.saturating_add(1));
                let poll = LastPoll { op, is_final, is_empty, from, rewound };
                if all.last[key].is_none_or(|other| weight(other) < weight(poll)) {
                    all.last[key] = Some(poll);
                }
            }
        }
        Ok(all)
    }

    /// A poll with an unknown result that may have returned a message of this send.
    pub(super) fn may_have_polled(&self, key: LogIdx, send: Op<'_>) -> Option<Op<'h>> {
        later(self.unknown[key], self.unknown_anywhere).filter(|op| given_up(*op) > send.id().0)
    }

    fn poll(
        &mut self,
        consumer: &mut Consumer<'h>,
        transaction: &Transaction<'h>,
        messages: &Messages<'h>,
        builder: &mut FindingBuilder,
    ) {
        let op = transaction.op;
        // The positions before a transaction that fails.
        let mut before = FxHashMap::default();
        for poll in &transaction.polls {
            let Some(lists) = poll else {
                match op.status() {
                    Status::Ok => continue,
                    Status::Info => builder.count("unknown-polls", 1),
                    Status::Fail => consumer.aborted = Some(op.row()),
                }
                self.unknown_result(consumer, op);
                continue;
            };
            if op.is_ok() {
                consumer.last = Some((op, lists.iter().all(|(_, list)| list.is_empty())));
            }
            for (key, list) in lists {
                if op.status() == Status::Fail && !list.is_empty() {
                    before.entry(*key).or_insert(consumer.position(*key));
                }
                self.advance(consumer, op, (*key, &messages.logs[*key]), list, builder);
            }
        }
        for (key, before) in before {
            let Some(position) = consumer.positions.get_mut(&key) else { continue };
            position.consumed = before.and_then(|before| before.consumed);
            if let Some(before) = before.filter(|before| before.reached.0 > position.reached.0) {
                position.reached = before.reached;
            }
        }
    }

    fn unknown_result(&mut self, consumer: &Consumer<'h>, op: Op<'h>) {
        match &consumer.assigned {
            Some(keys) => {
                keys.iter()
                    .for_each(|key| self.unknown[*key] = later(self.unknown[*key], Some(op)));
            }
            None => self.unknown_anywhere = later(self.unknown_anywhere, Some(op)),
        }
    }

    /// Moves a consumer through the messages that one poll returned of one log.
    fn advance(
        &mut self,
        consumer: &mut Consumer<'h>,
        op: Op<'h>,
        (key, log): (LogIdx, &Log<'h>),
        list: &[(i64, &Value)],
        builder: &mut FindingBuilder,
    ) {
        for (to, _) in list.iter().copied() {
            let now = Position {
                consumed: Some((to, op)),
                reached: (to, op),
                epoch: consumer.epoch,
                row: op.row(),
            };
            let before = consumer.positions.insert(key, now);
            let is_same_epoch = before.is_some_and(|before| before.epoch == consumer.epoch);
            if let Some(assign) = consumer.rewound.filter(|_| !is_same_epoch) {
                let skipped = log.offsets.known.range(..to).next().map(|(at, (_, by))| (*at, *by));
                let jump = Jump { key, from: None, to, ops: [assign, op], skipped };
                self.jumps.extend(
                    skipped.filter(|_| consumer.aborted < Some(assign.row())).map(|_| jump),
                );
                continue;
            }
            let Some(jump) = before.and_then(|before| before.jump(key, log, to, op)) else {
                continue;
            };
            let is_internal = jump.ops[0].row() == op.row();
            if op.was_rebalanced() || consumer.is_subscribed && !is_internal {
                builder.count("moved-by-rebalance", 1);
            } else if !is_same_epoch {
                builder.count("moved-by-assign", 1);
            } else if jump.skipped.is_some() && consumer.aborted >= before.map(|it| it.row) {
                builder.count("moved-by-abort", 1);
            } else {
                self.jumps.push(jump);
            }
        }
    }

    /// Reports the jumps. A consumer that went to the beginning of a log may find its first messages
    /// deleted, as retention does.
    pub(super) fn report(&self, keys: &Keys, builder: &mut FindingBuilder) {
        for Jump { key, from, to, ops: [before, op], skipped } in self.jumps.iter().copied() {
            let Some(from) = from else { continue };
            let key = keys.name(key);
            let polled = || {
                let (process, op, before) = (op.process(), op.id(), before.id());
                format!(
                    "{process} polled offset {to} of log {key} ({op}) after offset {from} ({before})"
                )
            };
            let mut ops = vec![op];
            ops.extend(Some(before).filter(|before| before.row() != op.row()));
            match skipped {
                None => report(builder, "nonmonotonic-poll", key, ops, polled),
                Some((offset, by)) => {
                    ops.extend(Some(by).filter(|by| ![op.row(), before.row()].contains(&by.row())));
                    report(builder, "poll-skip", key, ops, || {
                        format!(
                            "{}, and skipped the message at offset {offset} ({})",
                            polled(),
                            by.id()
                        )
                    });
                }
            }
        }
    }
}

impl<'h> Position<'h> {
    /// The jump from here to an offset, unless that is the next one.
    fn jump(self, key: LogIdx, log: &Log<'h>, to: i64, op: Op<'h>) -> Option<Jump<'h>> {
        if let Some((from, before)) = self.consumed.filter(|(from, _)| to <= *from) {
            return Some(Jump { key, from: Some(from), to, ops: [before, op], skipped: None });
        }
        let (from, before) = Some(self.reached).filter(|(from, _)| *from < to)?;
        let (offset, (_, by)) = log.offsets.known.range(from + 1..to).next()?;
        Some(Jump { key, from: Some(from), to, ops: [before, op], skipped: Some((*offset, *by)) })
    }
}

impl<'h> Consumer<'h> {
    /// Its position in a log, if it has polled that in this epoch.
    fn position(&self, key: LogIdx) -> Option<Position<'h>> {
        self.positions.get(&key).copied().filter(|position| position.epoch == self.epoch)
    }

    /// Applies an `assign` or a `subscribe`.
    fn choose(&mut self, op: Op<'h>, keys: &Keys) -> Result<(), CheckError> {
        let arg = op.arg();
        // Jepsen's list of all keys is nil if there are none.
        let chosen = if arg.is_nil() { Some(&[][..]) } else { arg.list() };
        let chosen = chosen.ok_or_else(|| malformed(op, "[key …]"))?;
        self.is_subscribed = op.f() == "subscribe";
        let numbers = chosen.iter().filter_map(|key| keys.find(key));
        self.assigned = (!self.is_subscribed).then(|| numbers.collect());
        self.rewound = Some(op).filter(|op| op.seeks_to_beginning() && !self.is_subscribed);
        self.epoch += 1;
        self.last = None;
        Ok(())
    }
}
