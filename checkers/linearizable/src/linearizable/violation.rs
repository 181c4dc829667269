//! Turns a refuted object into an anomaly that a person can check by hand.
//!
//! 1. Take the operation at which the search got stuck, or which a procedure blames. Look for a
//!    known anomaly that it completes (`kinds.rs` says where those of each object are):
//!    these need few operations and make the clearest sentences.
//! 2. If there is none, cut the history at the first response that makes it impossible, and look at
//!    the operation that responds there in the same way.
//! 3. Otherwise remove operations as long as that provably keeps the verdict ([`minimize`]). Some
//!    patterns match only what is left then. If the model gives no hints about what can be removed,
//!    or too much is left, `counterexample.rs` continues instead.
//! 4. Refute the rest once more with the plain search, and show the orders it tried (`orders.rs`).
//!
//! The operations of an anomaly are not linearizable on their own: with their results and times,
//! and without all others. Only those of `counterexample.rs` may begin in a later state, which the
//! anomaly then names.

mod case;
mod containers;
pub(super) mod counterexample;
mod counters;
mod cycle;
pub(super) mod difference;
mod elements;
mod expected;
mod kinds;
mod locks;
mod numbers;
mod orders;
mod pattern;
pub(super) mod prober;
mod register;
mod sets;
mod unwritten;
mod words;

use std::time::Duration;

use counterexample::Failure;
use danso_checkers_common::brief::brief;
use danso_checkers_common::index::Row;
use danso_checkers_common::marks;
use danso_checkers_common::minimize::minimize;
use danso_vocab::evidence::{Mark, MarkKind};
use danso_vocab::words::joined;
use danso_vocab::{Anomaly, Evidence, History, Op, OpId, RegisterAccess, Ret, Status, Value};
use expected::Expected;

use super::object::erased::ErasedModel;
use super::object::{Access, Item, Object};
use super::overwritten::Overwritten;
use super::unwritten::{Unwritten, Wording};
use crate::verify::RemovalRules;
pub(super) use kinds::is_opaque;
use orders::Orders;
use pattern::Pattern;
use prober::{Prober, until};

/// The name of a violation that matches no pattern.
pub(super) const NON_LINEARIZABLE: &str = "non-linearizable";

/// The size beyond which a core is not refuted again and its orders are not shown: the plain search
/// might never end.
const MAX_CONFIRMED_OPS: usize = 16;

/// The maximum number of operations listed. More can only remain for models that give no
/// information about values.
const MAX_LISTED_OPS: usize = 100;

/// The object with the anomaly, as it was recorded.
#[derive(Clone, Copy)]
pub(super) struct RecordedObject<'w, 'h> {
    pub(super) model: &'w ErasedModel,
    pub(super) history: &'h History,
    /// The rows of all its operations, failed ones included.
    pub(super) rows: &'w [Row],
    /// Whether a procedure chose the operations to explain. They conflict, but perhaps only given
    /// the others.
    pub(super) chosen: bool,
}

