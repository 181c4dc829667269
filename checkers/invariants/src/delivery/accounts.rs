//! [`Accounts`]: the evidence for every message, in two sorted columns.

use danso_checkers_common::index::{OptionIdx, Row, indices};
use danso_checkers_common::index_types;
use danso_checkers_common::limits::{CheckError, LimitExceeded, poll_stop};
use danso_checkers_common::rows::Rows;
use danso_vocab::{History, Limits, Op, Status};
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashMap;

use super::Removal;
use super::parse::{self, Item, QueueOp, ValueRef};

index_types! {
/// A distinct value of a partition.
pub(super) struct MessageIdx;
/// A partition, by first appearance.
pub(super) struct PartitionIdx;
}

/// How a message was observed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum ObservedAs {
    #[default]
    Dequeued,
    Drained,
    Dead,
    /// A drain saw it but did not receive it.
    Left,
}

/// One observation of a message.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Observation {
    pub(super) message: MessageIdx,
    pub(super) row: Row,
    /// Its position in the list that contained it.
    pub(super) place: u32,
    /// The number of this delivery, from 1; 0 if unknown.
    pub(super) attempt: u32,
    /// The row of its acknowledgement: a certain one if there is any.
    pub(super) ack: OptionIdx<Row>,
    pub(super) how: ObservedAs,
    /// Its offset in its partition; [`i64::MIN`] if unknown.
    pub(super) offset: i64,
}

impl Observation {
    /// Whether a client received it.
    pub(super) fn is_delivery(&self) -> bool {
        matches!(self.how, ObservedAs::Dequeued | ObservedAs::Drained)
    }
}

/// The evidence for one partition.
#[derive(Clone, Debug, Default)]
pub(super) struct Partition {
    /// The row of the last operation that shows that the partition was empty.
    pub(super) drained_by: Option<Row>,
    /// The rows of dequeues of unknown outcome.
    pub(super) crashed: Vec<Row>,
    /// The row of an operation that may have taken any number of messages.
    pub(super) unknown_removal: Option<Row>,
}

/// The accounts of a history.
pub(super) struct Accounts<'h> {
    history: &'h History,
    pub(super) removal: Removal,
    /// By message: the rows of its enqueues.
    pub(super) sends: Rows<Row, MessageIdx>,
    /// By message, then by row.
    pub(super) takes: Rows<Observation, MessageIdx>,
    /// The partition of each message.
    pub(super) home: IndexVec<MessageIdx, PartitionIdx>,
    pub(super) partitions: IndexVec<PartitionIdx, Partition>,
    /// How many enqueues are `ok`.
    pub(super) acknowledged: u64,
}

/// Messages by value and partition, while they are collected.
#[derive(Default)]
struct MessageIds<'h> {
    partitions: FxHashMap<Option<u32>, PartitionIdx>,
    messages: IndexVec<PartitionIdx, FxHashMap<ValueRef<'h>, MessageIdx>>,
    home: IndexVec<MessageIdx, PartitionIdx>,
}

impl<'h> MessageIds<'h> {
    fn partition(&mut self, key: Option<u32>) -> PartitionIdx {
        let next = self.messages.next_idx();
        let partition = *self.partitions.entry(key).or_insert(next);
        if partition == next {
            self.messages.push(FxHashMap::default());
        }
        partition
    }

    fn message(&mut self, partition: PartitionIdx, value: ValueRef<'h>) -> MessageIdx {
        let next = self.home.next_idx();
        let message = *self.messages[partition].entry(value).or_insert(next);
        if message == next {
            self.home.push(partition);
        }
        message
    }
}

/// Maximum memory per observation of a message in bytes: a row of a column, a share of the tables.
const OBSERVATION_BYTES: u64 = 100;

