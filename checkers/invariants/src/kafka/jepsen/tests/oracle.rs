//! The definitions of the anomalies, as statements about all pairs of operations.

use std::collections::{BTreeMap, BTreeSet};

use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::{Checker, Limits, Rng, Status, Verdict};

use super::broker::{Action, KEYS, Micro, Record, edn, simulate};
use super::{names, parse};
use crate::kafka::Kafka;
use crate::testing::all_shrink_faithfully;

/// A message in the operation with the number `by`.
#[derive(Clone, Copy)]
struct Entry {
    by: usize,
    key: usize,
    offset: Option<i64>,
    message: i64,
}

struct Oracle<'r> {
    records: &'r [Record],
    /// Both in the order of invocations and micro-operations.
    sent: Vec<Entry>,
    polled: Vec<Entry>,
    /// When the closing phase begins.
    closing: Option<u64>,
}

fn micros(record: &Record) -> &[Micro] {
    if let Action::Transaction { micros, .. } = &record.action { micros } else { &[] }
}

impl<'r> Oracle<'r> {
    fn new(records: &'r [Record]) -> Oracle<'r> {
        let (mut sent, mut polled) = (Vec::new(), Vec::new());
        for (by, record) in records.iter().enumerate() {
            for micro in micros(record) {
                match micro.clone() {
                    Micro::Send { key, offset, message } => {
                        sent.push(Entry { by, key, offset, message })
                    }
                    Micro::Poll(lists) => {
                        for (key, list) in lists.into_iter().flatten().enumerate() {
                            let entry =
                                |(at, message)| Entry { by, key, offset: Some(at), message };
                            polled.extend(list.into_iter().map(entry));
                        }
                    }
                }
            }
        }
        Oracle { records, sent, polled, closing: None }
    }

    fn status(&self, op: usize) -> Status {
        self.records[op].status
    }

    fn precedes(&self, a: usize, b: usize) -> bool {
        self.status(a) != Status::Info && self.records[a].end < self.records[b].begin
    }

    fn sender(&self, entry: &Entry) -> Option<usize> {
        let same = |sent: &&Entry| (sent.key, sent.message) == (entry.key, entry.message);
        self.sent.iter().find(same).map(|sent| sent.by)
    }

    /// Whether a transaction polled a message that another one can have committed.
    fn reads_from(&self, reader: usize, sender: usize) -> bool {
        reader != sender
            && self.status(sender) != Status::Fail
            && !self.precedes(reader, sender)
            && self.polled.iter().any(|it| it.by == reader && self.sender(it) == Some(sender))
    }

    fn has_committed(&self, op: usize) -> bool {
        self.status(op) == Status::Ok || (0..self.records.len()).any(|it| self.reads_from(it, op))
    }

    /// The messages with a known offset, by operation.
    fn known(&self) -> Vec<Entry> {
        let sent = self.sent.iter().filter(|it| it.offset.is_some() && self.has_committed(it.by));
        let mut all: Vec<Entry> = sent.chain(&self.polled).copied().collect();
        all.sort_by_key(|entry| entry.by);
        all
    }

    /// The last `assign` or `subscribe` of an operation's process before it.
    fn choice(&self, op: usize) -> Option<usize> {
        (0..op).rev().find(|at| {
            let record = &self.records[*at];
            record.process == self.records[op].process
                && record.status == Status::Ok
                && matches!(record.action, Action::Assign { .. } | Action::Subscribe)
        })
    }

    /// The logs that were assigned to the process of an operation, and whether from their beginnings.
    fn assigned(&self, op: usize) -> Option<(&[usize], bool)> {
        match &self.records[self.choice(op)?].action {
            Action::Assign { keys, rewinds } => Some((keys, *rewinds)),
            _ => None,
        }
    }

    /// Whether the process of the first operation has a failed poll without a result among these.
    fn has_aborted(&self, ops: std::ops::Range<usize>) -> bool {
        self.records[ops.clone()].iter().any(|it| {
            (it.process, it.status) == (self.records[ops.start].process, Status::Fail)
                && micros(it).iter().any(|micro| matches!(micro, Micro::Poll(None)))
        })
    }

    /// Whether the last of the final polls of a log is before an offset that only earlier polls show.
    fn is_truncated(&self, key: usize) -> bool {
        let Some(&last) = self.empty_final_polls(key).last() else { return false };
        let assign = self.choice(last).unwrap();
        let since =
            if self.assigned(last).unwrap().1 && self.is_late(assign) { assign } else { last };
        let polled = || self.polled.iter().filter(|it| it.key == key);
        let own: BTreeMap<usize, Option<i64>> = polled()
            .filter(|it| self.choice(it.by) == Some(assign))
            .map(|it| (it.by, it.offset))
            .collect();
        let kept = own.keys().rfind(|by| self.status(**by) != Status::Fail).unwrap_or(&0);
        let reached = own.range(kept..).filter_map(|(_, offset)| *offset).max();
        let end = polled().filter_map(|it| it.offset).max();
        own.keys().last().is_some_and(|by| !self.has_aborted(*by..self.records.len()))
            && reached < end
            && polled().all(|it| it.offset < end || self.precedes(it.by, since))
    }

    fn is_consumed_twice(&self) -> bool {
        let polled: Vec<_> = self.polled.iter().filter(|it| self.has_committed(it.by)).collect();
        polled
            .iter()
            .any(|a| polled.iter().any(|b| a.by != b.by && (a.key, a.offset) == (b.key, b.offset)))
    }

    fn messages(&self, found: &mut BTreeSet<&'static str>) {
        let known = self.known();
        for (a, b) in known.iter().flat_map(|a| known.iter().map(move |b| (a, b))) {
            match (a.key == b.key, a.offset == b.offset, a.message == b.message) {
                (true, true, false) => found.insert("inconsistent-offsets"),
                (true, false, true) => found.insert("duplicate"),
                _ => false,
            };
        }
        for entry in &self.polled {
            found.extend(match self.sender(entry) {
                Some(sender) if sender == entry.by => Some("precommitted-read"),
                Some(sender) if self.status(sender) == Status::Fail => Some("aborted-read"),
                Some(sender) if !self.precedes(entry.by, sender) => None,
                _ => Some("invented-value"),
            });
        }
        let offset = |sent: &Entry| {
            let same = |it: &&Entry| (it.key, it.message) == (sent.key, sent.message);
            sent.offset.or_else(|| known.iter().find(same)?.offset)
        };
        let sent: Vec<&Entry> = self.sent.iter().filter(|it| self.has_committed(it.by)).collect();
        for (nth, a) in sent.iter().enumerate() {
            let is_before = |b: &&Entry| {
                (self.records[a.by].process, a.key) == (self.records[b.by].process, b.key)
                    && offset(a).zip(offset(b)).is_some_and(|(a, b)| b <= a)
            };
            found.extend(sent[nth + 1..].iter().any(is_before).then_some("nonmonotonic-send"));
        }
    }

    fn dependencies(&self, found: &mut BTreeSet<&'static str>) {
        let all = || 0..self.records.len();
        let mut needs: Vec<Vec<bool>> =
            all().map(|a| all().map(|b| self.reads_from(a, b)).collect()).collect();
        for via in all() {
            for (a, b) in all().flat_map(|a| all().map(move |b| (a, b))) {
                needs[a][b] |= needs[a][via] && needs[via][b];
            }
        }
        found.extend(all().any(|a| needs[a][a]).then_some("G1c"));
        let is_early = |a: usize| all().any(|b| needs[a][b] && self.precedes(a, b));
        found.extend(all().any(is_early).then_some("precommitted-read"));
    }

    /// Finds wrong positions. Returns the keys and offsets that consumers skipped.
    fn positions(&self, found: &mut BTreeSet<&'static str>) -> BTreeSet<(usize, Option<i64>)> {
        let (known, mut skipped) = (self.known(), BTreeSet::new());
        let subscribes = self.records.iter().any(|it| matches!(it.action, Action::Subscribe));
        for (nth, entry) in self.polled.iter().enumerate() {
            let is_same = |other: &&Entry| {
                (other.key, self.choice(other.by)) == (entry.key, self.choice(entry.by))
                    && self.records[other.by].process == self.records[entry.by].process
            };
            let before: Vec<&Entry> = self.polled[..nth].iter().filter(is_same).collect();
            let between = |from: Option<i64>| {
                let all = known.iter().filter(|it| it.key == entry.key);
                let all = all.filter(|it| from < it.offset && it.offset < entry.offset);
                all.map(|it| (it.key, it.offset)).collect::<Vec<_>>()
            };
            let Some(last) = before.last() else {
                if self.assigned(entry.by).is_some_and(|(_, rewinds)| rewinds)
                    && !self.has_aborted(self.choice(entry.by).unwrap()..entry.by)
                {
                    skipped.extend(between(None));
                }
                continue;
            };
            let is_subscribed = subscribes && self.assigned(entry.by).is_none();
            if matches!(self.records[entry.by].action, Action::Transaction { rebalanced: true, .. })
                || is_subscribed && last.by != entry.by
            {
                continue;
            }
            // It continues after the last message that counts, or after the end of a later
            // transaction that failed.
            let counts = |it: &&Entry| it.by == entry.by || self.status(it.by) != Status::Fail;
            let consumed = before.iter().rposition(counts);
            let ends: BTreeMap<usize, Option<i64>> =
                before[consumed.unwrap_or(0)..].iter().map(|it| (it.by, it.offset)).collect();
            if consumed.is_some_and(|at| entry.offset <= before[at].offset) {
                found.insert("nonmonotonic-poll");
            } else if let missed @ [_, ..] = &between(ends.into_values().max().flatten())[..]
                && !self.has_aborted(last.by..entry.by)
            {
                found.insert("poll-skip");
                skipped.extend(missed);
            }
        }
        skipped
    }

    /// Whether the final polls of a log end with an empty one after a transaction had committed.
    fn is_drained(&self, key: usize, sender: usize) -> bool {
        let is_proof = |it: usize| it == sender || self.reads_from(it, sender);
        let follows = |op| (0..self.records.len()).any(|it| is_proof(it) && self.precedes(it, op));
        self.empty_final_polls(key).into_iter().any(follows)
    }

    fn is_late(&self, op: usize) -> bool {
        self.sent.iter().all(|it| self.status(it.by) != Status::Ok || self.precedes(it.by, op))
    }

    /// The last polls of the final consumers of a log, if they are empty.
    fn empty_final_polls(&self, key: usize) -> Vec<usize> {
        let is_late = |op: usize| self.is_late(op);
        let is_final = |op: usize| match self.closing {
            Some(closing) => self.records[op].begin >= closing && is_late(op),
            None => {
                self.assigned(op).is_some_and(|(_, rewinds)| rewinds)
                    && self.choice(op).is_some_and(is_late)
            }
        };
        let last_result = |op: usize| {
            micros(&self.records[op]).iter().rev().find_map(|micro| match micro {
                Micro::Poll(Some(lists)) if self.status(op) == Status::Ok => Some(lists),
                _ => None,
            })
        };
        let polls = (0..self.records.len()).filter(|&op| {
            let later = (op + 1..self.records.len()).filter(|it| self.status(*it) == Status::Ok);
            let mut later =
                later.filter(|it| self.records[*it].process == self.records[op].process);
            last_result(op).is_some_and(|lists| lists.iter().all(Vec::is_empty))
                && later
                    .all(|it| last_result(it).is_none() && !micros(&self.records[it]).is_empty())
                && self.assigned(op).is_some_and(|(keys, _)| keys.contains(&key))
                && is_final(op)
        });
        polls.collect()
    }

    fn anomalies(&self) -> BTreeSet<&'static str> {
        let mut found = BTreeSet::new();
        self.messages(&mut found);
        self.dependencies(&mut found);
        let skipped = self.positions(&mut found);
        for sent in self.sent.iter().filter(|it| self.has_committed(it.by)) {
            let polled = || self.polled.iter().filter(|it| it.key == sent.key);
            let may_have_it = |(op, record): (usize, &Record)| {
                record.status != Status::Ok
                    && record.end > self.records[sent.by].begin
                    && micros(record).iter().any(|micro| matches!(micro, Micro::Poll(None)))
                    && self.assigned(op).is_none_or(|(keys, _)| keys.contains(&sent.key))
            };
            let is_passed = sent.offset.is_some()
                && polled().any(|it| it.offset >= sent.offset)
                && !self.records.iter().enumerate().any(may_have_it);
            if polled().all(|it| it.message != sent.message)
                && (is_passed
                    || skipped.contains(&(sent.key, sent.offset))
                    || self.is_drained(sent.key, sent.by))
            {
                found.insert("lost-write");
            }
        }
        found.extend((0..KEYS).any(|key| self.is_truncated(key)).then_some("lost-write"));
        found
    }
}

