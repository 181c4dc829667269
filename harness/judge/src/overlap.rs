//! [`Overlap`]: how many operations ran at the same time as a write of their key. Only those can show
//! a race. It takes one pass over the operations, and memory only for the keys that are in use.

use danso_vocab::history::MicroOpKind;
use danso_vocab::{History, Op, Plan, Value};
use fnv::FnvHashMap;

use crate::plan::Operation;

/// Overlap is too rare if it concerns less than one in this many operations,
const RARE_SHARE: u64 = 20;
/// and fewer than this many in all.
const RARE_COUNT: u64 = 100;
/// The number of keys at which those without a running operation are first removed.
const MIN_PRUNED: usize = 1024;

/// Counts of operations that succeeded. The others may never have reached the system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Overlap {
    pub(crate) overlapping: u64,
    pub(crate) succeeded: u64,
}

/// The operations on a key that may still run. Times are ranks.
#[derive(Default)]
struct Running {
    /// The last end of a write.
    write_end: u32,
    /// The end and the row of those that have not overlapped a write of this key.
    alone: Vec<(u32, usize)>,
}

impl Running {
    /// Adds the next operation in the order of invocation, and marks the rows that overlap a write.
    fn add(&mut self, op: Op<'_>, writes: bool, marks: &mut [bool]) {
        let (start, end) = (op.inv_rank(), op.res_rank());
        if writes {
            self.alone.drain(..).for_each(|(end, row)| marks[row] |= end > start);
        } else if self.alone.len() == self.alone.capacity() {
            self.alone.retain(|(end, _)| *end > start);
            self.alone.reserve(self.alone.len());
        }
        if self.write_end > start {
            marks[op.row()] = true;
        } else {
            self.alone.push((end, op.row()));
        }
        if writes {
            self.write_end = self.write_end.max(end);
        }
    }

    fn is_active(&self, now: u32) -> bool {
        self.write_end > now || self.alone.iter().any(|(end, _)| *end > now)
    }
}

impl Overlap {
    /// Counts them. Operations that `ops` does not declare as reads count as writes.
    pub(crate) fn new(history: &History, plan: Option<&Plan>, ops: &[Operation]) -> Overlap {
        let is_write = |f| !ops.iter().any(|op| op.f == f && op.reads);
        let writes: Vec<bool> = history.fs().map(is_write).collect();
        // The key of a saga is its id, and not the data for which sagas compete.
        let has_keys = plan.is_none_or(|plan| plan.workload.name != danso_workloads::saga::NAME);
        let mut running = FnvHashMap::<Option<u32>, Running>::default();
        let (mut marks, mut keys) = (vec![false; history.len()], Vec::new());
        let (mut succeeded, mut prune_at) = (0, MIN_PRUNED);
        for op in history.ops().filter(|op| op.is_ok()) {
            succeeded += 1;
            match op.arg_micro_ops().filter(|micro_ops| micro_ops.len() > 0) {
                Some(micro_ops) => {
                    keys.extend(micro_ops.map(|it| {
                        let writes =
                            matches!(it.kind, MicroOpKind::Append(_) | MicroOpKind::Write(_));
                        (Some(history.txn_key(it.key)), writes)
                    }));
                    keys.sort_unstable_by_key(|(key, writes)| (*key, !writes));
                    keys.dedup_by_key(|(key, _)| *key);
                }
                None => {
                    keys.push((op.key_id().filter(|_| has_keys), writes[usize::from(op.f_id())]))
                }
            }
            for (key, writes) in keys.drain(..) {
                running.entry(key).or_default().add(op, writes, &mut marks);
            }
            if running.len() >= prune_at {
                running.retain(|_, key| key.is_active(op.inv_rank()));
                prune_at = prune_at.max(2 * running.len());
            }
        }
        Overlap { overlapping: marks.iter().filter(|mark| **mark).count() as u64, succeeded }
    }

