//! [`restrict`]: builds a history of some operations of another one.

use std::borrow::Cow;

use danso_vocab::event::note;
use danso_vocab::{
    Anomaly, Call, Event, History, HistoryBuilder, Op, OpId, Outcome, Status, Time, Value,
};

/// Some operations of a history.
#[derive(Clone, Debug)]
pub struct Restricted {
    /// Only these operations, with their own times, processes, nodes and, where possible, ids.
    pub history: History,
    /// Its events, with their indices in the whole history; 0 if they have no index of their own.
    pub events: Vec<(u32, Time, Event)>,
    /// Their ids in the whole history, by row.
    ids: Vec<OpId>,
}

impl Restricted {
    /// An anomaly of the part with the ids that its operations have in the whole history.
    pub fn original(&self, anomaly: &Anomaly) -> Anomaly {
        let name = |id: &OpId| self.history.op(*id).map_or(*id, |op| self.ids[op.row()]);
        Anomaly { ops: anomaly.ops.iter().map(name).collect(), ..anomaly.clone() }
    }

    /// Whether its operations have other ids than in the whole history.
    pub(super) fn is_renumbered(&self) -> bool {
        self.history.ops().any(|op| op.id() != self.ids[op.row()])
    }
}

/// The operations in `rows` as a history with the same real-time order. An operation keeps its
/// completion, unless that comes after the event of rank `upto`: then it stays open. `None` if that
/// is impossible: if the history exceeds 32-bit indices, or if these operations have a single
/// timestamp and were concurrent, because in a history with one timestamp only the order counts.
pub fn restrict(history: &History, rows: &[u32], upto: u32) -> Option<Restricted> {
    restrict_results(history, rows, upto, &|_, result| result.clone())
}

/// What an acknowledged operation keeps of its result.
type KeptResult<'f> = &'f dyn Fn(Op<'_>, &Value) -> Value;

/// Like [`restrict`], with only parts of the results.
pub(super) fn restrict_results(
    history: &History,
    rows: &[u32],
    upto: u32,
    kept: KeptResult<'_>,
) -> Option<Restricted> {
    let timed = history.end() != Time::ZERO;
    let part = build(history, rows, upto, timed, kept)?;
    // Without timestamps the order of lines counts; with equal ones it does not.
    if same_order(history, rows, upto, &part.history) {
        return Some(part);
    }
    let part = build(history, rows, upto, !timed, kept)?;
    same_order(history, rows, upto, &part.history).then_some(part)
}

fn build(
    history: &History,
    rows: &[u32],
    upto: u32,
    timed: bool,
    kept: KeptResult<'_>,
) -> Option<Restricted> {
    let mut rows = rows.to_vec();
    rows.sort_unstable();
    let mut events = Vec::with_capacity(2 * rows.len());
    // An operation whose invocation is not in the file has the id of its completion.
    let has_invocation = |op: Op<'_>| op.res_index() != Some(op.id().0);
    let numbered = rows.iter().all(|row| has_invocation(history.row(*row as usize)));
    for row in &rows {
        let op = history.row(*row as usize);
        let call = Call {
            f: Cow::Owned(op.f().to_owned()),
            key: op.key().map(Cow::into_owned),
            arg: op.arg().into_owned(),
        };
        let invoke = Event::Invoke { process: op.process(), node: op.node(), call };
        let begun = (if numbered { op.id().0 } else { op.inv_rank() }, 0);
        events.push((begun, op.inv_time(), invoke));
        let ended = op.res_rank() <= upto || op.res_rank() == History::NEVER;
        let (Some(index), Some(time), true) = (op.res_index(), op.res_time(), ended) else {
            continue;
        };
        let reason = || Cow::Owned(op.reason().unwrap_or_default().to_owned());
        let outcome = match op.status() {
            Status::Ok => Outcome::Ok(kept(op, &*op.ret()?)),
            Status::Fail => Outcome::Fail(reason()),
            Status::Info => Outcome::Info(reason()),
        };
        let place = match op.res_rank() {
            _ if numbered => (index, 0),
            History::NEVER => (op.inv_rank(), 1),
            rank => (rank, 0),
        };
        events.push((place, time, Event::Complete { process: op.process(), outcome }));
    }
    // Checkers read the state before the load, and when the final reads begin.
    let closing = history.closing_phase();
    let last = events.iter().map(|((index, _), ..)| *index).max().filter(|_| numbered);
    for (index, time, it) in history.notes().take_while(|(index, ..)| Some(*index) < last) {
        if it.f == note::OPENING || Some((index, time)) == closing {
            events.push(((index, 0), time, Event::Note(it.clone())));
        }
    }
    events.sort_by_key(|(at, _, _)| *at);
    let mut builder = HistoryBuilder::new();
    if !timed {
        builder.untimed();
    }
    let number = |((index, _), time, event)| (if numbered { index } else { 0 }, time, event);
    let events: Vec<(u32, Time, Event)> = events.into_iter().map(number).collect();
    for (index, time, event) in &events {
        if numbered {
            builder.index(*index).ok()?;
        }
        builder.push(*time, event.clone()).ok()?;
    }
    let ids = rows.iter().map(|row| history.row(*row as usize).id()).collect();
    let marks = |op: Op<'_>| history.row(rows[op.row()] as usize).marks();
    Some(Restricted { history: builder.finish().with_marks(marks), events, ids })
}

/// Whether both histories have the same real-time order.
fn same_order(whole: &History, rows: &[u32], upto: u32, part: &History) -> bool {
    let mut rows = rows.to_vec();
    rows.sort_unstable();
    let order = |ops: &mut dyn Iterator<Item = Op<'_>>, upto: u32| {
        let mut ranks = Vec::with_capacity(2 * rows.len());
        for (op, at) in ops.zip(0_u32..) {
            ranks.push((op.inv_rank(), at << 1));
            ranks.extend(
                (op.res_rank() != History::NEVER && op.res_rank() <= upto)
                    .then_some((op.res_rank(), at << 1 | 1)),
            );
        }
        ranks.sort_unstable();
        ranks.into_iter().map(|(_, event)| event).collect::<Vec<_>>()
    };
    order(&mut rows.iter().map(|row| whole.row(*row as usize)), upto)
        == order(&mut part.ops(), History::NEVER)
}