impl<'h> RecordedObject<'_, 'h> {
    fn ops(&self) -> impl Iterator<Item = Op<'h>> {
        self.rows.iter().map(|row| row.op(self.history))
    }

    /// Whether each of its parts is an element that is in the object or not.
    fn is_set(&self) -> bool {
        self.model.name() == "lin-set"
    }

    /// An operation that passes `fits` and would write this value.
    fn writer(&self, value: &Value, fits: impl Fn(Op<'h>) -> bool) -> Option<Op<'h>> {
        let writes = |op: &Op<'h>| {
            let (arg, ret) = (op.arg(), op.ret());
            let ret = ret.as_deref().map_or(Ret::Unknown, Ret::Saw);
            match self.model.access(op.f(), &arg, ret) {
                Some(RegisterAccess::Writes(new)) => new == value,
                Some(RegisterAccess::Swaps { old, new }) => new == value && old != new,
                Some(_) => false,
                None => {
                    let flow = self.model.data_flow(op.f(), &arg, ret);
                    flow.is_some_and(|flow| flow.writes.iter().any(|v| **v == *value))
                }
            }
        };
        self.ops().filter(|op| fits(*op)).find(writes)
    }

    /// A failed operation that would have written this value, and began before `by` ended.
    fn aborted(&self, value: &Value, by: Op<'_>) -> Option<Op<'h>> {
        self.writer(value, |op| op.status() == Status::Fail && op.inv_rank() < by.res_rank())
    }
}

/// The explanation of a refuted object.
pub(super) struct Violation {
    pub(super) anomaly: Box<Anomaly>,
    /// The rank of the response that made it impossible.
    pub(super) at: u32,
    /// Another case, if that was the first on its object.
    pub(super) earlier: Option<Box<Anomaly>>,
}

impl Violation {
    fn new(anomaly: Anomaly, at: u32) -> Violation {
        Violation { anomaly: Box::new(marks::with_label(anomaly)), at, earlier: None }
    }

    pub(super) fn is_stale_read(&self) -> bool {
        self.anomaly.name == "stale-read"
    }

    /// This one with the time of the first violation on its object. If both reads have the same argument and result,
    /// they are one case, which begins at the marks of the first. Otherwise that is a case of its own.
    pub(super) fn since(mut self, first: Violation, history: &History) -> Violation {
        let [read, first_read] = [&self, &first].map(|it| it.anomaly.ops.first().copied());
        let result = |read: Option<OpId>| history.op(read?).map(|op| (op.arg(), op.ret()));
        if result(read) != result(first_read) {
            self.earlier = Some(first.anomaly);
        } else if read != first_read {
            let evidence = &mut self.anomaly.evidence;
            evidence.retain(|line| !matches!(line, Evidence::Mark(_)));
            let first = &first.anomaly;
            evidence.extend(first.marks().cloned().map(Evidence::Mark));
            evidence.extend(first.ops.get(1).map(|missed| Mark::related(*missed, "").into()));
            // The label of the later read could name a write that is no longer marked.
            let wrong = first.marks().find(|mark| mark.kind == MarkKind::Wrong);
            let label = wrong.map_or("", |mark| &mark.label);
            evidence.extend(read.map(|read| Mark::wrong(read, label).into()));
        }
        Violation { at: first.at, ..self }
    }

    /// For a stale read: how long the operation that it missed had finished when it began.
    fn age(&self, history: &History) -> Option<Duration> {
        let op = |nth: usize| history.op(*self.anomaly.ops.get(nth)?);
        let (begun, ended) = (op(0)?.inv_time(), op(1)?.res_time()?);
        (ended <= begun).then(|| begun - ended)
    }
}

/// Sorts the stale reads among these violations, the most stale first. The others keep their places.
pub(super) fn stalest_first(violations: Vec<Violation>, history: &History) -> Vec<Violation> {
    let places: Vec<bool> = violations.iter().map(Violation::is_stale_read).collect();
    let (mut stale, others): (Vec<_>, Vec<_>) =
        violations.into_iter().partition(Violation::is_stale_read);
    stale.sort_by_key(|violation| std::cmp::Reverse(violation.age(history)));
    let (mut stale, mut others) = (stale.into_iter(), others.into_iter());
    let next = |is_stale| if is_stale { stale.next() } else { others.next() };
    places.into_iter().filter_map(next).collect()
}

/// Explains why an object, or operations chosen from it, are not linearizable. `None` if the
/// refutation cannot be confirmed.
pub(super) fn explain(prober: &mut Prober<'_>, guess: Option<Item>) -> Option<Violation> {
    let Prober { whole, object, .. } = *prober;
    if prober.contradicted() {
        return None;
    }
    // A pattern needs no search, and where the search got stuck is a good guess.
    let guess = guess.filter(|item| object.op(item).is_ok());
    if let Some(violation) = guess.and_then(|stuck| known(prober, &stuck)) {
        return Some(violation);
    }
    let is_opaque = !whole.chosen && is_opaque(whole.model, object);
    if is_opaque && let Some(violation) = counterexample::first_violation(prober) {
        return Some(violation);
    }
    let prefix = prober.shortest_bad_prefix(guess.map_or(0, |stuck| stuck.res));
    let stuck = *prefix.iter().filter(|item| item.is_required()).max_by_key(|item| item.res)?;
    if let Some(violation) = known(prober, &stuck) {
        return Some(violation);
    }
    let at = object.op(&stuck).res_rank();
    if is_opaque {
        match counterexample::anomaly(prober, &prefix, stuck, NON_LINEARIZABLE) {
            Err(Failure::NoPath) => {}
            found => return found.ok().map(|anomaly| Violation::new(anomaly, at)),
        }
    }
    let mut core = minimal(prober, prefix.clone(), stuck.row, &[]);
    if whole.is_set() && object.register {
        core = elements::completed(prober, &prefix, core, stuck.row);
    }
    if core.len() <= MAX_CONFIRMED_OPS && prober.plainly_refuted(&core) == Some(false) {
        return None;
    }
    // Whether the state before it is known: all operations that may change it had completed, and
    // are in the core.
    let settled = !object.partial
        && !whole.chosen
        && object.items.iter().filter(|item| item.inv < stuck.res).all(|item| {
            let here = core.binary_search_by_key(&item.row, |other| other.row).is_ok();
            item.row == stuck.row || item.res < stuck.inv && here || object.class(item).observer
        });
    let orders = Orders::new(object, &mut prober.machine, &core, None);
    let mut pattern = match kinds::find_in(&whole, object, &core, &stuck) {
        Some(pattern) => Pattern { evidence: Vec::new(), ..pattern },
        None => match object.access(&stuck) {
            Some(Access::Misses(_)) => Pattern::new("wrong-refusal", vec![stuck.row], None),
            _ => Pattern::new(NON_LINEARIZABLE, vec![stuck.row], None),
        },
    };
    let is_general = pattern.because.is_none() && !object.register;
    if is_general && !is_opaque && !whole.chosen && core.len() > counterexample::MAX_OPS {
        match counterexample::anomaly(prober, &prefix, stuck, pattern.name) {
            Err(Failure::NoPath) => {}
            found => return found.ok().map(|anomaly| Violation::new(anomaly, at)),
        }
    }
    let blamed = core.iter().find(|item| item.row == pattern.rows[0]).copied().unwrap_or(stuck);
    let states = orders.states_before(blamed.row).filter(|_| settled);
    let mut expected = is_general.then(|| expectation(prober, &orders, &blamed)).flatten();
    // The sentences of models with patterns stay short.
    if kinds::has_patterns(whole.model) {
        if pattern.hint.is_none() {
            pattern.evidence.extend(expected.map(Evidence::Text));
        }
        expected = None;
    }
    let expected = expected.map_or_else(String::new, |expected| format!("; {expected}"));
    let because = || unexplained(object, &core, &blamed, states) + &expected;
    let anomaly = anomaly(object, &orders, &core, pattern, because);
    Some(Violation::new(anomaly, at))
}

/// What the model expects of an operation at the end of the longest order that it ends.
fn expectation(prober: &Prober<'_>, orders: &Orders, item: &Item) -> Option<String> {
    let state = orders.last_state_before(item.row)?;
    let expected = Expected::new(prober.object, item, state, &prober.machine).text()?;
    let state = brief(prober.machine.describe(state));
    Some(format!("in the state {state} the model expects {expected}"))
}

/// Explains a known anomaly that `stuck` completes. `None` if there is none, or it cannot be
/// confirmed.
pub(super) fn explain_known(prober: &mut Prober<'_>, stuck: Item) -> Option<Violation> {
    if !prober.object.op(&stuck).is_ok() || prober.contradicted() {
        return None;
    }
    known(prober, &stuck)
}

/// As [`explain_known`], in an object for which that has succeeded: the search that could contradict
/// it is not repeated.
pub(super) fn explain_another(prober: &mut Prober<'_>, stuck: Item) -> Option<Violation> {
    if !prober.object.op(&stuck).is_ok() {
        return None;
    }
    known(prober, &stuck)
}

/// Explains an operation that read a value no operation had written. `None` if that cannot be
/// confirmed.
pub(super) fn explain_unwritten(prober: &mut Prober<'_>, found: &Unwritten) -> Option<Violation> {
    let Prober { whole, object, .. } = *prober;
    // The object may lack the operation that wrote it, if a procedure chose its operations.
    let first = found.later.map_or(History::NEVER, |later| object.op(&later).inv_rank());
    let earlier = |op: Op<'_>| {
        let other = Row::from(op) != found.item.row;
        other && op.status() != Status::Fail && op.inv_rank() < first
    };

    if whole.writer(&found.value, earlier).is_some() || prober.contradicted() {
        return None;
    }
    let wording = Wording::for_model(whole.model.name());
    let pattern = unwritten::unwritten(&whole, object, found, &wording);
    shown(prober, &found.item, pattern)
}

