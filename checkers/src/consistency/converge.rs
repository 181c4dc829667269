//! Whether the replicas of an object converge, for each kind of object.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_checkers_common::known::is_blank;
use danso_isolation::explain;
use danso_vocab::{Checker, Finding, History, Limits, NodeId, Op, Status, Value, Verdict};
use rustc_hash::FxHashMap;

use super::levels::Object;
use super::memory::{Begin, shown};
use super::words;
use danso_invariants::delivery::{Guarantee, delivery};
use danso_invariants::eventual::{self, eventual};

/// What replicas are given to converge.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Settle {
    pub(super) grace: Duration,
    /// The least number of replicas; 0 for those that operations name.
    pub(super) replicas: u16,
}

/// Whether replicas end with the same state, one that follows from the updates. With `last_wins`
/// that of a register is what was written last.
pub(super) fn converges(
    object: Object,
    last_wins: bool,
    history: &History,
    begin: Begin<'_>,
    settle: Settle,
    limits: &Limits,
) -> Finding {
    let other = match object {
        Object::Register => words::as_register(history, begin.deleted),
        Object::Log => words::as_set(history),
        Object::Queue => words::as_queue(history),
        _ => None,
    };
    let (given, history) = (history, other.map_or(Cow::Borrowed(history), Cow::Owned));
    let kind = match object {
        Object::Register if last_wins => eventual::Object::LastWriteRegister,
        Object::Register | Object::Other => eventual::Object::Register,
        Object::Log | Object::GrowingSet => eventual::Object::GSet,
        Object::Set => eventual::Object::OrSet,
        Object::GrowingCounter => eventual::Object::GCounter,
        Object::Counter => eventual::Object::PnCounter,
        Object::Queue => return delivery(Guarantee::AtLeastOnce).check(&history, limits),
    };
    let mut checker = eventual(kind, begin.initial.clone()).grace(settle.grace);
    if settle.replicas > 0 {
        checker = checker.replicas(settle.replicas);
    }
    let finding = checker.check(&history, limits);
    match (finding.verdict, finding.anomalies.first()) {
        (Verdict::Valid, _) if matches!(object, Object::Log | Object::GrowingSet) => {
            Ends::new(given, object).differ(object).unwrap_or(finding)
        }
        (Verdict::Invalid, Some(anomaly))
            if object == Object::Log && anomaly.name == "duplicate-element" =>
        {
            let why = "the log has equal entries, which cannot be distinguished";
            Finding::unknown(NAME, why)
        }
        _ => finding,
    }
}

const NAME: &str = "eventual";

/// The last reads of a replica.
#[derive(Default)]
struct End<'h> {
    /// Those of everything, of which each may be the last one.
    whole: Vec<Op<'h>>,
    /// Later ones of single elements.
    parts: Vec<Op<'h>>,
}

/// A key and a node. A read of a log that is marked as final also has its row, so that it is alone.
type Place = (Option<u32>, Option<NodeId>, Option<usize>);

/// The last reads of logs or sets, which show the same elements, by key and replica.
struct Ends<'h> {
    of: BTreeMap<Place, End<'h>>,
}

impl<'h> Ends<'h> {
    fn new(history: &'h History, object: Object) -> Ends<'h> {
        let is_read = |op: Op<'_>| matches!(op.f(), "read" | "contains" | "member");
        // By key: the last event of an update, and its rank if that is known.
        let mut quiet = FxHashMap::<_, (Option<u32>, Option<u32>)>::default();
        for op in history.ops().filter(|op| !is_read(*op) && op.status() != Status::Fail) {
            let (index, rank) = quiet.entry(op.key_id()).or_default();
            *index = op.res_index().max(*index);
            *rank = (*rank).max(op.is_ok().then(|| op.res_rank()));
        }
        let is_late = |op: &Op<'_>| {
            let (index, rank) = quiet.get(&op.key_id()).copied().unwrap_or_default();
            Some(op.id().0) > index && Some(op.inv_rank()) > rank
        };
        let mut of = BTreeMap::<_, End<'_>>::new();
        for op in history.ops().filter(|op| is_read(*op) && op.is_ok() && is_late(op)) {
            let marked = (object == Object::Log && op.is_final()).then(|| op.row());
            let End { whole, parts } = of.entry((op.key_id(), op.node(), marked)).or_default();
            if op.f() == "read" && is_blank(&op.arg()) {
                whole.retain(|other| other.res_rank() >= op.inv_rank());
                parts.retain(|part| part.res_rank() >= op.inv_rank());
                whole.push(op);
            } else {
                parts.push(op);
            }
        }
        Ends { of }
    }

    /// The finding if the order differs, or an element that was read alone.
    fn differ(&self, object: Object) -> Option<Finding> {
        let mut unsure = None;
        let mut last = None::<Op<'_>>;
        for ((key, ..), End { whole, parts }) in &self.of {
            let Some(end) = whole.last().copied() else { continue };
            let differs = |a, b| object == Object::Log && common(a, b) != common(b, a);
            if let Some(other) = whole.iter().find(|other| differs(**other, end)) {
                unsure.get_or_insert((*other, end));
                continue;
            }
            if let Some(other) = last.filter(|other| other.key_id() == *key && differs(*other, end))
            {
                let words = "end with the same entries in another order";
                return Some(divergence([other, end], words));
            }
            last = Some(end);
            for part in parts.iter().filter(|part| !is_part(object, **part, end)) {
                if whole.iter().all(|read| read.res_rank() < part.inv_rank()) {
                    return Some(divergence(
                        [end, *part],
                        "show different states one after the other",
                    ));
                }
                unsure.get_or_insert((*part, end));
            }
        }
        let (one, other) = unsure?;
        let why = format!(
            "the last reads of a replica overlap and differ ({}, {})",
            one.id(),
            other.id()
        );
        Some(Finding::unknown(NAME, why))
    }
}

/// The elements that a read of all returned.
fn list(read: Op<'_>) -> Vec<Value> {
    let ret = read.ret().unwrap_or_default();
    shown(&ret).list().unwrap_or_default().to_vec()
}

/// The entries of a read that another one has, too. Reads that are marked as final may differ by
/// entries of unknown outcome.
fn common(read: Op<'_>, other: Op<'_>) -> Vec<Value> {
    let other: BTreeSet<Value> = list(other).into_iter().collect();
    list(read).into_iter().filter(|entry| other.contains(entry)).collect()
}

/// Whether a read of one element agrees with a read of all.
fn is_part(object: Object, part: Op<'_>, whole: Op<'_>) -> bool {
    let (list, ret) = (list(whole), part.ret().unwrap_or_default());
    match (object, part.arg().int().map(usize::try_from)) {
        (Object::Log, Some(Ok(place))) => list.get(place).unwrap_or(&Value::Nil) == shown(&ret),
        (Object::Log, _) => true,
        _ => ret.bool().is_none_or(|is_in| is_in == list.contains(&part.arg())),
    }
}

/// The finding about reads that differ although no update was left.
fn divergence(reads: [Op<'_>; 2], words: &str) -> Finding {
    let name = |op: Op<'_>| op.node().map_or("the object".to_owned(), |node| node.to_string());
    let [one, other] = reads;
    let who = match one.node() == other.node() {
        true => format!("reads of {}", name(one)),
        false => format!("{} and {}", name(one), name(other)),
    };
    let because = format!("{who} {words} ({}, {})", one.id(), other.id());
    let anomaly = explain::anomaly("divergence", one.key().as_deref(), &reads, because);
    Finding::invalid(NAME, vec![anomaly])
}
