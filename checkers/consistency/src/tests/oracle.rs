//! The definitions of the levels, literally: all orders are tried.

use danso_vocab::{History, Status, Value};

/// An operation that did not fail.
#[derive(Clone, Debug)]
struct Op {
    process: u32,
    key: Value,
    reads: Option<Value>,
    writes: Option<Value>,
    inv: u32,
    res: u32,
    certain: bool,
}

/// A small history of registers that begin with nil, by invocation.
pub(super) struct Small {
    ops: Vec<Op>,
}

/// Operations that took effect, and the one from which each of them read; `None` for the initial value.
struct World<'s> {
    ops: &'s [Op],
    /// Those that took effect.
    happened: Vec<usize>,
    from: Vec<Option<usize>>,
}

impl Small {
    pub(super) fn new(history: &History) -> Small {
        let mut ops = Vec::new();
        for op in history.ops().filter(|op| op.status() != Status::Fail) {
            let (arg, ret) = (op.arg().into_owned(), op.ret().map(|ret| ret.into_owned()));
            let (reads, writes) = match op.f() {
                "read" => (ret, None),
                "write" => (None, Some(arg)),
                _ => arg.pair().map(|(old, new)| (Some(old.clone()), Some(new.clone()))).unwrap(),
            };
            if reads.is_some() || writes.is_some() {
                ops.push(Op {
                    process: op.process().0,
                    key: op.key().unwrap().into_owned(),
                    reads,
                    writes,
                    inv: op.inv_rank(),
                    res: op.res_rank(),
                    certain: op.is_ok(),
                });
            }
        }
        Small { ops }
    }

    /// Whether a level allows the history.
    pub(super) fn is_allowed(&self, level: &str) -> bool {
        let uncertain: Vec<usize> =
            (0..self.ops.len()).filter(|op| !self.ops[*op].certain).collect();
        (0..1_u32 << uncertain.len()).any(|chosen| {
            let happened = (0..self.ops.len()).filter(|op| {
                let place = uncertain.iter().position(|other| other == op);
                place.is_none_or(|place| chosen >> place & 1 == 1)
            });
            let happened: Vec<usize> = happened.collect();
            let mut world = World { ops: &self.ops, happened, from: vec![None; self.ops.len()] };
            world.with_sources(0, &mut |world| world.satisfies(level))
        })
    }
}

/// All orders of these numbers in which none precedes one that must come before it, as long as `keep`
/// accepts what is there so far.
pub(super) fn any_order(
    order: &mut Vec<usize>,
    of: &[usize],
    before: &dyn Fn(usize, usize) -> bool,
    keep: &dyn Fn(&[usize]) -> bool,
) -> bool {
    if order.len() == of.len() {
        return true;
    }
    of.iter().any(|next| {
        let is_ready = !order.contains(next)
            && of.iter().all(|other| order.contains(other) || !before(*other, *next));
        if !is_ready {
            return false;
        }
        order.push(*next);
        let found = keep(order) && any_order(order, of, before, keep);
        order.pop();
        found
    })
}