/// Explains a read of a value that was gone, under the name that the search would give it.
pub(super) fn explain_overwritten(object: &Object<'_>, found: &Overwritten) -> Violation {
    let Overwritten { read, value, by, source } = found;
    let origin = source.map_or("the initial value".to_owned(), |source| {
        format!("what {} left", words::whose(object, &source))
    });
    let because = || {
        format!(
            "{} read {}, which is {origin}, although {} changed that and had finished {} it began",
            words::who(object, read),
            brief(value),
            words::whose(object, by),
            words::before(object, by, read)
        )
    };
    let rows = [read, by].into_iter().chain(source).map(|item| item.row).collect();
    let pattern = Pattern::new(NON_LINEARIZABLE, rows, None);
    let anomaly = anomaly(object, &Orders::default(), &[], pattern, because);
    Violation::new(anomaly, object.op(read).res_rank())
}

/// A known anomaly that `stuck` completes, unless the operations that show it are linearizable.
fn known(prober: &mut Prober<'_>, stuck: &Item) -> Option<Violation> {
    let pattern = kinds::find(&prober.whole, prober.object, stuck)?;
    shown(prober, stuck, pattern)
}

fn shown(prober: &mut Prober<'_>, stuck: &Item, mut pattern: Pattern) -> Option<Violation> {
    let Prober { whole, object, .. } = *prober;
    let mut core = items_of(object, &pattern.rows);
    if core.len() <= MAX_CONFIRMED_OPS && prober.plainly_refuted(&core) == Some(false) {
        return None;
    }
    // On other registers, the origin of the values is part of the explanation.
    if whole.is_set() && object.register && core.len() > 2 {
        core = match elements::shown(prober, stuck, pattern.rows[1]) {
            Some(core) => core,
            None => {
                let before = until(&object.items, stuck.res);
                let core = minimal(prober, before.clone(), stuck.row, &pattern.rows);
                elements::completed(prober, &before, core, stuck.row)
            }
        };
        if core.len() > 1 && prober.refuted(&elements::without(&core, stuck.row)) {
            // Another operation was impossible before this one.
            return None;
        }
        let stays = |row: &Row| core.iter().any(|item| item.row == *row);
        if !stays(&pattern.rows[1]) {
            pattern = kinds::find_in(&whole, object, &core, stuck)?;
        }
        pattern.rows.retain(stays);
    }
    // A compare-and-set among them may itself lack the value it needs: that would explain nothing.
    // Nor would an operation on a log that lacks the earlier entries, which are not listed.
    let is_log = whole.model.name() == "append-log";
    let only = (object.register && !whole.is_set() || is_log).then(|| pattern.rows[0]);
    // A read of all elements also shows those that other operations added.
    let is_part =
        whole.is_set() && !object.register && core.len() > 1 || pattern.name == "divergent-offset";
    let orders = match is_part || pattern.begins_later {
        true => Orders::default(),
        false => Orders::new(object, &mut prober.machine, &core, only),
    };
    let because = || unexplained(object, &core, stuck, None);
    let anomaly = anomaly(object, &orders, &core, pattern, because);
    Some(Violation::new(anomaly, object.op(stuck).res_rank()))
}

