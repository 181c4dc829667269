//! Brute force for small histories of transactions: what the fast checkers are compared with.
//!
//! | module | decides by |
//! | --- | --- |
//! | [`replay`] | running whole transactions on a store in every order, for serializability and snapshot isolation |
//! | [`axioms`] | trying every order of commits with the definition of each level |
//! | [`stores`] | nothing: simulates a store of each level, whose histories are therefore valid |
//! | [`replicas`] | nothing: simulates the protocols of replicated stores |
//!
//! The first two share only [`SmallHistory`], the history, and must agree where both decide. A
//! transaction of unknown outcome may count, at any later time, or not; nothing is known of what it
//! read.

pub(crate) mod axioms;
mod readings;
pub(crate) mod replay;
pub(crate) mod replicas;
pub(crate) mod stores;
pub(crate) mod tests;

use danso_vocab::{History, Op, Status, Value};
use rustc_hash::FxHashMap;

/// An isolation level that brute force decides; each implies those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum OracleLevel {
    /// Reads see the last write of their own transaction, or else that of a committed one, and there is
    /// no cycle of reads and writes.
    ReadCommitted,
    /// After a transaction was read from, its other writes are visible to later reads.
    MonotonicAtomicView,
    /// A transaction is visible as a whole or not at all.
    ReadAtomic,
    /// What a visible transaction saw is visible, too.
    Causal,
    /// Also, what a transaction overwrites is visible to it.
    ParallelSnapshot,
    /// Also, all transactions see the commits in one order.
    Snapshot,
    /// Everything earlier is visible.
    Serializable,
}

impl OracleLevel {
    pub(crate) const ALL: [OracleLevel; 7] = [
        OracleLevel::ReadCommitted,
        OracleLevel::MonotonicAtomicView,
        OracleLevel::ReadAtomic,
        OracleLevel::Causal,
        OracleLevel::ParallelSnapshot,
        OracleLevel::Snapshot,
        OracleLevel::Serializable,
    ];
}

/// Which transactions commit before others, whatever these read. From read atomic on they are also
/// visible to them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TimeOrder {
    /// None.
    Free,
    /// Those of the same process: strong session levels.
    Session,
    /// Those that had ended before: strong levels.
    RealTime,
}

impl TimeOrder {
    pub(crate) const ALL: [TimeOrder; 3] =
        [TimeOrder::Free, TimeOrder::Session, TimeOrder::RealTime];
}

/// The levels that brute force decides, by name. Transactional causal consistency includes sessions.
pub(crate) const DECIDED: [(&str, OracleLevel, TimeOrder); 17] = [
    ("read-committed", OracleLevel::ReadCommitted, TimeOrder::Free),
    ("strong-session-read-committed", OracleLevel::ReadCommitted, TimeOrder::Session),
    ("strong-read-committed", OracleLevel::ReadCommitted, TimeOrder::RealTime),
    ("monotonic-atomic-view", OracleLevel::MonotonicAtomicView, TimeOrder::Free),
    ("strong-session-monotonic-atomic-view", OracleLevel::MonotonicAtomicView, TimeOrder::Session),
    ("read-atomic", OracleLevel::ReadAtomic, TimeOrder::Free),
    ("strong-session-read-atomic", OracleLevel::ReadAtomic, TimeOrder::Session),
    ("causal-cerone", OracleLevel::Causal, TimeOrder::Free),
    ("causal", OracleLevel::Causal, TimeOrder::Session),
    ("parallel-snapshot-isolation", OracleLevel::ParallelSnapshot, TimeOrder::Free),
    (
        "strong-session-parallel-snapshot-isolation",
        OracleLevel::ParallelSnapshot,
        TimeOrder::Session,
    ),
    ("snapshot-isolation", OracleLevel::Snapshot, TimeOrder::Free),
    ("strong-session-snapshot-isolation", OracleLevel::Snapshot, TimeOrder::Session),
    ("strong-snapshot-isolation", OracleLevel::Snapshot, TimeOrder::RealTime),
    ("serializable", OracleLevel::Serializable, TimeOrder::Free),
    ("strong-session-serializable", OracleLevel::Serializable, TimeOrder::Session),
    ("strict-serializable", OracleLevel::Serializable, TimeOrder::RealTime),
];

