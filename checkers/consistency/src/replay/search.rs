//! The search for an order of operations that explains their results.
//!
//! **Algorithm.** Depth-first search over the interleavings of the sessions, with memoization of dead
//! ends. Operations are tried in the order of their invocations. An operation that never changes the
//! object is taken as soon as its result fits, since that excludes no order.
//!
//! **Invariant.** The operations that were taken are a prefix of each session, and a legal sequential
//! history.
//!
//! **Cost.** Exponential in the worst case; it gives up after [`MAX_DEAD_ENDS`].

use danso_checkers_common::index::Row;
use danso_checkers_common::limits::{LimitExceeded, check_time};
use danso_vocab::{History, Limits, Model, Unit};
use rustc_hash::{FxHashMap, FxHashSet};

use super::{Operation, result};

/// The greatest number of dead ends that are visited.
const MAX_DEAD_ENDS: usize = 50_000;

/// Steps between two checks of the stop flag.
const POLL_INTERVAL: usize = 1 << 10;

struct SessionOp<'h> {
    operation: Operation<'h>,
    inv: u32,
    object: usize,
    /// Whether it must be in the order: an operation of unknown outcome may not have happened.
    is_certain: bool,
    observes: bool,
}

/// A configuration: how many operations of each process were taken, and the state of each object.
type Configuration<S> = (Vec<u32>, Vec<S>);

/// An operation that was taken, and what is needed to backtrack.
struct Taken<S> {
    process: usize,
    object: usize,
    state: S,
    /// How many observers had been taken.
    observed: usize,
}

struct Search<'m, 'h, M: Model> {
    model: &'m M,
    /// By process, in its order.
    ops: Vec<Vec<SessionOp<'h>>>,
    next: Vec<u32>,
    states: Vec<M::State>,
    /// Operations that still have to be taken.
    remaining: usize,
    /// The processes of the observers that were taken.
    observed: Vec<usize>,
    dead_ends: FxHashSet<Configuration<M::State>>,
}

/// Whether an order explains the results of the operations in these rows.
///
/// # Errors
/// If the search reaches a limit.
pub(super) fn search<M: Model>(
    model: &M,
    history: &History,
    rows: &[Row],
    limits: &Limits,
) -> Result<bool, LimitExceeded> {
    let (ops, objects) =
        by_process(history, rows, &|operation| operation.unit(model) == Unit::Observer);
    let mut search = Search {
        model,
        next: vec![0; ops.len()],
        states: vec![model.init(); objects],
        remaining: ops.iter().flatten().filter(|op| op.is_certain).count(),
        ops,
        observed: Vec::new(),
        dead_ends: FxHashSet::default(),
    };
    let mut path = Vec::<Taken<M::State>>::new();
    // The invocation of the operation that was tried last at this configuration.
    let (mut tried, mut steps) = (None, 0_usize);
    search.observe();
    while search.remaining > 0 {
        steps += 1;
        if steps.is_multiple_of(POLL_INTERVAL) {
            check_time(&limits.stop)?;
        }
        if let Some((inv, process)) = search.first_after(tried) {
            tried = Some(inv);
            let Some(taken) = search.take(process) else { continue };
            if search.is_dead_end() {
                search.backtrack(taken);
            } else {
                path.push(taken);
                tried = None;
            }
            continue;
        }
        let Some(taken) = path.pop() else { return Ok(false) };
        search.dead_ends.insert((search.next.clone(), search.states.clone()));
        limits.progress.visited(1);
        if search.dead_ends.len() > MAX_DEAD_ENDS {
            return Err(LimitExceeded::States("operations"));
        }
        tried = Some(search.backtrack(taken));
    }
    Ok(true)
}

/// The operations in these rows, and the number of objects.
fn by_process<'h>(
    history: &'h History,
    rows: &[Row],
    observes: &dyn Fn(&Operation<'_>) -> bool,
) -> (Vec<Vec<SessionOp<'h>>>, usize) {
    let (mut processes, mut objects) = (FxHashMap::default(), FxHashMap::default());
    let mut ops = Vec::<Vec<SessionOp<'h>>>::new();
    for operation in rows.iter().map(|row| Operation::new(history, *row)) {
        let (observes, is_certain) = (observes(&operation), operation.op.is_ok());
        if observes && !is_certain {
            continue;
        }
        let count = objects.len();
        let object = *objects.entry(operation.op.key_id()).or_insert(count);
        let process = *processes.entry(operation.op.process()).or_insert(ops.len());
        if process == ops.len() {
            ops.push(Vec::new());
        }
        ops[process].push(SessionOp {
            inv: operation.op.inv_rank(),
            operation,
            object,
            is_certain,
            observes,
        });
    }
    (ops, objects.len())
}

impl<'h, M: Model> Search<'_, 'h, M> {
    fn op(&self, process: usize) -> Option<&SessionOp<'h>> {
        self.ops[process].get(self.next[process] as usize)
    }

    /// The process whose next operation began first after another one.
    fn first_after(&self, tried: Option<u32>) -> Option<(u32, usize)> {
        let next = (0..self.ops.len()).filter_map(|process| Some((self.op(process)?.inv, process)));
        next.filter(|(inv, _)| tried.is_none_or(|tried| *inv > tried)).min()
    }

    /// The state of its object after an operation, if its result fits.
    fn step(&self, op: &SessionOp<'h>) -> Option<M::State> {
        let Operation { op: call, arg, ret } = &op.operation;
        self.model.step(&self.states[op.object], call.f(), arg, result(ret.as_deref()))
    }

    /// Takes the next operation of a process, if its result fits, and all observers that fit then.
    fn take(&mut self, process: usize) -> Option<Taken<M::State>> {
        let op = self.op(process)?;
        let (object, is_certain) = (op.object, op.is_certain);
        let state = self.step(op)?;
        let observed = self.observed.len();
        let state = std::mem::replace(&mut self.states[object], state);
        self.next[process] += 1;
        self.remaining -= usize::from(is_certain);
        self.observe();
        Some(Taken { process, object, state, observed })
    }

    /// Goes back to before an operation was taken. Returns its invocation.
    fn backtrack(&mut self, taken: Taken<M::State>) -> u32 {
        for process in self.observed.drain(taken.observed..) {
            self.next[process] -= 1;
            self.remaining += 1;
        }
        self.next[taken.process] -= 1;
        self.states[taken.object] = taken.state;
        let (inv, is_certain) =
            self.op(taken.process).map_or((0, false), |op| (op.inv, op.is_certain));
        self.remaining += usize::from(is_certain);
        inv
    }

    /// Takes all observers that fit.
    fn observe(&mut self) {
        for process in 0..self.ops.len() {
            while self.op(process).is_some_and(|op| op.observes && self.step(op).is_some()) {
                self.next[process] += 1;
                self.remaining -= 1;
                self.observed.push(process);
            }
        }
    }

    /// Whether the configuration is known to lead nowhere.
    fn is_dead_end(&self) -> bool {
        !self.dead_ends.is_empty()
            && self.dead_ends.contains(&(self.next.clone(), self.states.clone()))
    }
}
