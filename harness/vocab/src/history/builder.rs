//! [`HistoryBuilder`]: the only way to create a [`History`].

mod short;

pub use short::{ShortEvent, ShortWord};

use super::events::Scattered;
use super::open_ops::{OpenOps, ProcessState};
use super::order::Order;
use super::row::{Events, Row};
use super::token::{Datum, Tokens};
use super::{History, IllFormed, Marks, NONE, OpId, Status};
use crate::{Event, NodeId, Note, Outcome, Process, Time, Value};

/// Builds a [`History`] event by event, in file order. After an error it is unchanged by the
/// offending event. It stores the rows and, for events with equal timestamps, only their ranks.
#[derive(Debug, Default)]
pub struct HistoryBuilder {
    history: History,
    order: Order,
    open_ops: OpenOps,
    last_index: Option<u32>,
    /// The row of the operation that was invoked or completed last.
    last_row: usize,
    /// The greatest process that events named.
    greatest: Option<u32>,
    /// The number of processes that [`HistoryBuilder::spare`] created.
    spares: u32,
    /// Whether the invocation of some operation is not in the file.
    any_alone: bool,
    /// The rows that [`HistoryBuilder::learn`] changed, with the arguments of their invocations.
    learned: Vec<(u32, u32)>,
    /// Set while events are only collected.
    scattered: Option<Scattered>,
    short: short::ShortIds,
}

/// The invocation of an operation. `D` is its key and argument.
#[doc(hidden)]
#[derive(Clone)]
pub struct Begin<'f, D> {
    pub process: Process,
    pub node: Option<NodeId>,
    pub f: &'f str,
    pub key: Option<D>,
    pub arg: D,
}

