//! Verifies a [`Proof`], as the checker of a certifying algorithm does: short, slow, and without
//! any code of the searches that find proofs. It needs the history, and the model's definition of
//! what may be split or removed ([`Model::parts`], [`Model::unit`], [`Model::access`],
//! [`Model::data_flow`]).
//!
//! **Valid.** Each order is replayed against the model and real time, and together they must
//! contain all operations that took effect.
//!
//! **Invalid.** [`RemovalRules`] must allow that the core stays alone: then any linearization of
//! the whole yields one of the core. All orders of the core are tried, breadth first. Older
//! certificates list steps that remove the other operations one after the other; each step is
//! checked (`Remainder`). With *n* operations of which *c* are open at once and *s* states that a
//! set of them can leave, that takes up to *n*·2^*c*·*s*·*c* steps; the verifier gives up after
//! [`MAX_STEPS`].

mod cover;
mod removal;

use std::borrow::Cow;

use danso_checkers_common::index::Row;
use danso_vocab::certificate::{Claim, Core, Proof, Rejected, Removal};
use danso_vocab::{Access, History, Model, Op, OpId, Parts, Ret, Status, Unit, Value, Verdict};
use rustc_hash::{FxHashMap, FxHashSet};

pub use removal::RemovalRules;

/// The number of steps after which the verifier gives up a refutation.
pub const MAX_STEPS: u64 = 4_000_000;

/// Checks that a proof holds for this history.
///
/// # Errors
/// If it does not hold, or if checking it is too much work.
pub fn verify<M: Model + ?Sized>(
    model: &M,
    history: &History,
    proof: &Proof,
) -> Result<Claim, Rejected> {
    let (keyed, bare): (Vec<Op<'_>>, Vec<Op<'_>>) =
        history.ops().filter(|op| counts(model, *op)).partition(|op| op.key_id().is_some());
    holds(keyed.is_empty() || bare.is_empty(), || "only some operations name a key".to_owned())?;
    match proof {
        Proof::Valid(orders) => valid(model, history, orders),
        Proof::Invalid(core) => {
            let part = Remainder::left(model, history, core)?;
            let same = part.ops.iter().map(|held| held.op.id()).eq(core.ops.iter().copied());
            holds(same, || "what is left in the end is not the core".to_owned())?;
            refute(&part)?;
            Ok(Claim { verdict: Verdict::Invalid, ops: core.ops.len(), objects: 1 })
        }
    }
}

fn holds(so: bool, why_not: impl FnOnce() -> String) -> Result<(), Rejected> {
    if so { Ok(()) } else { Err(Rejected::Wrong(why_not())) }
}

/// Whether an operation may have taken effect and the model covers it.
fn counts<M: Model + ?Sized>(model: &M, op: Op<'_>) -> bool {
    op.status() != Status::Fail && !model.ignores(op.f())
}

fn find<'h, M: Model + ?Sized>(
    model: &M,
    history: &'h History,
    id: OpId,
) -> Result<Op<'h>, Rejected> {
    let op = history.op(id).filter(|op| counts(model, *op));
    op.ok_or_else(|| Rejected::Wrong(format!("{id} is not an operation that may have happened")))
}

/// Replays orders that together contain all operations that took effect.
fn valid<M: Model + ?Sized>(
    model: &M,
    history: &History,
    orders: &[Vec<OpId>],
) -> Result<Claim, Rejected> {
    let mut orders_of = FxHashMap::default();
    for first in orders.iter().filter_map(|order| order.first()) {
        *orders_of.entry(find(model, history, *first)?.key_id()).or_insert(0) += 1;
    }
    let (mut placed, mut owners) = (vec![false; history.len()], FxHashMap::default());
    for (nth, order) in orders.iter().enumerate() {
        let (mut state, mut begun, mut key) = (model.init(), 0, None);
        for id in order {
            let held = DecodedOp::new(model, find(model, history, *id)?);
            let (op, key) = (held.op, *key.get_or_insert(held.op.key_id()));
            holds(op.key_id() == key, || format!("{op} is of another object than others there"))?;
            let twice = std::mem::replace(&mut placed[op.row()], true);
            holds(!twice, || format!("{op} is in it twice"))?;
            holds(held.end >= begun, || {
                format!("{op} had ended before one began that it follows")
            })?;
            begun = begun.max(held.inv);
            let possible = held.step_in_place(model, &mut state);
            holds(possible, || {
                format!("{op} is not possible in the state {}", model.describe(&state))
            })?;
            // Several orders of one object must not share any part.
            let parts = if orders_of[&key] > 1 { held.parts(model) } else { Parts::Of(Vec::new()) };
            let Parts::Of(parts) = parts else {
                return Err(Rejected::Wrong(format!("{op} leaves its object only one order")));
            };
            for part in parts {
                let owner = *owners.entry((key, part.clone())).or_insert(nth);
                holds(owner == nth, || format!("part {part} of {op} is in another order, too"))?;
            }
        }
    }
    let happened = || history.ops().filter(|op| op.is_ok() && counts(model, *op));
    for op in happened() {
        holds(placed[op.row()], || format!("{op} happened and is in no order"))?;
    }
    let any = history.ops().any(|op| !model.ignores(op.f()));
    holds(any, || "there is no operation, so there is nothing to prove".to_owned())?;
    Ok(Claim { verdict: Verdict::Valid, ops: happened().count(), objects: orders_of.len() })
}