/// As few of these items as possible that are refuted as well, with the row `keep`. The rows
/// `first` and those that they require are tried first, if there are any.
pub(super) fn minimal(
    prober: &mut Prober<'_>,
    items: Vec<Item>,
    keep: Row,
    first: &[Row],
) -> Vec<Item> {
    let object = prober.object;
    let ops: Vec<Op<'_>> = items.iter().map(|item| object.op(item)).collect();
    let ends =
        items.iter().filter(|item| item.is_required()).map(|item| object.op(item).res_rank());
    let rules =
        RemovalRules::new(prober.whole.model, ops, &[keep], ends.max().unwrap_or(History::NEVER));
    let left = |kept: &[bool]| -> Vec<Item> {
        let mut rows = rules.kept_rows(kept).into_iter().peekable();
        let stays = |item: &&Item| rows.next_if_eq(&item.row).is_some();
        items.iter().filter(stays).copied().collect()
    };
    let all = vec![true; rules.len()];
    if rules.len() < items.len() && !prober.refuted(&left(&all)) {
        return items;
    }
    let mut some = rules.mark_rows(first);
    rules.complete(&mut some);
    let start = if !first.is_empty() && prober.refuted(&left(&some)) { some } else { all };
    let stop = prober.budget.stop.clone();
    let kept = minimize(&rules, start, &stop, |kept| {
        let items = left(kept);
        items.iter().any(|item| item.row == keep) && prober.refuted(&items)
    });
    left(&kept)
}

