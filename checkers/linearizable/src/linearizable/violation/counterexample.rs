//! Small counterexamples for any model, from nothing but its transitions.
//!
//! Without hints no operation that may change the state can simply be removed: a correct result
//! would look wrong without it. So operations are made *optional* instead, which only adds orders.
//! Let *x* be the operation at whose completion the history stops being linearizable.
//!
//! **Proof.** Choose an instant, the *cut*. The operations that ended before it stay as they are,
//! and are represented by the states that they can leave ([`Frontier`]). Of the later ones some
//! are kept with *x*; each of the others may take effect in its own time, or not at all. If no
//! order is left, the kept operations prove the violation, whatever the others did. They are
//! minimized by delta debugging.
//!
//! **Example.** To be read on their own, they also need the operations that lead to the state in
//! which *x* is impossible. These come from one linearization up to *x* (`path.rs`): as few as lead
//! to a state in which the model expects of *x* what it expects at the end of the linearization.
//! The cut is then moved before them, and the proof repeated. If too many are needed to get there
//! from the initial state, the example begins in a later state of the linearization.
//!
//! **Invariant.** The listed operations have no order from the state in which the example begins,
//! and have one without *x*. Within the limits, none of them can be omitted without losing that or
//! the proof; only the origin of the result of *x* is listed in addition ([`origin`]).
//!
//! **Cost.** One search for the linearization and two passes over the history; the rest is bounded
//! by constants. At a limit the counterexample is *x* with a state, and the search is its proof.

mod fewest;
mod path;
mod text;

#[cfg(test)]
pub(in crate::linearizable) mod tests;

use danso_checkers_common::index::Row;
use danso_vocab::sort::SortByU32;
use danso_vocab::{Anomaly, Value};
use rustc_hash::FxHashSet;

use super::super::object::stepper::StateIdx;
use super::super::object::{Item, NEVER, Object};
use super::super::search::effort::{Effort, Exhausted};
use super::super::search::frontier::{Events, Frontier};
use super::super::search::machine::StateMachine;
use super::expected::Expected;
use super::prober::{Prober, until};
use super::{NON_LINEARIZABLE, Violation};
use fewest::{fewest, union};
use path::Path;

/// The number of operations up to which an example is preferred, and up to which it is used.
const FEW_OPS: usize = 6;
pub(in crate::linearizable) const MAX_OPS: usize = 12;

/// How often the cut is moved.
const MAX_CUTS: usize = 4;

/// The number of changes before *x* among which its cause and its result are looked for.
const MAX_CHANGES: usize = 1_000;

/// The distance between two stored frontiers, in stamps, and their number.
const CHECKPOINT_STAMPS: u64 = 512;
const MAX_CHECKPOINTS: u64 = 64;

/// The work for one proof, for the example of an anomaly, and for that of a shrunk history; and
/// for each operation that a pass over the history covers.
const PROOF_WORK: u64 = 2_000_000;
const EXAMPLE_WORK: u64 = 4_000;
const SHRINK_WORK: u64 = 50_000;
const WORK_PER_OP: u64 = 200;

/// The number of states that optional operations may add. Independent ones double it each.
const MAX_EXTRA_STATES: usize = 64;

/// Why there is no counterexample.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    /// No linearization of the operations before *x* was found within the limits.
    NoPath,
    /// The operations have a linearization after all.
    Contradicted,
}

/// The anomaly of `prefix`, which is refuted by the completion of `x` and not before.
pub(super) fn anomaly(
    prober: &mut Prober<'_>,
    prefix: &[Item],
    x: Item,
    name: &'static str,
) -> Result<Anomaly, Failure> {
    let mut finder = Finder::new(prober, prefix, x)?;
    let example = finder.find();
    Ok(finder.anomaly(&example, name))
}

/// The violation of the object, if a pass over it finds the completion that refutes it. That saves
/// the searches for this instant, which are much slower where many outcomes are unknown.
pub(super) fn first_violation(prober: &mut Prober<'_>) -> Option<Violation> {
    let object = prober.object;
    let x = prober.longest.as_ref().map(|(x, _)| *x).or_else(|| {
        let (events, work) = (Events::new(&object.items), pass_work(prober, &object.items));
        let mut effort = Effort::new(&mut prober.machine, &prober.budget);
        effort.allow(work);
        let mut frontier = Frontier::new(StateIdx::INITIAL);
        frontier.advance(&events, NEVER, &|_| true, &mut effort).ok()?;
        Some(object.items[frontier.refuted_by(&events)?.index()])
    })?;
    let anomaly = anomaly(prober, &until(&object.items, x.res), x, NON_LINEARIZABLE).ok()?;
    Some(Violation::new(anomaly, object.op(&x).res_rank()))
}

