//! A fast path for sequential consistency of registers, which implies the weaker levels: builds one
//! order of all operations greedily.
//!
//! **Algorithm.** Our own heuristic; it can only prove that an order exists. Most systems write in one
//! order, which clients see sooner or later. An order of the writes to each register is guessed from
//! the times at which they were read. Then the operations are executed: each as soon as those before
//! it in its process were, and the register has the value that it reads. If processes deadlock, a
//! guess is wrong: the least certain one is reversed, and what was executed since is rolled back.
//!
//! **Invariant.** The executed operations are a legal sequential history that respects session order,
//! and no value is overwritten before all of its reads were executed.
//!
//! **Cost.** O(n) for n operations if few writes overlap: rollbacks have a budget of about n
//! operations. 28 bytes an operation.

use danso_checkers_common::index::{OptionIdx, indices};
use danso_checkers_common::rows::Rows;
use index_vec::{IndexVec, index_vec};

use super::execution::{Access, Execution, Source};
use super::ids::{KeyIdx, OpIdx, ProcessIdx};

/// How much more certain a guess is after it was reversed, in events.
const REVERSAL_MARGIN: i32 = 64;

/// Whether an order was found that explains all reads and respects session order.
pub(super) fn finds_order(execution: &Execution) -> bool {
    let mut scheduler = Scheduler::new(execution);
    // Each reversal costs what has to be executed again.
    let mut budget = execution.ops.len() + 1_000;
    loop {
        scheduler.run();
        if scheduler.executed.len() == scheduler.total {
            return true;
        }
        let Some((first, second)) = scheduler.weakest_guess() else { return false };
        let rolled_back = scheduler.reverse(first, second);
        match budget.checked_sub(rolled_back + 8 * execution.processes) {
            Some(left) => budget = left,
            None => return false,
        }
    }
}

/// The assumption that a write precedes another one of the same register.
type Guess = (OpIdx, OpIdx);

struct Scheduler<'e> {
    execution: &'e Execution,
    /// The number of operations that have to be executed.
    total: usize,
    executed: Vec<OpIdx>,
    /// The next operation of each process.
    frontier: IndexVec<ProcessIdx, OptionIdx<OpIdx>>,
    nodes: IndexVec<OpIdx, Node>,
    /// The last write of each register that was executed.
    current: IndexVec<KeyIdx, Source>,
    next_write: IndexVec<KeyIdx, OptionIdx<OpIdx>>,
    /// How many reads have yet to show the current value.
    pending_reads: IndexVec<KeyIdx, u32>,
    /// Processes that can continue.
    ready: Vec<ProcessIdx>,
    /// The read at which each process is blocked.
    blocked_at: IndexVec<ProcessIdx, OptionIdx<OpIdx>>,
    /// Links the processes that wait for the same write.
    next_waiter: IndexVec<ProcessIdx, OptionIdx<ProcessIdx>>,
    /// The reads of each value, by [`Scheduler::version`]; built at the first deadlock.
    readers: Option<Rows<OpIdx, usize>>,
}

/// An operation. All fields but the first matter only for writes.
#[derive(Clone, Copy)]
struct Node {
    next_in_process: OptionIdx<OpIdx>,
    /// When it is guessed to have taken effect, as a rank.
    time: i32,
    /// Its neighbours in the guessed order of its register.
    next: OptionIdx<OpIdx>,
    previous: OptionIdx<OpIdx>,
    /// How many operations read it.
    readers: u32,
    /// The head of the list of processes that wait for it.
    first_waiter: OptionIdx<ProcessIdx>,
}

