//! Why one transaction on registers depends on another.

use std::cell::OnceCell;
use std::collections::VecDeque;

use danso_vocab::Op;
use rustc_hash::{FxHashMap, FxHashSet};

use super::given::{self, OrderedPair};
use super::{Assumptions, Mop, RegisterVersions};
use crate::cases::{Access, CycleStep, Evidence, Justification};
use crate::explain::accesses;
use crate::graph::EdgeKinds;
use crate::ids::{KeyId, TxnId, ValueId, VersionId};

/// The transactions on registers, with what is assumed about them.
pub(crate) struct RegisterEvidence<'r> {
    registers: &'r RegisterVersions<'r, 'r>,
    assumptions: Assumptions,
    /// The orders of versions that follow from the assumptions: the register and both writers.
    given: OnceCell<FxHashSet<(KeyId, TxnId, TxnId)>>,
}

impl<'r> RegisterEvidence<'r> {
    pub(crate) fn new(registers: &'r RegisterVersions<'_, '_>, assumptions: Assumptions) -> Self {
        RegisterEvidence { registers, assumptions, given: OnceCell::new() }
    }

    /// The value that a transaction leaves in a register.
    fn written(&self, txn: TxnId, key: KeyId) -> ValueId {
        let mops = self.registers.txns.mops(txn).iter().rev();
        mops.filter(|mop| mop.key() == key)
            .find_map(|mop| mop.written())
            .unwrap_or(ValueId::INITIAL)
    }

    /// The transactions that took effect and wrote or read a value; for each whether the database
    /// returned the number of that version.
    fn users(&self, key: KeyId, value: ValueId) -> Vec<(TxnId, bool)> {
        let txns = self.registers.txns;
        let uses =
            |mop: &Mop| *mop == Mop::Write { key, value } || *mop == Mop::Read { key, value };
        let all = txns.ids().filter(|txn| self.registers.committed(*txn));
        let users = all.filter(|txn| txns.mops(*txn).iter().any(uses));
        let is_numbered = |txn: TxnId| {
            let answered = txns.op(txn).ret_micro_ops().into_iter().flatten();
            txns.mops(txn)
                .iter()
                .zip(answered)
                .any(|(mop, seen)| uses(mop) && seen.version.is_some())
        };
        users.map(|txn| (txn, is_numbered(txn))).collect()
    }

    /// Why the assumptions put one value of a register before another one.
    fn order(&self, key: KeyId, before: ValueId, after: ValueId) -> Justification {
        let (txns, assumed) = (self.registers.txns, self.assumptions);
        let (earlier, later) = (self.users(key, before), self.users(key, after));
        let (first, second) = (txns.value_of(key, before), txns.value_of(key, after));
        let id = |txn: TxnId| txns.name(txn);
        let reason =
            |text: String, a: TxnId, b: TxnId| Justification { text, witnesses: vec![a, b] };
        // The order of a process counts what each transaction first reads, and what it leaves.
        let reads = |txn: TxnId, value: ValueId| {
            txns.mops(txn).iter().find(|mop| mop.key() == key) == Some(&Mop::Read { key, value })
        };
        let leaves = |txn: TxnId, value: ValueId| {
            value != ValueId::INITIAL && self.written(txn, key) == value
        };
        let counts = |txn: TxnId, value: ValueId| reads(txn, value) || leaves(txn, value);
        let mut by_process = FxHashMap::default();
        for (txn, _) in earlier.iter().filter(|(txn, _)| counts(*txn, before)) {
            by_process.entry(txns.process(*txn)).or_insert(*txn);
        }
        let updates = |txn: &TxnId| reads(*txn, before) && leaves(*txn, after);
        let later_txns = || later.iter().map(|(txn, _)| *txn);
        if (assumed.wfr_keys || assumed.sequential_keys)
            && let Some(txn) = later_txns().find(updates)
        {
            let text = format!("writes follow reads, and {} read value {first}", id(txn));
            return reason(text, txn, txn);
        }
        let follows = |b: TxnId| Some((*by_process.get(&txns.process(b)).filter(|a| **a < b)?, b));
        if assumed.sequential_keys
            && let Some((a, b)) = later_txns().filter(|txn| counts(*txn, after)).find_map(follows)
        {
            let text = format!(
                "registers are sequentially consistent, and {} used value {first} in {} before value \
                 {second} in {}",
                txns.op(a).process(),
                id(a),
                id(b)
            );
            return reason(text, a, b);
        }
        if assumed.linearizable_keys
            && let Some(a) = earlier.iter().map(|(txn, _)| *txn).min_by_key(|txn| txns.res(*txn))
            && let Some(b) = later_txns().find(|b| txns.res(a) < txns.inv(*b))
        {
            let text = format!(
                "registers are linearizable, and {} with value {first} completed before {} with value \
                 {second} was invoked",
                id(a),
                id(b)
            );
            return reason(text, a, b);
        }
        // The numbers of one version need not agree with each other.
        let numbered = earlier.iter().chain(&later).filter(|(_, is_numbered)| *is_numbered);
        let text = "the database numbered the versions in this order".to_owned();
        Justification { text, witnesses: numbered.map(|(txn, _)| *txn).collect() }
    }

