//! [`Object`]: the writes and the final reads of one key, and histories of them for the search.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use danso_record::notes::Recorded;
use danso_record::notes::late::Round;
use danso_vocab::{Call, Event, History, Name, Op, OpId, Outcome, Process, Status, Time, Value};

use crate::guesses::add_parts;
use crate::protocol::UNCOMPARED;

/// The orders of the writes that a history allows.
#[derive(Clone, Copy)]
pub(super) enum Orders {
    RealTime,
    Any,
    /// Any order of any of them that includes this one. Only a refutation says anything.
    Including(Option<OpId>),
}

#[derive(Default)]
pub(super) struct Object<'h> {
    /// Those that may have taken effect.
    pub(super) writes: Vec<Op<'h>>,
    /// The distinct reads of the last round that began after all acknowledged writes.
    pub(super) reads: Vec<Op<'h>>,
    /// The acknowledged writes whose results say that they may have been refused.
    pub(super) refused: BTreeSet<OpId>,
    /// Two of the reads that no single state explains.
    pub(super) divergence: Option<[Op<'h>; 2]>,
}

/// The objects of a run, and the successful closing reads of all rounds.
pub(super) fn objects<'h>(history: &'h History, reads: &[Name]) -> (Vec<Object<'h>>, Vec<Op<'h>>) {
    let is_read = |op: &Op<'_>| reads.iter().any(|f| f == op.f());
    let closing = history.closing_phase().map(|(_, time)| time);
    let is_closing = |op: &Op<'_>| closing.is_some_and(|from| op.inv_time() >= from);
    let answers: Vec<_> =
        history.ops().filter(|op| op.is_ok() && is_read(op) && is_closing(op)).collect();
    let ends = history.notes().filter(|(_, _, it)| it.f == Round::NOTE).map(|it| it.1);
    let last_round = ends.filter(|end| Some(*end) < answers.last().map(|op| op.inv_time())).last();

    let mut all = BTreeMap::<_, (Object<'_>, u32)>::new();
    for op in history.ops().filter(|op| !is_read(op) && op.status() != Status::Fail) {
        let (object, written) = all.entry(op.key_id()).or_default();
        object.writes.push(op);
        *written = if op.is_ok() { op.res_rank().max(*written) } else { *written };
    }
    let mut finals = BTreeSet::new();
    for &op in &answers {
        let answer = (op.key_id(), op.f_id(), op.arg_id(), op.ret());
        let (object, written) = all.entry(op.key_id()).or_default();
        if Some(op.inv_time()) >= last_round && op.inv_rank() >= *written && finals.insert(answer) {
            object.reads.push(op);
        }
    }
    (all.into_values().map(|(object, _)| object).collect(), answers)
}

/// A history that is linearizable if one of these orders of the writes leaves a state that explains all
/// final reads. Only the results of the `chosen` writes remain: the model takes them as input.
pub(super) fn history(
    objects: &[Object<'_>],
    orders: Orders,
    chosen: &BTreeSet<String>,
) -> History {
    let (mut events, mut processes) = (Vec::new(), (1..).map(Process));
    let invoke = |process, op: &Op<'_>| {
        let (key, arg) = (op.key().map(Cow::into_owned), op.arg().into_owned());
        Event::Invoke { process, node: None, call: Call { f: op.f().to_owned().into(), key, arg } }
    };
    let result = |op: &Op<'_>| Outcome::Ok(op.ret().unwrap_or_default().into_owned());
    for object @ Object { writes, reads, .. } in objects {
        let mut ranked = Vec::new();
        for (op, process) in writes.iter().zip(&mut processes) {
            let outcome = match orders {
                Orders::Including(id) if id != Some(op.id()) => Outcome::Info("optional".into()),
                _ if !object.is_certain(op) => Outcome::Info("unknown".into()),
                _ if chosen.contains(op.f()) => result(op),
                _ => Outcome::Ok(UNCOMPARED.into()),
            };
            let began = if matches!(orders, Orders::RealTime) { op.inv_rank() } else { 0 };
            ranked.push(((began, false), invoke(process, op)));
            ranked.push(((op.res_rank(), true), Event::Complete { process, outcome }));
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        events.extend(ranked.into_iter().map(|(_, event)| event));
        // A write of unknown outcome may take effect between two reads. With one more pass than there
        // are such writes, some pass sees a single state.
        let must_agree = reads.len() > 1 && !matches!(orders, Orders::Including(_));
        let passes = 1 + writes.iter().filter(|op| must_agree && !object.is_certain(op)).count();
        for op in std::iter::repeat_n(reads, passes).flatten() {
            let process = Process(0);
            events.extend([invoke(process, op), Event::Complete { process, outcome: result(op) }]);
        }
    }
    History::from_events((1..).map(Time).zip(events))
        .expect("each process makes one call at a time")
}

impl<'h> Object<'h> {
    /// Whether a write has certainly taken effect.
    fn is_certain(&self, write: &Op<'_>) -> bool {
        write.is_ok() && !self.refused.contains(&write.id())
    }

    /// The acknowledged writes, the most likely to be lost first: it has a value that no other write
    /// has, and that few reads show.
    pub(super) fn suspects(&self) -> Vec<Op<'h>> {
        let parts = |value: &Value| {
            let mut parts = BTreeSet::new();
            add_parts(value, &mut parts);
            parts
        };
        let values = self
            .writes
            .iter()
            .map(|op| op.arg())
            .chain(self.reads.iter().filter_map(|op| op.ret()));
        let mut counts = BTreeMap::<Value, usize>::new();
        for part in values.flat_map(|value| parts(&value)) {
            *counts.entry(part).or_default() += 1;
        }
        let mut suspects: Vec<_> =
            self.writes.iter().copied().filter(|op| self.is_certain(op)).collect();
        suspects.sort_by_cached_key(|op| {
            let atoms =
                parts(&op.arg()).into_iter().filter(|it| it.list().is_none() && it.map().is_none());
            atoms.map(|atom| counts[&atom]).min().unwrap_or(usize::MAX)
        });
        suspects
    }
}
