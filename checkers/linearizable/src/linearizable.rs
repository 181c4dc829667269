//! Linearizability of single objects, for any [`Model`].
//!
//! **What is decided.** For each object, whether there is a total order of its operations that the
//! model accepts and that never puts an operation before one that completed before its invocation.
//! The order contains all `ok` operations and no `fail` ones; `info` operations, and those still
//! open at the end, may or may not take effect, at any time after their invocation. Operations that
//! only touch (equal stamps) are concurrent.
//!
//! **Objects.** If every operation has a key, each key is a separate object and is decided
//! separately: that loses nothing (linearizability is local). If no operation has a key, the whole
//! history is one object. If only some have one, the answer is `unknown`, because it is unclear
//! which objects the others touch. The same goes for an operation that the model does not know.
//!
//! **Stages.** Procedures that need no search run first ([`polynomial`]): they decide objects whose
//! values are unique or whose changes have a known order, in linear or nearly linear time, and
//! reject histories they cannot decide. Then an object is split into its independent parts
//! (`object/parts.rs`), and two passes look for an operation that no order can explain: one that read a
//! value no operation had written (`unwritten.rs`), or a register's value that was already
//! overwritten (`impossible.rs`). The search decides what is left.
//!
//! **The search.** The algorithm of Wing and Gong (1993) as improved by Lowe (2017): depth first over
//! configurations in normal form with exact memory of dead ones, after and with reductions that
//! provably keep the verdict (`search/reduce.rs`). With *n* operations, at most *c* of them open at
//! once and *s* states reachable per set of linearized operations, it visits at most *n*·2^*c*·*s*
//! configurations, each in O(*c*²): linear in *n* for bounded concurrency, exponential in *c* at
//! worst (the problem is NP-complete). Operations of unknown outcome multiply this by the ways to
//! use them. On registers most of that is avoided: those whose effect no operation can have
//! observed are dropped, those whose effect some operation must have observed get a deadline, and
//! the search begins without counting them. Where no value is written twice it is close to linear.
//! Where it runs out of memory, or takes long and a thread is free, a breadth-first engine takes
//! over or joins (`search/portfolio.rs`). On other objects than registers, a beam search looks for a
//! likely order as soon as the first guesses fail (`search/guided.rs`); if the model gives no hints, it
//! takes turns with a pass that notices which steps change nothing (`search/sweep.rs`).
//!
//! **Trust.** A linearization is replayed against the model and real time before the history is
//! called valid. A refutation is repeated, within bounds, by a search without any reasoning about
//! values; and the plain search refutes the few operations of the counterexample once more. If
//! these disagree, the answer is `unknown`, with that reason.

mod advice;
mod beam;
mod certify;
mod impossible;
#[doc(hidden)]
mod live;
mod object;
mod object_checker;
mod overwritten;
pub mod polynomial;
mod search;
mod share;
mod standalone;
mod unwritten;
mod violation;
mod witness;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::marker::PhantomData;

use danso_checkers_common::brief::brief;
use danso_checkers_common::index::Row;
use danso_checkers_common::objects::objects;
use danso_vocab::certificate::Certifier;
use danso_vocab::words::joined;
use danso_vocab::{
    Anomaly, Checker, Finding, History, Limits, LiveChecker, Model, Name, Op, OpId, UnknownCause,
};

pub use crate::verify::RemovalRules;
use object::erased::{BoxedModel, ErasedModel};
use object_checker::{ObjectChecker, ObjectResult, ObjectVerdict};
#[doc(hidden)]
pub use overwritten::{CellAccess, Cells};
use polynomial::Polynomial;
use search::reduce::Reductions;
use share::{Attempt, in_rounds};
use violation::Violation;
#[doc(hidden)]
pub use violation::difference::{ANY_VALUE, difference};

/// The name of this checker in findings.
const NAME: &str = "linearizable";

/// The number of anomalies shown; the finding gives the number of the others.
const MAX_SHOWN_ANOMALIES: usize = 10;

/// The number of further undecided keys that are named.
const MAX_NAMED_KEYS: usize = 20;

/// The anomalies of registers; other kinds of objects also have [`OTHER_ANOMALIES`].
pub const ANOMALIES: &[&str] = &[
    "stale-read",
    "lost-write",
    "lost-update",
    "non-monotonic-read",
    "resurrected-value",
    "aborted-read",
    "future-read",
    "thin-air",
    "non-linearizable",
];

/// The anomalies that only other kinds of objects can have.
pub const OTHER_ANOMALIES: &[&str] = &[
    "divergent-offset",
    "double-add",
    "double-grant",
    "double-remove",
    "duplicate-delivery",
    "duplicate-id",
    "fencing-token-not-monotonic",
    "from-the-future",
    "lost-element",
    "non-empty",
    "over-granted",
    "refused-while-free",
    "refused-while-held-by-itself",
    "release-without-hold",
    "reordered",
    "skipped",
    "thin-air-read",
    "wrong-refusal",
];

