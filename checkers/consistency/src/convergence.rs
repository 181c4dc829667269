//! Whether the replicas of an object converge, for each kind of object.
//!
//! The history is translated for the checker of convergence or of delivery. That ignores the order of a
//! log and reads of single elements, so these are compared here.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_checkers_common::known::is_blank;
use danso_checkers_common::late::MISSING;
use danso_eventual::{self as eventual, eventual};
use danso_invariants::delivery::{Guarantee, delivery};
use danso_isolation::explain;
use danso_vocab::{Checker, Finding, History, Limits, NodeId, Op, Status, Value, Verdict};
use rustc_hash::FxHashMap;

use super::execution::{ImplicitValues, read_value};
use super::object::ObjectKind;
use super::translate;

/// The parameters of the levels `eventual` and `last-write`.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ConvergenceParams {
    /// How long replicas may take to converge.
    pub(super) grace: Duration,
    /// The least number of replicas; 0 for those that operations name.
    pub(super) replicas: u16,
}

/// Whether replicas end with the same state, one that follows from the updates. With `last_wins`
/// that of a register is what was written last.
pub(super) fn check(
    object: ObjectKind,
    last_wins: bool,
    history: &History,
    implicit: ImplicitValues<'_>,
    params: ConvergenceParams,
    limits: &Limits,
) -> Finding {
    let other = match object {
        ObjectKind::Register => translate::as_register(history, implicit.deleted),
        ObjectKind::Log => translate::as_set(history),
        ObjectKind::Queue => translate::as_queue(history),
        _ => None,
    };
    let (given, history) = (history, other.map_or(Cow::Borrowed(history), Cow::Owned));
    let kind = match object {
        ObjectKind::Register if last_wins => eventual::Object::LastWriteRegister,
        ObjectKind::Register | ObjectKind::Other => eventual::Object::Register,
        ObjectKind::Log | ObjectKind::GrowingSet => eventual::Object::GSet,
        ObjectKind::Set => eventual::Object::OrSet,
        ObjectKind::GrowingCounter => eventual::Object::GCounter,
        ObjectKind::Counter => eventual::Object::PnCounter,
        ObjectKind::Queue => return delivery(Guarantee::AtLeastOnce).check(&history, limits),
    };
    let mut checker = eventual(kind, implicit.initial.clone()).grace(params.grace);
    if params.replicas > 0 {
        checker = checker.replicas(params.replicas);
    }
    let finding = checker.check(&history, limits);
    match (finding.verdict, finding.anomalies.first()) {
        (Verdict::Valid, _) if matches!(object, ObjectKind::Log | ObjectKind::GrowingSet) => {
            LastReads::new(given, object).find_divergence(object).unwrap_or(finding)
        }
        (Verdict::Invalid, Some(anomaly))
            if object == ObjectKind::Log && anomaly.name == "duplicate-element" =>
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
struct ReplicaReads<'h> {
    /// Those of everything, of which each may be the last one.
    whole: Vec<Op<'h>>,
    /// Later ones of single elements.
    parts: Vec<Op<'h>>,
}

/// A key and a node. A read of a log that is marked as final also has its row, so that it is alone.
type ReplicaId = (Option<u32>, Option<NodeId>, Option<usize>);

/// The last reads of logs or sets, which show the same elements, by key and replica.
struct LastReads<'h> {
    by_replica: BTreeMap<ReplicaId, ReplicaReads<'h>>,
}

impl<'h> LastReads<'h> {
    fn new(history: &'h History, object: ObjectKind) -> LastReads<'h> {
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
        let mut by_replica = BTreeMap::<_, ReplicaReads<'_>>::new();
        for op in history.ops().filter(|op| is_read(*op) && op.is_ok() && is_late(op)) {
            let marked = (object == ObjectKind::Log && op.is_final()).then(|| op.row());
            let ReplicaReads { whole, parts } =
                by_replica.entry((op.key_id(), op.node(), marked)).or_default();
            if op.f() == "read" && is_blank(&op.arg()) {
                whole.retain(|other| other.res_rank() >= op.inv_rank());
                parts.retain(|part| part.res_rank() >= op.inv_rank());
                whole.push(op);
            } else {
                parts.push(op);
            }
        }
        LastReads { by_replica }
    }

    /// The finding if the order of a log differs, or a read of one element differs from a read of all.
    fn find_divergence(&self, object: ObjectKind) -> Option<Finding> {
        let mut unsure = None;
        let mut last = None::<Op<'_>>;
        for ((key, ..), ReplicaReads { whole, parts }) in &self.by_replica {
            let Some(end) = whole.last().copied() else { continue };
            let differs = |a, b| object == ObjectKind::Log && common(a, b) != common(b, a);
            if let Some(other) = whole.iter().find(|other| differs(**other, end)) {
                unsure.get_or_insert((*other, end));
                continue;
            }
            if let Some(other) = last.filter(|other| other.key_id() == *key && differs(*other, end))
            {
                let difference = "end with the same entries in another order";
                return Some(divergence([other, end], difference));
            }
            last = Some(end);
            for part in parts.iter().filter(|part| !agrees(object, **part, end)) {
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
        Some(Finding::unknown(NAME, why).stat(MISSING, 1))
    }
}

/// The elements that a read of the whole object returned.
fn list(read: Op<'_>) -> Vec<Value> {
    let ret = read.ret().unwrap_or_default();
    read_value(&ret).list().unwrap_or_default().to_vec()
}

/// The entries of a read that another one has, too. Reads that are marked as final may differ by
/// entries of unknown outcome.
fn common(read: Op<'_>, other: Op<'_>) -> Vec<Value> {
    let other: BTreeSet<Value> = list(other).into_iter().collect();
    list(read).into_iter().filter(|entry| other.contains(entry)).collect()
}

/// Whether a read of one element agrees with a read of all.
fn agrees(object: ObjectKind, part: Op<'_>, whole: Op<'_>) -> bool {
    let (list, ret) = (list(whole), part.ret().unwrap_or_default());
    match (object, part.arg().int().map(usize::try_from)) {
        (ObjectKind::Log, Some(Ok(offset))) => {
            list.get(offset).unwrap_or(&Value::Nil) == read_value(&ret)
        }
        (ObjectKind::Log, _) => true,
        _ => ret.bool().is_none_or(|is_in| is_in == list.contains(&part.arg())),
    }
}

/// The finding about reads that differ although no update was left.
fn divergence(reads: [Op<'_>; 2], difference: &str) -> Finding {
    let name = |op: Op<'_>| op.node().map_or("the object".to_owned(), |node| node.to_string());
    let [one, other] = reads;
    let subject = match one.node() == other.node() {
        true => format!("reads of {}", name(one)),
        false => format!("{} and {}", name(one), name(other)),
    };
    let because = format!("{subject} {difference} ({}, {})", one.id(), other.id());
    let anomaly = explain::anomaly("divergence", one.key().as_deref(), &reads, because);
    Finding::invalid(NAME, vec![anomaly]).stat(MISSING, 1)
}
