//! [`Transactions`]: the micro-operations of a history.

use danso_checkers_common::index_types;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::numbering::stored;
use danso_vocab::{History, Limits, Op, Status, Value};
use index_vec::IndexVec;
use rustc_hash::FxHashMap;

use crate::kafka::brief;
use crate::kafka::logs::{Messages, shown};

index_types! {
/// A log, by first appearance.
pub(super) struct LogIdx;
}

/// A message that a transaction sent.
pub(super) struct Send<'h> {
    pub(super) key: LogIdx,
    pub(super) offset: Option<i64>,
    pub(super) message: &'h Value,
}

/// The messages that a poll returned, by key; `None` if the history does not have its result.
pub(super) type Poll<'h> = Option<Vec<(LogIdx, Messages<'h>)>>;

/// An operation that sends or polls.
pub(super) struct Transaction<'h> {
    pub(super) op: Op<'h>,
    pub(super) sends: Vec<Send<'h>>,
    pub(super) polls: Vec<Poll<'h>>,
}

impl<'h> Transaction<'h> {
    /// The key, offset and value of each message that it polled.
    pub(super) fn polled(&self) -> impl Iterator<Item = (LogIdx, i64, &'h Value)> + '_ {
        let lists = self.polls.iter().flatten().flatten();
        lists.flat_map(|(key, list)| list.iter().map(|(offset, value)| (*key, *offset, *value)))
    }
}

/// Numbers for the names of logs. The number 1 and the text `"1"` are one name, since the keys of a
/// poll's result are always text.
#[derive(Default)]
pub(super) struct Keys {
    names: IndexVec<LogIdx, String>,
    numbers: FxHashMap<String, LogIdx>,
}

impl Keys {
    fn number(&mut self, name: &str) -> LogIdx {
        if let Some(number) = self.numbers.get(name) {
            return *number;
        }
        self.numbers.insert(name.to_owned(), self.names.next_idx());
        self.names.push(name.to_owned())
    }

    /// The number of a key, if an operation sends to it or polls it.
    pub(super) fn find(&self, key: &Value) -> Option<LogIdx> {
        self.numbers.get(&text(key)).copied()
    }

    pub(super) fn name(&self, key: LogIdx) -> &str {
        &self.names[key]
    }

    pub(super) fn len(&self) -> usize {
        self.names.len()
    }
}

fn text(key: &Value) -> String {
    key.str().map_or_else(|| key.to_string(), str::to_owned)
}

/// All transactions, by invocation.
pub(super) struct Transactions<'h> {
    pub(super) all: Vec<Transaction<'h>>,
    pub(super) keys: Keys,
}

/// Whether an operation sends or polls.
pub(super) fn is_transaction(op: Op<'_>) -> bool {
    matches!(op.f(), "send" | "poll" | "txn")
}

impl<'h> Transactions<'h> {
    /// # Errors
    /// If an operation has another form, or the time limit is reached.
    pub(super) fn parse(
        history: &'h History,
        limits: &Limits,
    ) -> Result<Transactions<'h>, CheckError> {
        let ops = || history.ops().filter(|op| is_transaction(*op));
        let results = ops().filter_map(|op| stored(op.ret()?)?.list());
        let has_lists = results.flatten().any(|micro| match micro.list() {
            Some([_, _, sent]) => sent.pair().is_some_and(|(_, message)| message.list().is_some()),
            _ => false,
        });
        let (mut all, mut keys) = (Vec::new(), Keys::default());
        for (nth, op) in ops().enumerate() {
            poll_stop(nth, limits)?;
            match transaction(op, has_lists, &mut keys) {
                Some(transaction) => all.push(transaction),
                None if op.status() == Status::Fail => {}
                None => {
                    return Err(CheckError::Malformed(format!(
                        "cannot read `{}`: expected a list of [send key message] and [poll], answered \
                         with [send key [offset message]] and [poll {{key [[offset message] …]}}]",
                        brief(&op)
                    )));
                }
            }
        }
        Ok(Transactions { all, keys })
    }
}

/// `has_lists` says whether messages are lists, which can look like `[offset message]`.
fn transaction<'h>(op: Op<'h>, has_lists: bool, keys: &mut Keys) -> Option<Transaction<'h>> {
    let mut transaction = Transaction { op, sends: Vec::new(), polls: Vec::new() };
    let asked = stored(op.arg())?.list()?;
    // An operation that did not succeed has the results that are known in its argument.
    let done = op.ret().map_or(Some(asked), |ret| stored(ret)?.list())?;
    if done.len() != asked.len() || op.key_id().is_some() {
        return None;
    }
    for (asked, done) in asked.iter().zip(done) {
        let (f, rest) = done.list()?.split_first()?;
        if asked.list()?.first() != Some(f) {
            return None;
        }
        match (f.str()?.trim_start_matches(':'), rest) {
            ("poll", [] | [Value::Nil]) => transaction.polls.push(None),
            ("poll", [result]) => {
                let lists = shown(result)?.into_iter().map(|(key, list)| (keys.number(key), list));
                transaction.polls.push(Some(lists.collect()));
            }
            ("send", [key, sent]) => {
                let (offset, message) = match sent.pair() {
                    Some((offset @ (Value::Nil | Value::Int(_)), message))
                        if op.is_ok() || !has_lists || message.list().is_some() =>
                    {
                        (offset.int(), message)
                    }
                    _ => (None, sent),
                };
                // The result repeats the key and the message.
                let [_, asked_key, asked] = asked.list()? else { return None };
                if asked_key != key || asked != message && asked != sent {
                    return None;
                }
                transaction.sends.push(Send { key: keys.number(&text(key)), offset, message });
            }
            _ => return None,
        }
    }
    Some(transaction)
}