/// Decides whether every object of a history is linearizable with respect to `model`.
pub fn linearizable<M: Model + 'static>(model: M) -> Box<dyn Linearizability> {
    Box::new(Linearizable::new(model))
}

/// A linearizability checker for any model.
pub trait Linearizability: Checker {
    /// Sets the algorithm for all further checks.
    fn decide_by(&mut self, algorithm: Algorithm);

    /// Which operations must stay together in the object that the operations `about` touch; only in
    /// its beginning, if it can be `cut` after them.
    fn removal_rules(&self, history: &History, about: &[OpId], cut: bool) -> RemovalRules;

    /// The rows of few operations that show an anomaly as a history of their own, which ends with
    /// the completion of the anomaly's first operation. `None` if [`RemovalRules`] suffice.
    fn standalone(
        &self,
        history: &History,
        anomaly: &Anomaly,
        limits: &Limits,
    ) -> Option<Vec<u32>> {
        let _ = (history, anomaly, limits);
        None
    }

    /// As [`Checker::check`], with what a [`Finding`] has no field for.
    #[doc(hidden)]
    fn check_in_detail(&self, history: &History, limits: &Limits) -> Details {
        Details { finding: self.check(history, limits), cause: None, orders: Vec::new() }
    }
}

/// The result of [`Linearizability::check_in_detail`].
#[doc(hidden)]
#[non_exhaustive]
pub struct Details {
    pub finding: Finding,
    /// Why the object that the reason describes is undecided.
    pub cause: Option<UnknownCause>,
    /// The rows of the order that was found for each valid object.
    pub orders: Vec<Vec<u32>>,
}

impl<M: Model> Linearizability for Linearizable<M> {
    fn check_in_detail(&self, history: &History, limits: &Limits) -> Details {
        let mut orders = Vec::new();
        let mut keep = |order: &[Row]| orders.push(order.iter().map(|row| row.raw()).collect());
        let (finding, cause) = self.decider.check(history, limits, &mut keep);
        Details { finding, cause, orders }
    }

    fn decide_by(&mut self, algorithm: Algorithm) {
        self.decider.algorithm = algorithm;
    }

    fn removal_rules(&self, history: &History, about: &[OpId], cut: bool) -> RemovalRules {
        self.decider.removal_rules(history, about, cut)
    }

    fn standalone(
        &self,
        history: &History,
        anomaly: &Anomaly,
        limits: &Limits,
    ) -> Option<Vec<u32>> {
        self.decider.standalone(history, anomaly, limits)
    }
}

impl Decider {
    fn removal_rules(&self, history: &History, about: &[OpId], cut: bool) -> RemovalRules {
        let about: Vec<_> = about.iter().filter_map(|id| history.op(*id)).collect();
        let key = about.first().and_then(|op| op.key_id());
        let of_object = |op: &Op<'_>| op.key_id() == key && !self.model.ignores(op.f());
        let rows: Vec<Row> = about.iter().copied().map(Row::from).collect();
        let rules = |upto| {
            let ops = history.ops().filter(of_object);
            RemovalRules::new(&*self.model, ops, &rows, upto).with_sources()
        };
        let whole = rules(History::NEVER);
        let end = about.iter().filter(|op| op.is_ok()).map(|op| op.res_rank()).max();
        match end.filter(|_| cut && whole.keep_all_changes()) {
            Some(end) => rules(end),
            None => whole,
        }
    }
}

/// The algorithm that decides.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Algorithm {
    /// A polynomial procedure if one applies, else search.
    #[default]
    Auto,
    /// Search only.
    Search,
    /// A polynomial procedure; unknown if none applies.
    Polynomial,
    /// Both where possible. If they disagree, the answer is unknown, with that reason.
    Both,
}

/// The checker [`linearizable`] returns.
pub struct Linearizable<M> {
    decider: Decider,
    model: PhantomData<fn() -> M>,
}

/// The part of the checker that does not depend on the type of the model.
struct Decider {
    model: Box<ErasedModel>,
    procedures: Vec<Box<dyn Polynomial>>,
    cells: Option<Box<dyn Cells>>,
    algorithm: Algorithm,
    reductions: Reductions,
    /// Whether `impossible.rs` and `unwritten.rs` run before the search. Tests of the search turn them
    /// off, since they would refute most small histories.
    linear_passes: bool,
}