impl World<'_> {
    /// Whether `holds` is true for some choice of the writes that were read.
    fn with_sources(&mut self, nth: usize, holds: &mut dyn FnMut(&World<'_>) -> bool) -> bool {
        let Some(op) = self.happened.get(nth).copied() else { return holds(self) };
        let Some(value) = &self.ops[op].reads else { return self.with_sources(nth + 1, holds) };
        let writes = |from: &usize| {
            let (write, read) = (&self.ops[*from], &self.ops[op]);
            // No process reads what it writes later.
            !(write.process == read.process && *from >= op)
                && write.key == read.key
                && write.writes.as_ref() == Some(value)
                && write.inv < read.res
        };
        let sources = self.happened.iter().copied().filter(writes).map(Some);
        let sources: Vec<_> = sources.chain(value.is_nil().then_some(None)).collect();
        sources.into_iter().any(|from| {
            self.from[op] = from;
            self.with_sources(nth + 1, holds)
        })
    }

    fn satisfies(&self, level: &str) -> bool {
        let processes = || self.happened.iter().map(|op| self.ops[*op].process);
        let causes = self.causes();
        match level {
            "sequential" => self.is_explained(&|_| true, &|_| true, &|a, b| self.is_earlier(a, b)),
            "causal" => processes().all(|p| self.has_view(p, &|a, b| causes[a][b])),
            "pram" => processes().all(|p| {
                // A compare-and-set comes after the write that it replaced.
                self.has_view(p, &|a, b| self.is_earlier(a, b) || self.replaces(b, a))
            }),
            "causal+" => self.converges(&causes),
            _ => processes().all(|p| {
                self.happened.iter().all(|op| self.is_current(level, p, &self.ops[*op].key))
            }),
        }
    }

    /// Whether an operation precedes another one in their process.
    fn is_earlier(&self, a: usize, b: usize) -> bool {
        self.ops[a].process == self.ops[b].process && a < b
    }

    fn replaces(&self, swap: usize, write: usize) -> bool {
        self.ops[swap].writes.is_some()
            && self.ops[swap].reads.is_some()
            && self.from[swap] == Some(write)
    }

    /// Whether each operation can have influenced each other one.
    fn causes(&self) -> Vec<Vec<bool>> {
        let count = self.ops.len();
        let mut causes = vec![vec![false; count]; count];
        for a in &self.happened {
            for b in &self.happened {
                let is_source = self.ops[*b].reads.is_some() && self.from[*b] == Some(*a);
                causes[*a][*b] = self.is_earlier(*a, *b) || is_source;
            }
        }
        for via in 0..count {
            for a in 0..count {
                for b in 0..count {
                    causes[a][b] |= causes[a][via] && causes[via][b];
                }
            }
        }
        causes
    }

    /// Whether one order of some operations explains some reads: each returns what the last write to its
    /// register wrote.
    fn is_explained(
        &self,
        contains: &dyn Fn(usize) -> bool,
        explains: &dyn Fn(usize) -> bool,
        before: &dyn Fn(usize, usize) -> bool,
    ) -> bool {
        let ops: Vec<usize> = self.happened.iter().copied().filter(|op| contains(*op)).collect();
        let is_cyclic = ops.iter().any(|op| before(*op, *op));
        let keep = |order: &[usize]| {
            let (last, earlier) = order.split_last().unwrap();
            let op = &self.ops[*last];
            let writes = |other: &&usize| {
                self.ops[**other].writes.is_some() && self.ops[**other].key == op.key
            };
            op.reads.is_none()
                || !explains(*last)
                || earlier.iter().rev().find(writes).copied() == self.from[*last]
        };
        !is_cyclic && any_order(&mut Vec::new(), &ops, before, &keep)
    }

    /// Whether one order of all writes explains the reads of a process.
    fn has_view(&self, process: u32, before: &dyn Fn(usize, usize) -> bool) -> bool {
        let own = |op: usize| self.ops[op].process == process;
        self.is_explained(&|op| own(op) || self.ops[op].writes.is_some(), &own, before)
    }

    /// Whether in one order of all writes each read shows the last of those that can have influenced it.
    fn converges(&self, causes: &[Vec<bool>]) -> bool {
        let writes = self.happened.iter().copied().filter(|op| self.ops[*op].writes.is_some());
        let writes: Vec<usize> = writes.collect();
        let all_shown = |order: &[usize]| {
            order.len() < writes.len()
                || self.happened.iter().filter(|read| self.ops[**read].reads.is_some()).all(
                    |read| {
                        let sees = |write: &&usize| {
                            causes[**write][*read] && self.ops[**write].key == self.ops[*read].key
                        };
                        order.iter().rev().find(sees).copied() == self.from[*read]
                    },
                )
        };
        let is_cyclic = self.happened.iter().any(|op| causes[*op][*op]);
        !is_cyclic
            && (!writes.is_empty() || all_shown(&[]))
            && any_order(&mut Vec::new(), &writes, &|a, b| causes[a][b], &all_shown)
    }

    /// Whether a process can order the writes to a register such that none of its reads is too old.
    fn is_current(&self, guarantee: &str, process: u32, key: &Value) -> bool {
        let of_key = |op: &usize| self.ops[*op].key == *key;
        let writes = self.happened.iter().copied().filter(of_key);
        let writes: Vec<usize> = writes.filter(|op| self.ops[*op].writes.is_some()).collect();
        let reads = self
            .happened
            .iter()
            .copied()
            .filter(|op| self.ops[*op].process == process && self.ops[*op].reads.is_some());
        let reads: Vec<usize> = reads.collect();
        let own = reads.iter().copied().filter(of_key);
        let own: Vec<usize> = own.collect();
        let is_older = |a: usize, b: usize| {
            let was_read = |read: &usize| self.from[*read] == Some(a) && self.is_earlier(*read, b);
            self.is_earlier(a, b) || self.replaces(b, a) || own.iter().any(was_read)
        };
        // What the process has seen of other ones when a read ends.
        let seen = |read: usize| {
            let until = reads.iter().filter(move |other| **other <= read);
            let writes = until.filter_map(|other| self.from[*other]);
            writes.filter(|write| self.ops[*write].process != process).collect::<Vec<_>>()
        };
        let must_include = |read: usize, write: usize| match guarantee {
            "read-your-writes" => self.is_earlier(write, read),
            "monotonic-reads" => own
                .iter()
                .any(|other| self.is_earlier(*other, read) && self.from[*other] == Some(write)),
            "monotonic-writes" => seen(read).into_iter().any(|other| self.is_earlier(write, other)),
            "writes-follow-reads" => seen(read).into_iter().any(|other| {
                let caused =
                    |op: &usize| self.from[*op] == Some(write) && self.is_earlier(*op, other);
                self.happened.iter().any(caused)
            }),
            other => panic!("no level {other}"),
        };
        let is_fine = |order: &[usize]| {
            let place = |write: usize| order.iter().position(|other| *other == write);
            order.len() < writes.len()
                || own.iter().all(|read| {
                    let included = writes.iter().filter(|write| must_include(*read, **write));
                    let shown = self.from[*read].and_then(place);
                    included.into_iter().all(|write| place(*write) <= shown)
                })
        };
        let is_cyclic = writes.iter().any(|write| is_older(*write, *write));
        !is_cyclic
            && (!writes.is_empty() || is_fine(&[]))
            && any_order(&mut Vec::new(), &writes, &is_older, &is_fine)
    }
}