/// A small history of transactions on lists or registers.
#[derive(Clone, Debug)]
pub(crate) struct SmallHistory {
    /// Whether writes append to lists. Otherwise they replace the value of a register.
    pub(crate) lists: bool,
    pub(crate) keys: usize,
    /// Those that did not fail.
    pub(crate) txns: Vec<SmallTxn>,
    /// What each object holds before the first write; only [`replay`] supports any.
    initial: Vec<u32>,
    values: Ids,
}

/// A transaction.
#[derive(Clone, Debug)]
pub(crate) struct SmallTxn {
    /// Whether it certainly committed.
    pub(crate) ok: bool,
    pub(crate) steps: Vec<SmallStep>,
    process: u32,
    inv: u32,
    res: u32,
}

/// What a transaction does with one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SmallStep {
    Write(usize, u32),
    /// The elements of the list, or the value of the register: empty if nothing was written.
    Read(usize, Vec<u32>),
}

/// Dense ids for keys or values.
#[derive(Clone, Debug, Default)]
struct Ids(FxHashMap<Value, usize>);

impl Ids {
    fn id(&mut self, value: &Value) -> usize {
        let next = self.0.len();
        *self.0.entry(value.clone()).or_insert(next)
    }
}

impl SmallHistory {
    /// The transactions of a history: every operation is one.
    pub(crate) fn new(history: &History) -> SmallHistory {
        let (mut keys, mut values, mut lists) = (Ids::default(), Ids::default(), false);
        let mut txns = Vec::new();
        for op in history.ops().filter(|op| op.status() != Status::Fail) {
            let mut steps = Vec::new();
            let mops = op.ret().unwrap_or_else(|| op.arg());
            for mop in mops.list().expect("a transaction is a list") {
                let Some([f, key, value]) = mop.list() else { panic!("{mop} of {op}") };
                let key = keys.id(key);
                match (f.str(), value) {
                    (Some("r"), _) if !op.is_ok() => {}
                    (Some("r"), Value::Nil) => steps.push(SmallStep::Read(key, Vec::new())),
                    (Some("r"), Value::List(list)) => {
                        let list = list.iter().map(|value| values.id(value) as u32);
                        steps.push(SmallStep::Read(key, list.collect()));
                    }
                    (Some("r"), value) => {
                        steps.push(SmallStep::Read(key, vec![values.id(value) as u32]));
                    }
                    (Some(f), value) => {
                        lists |= f == "append";
                        steps.push(SmallStep::Write(key, values.id(value) as u32));
                    }
                    (None, _) => panic!("{mop} of {op}"),
                }
            }
            txns.push(SmallTxn::new(op, steps));
        }
        assert!(txns.len() <= 64, "brute force is for small histories");
        SmallHistory { lists, keys: keys.0.len(), txns, initial: Vec::new(), values }
    }

    /// The same transactions on registers with this initial value.
    pub(crate) fn beginning_with(mut self, value: &Value) -> SmallHistory {
        self.initial = vec![self.values.id(value) as u32];
        self
    }

    /// For each transaction those that must precede it, as a set.
    fn earlier(&self, order: TimeOrder) -> Vec<u64> {
        // Two operations of a process may overlap, if their clock is coarse.
        let session = |a: &SmallTxn, b: &SmallTxn| a.process == b.process && a.inv < b.inv;
        let precedes = |a: &SmallTxn, b: &SmallTxn| match order {
            TimeOrder::Free => false,
            TimeOrder::Session => session(a, b),
            TimeOrder::RealTime => a.res < b.inv || session(a, b),
        };
        let before = |b: &SmallTxn| {
            let those = self.txns.iter().enumerate().filter(|(_, a)| precedes(a, b));
            those.fold(0, |set, (nth, _)| set | 1 << nth)
        };
        self.txns.iter().map(before).collect()
    }

    /// The transactions that certainly committed, as a set.
    fn certain(&self) -> u64 {
        let certain = self.txns.iter().enumerate().filter(|(_, txn)| txn.ok);
        certain.fold(0, |set, (nth, _)| set | 1 << nth)
    }
}

impl SmallTxn {
    fn new(op: Op<'_>, steps: Vec<SmallStep>) -> SmallTxn {
        let (process, inv, res) = (op.process().0, op.inv_rank(), op.res_rank());
        SmallTxn { ok: op.is_ok(), steps, process, inv, res }
    }

    /// The keys it writes, as a set.
    fn written(&self) -> u64 {
        self.steps.iter().fold(0, |set, step| match step {
            SmallStep::Write(key, _) => set | 1 << key,
            SmallStep::Read(..) => set,
        })
    }
}