impl<M: Model + 'static> Linearizable<M> {
    /// Creates a checker for `model`.
    pub fn new(model: M) -> Self {
        let decider = Decider {
            model: Box::new(BoxedModel(model)),
            procedures: Vec::new(),
            cells: None,
            algorithm: Algorithm::Auto,
            reductions: Reductions::ALL,
            linear_passes: true,
        };
        Linearizable { decider, model: PhantomData }
    }

    /// Creates a checker that finds stale reads of cells even where the search is too slow.
    #[doc(hidden)]
    pub fn of_cells(model: M) -> Self
    where
        M: Cells + Clone,
    {
        let mut checker = Linearizable::new(model.clone());
        checker.decider.cells = Some(Box::new(model));
        checker
    }

    /// Adds a procedure that runs before the search, after the procedures added earlier.
    #[must_use]
    pub fn procedure(mut self, procedure: impl Polynomial + 'static) -> Self {
        self.decider.procedures.push(Box::new(procedure));
        self
    }

    /// Sets the algorithm.
    #[must_use]
    pub fn algorithm(mut self, algorithm: Algorithm) -> Self {
        self.decider.algorithm = algorithm;
        self
    }

    /// A checker in which the search with these reductions decides alone.
    #[cfg(test)]
    fn search_only(model: M, reductions: Reductions) -> Self {
        let mut checker = Linearizable::new(model);
        checker.decider.reductions = reductions;
        checker.decider.linear_passes = false;
        checker
    }
}

impl Decider {
    /// A checker for each of this number of objects; with `witness` it also returns linearizations.
    fn object_checker<'a>(
        &'a self,
        limits: &'a Limits,
        objects: usize,
        witness: bool,
    ) -> ObjectChecker<'a> {
        ObjectChecker {
            model: &*self.model,
            procedures: &self.procedures,
            cells: self.cells.as_deref(),
            algorithm: self.algorithm,
            witness,
            reductions: self.reductions,
            linear_passes: self.linear_passes,
            limits,
            threads: limits.threads.clamp(1, objects.max(1)) as u64,
            spare: limits.threads >= 2 * objects,
            share: None,
        }
    }

    fn check_objects(
        &self,
        history: &History,
        objects: &[Vec<Row>],
        limits: &Limits,
    ) -> Vec<ObjectResult> {
        let checker = self.object_checker(limits, objects.len(), false);
        limits.progress.objects(objects.len() as u64);
        let sizes: Vec<usize> = objects.iter().map(Vec::len).collect();
        in_rounds(&sizes, checker.threads as usize, &limits.stop, &|at, share| {
            let result = ObjectChecker { share, ..checker }.object(history, &objects[at]);
            if !result.is_interrupted() {
                limits.progress.decided();
            }
            result
        })
    }
}

impl<M: Model> Checker for Linearizable<M> {
    fn name(&self) -> &'static str {
        NAME
    }

    fn decides(&self) -> &'static str {
        "every operation appears to take effect at one instant between its invocation and its completion"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        let mut own = self.decider.procedures.iter().map(|procedure| procedure.anomalies());
        own.find(|names| !names.is_empty()).unwrap_or(ANOMALIES)
    }

    fn certifier(&self) -> Option<&dyn Certifier> {
        Some(&self.decider)
    }

    fn rejects(&self, _: &History, op: Op<'_>) -> Option<UnknownCause> {
        self.decider.model.ignores(op.f()).then_some(UnknownCause::Ignored)
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        self.decider.check(history, limits, &mut |_| {}).0
    }

    /// A linearization begins with a linearization of the history so far, in which each open
    /// operation either took effect or did not.
    fn violations_are_final(&self) -> Result<(), &'static str> {
        Ok(())
    }

    fn live<'a>(&'a self, limits: &Limits) -> Option<Box<dyn LiveChecker + 'a>> {
        Some(Box::new(live::PrefixChecker::new(self as &dyn Checker, limits)))
    }
}

impl Decider {
    /// Passes each linearization to `ordered`.
    fn check(
        &self,
        history: &History,
        limits: &Limits,
        ordered: &mut dyn FnMut(&[Row]),
    ) -> (Finding, Option<UnknownCause>) {
        let name = NAME;
        let objects = match split(history, &*self.model) {
            Ok(objects) => objects,
            Err(reason) => return (Finding::unknown(name, reason), None),
        };
        if objects.is_empty() {
            let reason = "there is no operation, so there is nothing to decide";
            let reason = format!("{reason}{}", left_out(history, &*self.model));
            return (Finding::unknown(name, reason), None);
        }
        let result = self.check_objects(history, &objects, limits);
        for object in &result {
            if let ObjectVerdict::Linearizable(Some(order)) = &object.verdict {
                ordered(order);
            }
        }
        let (mut finding, cause) = self.finding(history, &objects, result);
        finding.stats.insert("keys".into(), objects.len() as u64);
        finding.reason += &left_out(history, &*self.model);
        (finding, cause)
    }

