//! [`Documents`]: eventual consistency without a model, for documents, trees and texts.
//!
//! A *read* is an operation with its key and argument, and its *replicas* are the nodes to which
//! operations of its name were sent. Its final result at a replica is that of the last one there that
//! began after all updates of the key were over. Two things must hold:
//!
//! - All final results of a read are equal, without the ignored fields and the order of unordered lists.
//! - The value of a declared edit occurs in a final result of its key if the edit was acknowledged, in
//!   none if it failed, and in none twice if it must occur once.
//!
//! Only the end is judged, so later reads could remove every anomaly. Time and memory are linear in the
//! size of the history, except for sorting.

mod difference;
mod explain;
mod occurrences;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::late::{MISSING, STATES};
use danso_checkers_common::limits::{CheckError, check_memory, poll_stop};
use danso_checkers_common::{objects, paths};
use danso_vocab::words::{counted, joined};
use danso_vocab::{
    Checker, Finding, History, Limits, NodeId, Op, Property, Status, Unchecked, Value,
};
use rustc_hash::{FxHashMap, FxHashSet};

use self::occurrences::{Prefixes, prefix};
use crate::key::{by_key, may_have_happened};
use crate::quiescence::Quiescence;

/// The name of its findings.
pub const NAME: &str = "replicas";
/// The most memory for each operation in bytes, without the final results.
const OP_BYTES: u64 = 100;

/// The checker of replicas that have no model.
#[derive(Clone, Debug, Default)]
pub struct Documents {
    /// The operations whose final results are compared.
    pub compared: BTreeSet<String>,
    /// All operations without an effect.
    pub reads: BTreeSet<String>,
    /// The paths of the fields that are not compared, such as `read.todos[].seen`.
    pub ignored: BTreeSet<String>,
    /// The paths of the lists whose order means nothing.
    pub unordered: BTreeSet<String>,
    /// The operations whose values must occur in the state.
    pub edits: BTreeMap<String, Edit>,
    /// The other updates that have unique values.
    pub undeclared: BTreeSet<String>,
}

/// What an operation declares about its unique values.
#[derive(Clone, Debug, Default)]
pub struct Edit {
    /// Where its argument has them. Each is a prefix and a number.
    pub paths: Vec<Vec<String>>,
    /// Whether they must not occur twice.
    pub is_once: bool,
}

/// The operations on one key, by invocation.
struct Object<'h> {
    key: Option<Value>,
    updates: Vec<Op<'h>>,
    /// The compared reads that succeeded.
    reads: Vec<Op<'h>>,
    quiet: Quiescence,
}

/// A read and the part of its result that counts.
struct FinalRead<'h> {
    op: Op<'h>,
    state: Value,
}

/// The nodes to which each compared operation was sent.
type Replicas<'h> = BTreeMap<&'h str, BTreeSet<Option<NodeId>>>;

/// What has been tested so far.
#[derive(Default)]
struct Totals {
    findings: FindingBuilder,
    keys: u64,
    /// The values of acknowledged edits that were looked for.
    edits: u64,
    has_changed: bool,
    /// The distinct results of each replica while its key was quiet.
    states: u64,
}

impl Checker for Documents {
    fn name(&self) -> &'static str {
        NAME
    }

    fn decides(&self) -> &'static str {
        "once updates stop, all replicas converge to the same state, which has every declared edit"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &["divergence", "lost-edit", "duplicate-edit", "failed-edit"]
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        self.judge(history, limits).unwrap_or_else(|why| Finding::unknown(NAME, why))
    }
}

impl Documents {
    fn judge(&self, history: &History, limits: &Limits) -> Result<Finding, CheckError> {
        check_memory(history, OP_BYTES, limits)?;
        let mut replicas = Replicas::new();
        for op in history.ops().filter(|op| self.compared.contains(op.f())) {
            replicas.entry(op.f()).or_default().insert(op.node());
        }
        let (closing, mut totals) = (Quiescence::closing(history), Totals::default());
        for (nth, rows) in by_key(history).chunk_by(|a, b| a.0 == b.0).enumerate() {
            poll_stop(nth, limits)?;
            let object = self.object(rows.iter().map(|(_, row)| row.op(history)), closing);
            let finals = self.final_reads(&object, &replicas, &mut totals);
            for results in &finals {
                if results.iter().any(|read| read.state != results[0].state) {
                    totals.findings.may_be_late(1);
                    let explained = || explain::divergence(self, &object, results);
                    totals.findings.anomaly("divergence", explained);
                }
            }
            self.find_edits(&object, &finals, &mut totals);
            totals.has_changed = totals.has_changed || self.shows_change(&object);
        }
        let most_replicas = replicas.values().map(BTreeSet::len).max().unwrap_or(0);
        Ok(self.finding(totals, most_replicas))
    }