/// The work for a pass over the events of these items.
fn pass_work(prober: &Prober<'_>, items: &[Item]) -> u64 {
    2 * prober.allowance + WORK_PER_OP * items.len() as u64
}

/// The rows of as few operations of `prefix` as possible that, as a history of their own, are
/// refuted by the completion of `x` for the same reason.
pub(in crate::linearizable) fn standalone(
    prober: &mut Prober<'_>,
    prefix: &[Item],
    x: Item,
) -> Option<Vec<Row>> {
    let mut finder = Finder::new(prober, prefix, x).ok()?;
    let example = finder.find();
    let example = finder.standalone(example)?;
    Some(finder.items(&example.listed).iter().map(|item| item.row).collect())
}

/// Operations that, with *x*, have no order from the states at the cut, whatever the others did.
struct Proof {
    cut: u64,
    /// Their positions in the path.
    kept: Vec<usize>,
    /// The frontier at the cut.
    start: Frontier,
}

/// The operations that are listed with *x*.
#[derive(Clone, Debug)]
struct Example {
    /// The position in the path before which it begins.
    from: usize,
    /// Their positions in the path.
    listed: Vec<usize>,
    /// The cut of the proof that they contain.
    cut: u64,
}

/// The search for one counterexample.
struct Finder<'f, 'p> {
    object: &'p Object<'p>,
    prefix: &'f [Item],
    x: Item,
    events: Events<'f>,
    effort: Effort<'f, 'p>,
    /// The work for a pass over all events.
    pass_work: u64,
    path: Path,
    /// The results of *x* at the end of the path.
    expected: Expected,
    /// The operation of the path since which *x* is impossible.
    cause: Option<usize>,
    /// See [`origin`].
    origin: Vec<usize>,
    /// Frontiers of the recorded history, in order; none if they could not be computed.
    checkpoints: Vec<Frontier>,
    /// The states that are possible when *x* completes, if they are known exactly.
    last_states: Vec<StateIdx>,
}

impl<'f, 'p> Finder<'f, 'p> {
    fn new(prober: &'f mut Prober<'p>, prefix: &'f [Item], x: Item) -> Result<Self, Failure> {
        let others: Vec<Item> = prefix.iter().filter(|item| item.row != x.row).copied().collect();
        let order = prober.order_before(&x, &others).ok_or(Failure::NoPath)?;
        let path = Path::new(order, &mut prober.machine).ok_or(Failure::NoPath)?;
        let object = prober.object;
        let cause = path.cause(x.class, MAX_CHANGES, &mut prober.machine);
        let mut finder = Finder {
            object,
            prefix,
            x,
            events: Events::new(prefix),
            pass_work: pass_work(prober, prefix),
            expected: Expected::new(object, &x, path.last_state(), &prober.machine),
            origin: origin(object, &path, &x, cause, &mut prober.machine),
            cause,
            path,
            effort: Effort::new(&mut prober.machine, &prober.budget),
            checkpoints: Vec::new(),
            last_states: Vec::new(),
        };
        match finder.pass() {
            Ok(end) if end.is_refuted() => {}
            Ok(end) if end.is_exact() => return Err(Failure::Contradicted),
            Ok(_) | Err(Exhausted) => finder.checkpoints.clear(),
        }
        Ok(finder)
    }

    /// Computes the frontiers of the recorded history; returns the last one.
    fn pass(&mut self) -> Result<Frontier, Exhausted> {
        self.effort.allow(self.pass_work);
        let mut frontier = Frontier::new(StateIdx::INITIAL);
        let distance = CHECKPOINT_STAMPS.max(self.x.res / MAX_CHECKPOINTS);
        while frontier.next_stamp(&self.events) < self.x.res && !frontier.is_refuted() {
            frontier.widest = 1;
            self.checkpoints.push(frontier.clone());
            let end = self.x.res.min(frontier.next_stamp(&self.events) + distance);
            frontier.advance(&self.events, end, &|_| true, &mut self.effort)?;
        }
        let states = frontier.states(&mut self.effort)?;
        if frontier.is_exact() {
            self.last_states = states;
        }
        frontier.advance(&self.events, NEVER, &|_| true, &mut self.effort)?;
        Ok(frontier)
    }