/// The completion of an operation. `D` is its result.
#[doc(hidden)]
#[derive(Clone)]
pub enum End<'r, D> {
    Ok(D),
    Fail(&'r str),
    Info(&'r str),
}

impl HistoryBuilder {
    /// An empty builder.
    pub fn new() -> Self {
        HistoryBuilder::default()
    }

    /// The events have no timestamps: only their order counts. Without this call, events with equal
    /// timestamps are concurrent.
    pub fn untimed(&mut self) {
        self.order.untimed();
    }

    /// Values may be `[key value]` pairs. [`History::split_keys`] or [`History::intern_pairs`] must
    /// follow.
    #[doc(hidden)]
    pub fn expect_pairs(&mut self) {
        self.history.values.expects_pairs = true;
    }

    /// Whether a process can invoke an operation.
    #[doc(hidden)]
    pub fn is_free(&self, process: Process) -> bool {
        self.open_ops.get(process.0) == ProcessState::Free
    }

    /// Gives the next event an explicit index; otherwise it gets the successor of the last one.
    ///
    /// # Errors
    /// [`IllFormed::Index`] if it does not increase.
    pub fn index(&mut self, index: u32) -> Result<(), IllFormed> {
        if let Some(scattered) = &mut self.scattered {
            scattered.next = Some(index);
            return Ok(());
        }
        match self.last_index {
            Some(last) if index <= last => Err(IllFormed::Index { index, last }),
            _ if index == NONE => Err(IllFormed::TooMany("events")),
            _ => {
                self.last_index = index.checked_sub(1);
                Ok(())
            }
        }
    }

    /// Adds any event.
    ///
    /// # Errors
    /// As [`HistoryBuilder::invoke`] and [`HistoryBuilder::complete`].
    pub fn push(&mut self, time: Time, event: Event) -> Result<(), IllFormed> {
        match event {
            Event::Invoke { process, node, call } => {
                self.invoke(time, process, node, &call.f, call.key, call.arg).map(drop)
            }
            Event::Complete { process, outcome } => self.complete(time, process, None, outcome),
            Event::Note(note) => self.note(time, note),
        }
    }

    /// A process invokes an operation.
    ///
    /// # Errors
    /// If the process has one open or is retired.
    pub fn invoke(
        &mut self,
        time: Time,
        process: Process,
        node: Option<NodeId>,
        f: &str,
        key: Option<Value>,
        arg: Value,
    ) -> Result<OpId, IllFormed> {
        let (key, arg) = (key.map(Datum::Given), Datum::Given(arg));
        self.begin(time, Begin { process, node, f, key, arg })
    }

    /// The open operation of `process` completed. `f`, if given, is compared with the open one.
    ///
    /// # Errors
    /// If no operation is open, another one is, or the process is retired.
    pub fn complete(
        &mut self,
        time: Time,
        process: Process,
        f: Option<&str>,
        outcome: Outcome,
    ) -> Result<(), IllFormed> {
        match outcome {
            Outcome::Ok(value) => self.end(time, process, f, None, End::Ok(Datum::Given(value))),
            Outcome::Fail(reason) => self.end(time, process, f, None, End::Fail(&reason)),
            Outcome::Info(reason) => self.end(time, process, f, None, End::Info(&reason)),
        }
    }

    /// Adds flags to the operation that was invoked or completed last.
    pub fn mark(&mut self, marks: Marks) {
        if let Some(row) = self.history.rows.get_mut(self.last_row) {
            row.marks |= marks;
        }
    }

    /// Adds an event that is not part of an operation.
    ///
    /// # Errors
    /// Only if there are too many events.
    pub fn note(&mut self, time: Time, note: Note) -> Result<(), IllFormed> {
        let index = self.next_index()?;
        self.history.notes.push((index, time, note));
        self.last_index = Some(index);
        self.scattered.iter_mut().for_each(Scattered::add);
        Ok(())
    }

    /// [`HistoryBuilder::invoke`] with values that may be borrowed.
    #[doc(hidden)]
    #[inline(always)]
    pub fn begin(&mut self, time: Time, call: Begin<'_, Datum<'_, '_>>) -> Result<OpId, IllFormed> {
        let process = call.process;
        if let Some(scattered) = &mut self.scattered {
            scattered.add();
            return self.row(time, call).map(|(_, index)| OpId(index));
        }
        match self.open_ops.get(process.0) {
            ProcessState::Free => {}
            ProcessState::Open(row) => {
                let (f, open) = (call.f.to_owned(), self.id(row));
                return Err(IllFormed::StillOpen { process, f, open });
            }
            ProcessState::Retired(row) => {
                return Err(IllFormed::Retired { process, crashed: self.id(row) });
            }
        }
        let (row, index) = self.row(time, call)?;
        self.open(time, row, process.0);
        Ok(OpId(index))
    }

    /// [`HistoryBuilder::complete`] with a result that may be borrowed. `key`, if given, is
    /// compared with that of the open operation.
    #[doc(hidden)]
    pub fn end(
        &mut self,
        time: Time,
        process: Process,
        f: Option<&str>,
        key: Option<&Datum<'_, '_>>,
        end: End<'_, Datum<'_, '_>>,
    ) -> Result<(), IllFormed> {
        if let Some(scattered) = &mut self.scattered {
            scattered.add();
            let (f, arg) = (f.unwrap_or_default(), Datum::Lent(Tokens::NIL));
            let call = Begin { process, node: None, f, key: key.cloned(), arg };
            let (row, index) = self.row(time, call)?;
            self.history.events[row as usize].inv_index = NONE;
            return self.close(time, row, index, end).map(drop);
        }
        let row = match self.open_ops.get(process.0) {
            ProcessState::Open(row) => row,
            ProcessState::Free => {
                return Err(IllFormed::NotOpen { process, f: f.unwrap_or("?").to_owned() });
            }
            ProcessState::Retired(row) => {
                return Err(IllFormed::Retired { process, crashed: self.id(row) });
            }
        };
        let at = row as usize;
        let invoked = self.history.fs.get(u32::from(self.history.rows[at].f));
        if let Some(f) = f
            && f != invoked
        {
            let (open, invoked) = (self.id(row), invoked.clone());
            return Err(IllFormed::OtherCall { process, f: f.to_owned(), open, invoked });
        }
        if let Some(key) = key
            && !self.history.values.is(self.history.rows[at].key, key)
        {
            let f = invoked.clone();
            let invoked = self.history.row(at).key().unwrap_or_default().into_owned();
            let (key, open) = (key.value(), self.id(row));
            return Err(IllFormed::OtherKey { process, f, key, open, invoked });
        }
        let index = self.next_index()?;
        let status = self.close(time, row, index, end)?;
        let state =
            if status == Status::Info { ProcessState::Retired(row) } else { ProcessState::Free };
        self.open_ops.set(process.0, state);
        Ok(())
    }

    /// Adds an operation of which the file has only the completion: it counts as invoked as early
    /// as its process allows. Its id is the index of its completion.
    #[doc(hidden)]
    pub fn end_alone(
        &mut self,
        time: Time,
        call: Begin<'_, Datum<'_, '_>>,
        end: End<'_, Datum<'_, '_>>,
    ) -> Result<(), IllFormed> {
        let (row, index) = self.row(Time::ZERO, call)?;
        self.any_alone = true;
        self.close(time, row, index, end).map(drop)
    }

    /// Only collects events from now on: they cannot have happened in their order in the file.
    /// [`HistoryBuilder::into_scattered`] returns them.
    #[doc(hidden)]
    pub fn scatter(&mut self) {
        self.order.untimed();
        let first = self.last_index.map_or(0, |last| last.saturating_add(1));
        self.scattered = Some(Scattered::from(first));
    }

    /// The collected events: a history whose operations have an invocation or a completion, and
    /// that only [`History::moments`] and [`History::body`] can interpret.
    #[doc(hidden)]
    pub fn into_scattered(mut self) -> (History, Scattered) {
        let mut scattered = self.scattered.unwrap_or_default();
        // In another order these completions may belong to other invocations.
        for (row, invoked) in self.learned.into_iter().rev() {
            let completed = std::mem::replace(&mut self.history.rows[row as usize].arg, invoked);
            scattered.learned.insert(row, completed);
        }
        (self.history, scattered)
    }

    /// Records what the open operation of `process` stores, if its invocation did not contain it.
    #[doc(hidden)]
    pub fn learn(&mut self, process: Process, value: &Datum<'_, '_>) {
        let ProcessState::Open(row) = self.open_ops.get(process.0) else { return };
        if self.scattered.is_none()
            && let Some(arg) = self.history.completed(row as usize, value)
            && let Some(id) = self.history.values.intern(Datum::Given(arg))
        {
            let invoked = std::mem::replace(&mut self.history.rows[row as usize].arg, id);
            self.learned.push((row, invoked));
            self.history.completed = true;
        }
    }

    /// Records the node that answers the open operation of `process`, unless its invocation names
    /// the same.
    #[doc(hidden)]
    pub fn answered_by(&mut self, process: Process, node: NodeId) {
        let ProcessState::Open(row) = self.open_ops.get(process.0) else { return };
        if self.scattered.is_none() && self.history.rows[row as usize].node != node.0 {
            self.history.answered_by.insert(self.history.events[row as usize].inv_index, node);
        }
    }

    /// Gives a collected completion without a result the key and value that the file has for it.
    #[doc(hidden)]
    pub fn describe_collected(&mut self, key: Option<Datum<'_, '_>>, value: Datum<'_, '_>) {
        let History { rows, values, .. } = &mut self.history;
        if let Some(row) = rows.get_mut(self.last_row).filter(|_| self.scattered.is_some()) {
            row.key = key.and_then(|key| values.intern(key)).unwrap_or(row.key);
            row.arg = values.intern(value).unwrap_or(row.arg);
        }
    }

    /// Whether events are only collected; see [`HistoryBuilder::scatter`].
    #[doc(hidden)]
    pub fn is_scattered(&self) -> bool {
        self.scattered.is_some()
    }

    /// Multiplies all timestamps so far.
    #[doc(hidden)]
    pub fn rescale(&mut self, factor: u64) {
        self.history.retime(|time| time.saturating_mul(factor));
        self.order.rescale(factor);
    }

    /// Creates a process that no event names. [`HistoryBuilder::finish`] determines its id.
    #[doc(hidden)]
    pub fn spare(&mut self) -> Process {
        self.spares += 1;
        Process(u32::MAX - (self.spares - 1))
    }

    /// The history so far; operations still open stay `info`.
    pub fn finish(mut self) -> History {
        let h = &mut self.history;
        let timed = self.order.finish(&mut h.rows);
        if self.spares > 0 {
            let first = self.greatest.map_or(0, |p| p + 1);
            for Row { process, .. } in &mut h.rows {
                if *process > u32::MAX - self.spares {
                    *process = first.saturating_add(u32::MAX - *process);
                }
            }
        }
        if self.any_alone {
            h.invoke_alone(timed);
        }
        h.shrink();
        self.history
    }

    /// Adds an open operation without a rank: its row and index.
    #[inline(always)]
    fn row(&mut self, time: Time, call: Begin<'_, Datum<'_, '_>>) -> Result<(u32, u32), IllFormed> {
        let index = self.next_index()?;
        let row = u32::try_from(self.history.len()).ok().filter(|row| *row < NONE / 2);
        let row = enough(row, "operations")?;
        let h = &mut self.history;
        // Few and looked up often: faster than hashing.
        let f = h.fs.iter().take(8).position(|known| known == call.f);
        let f = match f {
            Some(id) => u32::try_from(id).ok(),
            None => h.fs.intern_ref(call.f),
        };
        let f = f.and_then(|id| u16::try_from(id).ok());
        let f = enough(f, "operation names")?;
        let key = match call.key {
            Some(key) => enough(h.values.intern(key), "values")?,
            None => NONE,
        };
        let arg = enough(h.values.intern(call.arg), "values")?;
        h.values.expects_pairs &= h.values.pair(arg).is_some();
        let node = call.node.map_or(0, |n| n.0);
        let open = Row::open(call.process.0, node, f, key, arg);
        self.push_row(open, Events::open(index, time.0));
        Ok((row, index))
    }

    #[inline(always)]
    fn push_row(&mut self, row: Row, events: Events) {
        if row.process <= u32::MAX - self.spares {
            self.greatest = self.greatest.max(Some(row.process));
        }
        self.last_index = Some(events.inv_index);
        self.last_row = self.history.len();
        self.history.rows.push(row);
        self.history.events.push(events);
    }

    /// Gives the operation in `row` its rank, as the one that `process` has open.
    fn open(&mut self, time: Time, row: u32, process: u32) {
        self.history.rows[row as usize].inv_rank = self.order.place(time.0, row, false);
        self.open_ops.set(process, ProcessState::Open(row));
    }

    /// Ends the operation in `row`.
    #[inline(always)]
    fn close(
        &mut self,
        time: Time,
        row: u32,
        index: u32,
        end: End<'_, Datum<'_, '_>>,
    ) -> Result<Status, IllFormed> {
        let h = &mut self.history;
        let (status, ret) = match end {
            End::Ok(value) => (Status::Ok, h.values.intern(value)),
            End::Fail(reason) => (Status::Fail, h.reasons.intern_ref(reason)),
            End::Info(reason) => (Status::Info, h.reasons.intern_ref(reason)),
        };
        self.set_result(time, row, index, status, enough(ret, "values")?);
        Ok(status)
    }

    fn set_result(&mut self, time: Time, row: u32, index: u32, status: Status, ret: u32) {
        let at = row as usize;
        let (row, events) = (&mut self.history.rows[at], &mut self.history.events[at]);
        (row.ret, row.status) = (ret, status);
        (events.res_index, events.res_time) = (index, time.0);
        if status != Status::Info {
            row.res_rank = self.order.place(time.0, at as u32, true);
        }
        self.last_row = at;
        self.last_index = Some(index);
    }

    fn id(&self, row: u32) -> OpId {
        OpId(self.history.events[row as usize].inv_index)
    }

    #[inline]
    fn next_index(&self) -> Result<u32, IllFormed> {
        match self.last_index {
            None => Ok(0),
            Some(last) => enough(last.checked_add(1).filter(|next| *next != NONE), "events"),
        }
    }
}

/// The number of one more of these things, if there is one. `ok_or` would drop an unused error for each.
#[inline(always)]
fn enough<T>(number: Option<T>, things: &'static str) -> Result<T, IllFormed> {
    let Some(number) = number else { return Err(IllFormed::TooMany(things)) };
    Ok(number)
}