impl<'e> Scheduler<'e> {
    fn new(execution: &'e Execution) -> Scheduler<'e> {
        let Execution { keys, processes, .. } = *execution;
        let mut this = Scheduler {
            execution,
            total: 0,
            executed: Vec::with_capacity(execution.ops.len()),
            frontier: index_vec![OptionIdx::NONE; processes],
            nodes: unlinked_nodes(execution),
            current: index_vec![Source::INITIAL; keys],
            next_write: index_vec![OptionIdx::NONE; keys],
            pending_reads: index_vec![0; keys],
            ready: indices(processes).rev().collect(),
            blocked_at: index_vec![OptionIdx::NONE; processes],
            next_waiter: index_vec![OptionIdx::NONE; processes],
            readers: None,
        };
        let mut last_op: IndexVec<ProcessIdx, _> = index_vec![OptionIdx::NONE; processes];
        let mut last_write: IndexVec<KeyIdx, _> = index_vec![OptionIdx::<OpIdx>::NONE; keys];
        for (at, op) in execution.iter().filter(|(_, op)| op.writes || op.reads()) {
            this.total += 1;
            match last_op[op.process].replace(at) {
                None => this.frontier[op.process] = at.into(),
                Some(last) => this.nodes[last].next_in_process = at.into(),
            }
            if op.reads() {
                this.pending_reads[op.key] += u32::from(op.read_from == Source::INITIAL);
            }
            if op.writes {
                // Insertion sort: nearly all writes are the latest so far.
                let (mut previous, mut next) = (last_write[op.key], OptionIdx::NONE);
                while let Some(other) = previous.get()
                    && this.nodes[other].time > this.nodes[at].time
                {
                    (previous, next) = (this.nodes[other].previous, previous);
                }
                this.link(at, previous, next);
                if next.is_none() {
                    last_write[op.key] = at.into();
                }
            }
        }
        this
    }

    fn op(&self, at: OpIdx) -> &'e Access {
        &self.execution.ops[at]
    }

    /// Puts a write between two others of its register.
    fn link(&mut self, at: OpIdx, previous: OptionIdx<OpIdx>, next: OptionIdx<OpIdx>) {
        (self.nodes[at].previous, self.nodes[at].next) = (previous, next);
        if let Some(previous) = previous.get() {
            self.nodes[previous].next = at.into();
        }
        if let Some(next) = next.get() {
            self.nodes[next].previous = at.into();
        }
        let next_write = &mut self.next_write[self.execution.ops[at].key];
        if *next_write == next {
            *next_write = at.into();
        }
    }

    /// Executes operations until all processes are blocked or done.
    fn run(&mut self) {
        while let Some(process) = self.ready.pop() {
            while self.frontier[process].get().is_some_and(|at| self.try_execute(process, at)) {}
        }
    }

    /// Executes `at`, the next operation of `process`, if that is possible.
    fn try_execute(&mut self, process: ProcessIdx, at: OpIdx) -> bool {
        let op = self.op(at);
        let key = op.key;
        if op.reads() && op.read_from != self.current[key] {
            if let Some(write) = op.source().filter(|_| self.blocked_at[process] != at) {
                self.blocked_at[process] = at.into();
                self.next_waiter[process] = self.nodes[write].first_waiter.replace(process).into();
            }
            return false;
        }
        if op.writes {
            if self.next_write[key] != at || self.pending_reads[key] > u32::from(op.reads()) {
                return false;
            }
            self.current[key] = at.into();
            self.pending_reads[key] = self.nodes[at].readers;
            self.next_write[key] = self.nodes[at].next;
            let mut next_waiter = self.nodes[at].first_waiter.take();
            while let Some(waiter) = next_waiter {
                self.blocked_at[waiter] = OptionIdx::NONE;
                self.ready.push(waiter);
                next_waiter = self.next_waiter[waiter].get();
            }
        } else {
            self.pending_reads[key] -= 1;
        }
        self.frontier[process] = self.nodes[at].next_in_process;
        self.executed.push(at);
        if let Some(next) = self.next_write[key].get()
            && self.pending_reads[key] <= u32::from(self.op(next).reads())
        {
            let writer = self.op(next).process;
            if writer != process && self.frontier[writer] == next {
                self.ready.push(writer);
            }
        }
        true
    }

    /// Reverts the last operation that was executed.
    fn roll_back(&mut self) {
        let Some(at) = self.executed.pop() else { return };
        let op = self.op(at);
        self.frontier[op.process] = at.into();
        if op.writes {
            let previous = self.nodes[at].previous.get();
            self.current[op.key] = previous.map_or(Source::INITIAL, Source::from);
            self.next_write[op.key] = at.into();
            self.pending_reads[op.key] = u32::from(op.reads());
        } else {
            self.pending_reads[op.key] += 1;
        }
    }