    fn frontier_at(&mut self, cut: u64) -> Result<Frontier, Exhausted> {
        let before = self.checkpoints.partition_point(|it| it.next_stamp(&self.events) <= cut);
        let mut frontier = self.checkpoints.get(before.max(1) - 1).ok_or(Exhausted)?.clone();
        self.effort.allow(self.pass_work);
        frontier.advance(&self.events, cut, &|_| true, &mut self.effort)?;
        Ok(frontier)
    }

    /// The best example.
    fn find(&mut self) -> Example {
        let long = self.covering_x();
        if long.len() <= FEW_OPS {
            return long;
        }
        // Many operations overlap x. The first of them can join the earlier ones.
        let cuts = long.listed.iter().map(|at| self.path.items[*at].inv);
        let mut cuts: Vec<u64> = cuts.filter(|cut| *cut > self.x.inv).collect();
        cuts.sort_unstable();
        let short = cuts.into_iter().find_map(|cut| {
            let proof = self.prove(cut, &[])?;
            self.in_context(&proof).filter(|example| (2..=FEW_OPS).contains(&example.len()))
        });
        short.unwrap_or(long)
    }

    /// The best example whose cut is not after the invocation of *x*.
    fn covering_x(&mut self) -> Example {
        let mut best = Example { from: self.path.len(), listed: Vec::new(), cut: NEVER };
        let Some(mut proof) = self.prove(self.x.inv, &[]) else { return best };
        for _ in 0..MAX_CUTS {
            if let Some(example) = self.in_context(&proof)
                && (best.cut == NEVER || example.len() <= FEW_OPS.max(best.len()))
            {
                best = example;
            }
            let fixed = union(&proof.kept, self.origin.clone());
            let alone = self.example(0, &fixed, proof.cut, EXAMPLE_WORK);
            let alone = Some(alone).filter(|example| example.len() <= MAX_OPS);
            let listed = alone.as_ref().map_or(&proof.kept, |example| &example.listed);
            let guess = union(listed, self.cause);
            let cut = self.first_invocation(&guess);
            let alone = if cut >= proof.cut {
                alone.map(|example| self.minimized(example, &proof))
            } else if let Some(earlier) = self.prove(cut, &guess) {
                proof = earlier;
                continue;
            } else {
                let alone = alone.map(|example| self.minimized(example, &proof));
                alone.filter(|example| self.stays_impossible(example))
            };
            // If no listed operation leads to a state, only the recorded one is worth naming.
            let is_good = |example: &Example| {
                example.len() <= FEW_OPS.max(best.len())
                    && (!example.listed.is_empty() || self.path.last_state() == StateIdx::INITIAL)
            };
            return alone.filter(is_good).filter(|it| self.is_refuted(it)).unwrap_or(best);
        }
        best
    }

    /// The invocation of the first of these operations, or of one that certainly followed it.
    fn first_invocation(&self, some: &[usize]) -> u64 {
        let certain = |at: &usize| self.path.items[*at..].iter().find(|item| item.is_required());
        some.iter().filter_map(certain).map(|item| item.inv).fold(self.x.inv, u64::min)
    }

    /// The frontier at a cut, with its limit of states.
    fn start_of_proof(&mut self, cut: u64) -> Option<Frontier> {
        let mut start = self.frontier_at(cut).ok()?;
        let mut recorded = start.clone();
        recorded.widest = 1;
        self.effort.allow(self.pass_work);
        recorded.advance(&self.events, NEVER, &|_| true, &mut self.effort).ok()?;
        start.max_states = MAX_EXTRA_STATES + 4 * recorded.widest;
        Some(start)
    }