/// An operation that was not removed.
#[derive(Clone)]
pub(crate) struct DecodedOp<'h> {
    pub(crate) op: Op<'h>,
    arg: Cow<'h, Value>,
    ret: Option<Cow<'h, Value>>,
    pub(crate) inv: u32,
    /// [`History::NEVER`] if it may not have taken effect.
    pub(crate) end: u32,
}

impl<'h> DecodedOp<'h> {
    fn new<M: Model + ?Sized>(model: &M, op: Op<'h>) -> Self {
        let mut arg = op.arg();
        if model.by_process() {
            let process = Value::Int(i64::from(op.process().0));
            arg = Cow::Owned(Value::List(vec![process, arg.into_owned()]));
        }
        DecodedOp { op, arg, ret: op.ret(), inv: op.inv_rank(), end: op.res_rank() }
    }

    pub(crate) fn is_required(&self) -> bool {
        self.end != History::NEVER
    }

    fn saw(&self) -> Ret<'_> {
        self.ret.as_deref().map_or(Ret::Unknown, Ret::Saw)
    }

    fn step<M: Model + ?Sized>(&self, model: &M, state: &M::State) -> Option<M::State> {
        model.step(state, self.op.f(), &self.arg, self.saw())
    }

    fn step_in_place<M: Model + ?Sized>(&self, model: &M, state: &mut M::State) -> bool {
        model.step_in_place(state, self.op.f(), &self.arg, self.saw())
    }

    pub(crate) fn access<M: Model + ?Sized>(&self, model: &M) -> Option<Access<'_>> {
        model.access(self.op.f(), &self.arg, self.saw())
    }

    pub(crate) fn parts<M: Model + ?Sized>(&self, model: &M) -> Parts<'_> {
        model.parts(self.op.f(), &self.arg, self.saw())
    }

    pub(crate) fn unit<M: Model + ?Sized>(&self, model: &M) -> Option<Value> {
        match model.unit(self.op.f(), &self.arg, self.saw()) {
            Unit::Of(unit) => Some(unit.clone()),
            Unit::Fixed | Unit::Observer => None,
        }
    }

    /// Whether it changes no state wherever it is possible.
    pub(crate) fn observes<M: Model + ?Sized>(&self, model: &M) -> bool {
        let swap = self.access(model);
        model.is_read(self.op.f())
            || model.unit(self.op.f(), &self.arg, self.saw()) == Unit::Observer
            || matches!(swap, Some(Access::Swaps { old, new }) if old == new)
    }

    /// Whether the model cannot tell the two apart.
    fn twin(&self, other: &DecodedOp<'_>) -> bool {
        (self.op.f_id(), &self.arg, &self.ret) == (other.op.f_id(), &other.arg, &other.ret)
    }
}

/// Whether these operations access one register: their object, or one part of it.
fn is_register<'o, 'h: 'o, M: Model + ?Sized>(
    model: &M,
    ops: impl Iterator<Item = &'o DecodedOp<'h>>,
) -> bool {
    let mut parts = ops.map(|held| held.access(model).map(|_| held.parts(model)));
    let Some(first) = parts.next() else { return true };
    first.is_some() && parts.all(|part| part == first)
}

/// The remaining operations of one object, by invocation. Every method removes operations such that
/// a linearization of the previous ones yields one of the remaining ones.
#[cfg_attr(test, derive(Clone))]
pub(crate) struct Remainder<'h, 'm, M: ?Sized> {
    model: &'m M,
    pub(crate) ops: Vec<DecodedOp<'h>>,
}