    /// The least certain guess on a cycle of the wait-for graph.
    fn weakest_guess(&mut self) -> Option<Guess> {
        let mut process = self.frontier.position(|next| next.is_some())?;
        let mut path = Vec::new();
        let mut depth: IndexVec<ProcessIdx, _> = index_vec![None; self.frontier.len()];
        while depth[process].is_none() {
            depth[process] = Some(path.len());
            let (next, guess) = self.waits_for(process)?;
            path.push(guess);
            process = next;
        }
        let cycle = path.drain(depth[process]?..).flatten();
        cycle.min_by_key(|(first, second)| self.nodes[*second].time - self.nodes[*first].time)
    }

    /// A number for a value of a register: the index of its write, or a greater one for the initial
    /// value.
    fn version(execution: &Execution, key: KeyIdx, source: Source) -> usize {
        source.write().map_or(execution.ops.len() + key.index(), OpIdx::index)
    }

    /// The process for which this one waits, and the guess because of which it does.
    fn waits_for(&mut self, process: ProcessIdx) -> Option<(ProcessIdx, Option<Guess>)> {
        let at = self.frontier[process].get()?;
        let op = self.op(at);
        let current = self.current[op.key];
        if op.reads() && op.read_from != current {
            return Some((self.op(op.source()?).process, None));
        }
        let next_write = self.next_write[op.key].get()?;
        if next_write != at {
            return Some((self.op(next_write).process, Some((next_write, at))));
        }
        // Another operation has yet to read the value.
        let execution = self.execution;
        let readers = self.readers.get_or_insert_with(|| {
            let reads = execution.iter().filter(|(_, op)| op.reads());
            let reads = reads.map(|(at, op)| (Self::version(execution, op.key, op.read_from), at));
            Rows::new(execution.ops.len() + execution.keys, reads)
        });
        let is_pending = |read: &&OpIdx| {
            let next = self.frontier[execution.ops[**read].process].get();
            **read != at && next.is_some_and(|next| **read >= next)
        };
        let readers = readers.of(Self::version(execution, op.key, current));
        let reader = readers.iter().find(is_pending)?;
        let guess = current.write().filter(|_| op.read_from != current).map(|write| (write, at));
        Some((execution.ops[*reader].process, guess))
    }

    /// Moves the write `second` before `first`. Returns how many operations were rolled back.
    fn reverse(&mut self, first: OpIdx, second: OpIdx) -> usize {
        let executed = self.executed.len();
        while self.current[self.op(first).key] == first.into() {
            self.roll_back();
        }
        let Node { previous, next, .. } = self.nodes[second];
        if let Some(previous) = previous.get() {
            self.nodes[previous].next = next;
        }
        if let Some(next) = next.get() {
            self.nodes[next].previous = previous;
        }
        self.link(second, self.nodes[first].previous, first.into());
        self.nodes[second].time = self.nodes[first].time - REVERSAL_MARGIN;
        for process in indices::<ProcessIdx>(self.frontier.len()) {
            if let Some(write) = self.blocked_at[process].take().and_then(|at| self.op(at).source())
            {
                self.nodes[write].first_waiter = OptionIdx::NONE;
            }
            self.ready.push(process);
        }
        executed - self.executed.len()
    }
}

/// The operations without an order. A write is likely to have taken effect at the first completion or
/// the last invocation of the operations that wrote or read its value, whichever is earlier.
fn unlinked_nodes(execution: &Execution) -> IndexVec<OpIdx, Node> {
    let node = |op: &Access| Node {
        next_in_process: OptionIdx::NONE,
        time: op.inv as i32,
        next: OptionIdx::NONE,
        previous: OptionIdx::NONE,
        readers: 0,
        first_waiter: OptionIdx::NONE,
    };
    let mut nodes: IndexVec<OpIdx, Node> = execution.ops.iter().map(node).collect();
    let mut first_end: IndexVec<OpIdx, u32> = execution.ops.iter().map(|op| op.res).collect();
    for op in &execution.ops {
        if let Some(write) = op.source() {
            let node = &mut nodes[write];
            node.time = node.time.max(op.inv as i32);
            node.readers += 1;
            first_end[write] = first_end[write].min(op.res);
        }
    }
    for (node, end) in nodes.iter_mut().zip(first_end) {
        node.time = end.min(node.time as u32) as i32;
    }
    nodes
}