    fn object<'h>(&self, ops: impl Iterator<Item = Op<'h>>, closing: Quiescence) -> Object<'h> {
        let mut ops = Vec::from_iter(ops);
        ops.sort_by_key(|op| op.id());
        let key = ops.first().and_then(|op| op.key()).map(Cow::into_owned);
        let (mut reads, updates): (Vec<_>, Vec<_>) =
            ops.into_iter().partition(|op| self.reads.contains(op.f()));
        reads.retain(|op| op.is_ok() && self.compared.contains(op.f()));
        Object { key, quiet: closing.after(&updates), updates, reads }
    }

    /// The result of a read without what is not compared.
    fn state(&self, read: Op<'_>) -> Value {
        let mut state = read.ret().unwrap_or_default().into_owned();
        paths::remove(&mut state, read.f(), &self.ignored, &mut BTreeSet::new());
        sort_lists(&mut state, read.f(), &self.unordered);
        state
    }

    /// For each read of a key, its final results by replica. Missing ones are reported.
    fn final_reads<'h>(
        &self,
        object: &Object<'h>,
        replicas: &Replicas<'_>,
        totals: &mut Totals,
    ) -> Vec<Vec<FinalRead<'h>>> {
        let mut last = BTreeMap::<_, BTreeMap<_, Op<'h>>>::new();
        let mut states = FxHashSet::default();
        for &op in object.reads.iter().filter(|op| object.quiet.before(**op)) {
            last.entry((op.f(), op.arg_id())).or_default().insert(op.node(), op);
            states.insert((op.f(), op.arg_id(), op.node(), op.ret_id()));
        }
        totals.states += states.len() as u64;
        let of_key = objects::of_key(object.key.as_ref());
        if last.is_empty() && object.updates.iter().any(|op| may_have_happened(*op)) {
            totals
                .findings
                .undecided(|| format!("no read{of_key} succeeded after its last update"));
        }
        for ((f, _), by_node) in &last {
            let unread = replicas[f].iter().filter(|node| !by_node.contains_key(node));
            let unread = Vec::from_iter(unread.flatten());
            if !unread.is_empty() {
                let nodes = joined(unread, "and");
                totals
                    .findings
                    .undecided(|| format!("{nodes} gave no final result of {f}{of_key}"));
            }
        }
        totals.keys += u64::from(!last.is_empty());
        let results = |by_node: BTreeMap<_, Op<'h>>| {
            by_node.into_values().map(|op| FinalRead { op, state: self.state(op) }).collect()
        };
        last.into_values().map(results).collect()
    }

    /// The values that an update declares.
    fn declared_values(&self, update: Op<'_>) -> Vec<String> {
        let Some(edit) = self.edits.get(update.f()) else { return Vec::new() };
        let arg = update.arg();
        let at = |path: &Vec<String>| {
            let part = path.iter().try_fold(&*arg, |value, name| match value.list() {
                Some(list) => list.get(name.parse::<usize>().ok()?),
                None => value.get(name),
            });
            // A client that chooses its own operations may send other values.
            part?.str().filter(|text| prefix(text).is_some()).map(str::to_owned)
        };
        edit.paths.iter().filter_map(at).collect()
    }

    /// Looks for the declared edits of a key in its final results.
    fn find_edits(&self, object: &Object<'_>, finals: &[Vec<FinalRead<'_>>], totals: &mut Totals) {
        let Some(first_read) = finals.first().and_then(|results| results.first()) else { return };
        // A value that is sent again stands for one edit, with the most certain of its outcomes.
        let certainty = |op: Op<'_>| (op.is_ok(), may_have_happened(op));
        let (mut edits, mut positions) = (Vec::new(), FxHashMap::default());
        for &update in &object.updates {
            for value in self.declared_values(update) {
                let position = *positions.entry(value.clone()).or_insert(edits.len());
                match edits.get_mut(position) {
                    None => edits.push((value, update)),
                    Some((_, known)) if certainty(update) > certainty(*known) => *known = update,
                    Some(_) => {}
                }
            }
        }
        let prefixes = Prefixes::of(edits.iter().map(|(value, _)| value.as_str()));
        let mut most = FxHashMap::<&str, (u32, Op<'_>)>::default();
        for read in finals.iter().flatten() {
            for (value, times) in prefixes.count(&read.state) {
                if most.get(value).is_none_or(|(known, _)| times > *known) {
                    most.insert(value, (times, read.op));
                }
            }
        }
        for (value, update) in &edits {
            let (times, read) = most.get(value.as_str()).copied().unwrap_or((0, first_read.op));
            totals.edits += u64::from(update.is_ok());
            totals.has_changed |= times > 0;
            let name = match (update.status(), times) {
                (Status::Ok, 0) => "lost-edit",
                (Status::Fail, 1..) => "failed-edit",
                (_, 2..) if self.edits[update.f()].is_once => "duplicate-edit",
                _ => continue,
            };
            totals.findings.may_be_late(1);
            let wrong = explain::WrongEdit { value, update: *update, read, times };
            totals.findings.anomaly(name, || wrong.anomaly(self, object));
        }
    }

    /// Whether some read of a key has had two different results.
    fn shows_change(&self, object: &Object<'_>) -> bool {
        let (mut first, mut seen) = (FxHashMap::default(), FxHashSet::default());
        let mut distinct =
            object.reads.iter().filter(|op| seen.insert((op.f(), op.arg_id(), op.ret_id())));
        distinct.any(|op| {
            let state = self.state(*op);
            *first.entry((op.f(), op.arg_id())).or_insert_with(|| state.clone()) != state
        })
    }

    fn finding(&self, mut totals: Totals, replicas: usize) -> Finding {
        let untested = if totals.keys == 0 {
            Some("no final read succeeded")
        } else if replicas < 2 && totals.edits == 0 {
            Some(
                "clients read only one node, and no declared edit was acknowledged, so nothing was \
                 compared: let them read each replica, or give an operation occurs = \"once\"",
            )
        } else if !totals.has_changed {
            Some(
                "no read shows a change, so the replicas had nothing to agree on: let the load read \
                 too, or give an operation occurs = \"once\"",
            )
        } else {
            None
        };
        if let Some(why) = untested
            && !totals.findings.is_undecided()
        {
            totals.findings.undecided(|| why.to_owned());
        }
        if totals.findings.stat(MISSING) > 0 {
            totals.findings.count(STATES, totals.states);
        }
        let Totals { findings, keys, edits, .. } = totals;
        let mut finding = findings.finish(NAME, |_| self.reason(replicas, keys, edits));
        finding.unchecked.extend(self.unchecked_edits(edits));
        finding.stat("keys", keys).stat("replicas", replicas as u64).stat("edits", edits)
    }

    /// Replicas that drop the same edit agree. Without unique values, the test does not ask for more.
    fn unchecked_edits(&self, acknowledged: u64) -> Option<Unchecked> {
        let reason = match self.undeclared.first() {
            _ if acknowledged > 0 => return None,
            _ if !self.edits.is_empty() => {
                "no edit with `occurs` was acknowledged, so none could be missed".to_owned()
            }
            Some(op) => format!(
                "replicas that lose the same edit still agree: add occurs = \"once\" to workload.ops.{op} \
                 if its value must stay in the state"
            ),
            None => return None,
        };
        Some(Property::LostEdits.unchecked(reason))
    }

    /// The reason of the verdict `valid`.
    fn reason(&self, replicas: usize, keys: u64, edits: u64) -> String {
        let mut reason = match (replicas, keys) {
            (1, _) => "the only node that clients read was compared with no other".to_owned(),
            (_, 1) => format!("all {replicas} replicas ended with the same state"),
            _ => format!("all {replicas} replicas ended with the same state of {keys} keys"),
        };
        if edits > 0 {
            reason += &format!("; none of {} is lost", counted(edits, "acknowledged edit"));
        }
        let orders = self.unordered.iter().map(|path| format!("the order of {path}"));
        let ignored = Vec::from_iter(self.ignored.iter().cloned().chain(orders));
        if !ignored.is_empty() {
            reason += &format!("; not compared: {}", joined(ignored, "and"));
        }
        reason
    }
}

/// Sorts the lists with these paths in the value at `path`, the inner ones first.
fn sort_lists(value: &mut Value, path: &str, lists: &BTreeSet<String>) {
    match value {
        _ if !lists.iter().any(|list| list.starts_with(path)) => {}
        Value::Map(map) => {
            for (name, field) in map {
                sort_lists(field, &format!("{path}.{name}"), lists);
            }
        }
        Value::List(list) => {
            let of_element = format!("{path}[]");
            for element in list.iter_mut() {
                sort_lists(element, &of_element, lists);
            }
            if lists.contains(path) {
                list.sort();
            }
        }
        _ => {}
    }
}

/// The names of these nodes, as in `n1 and n3`.
fn nodes<'h>(reads: impl IntoIterator<Item = Op<'h>>) -> String {
    let nodes: BTreeSet<_> = reads.into_iter().filter_map(|op| op.node()).collect();
    if nodes.is_empty() { "a replica".to_owned() } else { joined(nodes, "and") }
}
