//! [`Accounts`]: the evidence for every message, in two sorted columns.

use danso_checkers_common::ledger::in_time;
use danso_checkers_common::rows::Rows;
use danso_vocab::{History, Limits, Op, Status};
use rustc_hash::FxHashMap;

use super::Removal;
use super::reading::{self, Atom, Item, Word};

/// No row.
pub(super) const NONE: u32 = u32::MAX;

/// How a message was observed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum How {
    #[default]
    Dequeued,
    Drained,
    Dead,
    /// A drain saw it but did not receive it.
    Left,
}

/// One observation of a message.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Take {
    pub(super) message: u32,
    pub(super) row: u32,
    /// Its position in the list that contained it.
    pub(super) place: u32,
    /// The number of this delivery, from 1; 0 if unknown.
    pub(super) attempt: u32,
    /// The row of its acknowledgement: a certain one if there is any. [`NONE`] if there is none.
    pub(super) ack: u32,
    pub(super) how: How,
    /// Its offset in its partition; [`i64::MIN`] if unknown.
    pub(super) offset: i64,
}

impl Take {
    /// Whether a client received it.
    pub(super) fn is_delivery(&self) -> bool {
        matches!(self.how, How::Dequeued | How::Drained)
    }
}

/// The evidence for one partition.
#[derive(Clone, Debug, Default)]
pub(super) struct Partition {
    /// The row of the last operation that shows that the partition was empty.
    pub(super) cover: Option<u32>,
    /// The rows of dequeues of unknown outcome.
    pub(super) crashed: Vec<u32>,
    /// The row of an operation that may have taken any number of messages.
    pub(super) greedy: Option<u32>,
}

/// The accounts of a history.
pub(super) struct Accounts<'h> {
    history: &'h History,
    pub(super) removal: Removal,
    /// By message: the rows of its enqueues.
    pub(super) sends: Rows,
    /// By message, then by row.
    pub(super) takes: Rows<Take>,
    /// The partition of each message.
    pub(super) home: Vec<u32>,
    pub(super) partitions: Vec<Partition>,
    /// How many enqueues are `ok`.
    pub(super) acknowledged: u64,
}

/// Messages by value and partition, while they are collected.
#[derive(Default)]
struct Names<'h> {
    partitions: FxHashMap<u32, u32>,
    messages: Vec<FxHashMap<Atom<'h>, u32>>,
    home: Vec<u32>,
}

impl<'h> Names<'h> {
    fn partition(&mut self, key: u32) -> u32 {
        let next = self.messages.len() as u32;
        let partition = *self.partitions.entry(key).or_insert(next);
        if partition == next {
            self.messages.push(FxHashMap::default());
        }
        partition
    }

    fn message(&mut self, partition: u32, value: Atom<'h>) -> u32 {
        let next = self.home.len() as u32;
        let message = *self.messages[partition as usize].entry(value).or_insert(next);
        if message == next {
            self.home.push(partition);
        }
        message
    }
}

/// Maximum memory per observation of a message in bytes: a row of a column, a share of the tables.
const SIGHT_BYTES: u64 = 100;

