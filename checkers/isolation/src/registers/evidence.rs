//! Why one transaction on registers depends on another.

use std::cell::OnceCell;
use std::collections::VecDeque;

use danso_vocab::Op;
use rustc_hash::{FxHashMap, FxHashSet};

use super::super::cases::{Evidence, Reason, Step};
use super::super::explain::summary;
use super::super::graph::Kinds;
use super::given::{self, Pair};
use super::{Assumptions, Mop, NIL_VALUE, NONE, Registers};

/// The transactions on registers, with what is assumed about them.
pub(crate) struct RegisterEvidence<'r> {
    registers: &'r Registers<'r, 'r>,
    assumptions: Assumptions,
    /// The orders of versions that follow from the assumptions: the register and both writers.
    given: OnceCell<FxHashSet<(u32, u32, u32)>>,
}

impl<'r> RegisterEvidence<'r> {
    pub(crate) fn new(registers: &'r Registers<'_, '_>, assumptions: Assumptions) -> Self {
        RegisterEvidence { registers, assumptions, given: OnceCell::new() }
    }

    /// The value that a transaction leaves in a register.
    fn written(&self, txn: u32, key: u32) -> u32 {
        let mops = self.registers.txns.mops(txn).iter().rev();
        mops.filter(|mop| mop.key() == key).find_map(|mop| mop.written()).unwrap_or(NIL_VALUE)
    }

    /// The transactions that took effect and wrote or read a value; for each whether the database
    /// returned the number of that version.
    fn users(&self, key: u32, value: u32) -> Vec<(u32, bool)> {
        let txns = self.registers.txns;
        let uses =
            |mop: &Mop| *mop == Mop::Write { key, value } || *mop == Mop::Read { key, value };
        let all = (0..txns.len() as u32).filter(|txn| self.registers.committed(*txn));
        let users = all.filter(|txn| txns.mops(*txn).iter().any(uses));
        let is_numbered = |txn: u32| {
            let answered = txns.op(txn).ret_micro_ops().into_iter().flatten();
            txns.mops(txn)
                .iter()
                .zip(answered)
                .any(|(mop, seen)| uses(mop) && seen.version.is_some())
        };
        users.map(|txn| (txn, is_numbered(txn))).collect()
    }

    /// Why the assumptions put one value of a register before another one.
    fn order(&self, key: u32, before: u32, after: u32) -> Reason {
        let (txns, assumed) = (self.registers.txns, self.assumptions);
        let (earlier, later) = (self.users(key, before), self.users(key, after));
        let (first, second) = (txns.value_of(key, before), txns.value_of(key, after));
        let id = |txn: u32| txns.op(txn).id();
        let reason = |words: String, a: u32, b: u32| Reason { words, witnesses: vec![a, b] };
        // The order of a process counts what each transaction first reads, and what it leaves.
        let reads = |txn: u32, value: u32| {
            txns.mops(txn).iter().find(|mop| mop.key() == key) == Some(&Mop::Read { key, value })
        };
        let leaves = |txn: u32, value: u32| value != NIL_VALUE && self.written(txn, key) == value;
        let counts = |txn: u32, value: u32| reads(txn, value) || leaves(txn, value);
        let mut by_process = FxHashMap::default();
        for (txn, _) in earlier.iter().filter(|(txn, _)| counts(*txn, before)) {
            by_process.entry(txns.process(*txn)).or_insert(*txn);
        }
        let updates = |txn: &u32| reads(*txn, before) && leaves(*txn, after);
        let later_txns = || later.iter().map(|(txn, _)| *txn);
        if (assumed.wfr_keys || assumed.sequential_keys)
            && let Some(txn) = later_txns().find(updates)
        {
            let words = format!("writes follow reads, and {} read the value {first}", id(txn));
            return reason(words, txn, txn);
        }
        let follows = |b: u32| Some((*by_process.get(&txns.process(b)).filter(|a| **a < b)?, b));
        if assumed.sequential_keys
            && let Some((a, b)) = later_txns().filter(|txn| counts(*txn, after)).find_map(follows)
        {
            let words = format!(
                "registers are sequentially consistent, and {} used the value {first} in {} before \
                 {second} in {}",
                txns.op(a).process(),
                id(a),
                id(b)
            );
            return reason(words, a, b);
        }
        if assumed.linearizable_keys
            && let Some(a) = earlier.iter().map(|(txn, _)| *txn).min_by_key(|txn| txns.res(*txn))
            && let Some(b) = later_txns().find(|b| txns.res(a) < txns.inv(*b))
        {
            let words = format!(
                "registers are linearizable, and {} with the value {first} completed before {} with \
                 the value {second} was invoked",
                id(a),
                id(b)
            );
            return reason(words, a, b);
        }
        // The numbers of one version need not agree with each other.
        let numbered = earlier.iter().chain(&later).filter(|(_, is_numbered)| *is_numbered);
        let words = "the database numbered the versions in this order".to_owned();
        Reason { words, witnesses: numbered.map(|(txn, _)| *txn).collect() }
    }