    fn finding(
        &self,
        history: &History,
        objects: &[Vec<Row>],
        result: Vec<ObjectResult>,
    ) -> (Finding, Option<UnknownCause>) {
        let (name, keys) = (NAME, result.len());
        let mut stats = [("ops", 0), ("states", 0), ("concurrency", 0), ("bytes", 0)];
        let mut violated: Vec<Violation> = Vec::new();
        let mut undecided = Vec::new();
        let mut by = BTreeMap::<&'static str, u64>::new();
        for (object, rows) in result.into_iter().zip(objects) {
            // A cause that more time would not remove comes first, then the key that took longest.
            let rank = object.is_interrupted().then(|| std::cmp::Reverse(object.work()));
            *by.entry(object.by).or_default() += 1;
            stats[0].1 += object.ops;
            stats[1].1 += object.visited;
            stats[2].1 = object.concurrency.max(stats[2].1);
            stats[3].1 = object.bytes.max(stats[3].1);
            match object.verdict {
                ObjectVerdict::Linearizable(_) => {}
                ObjectVerdict::Violated(violation) => violated.push(violation),
                ObjectVerdict::Undecided(why, cause) => undecided.push((rank, rows[0], why, cause)),
            }
        }
        // The violation detected first comes first; ranks are unique, so the order is fixed.
        violated.sort_by_key(|violation| violation.at);
        let violated = violation::stalest_first(violated, history);
        let (invalid, unknown) = (violated.len(), undecided.len());
        let described = undecided.iter().min_by_key(|(rank, ..)| rank).filter(|_| invalid == 0);
        let cause = described.and_then(|(.., cause)| *cause);
        let mut finding = if invalid > 0 {
            let shown = violated
                .into_iter()
                .take(MAX_SHOWN_ANOMALIES)
                .flat_map(|violation| {
                    [violation.anomaly].into_iter().chain(violation.earlier).map(|anomaly| *anomaly)
                })
                .collect();
            Finding::invalid(name, shown)
        } else if let Some((_, first, reason, _)) = described {
            let others = undecided.iter().filter(|(_, row, ..)| row != first);
            let keys = others.filter_map(|(_, row, ..)| row.op(history).key()).map(brief);
            Finding::unknown(name, format!("{reason}{}", also_undecided(keys.collect())))
        } else {
            let ok = history.ops().filter(|op| op.is_ok()).count();
            let on = if keys > 1 { format!(" on {keys} keys") } else { String::new() };
            Finding::valid(name, format!("{ok} successful operations{on} are linearizable"))
        };
        if invalid > 1 {
            finding.reason += &format!(" ({invalid} keys are violated");
            finding.reason +=
                if invalid > MAX_SHOWN_ANOMALIES { ", the first 10 are shown)" } else { ")" };
        }
        for (name, value) in stats {
            finding.stats.insert(name.into(), value);
        }
        for (procedure, keys) in by {
            finding.stats.insert(Name::Owned(format!("by-{procedure}")), keys);
        }
        finding.stats.insert("keys-violated".into(), invalid as u64);
        finding.stats.insert("keys-undecided".into(), unknown as u64);
        (finding, cause)
    }
}

/// The names of further undecided keys, as the end of a sentence.
fn also_undecided(mut keys: Vec<String>) -> String {
    if keys.len() > MAX_NAMED_KEYS {
        let more = keys.split_off(MAX_NAMED_KEYS).len();
        keys.push(format!("{more} more"));
    }
    match &keys[..] {
        [] => String::new(),
        [key] => format!("; key {key} is also undecided"),
        _ => format!("; keys {} are also undecided", joined(keys, "and")),
    }
}

/// The rows of each object of a history. Failed operations are kept: a read of a value they would
/// have written has its own anomaly name.
fn split(history: &History, model: &ErasedModel) -> Result<Vec<Vec<Row>>, String> {
    let objects = objects(history, &|f| !model.ignores(f))?.into_iter();
    Ok(objects.map(|object| object.rows.into_iter().map(Row::from_raw).collect()).collect())
}

/// The numbers of operations that the model does not cover, as the end of a sentence.
fn left_out(history: &History, model: &ErasedModel) -> String {
    if !history.fs().any(|f| model.ignores(f)) {
        return String::new();
    }
    let ignored = history.counts().into_iter().filter(|(f, _)| model.ignores(f));
    let what: Vec<String> = ignored.map(|(f, n)| format!("{} {f}", n.total())).collect();
    format!("; left out, because the model has no such operations: {}", what.join(", "))
}