    /// A minimal proof with this cut, if one is found within the limits.
    fn prove(&mut self, cut: u64, guess: &[usize]) -> Option<Proof> {
        let start = self.start_of_proof(cut)?;
        let after_cut = |at: &usize| (cut..NEVER).contains(&self.path.items[*at].res);
        let all: Vec<usize> = (0..self.path.len()).filter(after_cut).collect();
        let guess: Vec<usize> = guess.iter().copied().filter(after_cut).collect();
        let changes: Vec<usize> = all.iter().copied().filter(|at| self.path.changes(*at)).collect();
        self.effort.allow(PROOF_WORK + WORK_PER_OP * all.len() as u64);
        let is_late = cut >= self.x.inv;
        let mut proves = |kept: &[usize]| match self.proves(&start, kept) {
            // Few operations follow a late cut, so others may still be optional.
            Err(Exhausted) if is_late => self.effort.spend(0).map(|()| false),
            answer => answer,
        };
        // Changes explain more than the operations that observed them.
        let mut enough = all;
        for some in [guess, changes] {
            if proves(&some).ok()? {
                enough = some;
                break;
            }
        }
        let kept = fewest(&enough, &[], proves);
        Some(Proof { cut, kept, start }).filter(|proof| proof.kept.len() < MAX_OPS)
    }

    /// Whether *x* and these operations have no order from `start`, whatever the others did.
    fn proves(&mut self, start: &Frontier, kept: &[usize]) -> Result<bool, Exhausted> {
        let rows = kept.iter().map(|at| self.path.items[*at].row);
        let rows: FxHashSet<Row> = rows.chain([self.x.row]).collect();
        let (mut frontier, required) = (start.clone(), |item: &Item| rows.contains(&item.row));
        frontier.advance(&self.events, NEVER, &required, &mut self.effort)?;
        Ok(frontier.is_refuted())
    }

    /// The `fixed` operations, and those that lead from the state before `from` to one in which the
    /// model expects the same of *x* as at the end of the path.
    fn example(&mut self, from: usize, fixed: &[usize], cut: u64, work: u64) -> Example {
        let (x, last, expected) = (&self.x, self.path.last_state(), &self.expected);
        let goal = |machine: &mut StateMachine<'_>, state| {
            state == last || is_alike(expected, x, state, machine)
        };
        self.effort.allow(work);
        let listed = self.path.slice(from, fixed, self.cause, &goal, &mut self.effort);
        Example { from, listed, cut }
    }

    /// The example that begins with the first operation of a proof.
    fn in_context(&mut self, proof: &Proof) -> Option<Example> {
        let from = proof.kept.first().copied().unwrap_or(self.path.len());
        let example = self.example(from, &proof.kept, proof.cut, EXAMPLE_WORK);
        let example = Some(example).filter(|example| example.len() <= MAX_OPS)?;
        Some(self.minimized(example, proof)).filter(|example| self.is_refuted(example))
    }

    /// An example without those operations of its proof that its other operations replace.
    fn minimized(&mut self, example: Example, proof: &Proof) -> Example {
        self.effort.allow(PROOF_WORK);
        let mut origin = self.origin.clone();
        origin.retain(|at| example.listed.contains(at));
        let listed = fewest(&example.listed, &origin, |some| {
            // If these leave too many states, others may still be omitted.
            self.effort.spend(0)?;
            Ok(self.leads_to_x(example.from, some) && self.proves(&proof.start, some) == Ok(true))
        });
        Example { listed, ..example }
    }

    /// Whether these operations lead to a state in which the model expects the same of *x* as at
    /// the end of the path.
    fn leads_to_x(&mut self, from: usize, some: &[usize]) -> bool {
        let machine = &mut *self.effort.machine;
        let last = self.path.replay(from, some, machine).and_then(|mut states| states.pop());
        last.is_some_and(|state| {
            state == self.path.last_state() || is_alike(&self.expected, &self.x, state, machine)
        })
    }

    /// Whether *x* is impossible in every state that the recorded history can have between the last
    /// listed operation that ended before the cut, and the cut. Then no operation in between helps.
    fn stays_impossible(&mut self, example: &Example) -> bool {
        let ends = example.listed.iter().map(|at| self.path.items[*at].res);
        let Some(since) = ends.filter(|end| *end < example.cut).max() else { return true };
        let Ok(mut frontier) = self.frontier_at(since + 1) else { return false };
        loop {
            let Ok(states) = frontier.states(&mut self.effort) else { return false };
            if states.iter().any(|it| self.effort.machine.step(*it, self.x.class).is_some()) {
                return false;
            }
            let next = frontier.next_stamp(&self.events);
            if next >= example.cut {
                return true;
            }
            if frontier.advance(&self.events, next + 1, &|_| true, &mut self.effort).is_err() {
                return false;
            }
        }
    }

    /// *x* and these operations of the path, by invocation.
    fn items(&self, some: &[usize]) -> Vec<Item> {
        let mut items: Vec<Item> = some.iter().map(|at| self.path.items[*at]).collect();
        items.push(self.x);
        items.sort_by_u32(|item| item.row);
        items
    }

    /// Whether the operations of an example certainly have no order.
    fn is_refuted(&mut self, example: &Example) -> bool {
        self.effort.allow(self.pass_work);
        self.have_no_order(example.from, &self.items(&example.listed)) == Ok(true)
    }

    fn have_no_order(&mut self, from: usize, items: &[Item]) -> Result<bool, Exhausted> {
        let mut frontier = Frontier::new(self.path.states[from]);
        frontier.advance(&Events::new(items), NEVER, &|_| true, &mut self.effort)?;
        Ok(frontier.is_refuted())
    }

    /// An example, extended so that it begins in the initial state.
    fn standalone(&mut self, example: Example) -> Option<Example> {
        if self.path.states[example.from] == StateIdx::INITIAL {
            return Some(example);
        }
        let fixed = union(&example.listed, self.origin.clone());
        let cut = example.cut.min(self.x.inv);
        let sliced = Some(self.example(0, &fixed, cut, SHRINK_WORK));
        let sliced =
            sliced.filter(|sliced| self.stays_impossible(sliced) && self.is_refuted(sliced));
        if sliced.as_ref().is_some_and(|sliced| sliced.len() <= FEW_OPS) {
            return sliced;
        }
        // The example is a proof from its first state, by whichever operations that is reached.
        self.effort.allow(SHRINK_WORK);
        let before = self.path.shortcut(example.from, &mut self.effort).ok();
        let short = before.map(|it| Example { from: 0, listed: union(&example.listed, it), cut });
        let short = short.filter(|short| self.is_refuted(short));
        if let Some(shorter) = sliced.into_iter().chain(short).min_by_key(Example::len) {
            return Some(shorter);
        }
        let listed = self.path.without_loops(0, &fixed, self.effort.machine);
        let exact = Example { from: 0, listed, cut };
        if self.is_refuted(&exact) {
            return Some(exact);
        }
        // The changes have other orders, which some of the other operations exclude.
        let all: Vec<usize> = (0..self.path.len()).collect();
        self.effort.allow(10 * self.pass_work);
        let listed = fewest(&all, &exact.listed, |some| {
            self.effort.spend(some.len())?;
            Ok(self.leads_to_x(0, some) && self.have_no_order(0, &self.items(some))?)
        });
        Some(Example { listed, ..exact }).filter(|example| self.is_refuted(example))
    }
}

