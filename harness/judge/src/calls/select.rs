//! Which fault and which operations explain an anomaly.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use danso_record::Anomaly;
use danso_record::anomaly::CHECK_VIOLATED;
use danso_vocab::{Op, OpId, Time, Value};

use super::clients::Mistakes;
use super::index::{CallFault, Index};
use super::named::named_operations;

/// The maximum numbers of operations, and of rivals among them.
const MAX_OPS: usize = 4;
const MAX_RIVALS: usize = 2;

/// What a diagram shows.
pub(super) struct Selection<'i> {
    /// The most important first.
    pub(super) ops: Vec<OpId>,
    /// The most likely cause.
    pub(super) fault: Option<&'i CallFault<'i>>,
    /// The positions of the calls.
    pub(super) calls: BTreeSet<usize>,
}

/// Another operation of the same key that has an effect, and made calls during a hold.
struct Rival {
    op: OpId,
    /// Whether a call with an effect was among them. Otherwise it may have waited for a lock.
    has_changed: bool,
}

pub(super) fn select<'i>(
    index: &'i Index<'i>,
    mistakes: &Mistakes,
    anomaly: &Anomaly,
) -> Selection<'i> {
    let seeds: Vec<Op<'_>> = anomaly.ops.iter().filter_map(|id| index.history.op(*id)).collect();
    let key = anomaly.key.clone().or_else(|| Some(seeds.first()?.key()?.into_owned()));
    let of_key = key.map(|key| ops_of_key(index, &key)).unwrap_or_default();
    let suspect = suspect(index, mistakes, &seeds, &of_key);
    let mut ops = Vec::new();
    if suspect.is_none_or(|(_, op)| !mistakes.contains_key(&op)) {
        ops.extend(last_mistake(mistakes, &seeds, &of_key));
    }
    if let Some((fault, op)) = suspect {
        let key = index.history.op(op).and_then(Op::key);
        let others = key.map(|key| ops_of_key(index, &key)).unwrap_or_default();
        let mut rivals = rivals(index, fault, op, &others);
        rivals.sort_by_key(|rival| (!anomaly.ops.contains(&rival.op), !rival.has_changed));
        ops.push(op);
        let rivals = rivals.iter().map(|rival| rival.op).filter(|op| Some(op) != ops.first());
        ops.extend(Vec::from_iter(rivals.take(MAX_RIVALS)));
    } else if seeds.is_empty() && ops.is_empty() {
        ops = last_overlap(index, &of_key);
    }
    let seeds = one_case(index, anomaly, ops.first().copied(), seeds);
    let has_key = |op: &Op<'_>| of_key.iter().any(|other| other.id() == op.id());
    let is_explained = suspect.is_some_and(|(_, op)| anomaly.ops.contains(&op));
    let shown = seeds.iter().enumerate().filter(|(at, op)| !is_explained || *at < 2 || has_key(op));
    for (_, seed) in shown {
        if ops.len() == MAX_OPS {
            break;
        }
        if !ops.contains(&seed.id()) {
            ops.push(seed.id());
        }
    }
    let calls: BTreeSet<_> = ops.iter().flat_map(|op| index.positions(*op)).copied().collect();
    Selection { ops, fault: suspect.map(|(fault, _)| fault), calls }
}

/// Of the operations of a violated check, those in the same line of its output as `suspect`, or else
/// as the first one. Other lines are usually other cases of the same bug.
fn one_case<'i>(
    index: &Index<'_>,
    anomaly: &Anomaly,
    suspect: Option<OpId>,
    mut seeds: Vec<Op<'i>>,
) -> Vec<Op<'i>> {
    let main = suspect.filter(|op| anomaly.ops.contains(op)).or(anomaly.ops.first().copied());
    let mut lines =
        anomaly.output().into_iter().map(|line| named_operations(index.history, &[line]).0);
    if let Some(main) = main.filter(|_| anomaly.name == CHECK_VIOLATED)
        && let Some(case) = lines.find(|ops| ops.contains(&main))
    {
        seeds.retain(|op| case.contains(&op.id()));
    }
    seeds
}