/// Makes a broker's history wrong in one of the ways in which brokers are.
fn damage(rng: &mut Rng, records: &mut [Record]) {
    let sent = Oracle::new(records).sent;
    let Some(other) = rng.pick(&sent).copied() else { return };
    let (how, chosen) = (rng.below(8), rng.below(records.len() as u64) as usize);
    for (nth, record) in records.iter_mut().enumerate() {
        if how == 0 && nth == other.by && record.status == Status::Ok {
            record.status = Status::Fail;
        }
        let Action::Transaction { micros, .. } = &mut record.action else { continue };
        for micro in micros {
            match (micro, how) {
                (Micro::Send { offset, .. }, 1) if nth == other.by => {
                    *offset = offset.map(|_| rng.below(6) as i64);
                }
                (Micro::Poll(Some(lists)), 2) => {
                    lists[other.key].retain(|(_, message)| *message != other.message);
                }
                (Micro::Poll(Some(lists)), 3) if nth >= chosen && rng.chance(1, 3) => {
                    lists[rng.below(KEYS as u64) as usize].pop();
                }
                (Micro::Poll(Some(lists)), 4) if nth == chosen => lists[other.key].reverse(),
                (Micro::Poll(Some(lists)), 5) if nth == chosen => {
                    lists[other.key].extend(other.offset.map(|at| (at, other.message)));
                }
                // Messages of transactions that may still be open.
                (Micro::Poll(Some(lists)), 6 | 7) if nth.abs_diff(chosen) < 3 => {
                    let near = sent.iter().filter(|it| it.by.abs_diff(nth) == 1);
                    if let Some(near) = rng.pick(&near.collect::<Vec<_>>()) {
                        lists[near.key].extend(near.offset.map(|at| (at, near.message)));
                    }
                }
                _ => {}
            }
        }
    }
}