    /// The orders of versions of a register that contradict each other, each with its reason.
    pub(crate) fn contradiction(&self, key: KeyId) -> Vec<Justification> {
        let (registers, txns) = (self.registers, self.registers.txns);
        let (mut pairs, _) = given::pairs(registers, self.assumptions);
        pairs.retain(|pair| pair.key == key);
        let Some(first) = given::cyclic(registers, &pairs).first().map(|at| &pairs[*at]) else {
            return Vec::new();
        };
        let mut next = FxHashMap::<Option<VersionId>, Vec<&OrderedPair>>::default();
        pairs.iter().for_each(|pair| next.entry(pair.before.get()).or_default().push(pair));
        // The way back; the initial version precedes all others without a reason.
        let mut reached = FxHashMap::<Option<VersionId>, &OrderedPair>::default();
        let mut queue = VecDeque::from_iter(first.after.get().map(Some));
        while let Some(version) = queue.pop_front() {
            for pair in next.get(&version).into_iter().flatten() {
                let after = pair.after.get();
                if pair.after != first.after && !reached.contains_key(&after) {
                    reached.insert(after, pair);
                    queue.push_back(after);
                }
            }
        }
        let cycle =
            std::iter::successors(Some(first), |pair| reached.get(&pair.before.get()).copied());
        let mut cycle: Vec<&OrderedPair> = cycle.collect();
        cycle[1..].reverse();
        let reason = |pair: &&OrderedPair| {
            let ends = [pair.before.get(), pair.after.get()];
            let [before, after] = ends.map(|version| registers.value(version));
            let Justification { text, mut witnesses } = self.order(key, before, after);
            witnesses.extend(
                ends.into_iter().flatten().map(|version| registers.versions[version].writer),
            );
            let (before, after) = (txns.value_of(key, before), txns.value_of(key, after));
            Justification {
                text: format!("value {before} precedes value {after}: {text}"),
                witnesses,
            }
        };
        cycle.iter().map(reason).collect()
    }

    fn why_reads(&self, from: TxnId, to: TxnId, key: Option<KeyId>) -> Option<String> {
        let txns = self.registers.txns;
        txns.mops(to).iter().find_map(|mop| {
            let Mop::Read { key: read, value } = *mop else { return None };
            let is_source = txns.mops(from).contains(&Mop::Write { key: read, value });
            (is_source && key.is_none_or(|key| key == read)).then(|| {
                let (a, b, key, value) =
                    (txns.name(from), txns.name(to), txns.key(read), txns.value(value));
                format!("{a} set key {key} to {value}, so it precedes {b}, which read that value")
            })
        })
    }
}

impl Evidence for RegisterEvidence<'_> {
    fn op(&self, txn: TxnId) -> Op<'_> {
        self.registers.txns.op(txn)
    }

    fn accesses(&self, txn: TxnId) -> Vec<Access> {
        accesses(self.registers.txns, txn)
    }

    fn key(&self, key: KeyId) -> String {
        self.registers.txns.key(key).to_string()
    }

    fn is_ordered(&self, key: KeyId, earlier: TxnId, later: TxnId) -> bool {
        let given = self.given.get_or_init(|| {
            let version = |number: VersionId| self.registers.versions[number];
            let pairs = given::orders(self.registers, self.assumptions).0.into_iter();
            pairs.map(|(a, b)| (version(a).key, version(a).writer, version(b).writer)).collect()
        });
        given.contains(&(key, earlier, later))
    }

    fn why(&self, step: CycleStep, to: TxnId) -> Justification {
        let txns = self.registers.txns;
        let (a, b) = (txns.name(step.from), txns.name(to));
        let Some(key) = step.key.filter(|_| step.kind != EdgeKinds::WR) else {
            let text = self.why_reads(step.from, to, step.key);
            return text.unwrap_or_else(|| format!("{b} depends on {a}")).into();
        };
        let old = step.earlier.map_or(ValueId::INITIAL, |txn| self.written(txn, key));
        let new = self.written(to, key);
        let (name, before, after) = (txns.key(key), txns.value_of(key, old), txns.value(new));
        let uses = match step.kind {
            EdgeKinds::WW => format!("{a} set key {name} to {before}"),
            _ => format!("{a} read key {name} as {before}"),
        };
        let overwriter = format!("{b}, which set key {name} to {after}");
        let Some(earlier) = step.earlier else {
            return format!("{uses}, its initial value, so it precedes {overwriter}").into();
        };
        if !self.is_ordered(key, earlier, to) {
            let text = format!("{uses}, so it would precede {overwriter}");
            return Justification { text, witnesses: vec![earlier] };
        }
        let Justification { text, mut witnesses } = self.order(key, old, new);
        witnesses.push(earlier);
        Justification { text: format!("{uses}, so it precedes {overwriter} ({text})"), witnesses }
    }
}
