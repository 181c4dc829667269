//! The text format of Plume, PolySI and AWDIT: a line `r(key,value,session,transaction)` or
//! `w(key,value,session,transaction)` for each micro-operation.
//!
//! Every key begins with 0. The transactions of a session are in the order of their first lines,
//! and there is no clock. Transaction -1 stands for all that were aborted.
//!
//! No crate reads this format.

use std::ops::Range;

use danso_vocab::codec::ReadError;
use danso_vocab::reading::{Begin, Datum, End, Values, number};
use danso_vocab::{HistoryBuilder, Process, Time, Value};
use rustc_hash::{FxHashMap, FxHashSet};

use super::comment::is_comment;
use super::source::Source;
use super::{FileFormat, Loaded};
use crate::quota;

const ABORTED: &str = "-1";

/// Whether a line is a micro-operation.
pub(super) fn is_line(line: &[u8]) -> bool {
    split(line).is_some()
}

/// Whether a line writes, and its key, value, session and transaction.
fn split(line: &[u8]) -> Option<(bool, [&str; 4])> {
    let (f, rest) = std::str::from_utf8(line).ok()?.trim().split_once('(')?;
    let writes = ["r", "w"].iter().position(|name| name.eq_ignore_ascii_case(f.trim_end()))? == 1;
    let mut parts = rest.strip_suffix(')')?.split(',').map(str::trim);
    let mut next = || parts.next().filter(|part| !part.is_empty());
    let all = [next()?, next()?, next()?, next()?];
    parts.next().is_none().then_some((writes, all))
}

/// A micro-operation, with the ids of its values.
#[derive(Clone, Copy)]
struct Step {
    writes: bool,
    key: u32,
    value: u32,
}

struct Transaction {
    /// Its first line.
    line: usize,
    /// The id of its session's name.
    session: u32,
    is_aborted: bool,
    steps: Vec<Step>,
}

#[derive(Default)]
struct Reader {
    values: Values,
    transactions: Vec<Transaction>,
    /// The position of each committed transaction, by the ids of its session's name and its own.
    positions: FxHashMap<(u32, u32), usize>,
    /// The number of lines that say nothing about any committed transaction.
    left_out: usize,
}

/// Reads a whole file.
pub(super) fn read(source: &mut Source<'_>) -> Result<Loaded, ReadError> {
    let (mut reader, mut number) = (Reader::default(), 0);
    loop {
        let (rest, last) = (source.rest(), source.ended());
        let end =
            if last { rest.len() } else { memchr::memrchr(b'\n', rest).map_or(0, |at| at + 1) };
        for line in rest[..end].split_inclusive(|b| *b == b'\n') {
            number += 1;
            reader.line(line, number).map_err(|message| error(number, message))?;
        }
        if last {
            return reader.finish();
        }
        source.consume(end);
        source.fill_to(2 * source.rest().len() + 1)?;
    }
}

fn error(line: usize, message: String) -> ReadError {
    ReadError { line, column: 1, message }
}

impl Reader {
    fn line(&mut self, line: &[u8], number: usize) -> Result<(), String> {
        if line.trim_ascii().is_empty() || is_comment(line) {
            return Ok(());
        }
        let (writes, [key, value, session, name]) = split(line).ok_or(
            "a line is a read or a write with key, value, session and transaction: `r(7,0,1,12)`",
        )?;
        let step = Step { writes, key: self.id(key)?, value: self.id(value)? };
        let (session, is_aborted, next) =
            (self.id(session)?, name == ABORTED, self.transactions.len());
        let at = if is_aborted {
            next
        } else {
            let name = self.id(name)?;
            *self.positions.entry((session, name)).or_insert(next)
        };
        if at == next {
            self.transactions.push(Transaction {
                line: number,
                session,
                is_aborted,
                steps: Vec::new(),
            });
        }
        let steps = &mut self.transactions[at].steps;
        steps.push(step);
        // A step is a list of three values.
        quota::new().take(4 * steps.len())
    }