    /// The orders of versions of a register that contradict each other, each with its reason.
    pub(crate) fn contradiction(&self, key: u32) -> Vec<Reason> {
        let (registers, txns) = (self.registers, self.registers.txns);
        let (mut pairs, _) = given::pairs(registers, self.assumptions);
        pairs.retain(|pair| pair.key == key);
        let Some(first) = given::cyclic(registers, &pairs).first().map(|at| &pairs[*at]) else {
            return Vec::new();
        };
        let mut next = FxHashMap::<u32, Vec<&Pair>>::default();
        pairs.iter().for_each(|pair| next.entry(pair.before).or_default().push(pair));
        // The way back; the initial version precedes all others without a reason.
        let mut reached = FxHashMap::<u32, &Pair>::default();
        let mut queue = VecDeque::from_iter((first.after != NONE).then_some(first.after));
        while let Some(version) = queue.pop_front() {
            for pair in next.get(&version).into_iter().flatten() {
                if pair.after != first.after && !reached.contains_key(&pair.after) {
                    reached.insert(pair.after, pair);
                    queue.push_back(pair.after);
                }
            }
        }
        let cycle = std::iter::successors(Some(first), |pair| reached.get(&pair.before).copied());
        let mut cycle: Vec<&Pair> = cycle.collect();
        cycle[1..].reverse();
        let reason = |pair: &&Pair| {
            let ends = [pair.before, pair.after].map(|at| registers.versions.get(at as usize));
            let [before, after] = ends.map(|version| version.map_or(NIL_VALUE, |v| v.value));
            let Reason { words, mut witnesses } = self.order(key, before, after);
            witnesses.extend(ends.into_iter().flatten().map(|version| version.writer));
            let (before, after) = (txns.value_of(key, before), txns.value_of(key, after));
            Reason { words: format!("the value {before} precedes {after}: {words}"), witnesses }
        };
        cycle.iter().map(reason).collect()
    }

    fn why_reads(&self, from: u32, to: u32, key: Option<u32>) -> Option<String> {
        let txns = self.registers.txns;
        txns.mops(to).iter().find_map(|mop| {
            let Mop::Read { key: read, value } = *mop else { return None };
            let is_source = txns.mops(from).contains(&Mop::Write { key: read, value });
            (is_source && key.is_none_or(|key| key == read)).then(|| {
                let (a, b) = (txns.op(from).id(), txns.op(to).id());
                format!("{b} read key {} as {}, which {a} wrote", txns.key(read), txns.value(value))
            })
        })
    }
}

impl Evidence for RegisterEvidence<'_> {
    fn op(&self, txn: u32) -> Op<'_> {
        self.registers.txns.op(txn)
    }

    fn summary(&self, txn: u32) -> String {
        summary(self.registers.txns, txn)
    }

    fn key(&self, key: u32) -> String {
        self.registers.txns.key(key).to_string()
    }

    fn is_ordered(&self, key: u32, earlier: u32, later: u32) -> bool {
        let given = self.given.get_or_init(|| {
            let version = |number: u32| self.registers.versions[number as usize];
            let pairs = given::orders(self.registers, self.assumptions).0.into_iter();
            pairs.map(|(a, b)| (version(a).key, version(a).writer, version(b).writer)).collect()
        });
        given.contains(&(key, earlier, later))
    }

    fn why(&self, step: Step, to: u32) -> Reason {
        let txns = self.registers.txns;
        let (a, b) = (txns.op(step.from).id(), txns.op(to).id());
        let Some(key) = step.key.filter(|_| step.kind != Kinds::WR) else {
            let words = self.why_reads(step.from, to, step.key);
            return words.unwrap_or_else(|| format!("{b} depends on {a}")).into();
        };
        let old = step.earlier.map_or(NIL_VALUE, |txn| self.written(txn, key));
        let new = self.written(to, key);
        let (name, before, after) = (txns.key(key), txns.value_of(key, old), txns.value(new));
        let uses = match step.kind {
            Kinds::WW => format!("{a} set key {name} to {before}"),
            _ => format!("{a} read key {name} as {before}"),
        };
        let Some(earlier) = step.earlier else {
            return format!("{uses}, its initial value, which {b} overwrote with {after}").into();
        };
        if !self.is_ordered(key, earlier, to) {
            let words = format!("{uses}, which {b} would overwrite with {after}");
            return Reason { words, witnesses: vec![earlier] };
        }
        let Reason { words, mut witnesses } = self.order(key, old, new);
        witnesses.push(earlier);
        Reason { words: format!("{uses}, which {b} overwrote with {after} ({words})"), witnesses }
    }
}
