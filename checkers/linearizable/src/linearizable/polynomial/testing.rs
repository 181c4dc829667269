//! Compares procedures with the oracle: the tests that every procedure has to pass.

use std::collections::BTreeMap;
use std::fmt::Debug;

use danso_checkers_common::index::{Row, indices};
use danso_testing::assert_coverage;
use danso_testing::random::seed;
use danso_vocab::{
    Call, Checker, Event, History, HistoryBuilder, Limits, Model, Op, Outcome, Process, Ret, Rng,
    Status, Time, Value, Verdict,
};

use super::{DecideOptions, Polynomial, Refuted, Subhistory, Unsupported};
use crate::linearizable::tests::{oracle, truth};
use crate::linearizable::{ANOMALIES, Linearizable, OTHER_ANOMALIES};

/// The subject of a test.
pub(super) struct Trial<M, P> {
    pub(super) model: M,
    pub(super) procedure: P,
    /// The units of a core: rows that can be removed together without making a linearizable history
    /// illegal.
    pub(super) units: fn(&[Op<'_>]) -> Vec<Vec<Row>>,
}

/// The number of decisions of each kind.
#[derive(Debug, Default)]
pub(super) struct Tally {
    pub(super) valid: u64,
    pub(super) refuted: u64,
    pub(super) unsupported: u64,
    pub(super) names: BTreeMap<String, u64>,
}

impl Tally {
    /// Checks that both verdicts occurred: a test that sees only one proves nothing.
    pub(super) fn shows_both(&self) {
        let least = (self.valid + self.refuted) / 50;
        assert!(self.valid > least && self.refuted > least, "{self:?}");
    }
}

impl<M: Model + Clone + 'static, P: Polynomial + Clone + 'static> Trial<M, P> {
    /// Random histories; `DANSO_FUZZ_CASES` scales their number, by default `cases`, and
    /// `DANSO_FUZZ_SEED` sets the seed.
    pub(super) fn fuzz(&self, name: &str, cases: u64, draw: impl Fn(&mut Rng) -> History) -> Tally {
        let mut rng = Rng::new(seed(1)).split(name);
        let mut tally = Tally::default();
        for _ in 0..danso_testing::random::cases(cases) {
            let history = draw(&mut rng);
            self.one(&history, &mut tally);
            // An object that is a small part of its history.
            let rows = indices(history.len()).filter(|_| rng.chance(1, 3)).collect::<Vec<_>>();
            self.part(&history, &rows, &mut Tally::default());
        }
        println!("{name}: {tally:?}");
        tally
    }

    /// Histories too long for the oracle, compared with the search.
    pub(super) fn longer(&self, name: &str, cases: u64, draw: impl Fn(&mut Rng) -> History)
    where
        M: Clone,
    {
        let mut rng = Rng::new(seed(1)).split(name);
        let limits = Limits { states: 100_000, ..Limits::default() };
        let (mut valid, mut refuted, mut open) = (0, 0, 0);
        for _ in 0..danso_testing::random::cases(cases * 100) / 100 {
            let history = draw(&mut rng);
            let ops: Vec<Op<'_>> = history.ops().collect();
            let rows: Vec<Row> = indices(history.len()).collect();
            let options = DecideOptions { witness: true, ..DecideOptions::default() };
            let decision =
                self.procedure.decide(&Subhistory { history: &history, rows: &rows }, &options);
            let verdict = Linearizable::new(self.model.clone()).check(&history, &limits).verdict;
            match (decision, verdict) {
                (Err(Unsupported(_)), _) => open += 1,
                (Ok(Some(order)), Verdict::Valid | Verdict::Unknown) => {
                    valid += 1;
                    self.replay(&history, &ops, &order);
                }
                (Err(Refuted(core)), Verdict::Invalid | Verdict::Unknown) => {
                    refuted += 1;
                    let core: Vec<Op<'_>> = core.iter().map(|row| row.op(&history)).collect();
                    let small = core.len() <= 20;
                    assert!(!small || !oracle::object(&self.model, &core), "{}", show(&core));
                }
                (decision, verdict) => panic!("{verdict} {decision:?}\n{}", show(&ops)),
            }
        }
        println!("{name}: {valid} valid, {refuted} refuted, {open} unsupported");
        assert_coverage!(valid > 0 && refuted > 0, "{name} shows one verdict only");
    }

    /// Tests one history.
    pub(super) fn one(&self, history: &History, tally: &mut Tally) {
        let rows: Vec<Row> = indices(history.len()).collect();
        let before = tally.refuted;
        self.part(history, &rows, tally);
        if tally.refuted > before {
            self.explained(history, tally);
        }
    }

    /// Tests the anomalies of a refuted history.
    fn explained(&self, history: &History, tally: &mut Tally) {
        let checker = Linearizable::new(self.model.clone()).procedure(self.procedure.clone());
        let finding = checker.check(history, &Limits::default());
        let show = || format!("{finding:#?}\n{}", show(&history.ops().collect::<Vec<_>>()));
        // The first stale read may be another case than the most stale one.
        assert!((1..=2).contains(&finding.anomalies.len()), "{}", show());
        for anomaly in &finding.anomalies {
            let core: Vec<Op<'_>> = anomaly.ops.iter().map(|id| history.op(*id).unwrap()).collect();
            assert!(anomaly.because.contains(&core[0].id().to_string()), "{}", show());
            assert!(!oracle::object(&self.model, &core), "bad core: {}", show());
            if let Err(why) = truth::of_anomaly(&self.model, history, anomaly) {
                panic!("{why} {}", show());
            }
            for unit in (self.units)(&core) {
                let stays = |op: &&Op<'_>| !unit.contains(&Row::from(**op));
                let left: Vec<Op<'_>> = core.iter().filter(stays).copied().collect();
                let rest = oracle::object(&self.model, &left);
                assert!(left.len() == core.len() || rest, "{unit:?} is idle: {}", show());
            }
            let known = match self.procedure.anomalies() {
                [] => [ANOMALIES, OTHER_ANOMALIES].concat(),
                own => own.to_vec(),
            };
            assert!(known.contains(&&*anomaly.name), "{} is in no list", anomaly.name);
            *tally.names.entry(anomaly.name.to_string()).or_default() += 1;
        }
    }

    /// Tests some operations of a history.
    fn part(&self, history: &History, rows: &[Row], tally: &mut Tally) {
        let decide = |witness| {
            let options = DecideOptions { witness, ..DecideOptions::default() };
            self.procedure.decide(&Subhistory { history, rows }, &options)
        };
        let ops: Vec<Op<'_>> = rows.iter().map(|row| row.op(history)).collect();
        match (decide(false), decide(true)) {
            (Ok(None), Ok(Some(order))) => {
                tally.valid += 1;
                self.replay(history, &ops, &order);
            }
            (Err(Refuted(core)), again) => {
                tally.refuted += 1;
                assert!(!oracle::object(&self.model, &ops), "wrongly refuted: {}", show(&ops));
                let core: Vec<Op<'_>> = core.iter().map(|row| row.op(history)).collect();
                let alone = !oracle::object(&self.model, &core);
                assert!(alone && matches!(again, Err(Refuted(_))), "{}", show(&core));
            }
            (Err(Unsupported(_)), Err(Unsupported(_))) => tally.unsupported += 1,
            (a, b) => panic!("{a:?} {b:?}\n{}", show(&ops)),
        }
    }

    /// Checks that an order contains all operations that took effect, is legal and respects real
    /// time.
    fn replay(&self, history: &History, ops: &[Op<'_>], order: &[Row]) {
        let show = || format!("{order:?}\n{}", show(ops));
        let mut used = vec![false; history.len()];
        let (mut state, mut latest) = (self.model.init(), 0);
        for row in order {
            let op = row.op(history);
            assert!(!std::mem::replace(&mut used[op.row()], true), "twice: {}", show());
            assert!(op.status() != Status::Fail && op.res_rank() >= latest, "{}", show());
            latest = latest.max(op.inv_rank());
            let ret = op.ret();
            let ret = ret.as_deref().map_or(Ret::Unknown, Ret::Saw);
            let next = self.model.step(&state, op.f(), &op.arg(), ret);
            state = next.unwrap_or_else(|| panic!("{op} in {state:?}: {}", show()));
        }
        let there = ops.iter().all(|op| used[op.row()] || !op.is_ok());
        let foreign = order.iter().any(|row| ops.iter().all(|op| Row::from(*op) != *row));
        assert!(there && !foreign, "{}", show());
    }
}

/// The only anomaly of a history: its name, the rows of its operations and its sentence.
pub(super) fn found(checker: &dyn Checker, history: &History) -> (String, Vec<usize>, String) {
    let finding = checker.check(history, &Limits::default());
    let [anomaly] = &finding.anomalies[..] else { panic!("{finding:#?}") };
    let rows = anomaly.ops.iter().map(|id| history.op(*id).unwrap().row()).collect();
    (anomaly.name.to_string(), rows, anomaly.because.clone())
}

/// Operations as text with their invocation and completion.
pub(super) fn show(ops: &[Op<'_>]) -> String {
    let line = |op: &Op<'_>| {
        let end =
            if op.status() == Status::Info { "∞".into() } else { op.res_rank().to_string() };
        format!("  [{:>2}, {end:>2}] {op}\n", op.inv_rank())
    };
    ops.iter().map(line).collect()
}

/// The ways in which operations can overlap: operation `i` begins or ends; one that never ends is
/// treated as ending last.
fn interleavings(ops: usize) -> Vec<Vec<(usize, bool)>> {
    let mut all = vec![(0, Vec::new(), Vec::new())];
    for _ in 0..2 * ops {
        let mut next = Vec::new();
        for (begun, open, order) in all {
            let with = |step| [order.as_slice(), &[step]].concat();
            if begun < ops {
                let open: Vec<usize> = [open.as_slice(), &[begun]].concat();
                next.push((begun + 1, open, with((begun, true))));
            }
            for op in &open {
                let left = open.iter().copied().filter(|other| other != op).collect();
                next.push((begun, left, with((*op, false))));
            }
        }
        all = next;
    }
    all.into_iter().map(|(.., order)| order).collect()
}

/// A possible operation: its call, and its result if known.
pub(super) type Kind = (Call, Option<Value>);

/// All histories with this number of operations of these kinds.
pub(super) fn every(ops: usize, kinds: &[Kind], each: impl FnMut(&History)) {
    every_of(ops, kinds, |_| true, each);
}

/// All histories with this number of operations of these kinds whose combination passes `together`.
pub(super) fn every_of(
    ops: usize,
    kinds: &[Kind],
    together: impl Fn(&[&Kind]) -> bool,
    mut each: impl FnMut(&History),
) {
    let orders = interleavings(ops);
    for choice in 0..kinds.len().pow(ops as u32) {
        let pick = |i: usize| &kinds[choice / kinds.len().pow(i as u32) % kinds.len()];
        let picked: Vec<&Kind> = (0..ops).map(pick).collect();
        if !together(&picked) {
            continue;
        }
        for order in &orders {
            // An operation that never ends is tried only where it ends last.
            let unknown = |(op, begins): &(usize, bool)| !begins && picked[*op].1.is_none();
            let first = order.iter().position(unknown).unwrap_or(order.len());
            let rest = &order[first..];
            if rest.iter().all(unknown) && rest.is_sorted() {
                each(&history(order, &picked));
            }
        }
    }
}

/// The history of these operations with this overlap.
fn history(order: &[(usize, bool)], picked: &[&Kind]) -> History {
    let mut builder = HistoryBuilder::new();
    builder.untimed();
    for &(op, begins) in order {
        let (process, (call, ret)) = (Process(op as u32), picked[op]);
        if begins {
            let event = Event::Invoke { process, node: None, call: call.clone() };
            builder.push(Time::ZERO, event).unwrap();
        } else if let Some(ret) = ret {
            builder.complete(Time::ZERO, process, None, Outcome::Ok(ret.clone())).unwrap();
        }
    }
    builder.finish()
}