    /// What the verdict says if almost nothing overlapped.
    pub(crate) fn remark(self, plan: &Plan, invoked: u64) -> Option<String> {
        let Overlap { overlapping, succeeded } = self;
        let clients_own_keys = plan.workload.name == danso_workloads::lease::WORKLOAD.name
            || plan.workload.name == danso_workloads::saga::NAME
            || plan.workload.params.get("write-once") == Some(&Value::Bool(true));
        if clients_own_keys
            || crate::plan::pairs::list(plan).is_some()
            || overlapping >= RARE_COUNT
            || overlapping * RARE_SHARE >= succeeded
        {
            return None;
        }
        let advice = match (plan.load.workers(), plan.load.rate) {
            (1, _) => "raise load.processes",
            _ if succeeded * 2 < invoked => "most operations did not succeed",
            (_, Some(_)) => "raise load.rate, or use fewer keys",
            (_, None) => "raise load.processes, or use fewer keys",
        };
        Some(format!(
            "races were hardly tested: {overlapping} of {succeeded} operations overlapped a write of \
             their key ({advice})"
        ))
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::{Call, Event, Outcome, Process, Rng, Time};

    use super::*;

    const OPS: &[Operation] = &[Operation::new("r", true)];

    fn random_history(rng: &mut Rng, events: u64, keys: u64) -> History {
        let mut open = vec![false; rng.between(1, 8) as usize];
        let access = |rng: &mut Rng| (*rng.pick(&["r", "w"]).unwrap(), rng.below(keys) as i64);
        let event = |time| {
            let process = Process(rng.below(open.len() as u64) as u32);
            let is_open = &mut open[process.0 as usize];
            *is_open = !*is_open;
            let micro_op = |(f, key): (&str, i64)| {
                Value::List(vec![
                    f.into(),
                    key.into(),
                    if f == "r" { Value::Nil } else { 1.into() },
                ])
            };
            let [first, second] = [access(rng), access(rng)];
            let invoke = |call| Event::Invoke { process, node: None, call };
            let event = match (*is_open, rng.chance(1, 4)) {
                (true, true) => invoke(Call::new("txn", vec![micro_op(first), micro_op(second)])),
                (true, false) => invoke(Call::new(first.0, ()).on(first.1)),
                (false, true) => Event::Complete { process, outcome: Outcome::Fail("x".into()) },
                (false, false) => Event::Complete { process, outcome: Outcome::Ok(Value::Nil) },
            };
            (Time(time), event)
        };
        History::from_events((1..=events).map(event)).unwrap()
    }

    /// The keys of an operation, each with whether it is written.
    fn accesses(op: Op<'_>) -> Vec<(Value, bool)> {
        if let Some(key) = op.key() {
            return vec![(key.into_owned(), op.f() == "w")];
        }
        let access = |parts: &[Value]| (parts[1].clone(), parts[0].str() == Some("w"));
        op.arg().list().unwrap().iter().map(|it| access(it.list().unwrap())).collect()
    }

    #[test]
    fn the_count_is_that_of_comparing_all_pairs() {
        for seed in 0..500 {
            let (events, keys) = if seed < 2 { (6_000, 1_300) } else { (60, 3) };
            let history = random_history(&mut Rng::new(seed), events, keys);
            let ok: Vec<_> = history.ops().filter(|op| op.is_ok()).collect();
            let overlaps = |op: Op<'_>, other: Op<'_>| {
                op.row() != other.row()
                    && Some(op.inv_time()) < other.res_time()
                    && Some(other.inv_time()) < op.res_time()
                    && accesses(op)
                        .into_iter()
                        .any(|(key, _)| accesses(other).contains(&(key, true)))
            };
            let count =
                ok.iter().filter(|op| ok.iter().any(|other| overlaps(**op, *other))).count();
            let expected = Overlap { overlapping: count as u64, succeeded: ok.len() as u64 };
            assert_eq!(Overlap::new(&history, None, OPS), expected, "seed {seed}");
        }
    }
}