/// The items of these rows, by invocation, with their real completions. Failed operations have no
/// item.
fn items_of(object: &Object<'_>, rows: &[Row]) -> Vec<Item> {
    let item = |row| object.items.binary_search_by_key(row, |item| item.row).ok();
    let mut places: Vec<usize> = rows.iter().filter_map(item).collect();
    places.sort_unstable();
    places.into_iter().map(|place| object.items[place]).collect()
}

/// The anomaly with this pattern, and with what is left of the core. `because` gives the sentence
/// if the pattern has none.
fn anomaly(
    object: &Object<'_>,
    orders: &Orders,
    core: &[Item],
    pattern: Pattern,
    because: impl FnOnce() -> String,
) -> Anomaly {
    // The subject of the sentence comes first, then the latest operations: they are the most likely
    // to matter.
    let mut rows = pattern.rows;
    let mut listed = rows.clone();
    listed.sort_unstable();
    let others = core.iter().rev().map(|item| item.row);
    rows.extend(others.filter(|row| listed.binary_search(row).is_err()));
    let mut evidence = pattern.evidence;
    evidence.extend(orders.lines().into_iter().map(Evidence::Reasoning));
    evidence.extend(pattern.hint.map(Evidence::Advice));
    if let Some(label) = pattern.label {
        let wrong = rows[0].op(object.history);
        evidence.push(marks::wrong(wrong, label));
        evidence.extend(last_right(object, wrong).map(|item| marks::right(object.op(item), "")));
    }
    if rows.len() > MAX_LISTED_OPS {
        let limit = format!("only {MAX_LISTED_OPS} of {} operations are listed", rows.len());
        evidence.push(Evidence::Text(limit));
        rows.truncate(MAX_LISTED_OPS);
    }
    Anomaly {
        name: pattern.name.into(),
        key: object.key.clone(),
        ops: rows.iter().map(|row| row.op(object.history).id()).collect(),
        because: pattern.because.unwrap_or_else(because),
        evidence,
        figure: orders.figure().or(pattern.figure),
        ..Anomaly::default()
    }
}

/// The last operation on a register before this one that had another value.
fn last_right<'o>(object: &'o Object<'_>, wrong: Op<'_>) -> Option<&'o Item> {
    let value = object.needs(items_of(object, &[wrong.into()]).first()?)?;
    let differs =
        |item: &&Item| object.leaves(item).or(object.needs(item)).is_some_and(|it| it != value);
    let precedes =
        |item: &&Item| object.op(item).is_ok() && object.op(item).res_rank() < wrong.inv_rank();
    object.items.iter().filter(differs).filter(precedes).max_by_key(|it| object.op(it).inv_rank())
}

/// The explanation when no known anomaly matches. `states` are the possible states before.
fn unexplained(object: &Object<'_>, core: &[Item], stuck: &Item, states: Option<String>) -> String {
    let answer = match object.access(stuck) {
        Some(Access::Swaps { .. }) => "succeeding".to_owned(),
        Some(Access::Misses(_)) => "being refused".to_owned(),
        _ => match object.op(stuck).ret() {
            Some(ret) => format!("returning {}", brief(ret)),
            None => "taking effect".to_owned(),
        },
    };
    let possible = states
        .map_or_else(String::new, |states| format!(": by then the state could only be {states}"));
    let who = words::who(object, stuck);
    let others = core.iter().filter(|item| item.row != stuck.row);
    match core.len() {
        1 => format!("{who} cannot have ended by {answer}{possible}"),
        2..=4 if !object.register => {
            let others = joined(others.map(|item| words::whose(object, item)), "and");
            format!("no order with {others} explains {who} {answer}{possible}")
        }
        n => format!("no order of these {n} operations explains {who} {answer}{possible}"),
    }
}