impl<'h, 'm, M: Model + ?Sized> Remainder<'h, 'm, M> {
    /// The operations that remain according to a core.
    fn left(model: &'m M, history: &'h History, core: &Core) -> Result<Self, Rejected> {
        let last = find(model, history, core.upto)?;
        let mut part = Remainder::upto(model, last, history)?;
        let rows: FxHashSet<Row> =
            core.ops.iter().filter_map(|id| history.op(*id).map(Row::from)).collect();
        let stays = |held: &DecodedOp<'_>| rows.contains(&(Row::from(held.op)));
        let rows: Vec<Row> = rows.iter().copied().collect();
        let ops = part.ops.iter().map(|held| held.op);
        let rules = RemovalRules::new(model, ops, &rows, last.res_rank());
        if core.steps.is_empty() && rules.hold(&rules.mark_rows(&rows)) {
            part.ops.retain(stays);
            return Ok(part);
        }
        if core.ops == [core.upto] && part.is_unwritten(core.upto) {
            part.ops.retain(|held| held.op.id() == core.upto);
            return Ok(part);
        }
        let kept: FxHashSet<OpId> = core.ops.iter().copied().collect();
        part.forget_observers(|op| kept.contains(&op.id()));
        if !core.parts.is_empty() {
            part.only(&core.parts)?;
        }
        part.forget_units(|op| kept.contains(&op.id()))?;
        core.steps.iter().try_for_each(|step| part.take(*step))?;
        Ok(part)
    }

    /// The object of `last` up to the completion of that operation. A linearization of the whole
    /// begins with one of this part. Operations that complete later may be missing from it; if one
    /// is present, then with its own result.
    pub(crate) fn upto(model: &'m M, last: Op<'h>, history: &'h History) -> Result<Self, Rejected> {
        holds(last.is_ok(), || format!("the end of {last} is unknown"))?;
        let end = last.res_rank();
        let before = |op: &Op<'_>| op.key_id() == last.key_id() && op.inv_rank() < end;
        let ops = history.ops().filter(|op| before(op) && counts(model, *op));
        Ok(Remainder::new(model, ops, end))
    }

    /// These operations; those that completed after the event of rank `end` may not have taken
    /// effect.
    pub(crate) fn new(model: &'m M, ops: impl IntoIterator<Item = Op<'h>>, end: u32) -> Self {
        let cut = |held: DecodedOp<'h>| DecodedOp {
            end: if held.end > end { History::NEVER } else { held.end },
            ..held
        };
        Remainder { model, ops: ops.into_iter().map(|op| cut(DecodedOp::new(model, op))).collect() }
    }

    /// Whether an operation read a value that no other one writes.
    fn is_unwritten(&self, id: OpId) -> bool {
        let (mut reads, mut writes) = (Vec::new(), FxHashSet::default());
        for held in &self.ops {
            let flow = self.model.data_flow(held.op.f(), &held.arg, held.saw());
            match flow {
                None => return false,
                Some(flow) if held.op.id() == id => reads = flow.reads,
                Some(flow) => writes.extend(flow.writes),
            }
        }
        reads.iter().any(|value| !writes.contains(value))
    }

    /// An operation that changes no state wherever it is possible can be removed safely.
    pub(crate) fn forget_observers(&mut self, stays: impl Fn(Op<'h>) -> bool) {
        let model = self.model;
        self.ops.retain(|held| stays(held.op) || !held.observes(model));
    }

    /// Keeps the operations that touch some of these parts; none may touch others as well.
    pub(crate) fn only(&mut self, chosen: &[Value]) -> Result<(), Rejected> {
        let (model, chosen) = (self.model, chosen.iter().collect::<FxHashSet<&Value>>());
        // The number of chosen parts and the number of other parts it touches.
        let touches = |held: &DecodedOp<'_>| match held.parts(model) {
            Parts::Of(parts) => {
                let some = parts.iter().filter(|part| chosen.contains(*part)).count();
                (some, parts.len() - some)
            }
            Parts::All => (1, 1),
        };
        let both = self.ops.iter().find(|held| matches!(touches(held), (1.., 1..)));
        holds(both.is_none(), || "the parts chosen are not independent of others".to_owned())?;
        self.ops.retain(|held| touches(held).0 > 0);
        Ok(())
    }

    /// Removes the units without any kept operation, if every operation belongs to a unit: one
    /// without a unit may concern any of them, such as a peek, or a dequeue of unknown result.
    pub(crate) fn forget_units(&mut self, stays: impl Fn(Op<'h>) -> bool) -> Result<(), Rejected> {
        let unit = |held: &DecodedOp<'_>| held.unit(self.model);
        let kept: FxHashSet<Value> =
            self.ops.iter().filter(|held| stays(held.op)).filter_map(unit).collect();
        let gone: Vec<bool> =
            self.ops.iter().map(|held| unit(held).is_some_and(|u| !kept.contains(&u))).collect();
        let all = || self.ops.iter().all(|held| unit(held).is_some());
        holds(!gone.contains(&true) || all(), || {
            "what is left may concern what is not".to_owned()
        })?;
        let mut gone = gone.into_iter();
        self.ops.retain(|_| gone.next() == Some(false));
        Ok(())
    }

    pub(crate) fn is_register(&self) -> bool {
        is_register(self.model, self.ops.iter())
    }

    /// Removes operations of a register; see [`Removal`].
    pub(crate) fn take(&mut self, step: Removal) -> Result<(), Rejected> {
        let (model, why) = (self.model, || format!("{step:?} may change the verdict"));
        let (Removal::Cut(op) | Removal::Unseen(op) | Removal::Hidden { op, .. }) = step;
        let find = |id| self.ops.iter().find(|held| held.op.id() == id);
        let Some(it) = find(op).filter(|_| self.is_register()) else {
            return Err(Rejected::Wrong(why()));
        };
        let writes = |held: &DecodedOp<'_>| matches!(held.access(model), Some(Access::Writes(_)));
        if let Removal::Cut(_) = step {
            let (inv, end) = (it.inv, it.end);
            let swaps = |held: &&DecodedOp<'_>| {
                matches!(held.access(model), Some(Access::Swaps { .. })) && !held.observes(model)
            };
            let mut swaps = self.ops.iter().filter(swaps).filter(|swap| swap.is_required());
            let alone = swaps.all(|swap| swap.end < inv || swap.inv > end);
            holds(it.is_required() && writes(it) && alone, why)?;
            self.ops
                .retain(|held| if held.observes(model) { held.inv > end } else { held.end > inv });
            return Ok(());
        }
        // If no operation observes the value, the next one is a write, or none took effect after
        // it.
        let Some(Access::Writes(value) | Access::Swaps { new: value, .. }) = it.access(model)
        else {
            return Err(Rejected::Wrong(why()));
        };
        let observes = |held: &&DecodedOp<'_>| match held.access(model) {
            _ if held.op.id() == op || held.end < it.inv => false,
            Some(Access::Reads(v) | Access::Swaps { old: v, .. }) => v == value,
            Some(Access::Misses(v)) => v != value,
            Some(Access::Writes(_)) | None => false,
        };
        let first = self.ops.iter().filter(observes).map(|held| held.inv).min();
        // Operations in between do not observe it: by the first observation, a write has replaced
        // it.
        let hides =
            |by: &DecodedOp<'_>| it.end < by.inv && first.is_some_and(|first| by.end < first);
        let hidden = matches!(step, Removal::Hidden { by, .. } if find(by).is_some_and(hides));
        holds(first.is_none() || hidden, why)?;
        self.ops.retain(|held| held.op.id() != op);
        Ok(())
    }
}