impl Example {
    /// The number of its operations, with *x*.
    fn len(&self) -> usize {
        self.listed.len() + 1
    }
}

/// Whether `x` is impossible in `state`, and these results are expected there.
fn is_alike(
    expected: &Expected,
    x: &Item,
    state: StateIdx,
    machine: &mut StateMachine<'_>,
) -> bool {
    machine.step(state, x.class).is_none() && expected.holds_in(state, x.class, machine)
}

/// The operations that show where the result of `x` came from, unless it is possible initially: the
/// one that made it possible and the `cause`, or else the last change whose argument is the result.
/// Without them, a booking that was cancelled twice would seem never to have been made.
fn origin(
    object: &Object<'_>,
    path: &Path,
    x: &Item,
    cause: Option<usize>,
    machine: &mut StateMachine<'_>,
) -> Vec<usize> {
    let mut is_impossible = |before: usize| machine.step(path.states[before], x.class).is_none();
    if !is_impossible(0) {
        return Vec::new();
    }
    let latest = |end: usize| (0..end).rev().filter(move |at| path.changes(*at)).take(MAX_CHANGES);
    if let Some(cause) = cause {
        return union(&[cause], latest(cause).find(|at| is_impossible(*at)));
    }
    let is_value = |ret: &&Value| !matches!(ret, Value::Nil | Value::Bool(_));
    let result = object.class(x).ret.as_ref().filter(is_value);
    let supplies = |at: &usize| Some(&object.class(&path.items[*at]).arg) == result;
    latest(path.len()).find(supplies).into_iter().collect()
}