    fn id(&mut self, text: &str) -> Result<u32, String> {
        let value = text.parse().map(Value::Int).ok().or_else(|| number::decimal(text));
        let value = value.unwrap_or_else(|| text.into());
        let id = self.values.intern(Datum::Given(value));
        id.ok_or_else(|| "too many values: split the history by key".to_owned())
    }

    /// Removes what only repeats the initial state, and what is aborted and cannot be distinguished
    /// from a committed write: reads, and writes that were retried.
    fn prune(&mut self) {
        let is_zero = |step: &Step| *self.values.get(step.value) == Value::Int(0);
        let committed = || self.transactions.iter().filter(|txn| !txn.is_aborted);
        let steps = || committed().flat_map(|txn| &txn.steps);
        let keys: FxHashSet<u32> = steps().map(|step| step.key).collect();
        let mut written: FxHashSet<(u32, u32)> =
            steps().filter(|step| step.writes).map(|step| (step.key, step.value)).collect();
        // AWDIT writes the initial state as the only transaction of a session.
        let initial = committed().find(|txn| {
            txn.steps.len() >= keys.len()
                && txn.steps.iter().all(|step| step.writes && is_zero(step))
        });
        let is_only =
            |txn: &&Transaction| committed().filter(|t| t.session == txn.session).count() == 1;
        let initial = initial.filter(is_only).map(|txn| txn.line);
        self.transactions.retain(|txn| {
            let Step { writes, key, value } = txn.steps[0];
            let counts = match txn.is_aborted {
                true => writes && !is_zero(&txn.steps[0]) && written.insert((key, value)),
                false => Some(txn.line) != initial,
            };
            self.left_out += if counts { 0 } else { txn.steps.len() };
            counts
        });
    }

    /// The process of each session: its own number, if all have usable ones.
    fn processes(&self, notices: &mut Vec<String>) -> FxHashMap<u32, Process> {
        const USABLE: Range<i64> = 0..1 << 31;
        let own = |session| self.values.get(session).int().filter(|int| USABLE.contains(int));
        let sessions = || self.transactions.iter().map(|txn| txn.session);
        let are_usable = sessions().all(|session| own(session).is_some());
        if !are_usable {
            notices
                .push("sessions are numbered from 0 in the order of their first lines".to_owned());
        }
        let mut processes = FxHashMap::default();
        for session in sessions() {
            let number = own(session).filter(|_| are_usable).unwrap_or(processes.len() as i64);
            processes.entry(session).or_insert(Process(number as u32));
        }
        processes
    }

    fn finish(mut self) -> Result<Loaded, ReadError> {
        self.prune();
        let mut notices = vec!["a transaction has the number of its first line".to_owned()];
        if self.left_out > 0 {
            notices.push(format!(
                "{}×: lines were left out that write the initial value, or are aborted reads or aborted writes that were repeated",
                self.left_out
            ));
        }
        let processes = self.processes(&mut notices);
        let mut builder = HistoryBuilder::new();
        builder.untimed();
        for txn in &self.transactions {
            let steps = |with_results: bool| {
                let step = |Step { writes, key, value }: &Step| {
                    let value =
                        if *writes || with_results { self.values.copy(*value) } else { Value::Nil };
                    Value::from([
                        if *writes { "w" } else { "r" }.into(),
                        self.values.copy(*key),
                        value,
                    ])
                };
                Datum::Given(Value::List(txn.steps.iter().map(step).collect()))
            };
            let process = processes[&txn.session];
            let call = Begin { process, node: None, f: "txn", key: None, arg: steps(false) };
            let end = if txn.is_aborted { End::Fail("aborted") } else { End::Ok(steps(true)) };
            let index = builder.index(u32::try_from(txn.line).unwrap_or(u32::MAX));
            let added = index.and_then(|()| builder.end_alone(Time::ZERO, call, end));
            added.map_err(|ill_formed| error(txn.line, ill_formed.to_string()))?;
        }
        let mut history = builder.finish().without_real_time();
        history.initial = Some(0.into());
        let format = FileFormat::Plume.nearest();
        Ok(Loaded { history, format, notices, torn_bytes: 0, disorder: None })
    }
}