impl<'h> Accounts<'h> {
    /// # Errors
    /// If there is not enough memory, the time limit is reached, or a result has an unexpected
    /// form.
    pub(super) fn new(
        history: &'h History,
        removal: Removal,
        has_dead_letters: bool,
        limits: &Limits,
    ) -> Result<Accounts<'h>, CheckError> {
        if history.len() as u64 * OBSERVATION_BYTES > limits.memory {
            return Err(
                LimitExceeded::Memory("not enough memory to account for all messages").into()
            );
        }
        let kinds: Vec<Option<QueueOp>> = history.fs().map(parse::queue_op).collect();
        let ops = || history.ops().filter_map(|op| Some((op, kinds[usize::from(op.f_id())]?)));
        // A key that only some operations have is not a partition.
        let keyed = ops().all(|(op, _)| op.key_id().is_some());
        let key = |op: Op<'_>| op.key_id().filter(|_| keyed);
        let mut ids = MessageIds::default();
        let (mut sends, mut takes) = (Vec::new(), Vec::new());
        let (mut acknowledged, mut has_acks) = (0, false);
        for (step, (op, kind)) in ops().enumerate() {
            poll_stop(step, limits)?;
            let (row, partition) = (Row::from(op), ids.partition(key(op)));
            let mut take = |item: Item<'h>, how, place: usize| {
                takes.push(Observation {
                    message: ids.message(partition, item.value),
                    row,
                    place: place as u32,
                    attempt: item.attempt.and_then(|a| u32::try_from(a).ok()).unwrap_or(0),
                    ack: OptionIdx::NONE,
                    how,
                    offset: item.offset.unwrap_or(i64::MIN),
                });
            };
            match kind {
                QueueOp::Enqueue => {
                    let message = ids.message(partition, parse::value_ref(op.arg()));
                    sends.push((message, row));
                    acknowledged += u64::from(parse::outcome(op) == Status::Ok);
                }
                QueueOp::Dequeue => {
                    if let Some(item) = parse::taken(op) {
                        take(item, ObservedAs::Dequeued, 0);
                    }
                }
                QueueOp::Ack => has_acks = true,
                QueueOp::Drain | QueueOp::DeadLetters if op.is_ok() => {
                    let how =
                        if kind == QueueOp::Drain { ObservedAs::Drained } else { ObservedAs::Dead };
                    let [all, left] = parse::lists(op)?;
                    all.into_iter().enumerate().for_each(|(i, item)| take(item, how, i));
                    left.into_iter()
                        .enumerate()
                        .for_each(|(i, item)| take(item, ObservedAs::Left, i));
                }
                QueueOp::Drain | QueueOp::DeadLetters => {}
            }
        }
        let home = ids.home;
        let sends = Rows::new(home.len(), sends.iter().copied());
        let takes = Rows::new(home.len(), takes.iter().map(|take| (take.message, *take)));
        let partitions = index_vec![Partition::default(); ids.messages.len()];
        let mut accounts =
            Accounts { history, removal, sends, takes, home, partitions, acknowledged };
        let homes = ids.partitions;
        let partition = |op: Op<'_>| homes.get(&key(op)).copied().unwrap_or_default();
        if has_acks {
            accounts.assign_acks(
                ops().filter(|(_, w)| *w == QueueOp::Ack).map(|(op, _)| (op, partition(op))),
            );
        }
        accounts.find_drains(has_dead_letters, ops().map(|(op, kind)| (op, kind, partition(op))));
        Ok(accounts)
    }

    /// The operation in this row.
    pub(super) fn op(&self, row: Row) -> Op<'h> {
        row.op(self.history)
    }

    /// All messages.
    pub(super) fn messages(&self) -> impl Iterator<Item = MessageIdx> {
        indices(self.home.len())
    }

    /// A message's enqueues and all observations of it.
    pub(super) fn account(&self, message: MessageIdx) -> (&[Row], &[Observation]) {
        (self.sends.of(message), self.takes.of(message))
    }

    /// The value of a message as text.
    pub(super) fn value(&self, message: MessageIdx) -> String {
        match self.account(message).0.first() {
            Some(send) => self.op(*send).arg().to_string(),
            None => self
                .value_ref(message)
                .map(|value_ref| value_ref.value().to_string())
                .unwrap_or_default(),
        }
    }

    /// The value of a message as the first operation that saw it returned it.
    pub(super) fn value_ref(&self, message: MessageIdx) -> Option<ValueRef<'h>> {
        let take = self.account(message).1.first()?;
        let op = self.op(take.row);
        let item = match take.how {
            ObservedAs::Dequeued => parse::taken(op),
            how => parse::lists(op).ok().and_then(|[all, left]| {
                let list = if how == ObservedAs::Left { left } else { all };
                list.get(take.place as usize).copied()
            }),
        };
        item.map(|item| item.value)
    }

    /// Whether an observation shows that the message is settled.
    pub(super) fn settles(&self, take: &Observation) -> bool {
        match take.how {
            ObservedAs::Dequeued => self.removal == Removal::OnDelivery || take.ack.is_some(),
            ObservedAs::Drained | ObservedAs::Dead => true,
            ObservedAs::Left => false,
        }
    }

    /// Assigns acknowledgements to the deliveries they name.
    fn assign_acks(&mut self, acks: impl Iterator<Item = (Op<'h>, PartitionIdx)>) {
        let mut deliveries = FxHashMap::default();
        for (i, take) in self.takes.items().iter().enumerate() {
            if take.how == ObservedAs::Dequeued
                && let Some(name) = parse::taken(self.op(take.row)).and_then(|i| i.delivery)
            {
                let partition = self.home[take.message];
                deliveries.entry((partition, name)).or_insert(i);
            }
        }
        for (ack, partition) in acks {
            if parse::outcome(ack) == Status::Fail {
                continue;
            }
            let row = Row::from(ack);
            let Some(take) = deliveries.get(&(partition, parse::value_ref(ack.arg()))) else {
                // The acknowledged message is unknown, and it has left the queue.
                self.partitions[partition].unknown_removal.get_or_insert(row);
                continue;
            };
            let old = self.takes.items()[*take].ack.get();
            if old.is_none_or(|old| ack.res_rank() < self.op(old).res_rank()) {
                self.takes.items_mut()[*take].ack = row.into();
            }
        }
    }

    /// Finds the operations that may have taken messages without reporting them, and those that
    /// show that a partition was empty.
    fn find_drains(
        &mut self,
        has_dead_letters: bool,
        ops: impl Iterator<Item = (Op<'h>, QueueOp, PartitionIdx)> + Clone,
    ) {
        // The end of the last delivery of each partition, and the beginning of its last listing of
        // dead letters.
        let mut ends: IndexVec<PartitionIdx, _> = index_vec![[0, 0]; self.partitions.len()];
        for (op, kind, partition) in ops.clone().filter(|(op, ..)| op.is_ok()) {
            let [delivered, listed] = &mut ends[partition];
            match kind {
                QueueOp::Dequeue if parse::taken(op).is_none() => {}
                QueueOp::Dequeue | QueueOp::Drain => *delivered = (*delivered).max(op.res_rank()),
                QueueOp::DeadLetters => *listed = (*listed).max(op.inv_rank()),
                _ => {}
            }
        }
        for (op, kind, partition) in ops {
            let [delivered, listed] = ends[partition];
            let row = Row::from(op);
            let covers = match (kind, self.removal) {
                // The queue reports that it is empty, and no later operation returns a message.
                (QueueOp::Dequeue, Removal::OnDelivery) => {
                    op.is_ok() && parse::taken(op).is_none() && delivered <= op.inv_rank()
                }
                (QueueOp::Drain, Removal::OnDelivery) => op.is_ok(),
                // Dead letters must be accounted for too, so they must be listed after the drain.
                (QueueOp::Drain, Removal::OnAck) => {
                    op.is_ok() && (!has_dead_letters || op.res_rank() < listed)
                }
                _ => false,
            };
            let later = |row: Row| self.op(row).inv_rank() < op.inv_rank();
            if covers && self.partitions[partition].drained_by.is_none_or(later) {
                self.partitions[partition].drained_by = Some(row);
            }
            let partition = &mut self.partitions[partition];
            match (kind, op.status()) {
                (QueueOp::Dequeue, Status::Info) => partition.crashed.push(row),
                (QueueOp::Drain, Status::Info) => {
                    partition.unknown_removal.get_or_insert(row);
                }
                _ => {}
            }
        }
    }
}

/// The maximum number of pairs of `begins` and `ends` in which the begin is before the end:
/// a maximum matching, found greedily in O(n log n).
pub(super) fn paired(begins: impl Iterator<Item = u32>, ends: impl Iterator<Item = u32>) -> usize {
    let (mut begins, mut ends): (Vec<u32>, Vec<u32>) = (begins.collect(), ends.collect());
    begins.sort_unstable();
    ends.sort_unstable();
    // The earliest end has the fewest candidates, and all of them are candidates of later ends too.
    let (mut begun, mut pairs) = (0, 0);
    for end in ends {
        while begun < begins.len() && begins[begun] < end {
            begun += 1;
        }
        pairs += usize::from(pairs < begun);
    }
    pairs
}