fn ops_of_key<'i>(index: &Index<'i>, key: &Value) -> Vec<Op<'i>> {
    index.ops().filter(|op| op.key().as_deref() == Some(key)).collect()
}

fn end(op: &Op<'_>) -> Time {
    op.res_time().unwrap_or(Time(u64::MAX))
}

/// Of the operations whose client has made a mistake, one of the anomaly, or else the last before it.
fn last_mistake(mistakes: &Mistakes, seeds: &[Op<'_>], of_key: &[Op<'_>]) -> Option<OpId> {
    let ended = seeds.iter().map(end).max().unwrap_or(Time(u64::MAX));
    let earlier = of_key.iter().rev().filter(|op| op.inv_time() <= ended);
    seeds.iter().chain(earlier).map(|op| op.id()).find(|op| mistakes.contains_key(op))
}

/// The most likely fault, and the operation of its call.
fn suspect<'i>(
    index: &'i Index<'i>,
    mistakes: &Mistakes,
    seeds: &[Op<'_>],
    of_key: &[Op<'_>],
) -> Option<(&'i CallFault<'i>, OpId)> {
    let ended = seeds.iter().map(end).max().unwrap_or(Time(u64::MAX));
    let ranked = index.faults.iter().filter_map(|fault| {
        let call = &index.calls[fault.call];
        let seed = seeds.iter().position(|seed| call.ops.contains(&seed.id()));
        let has_key = |id: &OpId| fault.time <= ended && of_key.iter().any(|op| op.id() == *id);
        let op =
            seed.map(|at| seeds[at].id()).or_else(|| call.ops.iter().copied().find(has_key))?;
        let rivals = rivals(index, fault, op, of_key);
        let race = rivals.iter().map(|it| (it.has_changed, seeds.iter().any(|s| s.id() == it.op)));
        // A guess among several operations says little more than the key does.
        let seed = seed.filter(|_| !call.is_guess || call.ops.len() == 1);
        let seed = seed.map(|at| (!call.is_guess, Reverse(at)));
        Some(((seed, mistakes.contains_key(&op), race.max(), fault.time), (fault, op)))
    });
    ranked.max_by_key(|(rank, _)| *rank).map(|(_, suspect)| suspect)
}

fn rivals(index: &Index<'_>, fault: &CallFault<'_>, own: OpId, others: &[Op<'_>]) -> Vec<Rival> {
    let Some((from, to)) = fault.hold(index.calls[fault.call].logged) else { return Vec::new() };
    let held = index.calls[fault.call].logged.number;
    let rival = |op: OpId| {
        let calls = || index.calls_of(op).map(|call| call.logged).filter(|it| it.number != held);
        let during = calls().filter(|call| (from..=to).contains(&call.sent));
        let has_changed = during.map(|call| call.has_effect).max()?;
        calls().any(|call| call.has_effect).then_some(Rival { op, has_changed })
    };
    others.iter().map(|op| op.id()).filter(|op| *op != own).filter_map(rival).collect()
}

/// The last two overlapping operations with effects; without any overlap, the last two.
fn last_overlap(index: &Index<'_>, ops: &[Op<'_>]) -> Vec<OpId> {
    let has_effect = |op: &&Op<'_>| index.calls_of(op.id()).any(|call| call.logged.has_effect);
    let writers: Vec<&Op<'_>> = ops.iter().filter(has_effect).collect();
    let (mut longest, mut pair) = (None::<&Op<'_>>, None);
    for &op in &writers {
        if let Some(earlier) = longest.filter(|earlier| op.inv_time() <= end(earlier)) {
            pair = Some(vec![earlier.id(), op.id()]);
        }
        longest = longest.into_iter().chain([op]).max_by_key(|op| op.res_time());
    }
    pair.unwrap_or_else(|| writers.iter().rev().take(2).map(|op| op.id()).collect())
}