#[test]
fn anomalies_are_what_their_definitions_say() {
    let mut rng = Rng::new(seed(43));
    let mut seen = BTreeMap::<&str, u32>::new();
    for _ in 0..cases(3_000) {
        let (steps, drains) = (rng.between(10, 70), rng.chance(1, 2));
        let mut records = simulate(&mut rng, steps, drains);
        damage(&mut rng, &mut records);
        let end = records.last().map_or(0, |last| last.end);
        let closing = rng.chance(1, 3).then(|| rng.between(end / 2, end + 1));
        let (history, oracle) =
            (edn(&records, closing), Oracle { closing, ..Oracle::new(&records) });
        let checker = Kafka { exactly_once: rng.chance(1, 8), ..Kafka::default() };
        let (finding, mut want) =
            (checker.check(&parse(&history), &Limits::default()), oracle.anomalies());
        want.extend(
            (checker.exactly_once && oracle.is_consumed_twice()).then_some("duplicate-consumption"),
        );
        let mut got = names(&finding);
        assert_eq!(
            finding.verdict == Verdict::Invalid,
            !want.is_empty(),
            "{want:?} {got:?}\n{history}"
        );
        // The members of a cycle are not examined further.
        if want.contains("G1c") {
            want.remove("precommitted-read");
            got.remove("precommitted-read");
        }
        assert_eq!(got, want, "{}\n{history}", finding.reason);
        want.into_iter().for_each(|name| *seen.entry(name).or_default() += 1);
    }
    for name in Kafka::default().anomalies().iter().filter(|name| **name != "invented-commit") {
        assert_coverage!(seen.get(name).is_some_and(|count| *count >= 10), "{name}: {seen:?}");
    }
}

#[test]
fn shrinking_adds_no_anomaly() {
    all_shrink_faithfully(&Kafka::default(), |rng| {
        let mut records = simulate(rng, 50, true);
        damage(rng, &mut records);
        parse(&edn(&records, None))
    });
}