impl<'h> Accounts<'h> {
    /// # Errors
    /// If there is not enough memory, the time limit is reached, or a result has an unexpected
    /// form.
    pub(super) fn new(
        history: &'h History,
        removal: Removal,
        limits: &Limits,
    ) -> Result<Accounts<'h>, String> {
        if history.len() as u64 * SIGHT_BYTES > limits.memory {
            return Err("not enough memory to account for all messages".to_owned());
        }
        let words: Vec<Option<Word>> = history.fs().map(reading::word).collect();
        let ops = || history.ops().filter_map(|op| Some((op, words[usize::from(op.f_id())]?)));
        // A key that only some operations have is not a partition.
        let keyed = ops().all(|(op, _)| op.key_id().is_some());
        let key = |op: Op<'_>| op.key_id().filter(|_| keyed).unwrap_or(NONE);
        let mut names = Names::default();
        let (mut sends, mut takes) = (Vec::new(), Vec::new());
        let (mut acknowledged, mut has_acks) = (0, false);
        for (step, (op, word)) in ops().enumerate() {
            in_time(step, limits)?;
            let (row, partition) = (op.row() as u32, names.partition(key(op)));
            let mut take = |item: Item<'h>, how, place: usize| {
                takes.push(Take {
                    message: names.message(partition, item.value),
                    row,
                    place: place as u32,
                    attempt: item.attempt.and_then(|a| u32::try_from(a).ok()).unwrap_or(0),
                    ack: NONE,
                    how,
                    offset: item.offset.unwrap_or(i64::MIN),
                });
            };
            match word {
                Word::Enqueue => {
                    let message = names.message(partition, reading::atom(op.arg()));
                    sends.push((message, row));
                    acknowledged += u64::from(reading::fate(op) == Status::Ok);
                }
                Word::Dequeue => {
                    if let Some(item) = reading::taken(op) {
                        take(item, How::Dequeued, 0);
                    }
                }
                Word::Ack => has_acks = true,
                Word::Drain | Word::DeadLetters if op.is_ok() => {
                    let how = if word == Word::Drain { How::Drained } else { How::Dead };
                    let [all, left] = reading::lists(op)?;
                    all.into_iter().enumerate().for_each(|(i, item)| take(item, how, i));
                    left.into_iter().enumerate().for_each(|(i, item)| take(item, How::Left, i));
                }
                Word::Drain | Word::DeadLetters => {}
            }
        }
        let home = names.home;
        let sends = Rows::new(home.len(), sends.iter().copied());
        let takes = Rows::new(home.len(), takes.iter().map(|take| (take.message, *take)));
        let partitions = vec![Partition::default(); names.messages.len()];
        let mut accounts =
            Accounts { history, removal, sends, takes, home, partitions, acknowledged };
        let homes = names.partitions;
        let partition = |op: Op<'_>| homes.get(&key(op)).copied().unwrap_or(0);
        if has_acks {
            accounts
                .join(ops().filter(|(_, w)| *w == Word::Ack).map(|(op, _)| (op, partition(op))));
        }
        accounts.cover(ops().map(|(op, word)| (op, word, partition(op))));
        Ok(accounts)
    }

    /// The operation in this row.
    pub(super) fn op(&self, row: u32) -> Op<'h> {
        self.history.row(row as usize)
    }

    /// How many messages there are.
    pub(super) fn messages(&self) -> usize {
        self.home.len()
    }

    /// A message's enqueues and all observations of it.
    pub(super) fn account(&self, message: usize) -> (&[u32], &[Take]) {
        (self.sends.of(message as u32), self.takes.of(message as u32))
    }

    /// The value of a message as text.
    pub(super) fn value(&self, message: usize) -> String {
        match self.account(message).0.first() {
            Some(send) => self.op(*send).arg().to_string(),
            None => self.atom(message).map(|atom| atom.value().to_string()).unwrap_or_default(),
        }
    }

    /// The value of a message as the first operation that saw it returned it.
    pub(super) fn atom(&self, message: usize) -> Option<Atom<'h>> {
        let take = self.account(message).1.first()?;
        let op = self.op(take.row);
        let item = match take.how {
            How::Dequeued => reading::taken(op),
            how => reading::lists(op).ok().and_then(|[all, left]| {
                let list = if how == How::Left { left } else { all };
                list.get(take.place as usize).copied()
            }),
        };
        item.map(|item| item.value)
    }

    /// Whether an observation shows that the message is settled.
    pub(super) fn settles(&self, take: &Take) -> bool {
        match take.how {
            How::Dequeued => self.removal == Removal::OnDelivery || take.ack != NONE,
            How::Drained | How::Dead => true,
            How::Left => false,
        }
    }

    /// Assigns acknowledgements to the deliveries they name.
    fn join(&mut self, acks: impl Iterator<Item = (Op<'h>, u32)>) {
        let mut deliveries = FxHashMap::default();
        for (i, take) in self.takes.items().iter().enumerate() {
            if take.how == How::Dequeued
                && let Some(name) = reading::taken(self.op(take.row)).and_then(|i| i.delivery)
            {
                let partition = self.home[take.message as usize];
                deliveries.entry((partition, name)).or_insert(i);
            }
        }
        for (ack, partition) in acks {
            if reading::fate(ack) == Status::Fail {
                continue;
            }
            let row = ack.row() as u32;
            let Some(take) = deliveries.get(&(partition, reading::atom(ack.arg()))) else {
                // The acknowledged message is unknown, and it has left the queue.
                self.partitions[partition as usize].greedy.get_or_insert(row);
                continue;
            };
            let old = self.takes.items()[*take].ack;
            if old == NONE || ack.res_rank() < self.op(old).res_rank() {
                self.takes.items_mut()[*take].ack = row;
            }
        }
    }

    /// Finds the operations that may have taken messages without reporting them, and those that
    /// show that a partition was empty.
    fn cover(&mut self, ops: impl Iterator<Item = (Op<'h>, Word, u32)> + Clone) {
        // The end of the last delivery of each partition, and the beginning of its last listing of
        // dead letters.
        let mut ends = vec![[0, 0]; self.partitions.len()];
        for (op, word, partition) in ops.clone().filter(|(op, ..)| op.is_ok()) {
            let [delivered, listed] = &mut ends[partition as usize];
            match word {
                Word::Dequeue if reading::taken(op).is_none() => {}
                Word::Dequeue | Word::Drain => *delivered = (*delivered).max(op.res_rank()),
                Word::DeadLetters => *listed = (*listed).max(op.inv_rank()),
                _ => {}
            }
        }
        for (op, word, partition) in ops {
            let [delivered, listed] = ends[partition as usize];
            let row = op.row() as u32;
            let covers = match (word, self.removal) {
                // The queue reports that it is empty, and no later operation returns a message.
                (Word::Dequeue, Removal::OnDelivery) => {
                    op.is_ok() && reading::taken(op).is_none() && delivered <= op.inv_rank()
                }
                (Word::Drain, Removal::OnDelivery) => op.is_ok(),
                // Dead letters must be accounted for too, so they must be listed after the drain.
                (Word::Drain, Removal::OnAck) => op.is_ok() && op.res_rank() < listed,
                _ => false,
            };
            let later = |row: u32| self.op(row).inv_rank() < op.inv_rank();
            if covers && self.partitions[partition as usize].cover.is_none_or(later) {
                self.partitions[partition as usize].cover = Some(row);
            }
            let partition = &mut self.partitions[partition as usize];
            match (word, op.status()) {
                (Word::Dequeue, Status::Info) => partition.crashed.push(row),
                (Word::Drain, Status::Info) => drop(partition.greedy.get_or_insert(row)),
                _ => {}
            }
        }
    }
}

/// The maximum number of pairs of `begins` and `ends` in which the begin is before the end.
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
