//! The anomalies of replicas without a model.

use std::collections::BTreeSet;

use danso_checkers_common::brief::brief;
use danso_checkers_common::finding::anomaly;
use danso_checkers_common::{marks, objects, paths};
use danso_vocab::words::joined;
use danso_vocab::{Anomaly, Evidence, Op, Status, Value};

use super::difference::{self, Difference};
use super::occurrences::{Prefixes, texts};
use super::{Documents, FinalRead, Object, nodes};
use crate::key::may_have_happened;
use crate::report::describe_update;

/// The most edits of a path that are shown.
const MAX_EDITS: usize = 3;

/// The anomaly of the final results of one read, which differ.
pub(super) fn divergence(
    checker: &Documents,
    object: &Object<'_>,
    results: &[FinalRead<'_>],
) -> Anomaly {
    let states = Vec::from_iter(results.iter().map(|read| &read.state));
    let difference = difference::first(results[0].op.f(), &states, &checker.unordered);
    let mut groups: Vec<(&Option<Value>, Vec<Op<'_>>)> = Vec::new();
    for (part, read) in difference.parts.iter().zip(results) {
        match groups.iter_mut().find(|(known, _)| *known == part) {
            Some((_, reads)) => reads.push(read.op),
            None => groups.push((part, vec![read.op])),
        }
    }
    groups.sort_by_key(|(_, reads)| reads.len());
    // Without a largest group, no replica is more right than another.
    let majority =
        groups.len().checked_sub(2).filter(|at| groups[*at].1.len() < groups[at + 1].1.len());
    let (path, mut evidence, mut values) = (&difference.path, Vec::new(), Vec::new());
    for (at, (part, reads)) in groups.iter().enumerate() {
        let value = part.as_ref().map_or("absent".to_owned(), brief);
        let mark =
            if majority.is_some_and(|last| at > last) { marks::related } else { marks::wrong };
        evidence.push(mark(reads[0], format!("{path} is {value}")));
        values.push(format!("{value} at {}", nodes(reads.iter().copied())));
    }
    let mut edits = edits_of(object, &difference);
    let label = if edits.is_empty() { "a last update" } else { "edits this path" };
    if edits.is_empty() {
        edits.extend(object.updates.iter().rev().filter(|op| may_have_happened(**op)).take(2));
    }
    evidence.extend(edits.iter().map(|edit| marks::related(*edit, label)));
    evidence.push(Evidence::Advice(advice(checker, results)));
    let of_key = objects::of_key(object.key.as_ref());
    let because = format!("the final reads{of_key} differ: {path} is {}", joined(values, "but"));
    let ops = groups.iter().map(|(_, reads)| reads[0]).chain(edits);
    Anomaly { evidence, ..anomaly(object.key.clone(), ops, because) }
}

/// What to try if the test compares too much.
fn advice(checker: &Documents, results: &[FinalRead<'_>]) -> String {
    let (f, mut removed) = (results[0].op.f(), BTreeSet::new());
    for read in results {
        let mut result = read.op.ret().unwrap_or_default().into_owned();
        paths::remove(&mut result, f, &checker.ignored, &mut removed);
    }
    let is_own = |path: &&String| path.split(['.', '[']).next() == Some(f);
    match checker.ignored.difference(&removed).find(is_own) {
        Some(path) => format!("workload.ignore has {path}, but these results have no such field"),
        None => "if that may differ, list it in workload.ignore or workload.unordered".to_owned(),
    }
}

/// The last updates with a value that is at the place of a difference, or else in its owner.
fn edits_of<'h>(object: &Object<'h>, difference: &Difference) -> Vec<Op<'h>> {
    let args = Vec::from_iter(object.updates.iter().map(|op| op.arg()));
    let mut all = Vec::new();
    for arg in &args {
        texts(arg, &mut |text| all.push(text));
    }
    let prefixes = Prefixes::of(all.into_iter());
    let named_in = |place: &Value| {
        let values = prefixes.count(place);
        let is_named = |arg: &Value| {
            let mut is_named =
                place.list().is_some_and(|parts| !arg.is_nil() && parts.contains(arg));
            texts(arg, &mut |text| is_named |= values.contains_key(text));
            is_named
        };
        let named = object.updates.iter().zip(&args).rev().filter(|(_, arg)| is_named(arg));
        Vec::from_iter(named.map(|(op, _)| *op).take(MAX_EDITS))
    };
    let edits = named_in(&Value::List(difference.parts.iter().flatten().cloned().collect()));
    if edits.is_empty() { named_in(&difference.owner) } else { edits }
}

/// A declared value that a final read has too often, or that none has.
pub(super) struct WrongEdit<'a> {
    pub(super) value: &'a str,
    pub(super) update: Op<'a>,
    pub(super) read: Op<'a>,
    pub(super) times: u32,
}

impl WrongEdit<'_> {
    pub(super) fn anomaly(&self, checker: &Documents, object: &Object<'_>) -> Anomaly {
        let WrongEdit { value, update, read, times } = *self;
        let (edit, of_key) = (describe_update(update), objects::of_key(object.key.as_ref()));
        let (shown, node, prefixes) =
            (brief(value), nodes([read]), Prefixes::of([value].into_iter()));
        let path_in = |op: Op<'_>| prefixes.path_of(value, &checker.state(op), op.f().to_owned());
        let (because, evidence) = if times == 0 {
            let later = object.reads.iter().filter(|op| op.res_rank() > update.inv_rank());
            let alike = later.filter(|op| (op.f(), op.arg_id()) == (read.f(), read.arg_id()));
            let paths = Vec::from_iter(alike.map(|op| (*op, path_in(*op))));
            let path = paths.iter().find_map(|(_, path)| path.as_deref()).unwrap_or(read.f());
            let [has, lacks] = ["has", "lacks"].map(|verb| format!("{path} {verb} {shown}"));
            let mut reads = paths.iter().map(|(op, path)| (*op, path.is_some()));
            (
                format!("{edit} was acknowledged, but no final read{of_key} has {shown}"),
                marks::missing_effect(update, read, &mut reads, [&has, &lacks]),
            )
        } else {
            let (rule, has) = match update.status() {
                Status::Fail => ("failed", format!("has {shown}")),
                _ => ("must occur once", format!("has {shown} {times} times")),
            };
            let label = format!("{} {has}", path_in(read).unwrap_or_default());
            (
                format!("{edit} {rule}, but the final read{of_key} at {node} {has}"),
                vec![marks::wrong(read, label), marks::related(update, rule)],
            )
        };
        Anomaly { evidence, ..anomaly(object.key.clone(), [read, update], because) }
    }
}