/// Tries all orders. Before each completion every order so far is extended just until it contains
/// the operation that completes; an order is then represented by the open operations it contains
/// and the state it leaves.
pub(crate) fn refute<M: Model + ?Sized>(part: &Remainder<'_, '_, M>) -> Result<(), Rejected> {
    let (model, ops) = (part.model, &part.ops);
    for DecodedOp { op, arg, .. } in ops {
        holds(model.knows(op.f(), arg), || format!("the model does not know {op}"))?;
    }
    let mut ends: Vec<usize> = (0..ops.len()).filter(|i| ops[*i].is_required()).collect();
    ends.sort_by_key(|i| ops[*i].end);
    let (mut open, mut next, mut left) = (Vec::new(), 0, MAX_STEPS);
    let mut reached = FxHashSet::from_iter([(Vec::<usize>::new(), model.init())]);
    for ending in ends {
        let begun = ops.partition_point(|held| held.inv < ops[ending].end);
        open.extend(next..begun);
        next = next.max(begun);
        let mut todo: Vec<_> = reached.iter().cloned().collect();
        let mut past = FxHashSet::default();
        while let Some((mut has, state)) = todo.pop() {
            if let Ok(at) = has.binary_search(&ending) {
                has.remove(at);
                past.insert((has, state));
                continue;
            }
            let lacks = |i: &usize| has.binary_search(i).is_err();
            for &i in open.iter().filter(|i| lacks(i)) {
                left -= 1;
                if left == 0 {
                    let why = format!("there are too many orders of {} operations", ops.len());
                    return Err(Rejected::TooLarge(why));
                }
                // Of two indistinguishable operations, trying the one that completes first is
                // enough.
                let ends_earlier = |j: &usize| (ops[*j].end, *j) < (ops[i].end, i) && lacks(j);
                if open.iter().any(|j| ends_earlier(j) && ops[*j].twin(&ops[i])) {
                    continue;
                }
                let Some(then) = ops[i].step(model, &state) else { continue };
                if then == state && !ops[i].is_required() {
                    continue; // An optional operation can be left out where it changes nothing.
                }
                let mut with = has.clone();
                with.insert(with.partition_point(|j| *j < i), i);
                if reached.insert((with.clone(), then.clone())) {
                    todo.push((with, then));
                }
            }
        }
        if past.is_empty() {
            return Ok(());
        }
        open.retain(|i| *i != ending);
        reached = past;
    }
    Err(Rejected::Wrong("the core has a linearization".to_owned()))
}
