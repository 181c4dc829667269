//! Compares the levels that the checker finds with those of brute force, and with Elle's verdicts.

mod locking;
mod views;

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::testing::{Shape, events, events_of, history, mutate, show};
use danso_import::history::{Options, read};
use danso_testing::assert_coverage;
use danso_testing::histories;
use danso_testing::random::{cases, seed};
use danso_vocab::{
    Call, Checker, Event, History, LevelStatus, Limits, Op, Outcome, Process, Rng, Status, Time,
    Value, Verdict,
};
use rustc_hash::FxHashSet;

use super::ClosedPredicate;

type Rows = BTreeMap<String, Value>;

fn list(values: impl IntoIterator<Item = Value>) -> Value {
    Value::List(values.into_iter().collect())
}

fn finds(predicate: &Value, value: &Value) -> bool {
    match predicate.list() {
        None => true,
        Some([_, other]) => value == other,
        Some(mod_) => value.int().unwrap() % mod_[1].int().unwrap() == mod_[2].int().unwrap(),
    }
}

/// The result of a micro-operation on these rows, which it changes.
fn step(rows: &mut Rows, mop: &[Value]) -> Value {
    let key = mop[1].str().unwrap_or_default();
    match mop[0].str().unwrap() {
        "r" => rows.get(key).cloned().unwrap_or_default(),
        "rp" => {
            let found = rows.iter().filter(|(_, value)| finds(&mop[1], value));
            Value::Map(found.map(|(key, value)| (key.clone(), value.clone())).collect())
        }
        "delete" => {
            rows.remove(key);
            Value::Nil
        }
        _ => {
            rows.insert(key.to_owned(), mop[2].clone());
            mop[2].clone()
        }
    }
}

fn is_read(mop: &[Value]) -> bool {
    matches!(mop[0].str(), Some("r" | "rp"))
}

fn mops(txn: &Value) -> impl Iterator<Item = &[Value]> {
    txn.list().unwrap().iter().map(|mop| mop.list().unwrap())
}

/// A random history: of a serializable store, or of one whose reads may be outdated.
fn random(rng: &mut Rng) -> History {
    const KEYS: [&str; 3] = ["x", "y", "z"];
    let keys = rng.between(1, 3);
    let values = rng.between(1, 4);
    // Whether transactions may read an earlier state, and whether each read chooses one.
    let (old, torn) = (rng.chance(1, 2), rng.chance(1, 2));
    let inserts = rng.chance(1, 3);
    let shape = Shape { ops: rng.between(1, 4) as u32, nodes: 0, ..Shape::small(rng) };
    let mut initial = Rows::new();
    if rng.chance(1, 2) {
        for key in &KEYS[..rng.between(1, keys) as usize] {
            initial.insert((*key).to_owned(), (rng.below(values) as i64).into());
        }
    }
    let mut states = vec![initial.clone()];
    let call = |rng: &mut Rng| {
        let mops = (0..rng.between(1, 3)).map(|_| {
            let key = Value::from(*rng.pick(&KEYS[..keys as usize]).unwrap());
            let value = Value::Int(rng.below(values) as i64);
            match rng.below(if inserts { 4 } else { 8 }) {
                0 | 1 => list(["insert".into(), key, value]),
                2 => list(["rp".into(), list(["=".into(), value]), Value::Nil]),
                3 => list(["rp".into(), "true".into(), Value::Nil]),
                4 => list(["rp".into(), list(["mod".into(), 2.into(), 1.into()]), Value::Nil]),
                5 => list(["delete".into(), key]),
                6 => list(["w".into(), key, value]),
                _ => list(["r".into(), key, Value::Nil]),
            }
        });
        Call::new("txn", Value::List(mops.collect()))
    };
    let mut events = events(rng, shape, call, |rng, call, _| {
        let mut from = states.len() - 1;
        let mut done = Vec::<&[Value]>::new();
        let mut ret = Vec::new();
        for (at, mop) in mops(&call.arg).enumerate() {
            if old && (torn || at == 0) {
                from = rng.below(states.len() as u64) as usize;
            }
            let mut seen = states[from].clone();
            done.iter().for_each(|mop| drop(step(&mut seen, mop)));
            let result = step(&mut seen, mop);
            if !is_read(mop) {
                done.push(mop);
            }
            ret.push(list([mop[0].clone(), mop[1].clone(), result]));
        }
        let mut state = states.last().unwrap().clone();
        done.iter().for_each(|mop| drop(step(&mut state, mop)));
        states.push(state);
        Some(Value::List(ret))
    });
    if rng.chance(1, 4) {
        mutate(rng, &mut events, |rng, ret| {
            let Value::List(mops) = ret else { return false };
            let at = rng.below(mops.len() as u64) as usize;
            let Value::List(mop) = &mut mops[at] else { return false };
            let is_plain = mop[0].str() == Some("r");
            match &mut mop[2] {
                Value::Map(rows) => rows.pop_first().is_some(),
                value if is_plain => {
                    *value = (rng.below(values) as i64).into();
                    true
                }
                _ => false,
            }
        });
    }
    let mut all = Vec::new();
    if !initial.is_empty() {
        let process = Process(9_000);
        let call = Call::new("init", Value::Map(initial.clone()));
        all.push(Event::Invoke { process, node: None, call });
        all.push(Event::Complete { process, outcome: Outcome::Ok(Value::Map(initial)) });
    }
    all.extend(events.into_iter().map(|(_, event)| event));
    history((0..).map(Time).zip(all).collect())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Order {
    Free,
    Session,
    RealTime,
}

/// Transactions that have started, those that have committed, and the rows: the rest cannot follow.
type Dead = (u32, u32, Vec<(String, Value)>);

/// Tries every order of transactions, or of their starts and commits.
struct Search<'h> {
    ops: Vec<Op<'h>>,
    /// For each one those that must precede it.
    earlier: Vec<u32>,
    snapshots: bool,
    dead: FxHashSet<Dead>,
}

impl<'h> Search<'h> {
    fn new(history: &'h History, order: Order, snapshots: bool) -> Self {
        let ops: Vec<Op<'_>> = history.ops().filter(|op| op.status() != Status::Fail).collect();
        let precedes = |a: &Op<'_>, b: &Op<'_>| match order {
            _ if a.f() == "init" && b.f() != "init" => true,
            Order::Free => false,
            Order::Session => a.process() == b.process() && a.inv_rank() < b.inv_rank(),
            Order::RealTime => a.res_rank() < b.inv_rank(),
        };
        let earlier = ops.iter().map(|b| {
            let before = ops.iter().enumerate().filter(|(_, a)| a.is_ok() && precedes(a, b));
            before.fold(0, |set, (nth, _)| set | 1 << nth)
        });
        let earlier = earlier.collect();
        Search { ops, earlier, snapshots, dead: FxHashSet::default() }
    }

    fn written(&self, nth: usize) -> BTreeSet<String> {
        let arg = self.ops[nth].arg();
        let Value::List(_) = &*arg else { return BTreeSet::new() };
        let writes = mops(&arg).filter(|mop| !is_read(mop));
        writes.map(|mop| mop[1].str().unwrap().to_owned()).collect()
    }

    fn finds(&mut self, started: u32, committed: u32, state: &Rows) -> bool {
        let certain = self.ops.iter().enumerate().filter(|(_, op)| op.is_ok());
        let certain = certain.fold(0, |set, (nth, _)| set | 1 << nth);
        if certain & !committed == 0 {
            return true;
        }
        let key = (started, committed, state.clone().into_iter().collect());
        if self.dead.contains(&key) {
            return false;
        }
        for nth in 0..self.ops.len() {
            let set = 1 << nth;
            if committed & set != 0 {
                continue;
            }
            let ready = self.earlier[nth] & !committed == 0;
            if started & set == 0 && !(ready && self.runs(nth, state)) {
                continue;
            }
            let open = started & !committed & !set;
            let own = self.written(nth);
            let conflicts = (0..self.ops.len())
                .any(|other| open >> other & 1 == 1 && !self.written(other).is_disjoint(&own));
            if !conflicts {
                let mut next = state.clone();
                match &*self.ops[nth].arg() {
                    Value::Map(rows) => next.extend(rows.clone()),
                    txn => mops(txn).for_each(|mop| drop(step(&mut next, mop))),
                }
                if self.finds(started | set, committed | set, &next) {
                    return true;
                }
            }
            let splits = self.snapshots && started & set == 0 && !own.is_empty();
            if splits && self.finds(started | set, committed, state) {
                return true;
            }
        }
        self.dead.insert(key);
        false
    }

    /// Whether a transaction reads what it read if it starts in this state.
    fn runs(&self, nth: usize, state: &Rows) -> bool {
        let op = self.ops[nth];
        let Some(ret) = op.ret().filter(|_| op.is_ok() && op.f() == "txn") else { return true };
        let mut state = state.clone();
        let arg = op.arg();
        mops(&arg).zip(mops(&ret)).all(|(mop, ret)| {
            let result = step(&mut state, mop);
            !is_read(mop) || result == ret[2]
        })
    }
}

#[test]
fn levels_are_those_of_brute_force() {
    let mut rng = Rng::new(seed(7));
    // By level: how often it is ruled out, allowed and undecided.
    let mut seen = BTreeMap::<&str, [u32; 3]>::new();
    for _ in 0..cases(2_500) {
        let history = random(&mut rng);
        let (finding, levels) =
            ClosedPredicate::default().check_levels(&history, &Limits::default());
        let Some(levels) = levels else {
            assert_eq!(finding.verdict, Verdict::Unknown, "{}", show(&history));
            continue;
        };
        for (name, snapshots, order) in [
            ("snapshot-isolation", true, Order::Free),
            ("strong-session-snapshot-isolation", true, Order::Session),
            ("strong-snapshot-isolation", true, Order::RealTime),
            ("serializable", false, Order::Free),
            ("strong-session-serializable", false, Order::Session),
            ("strict-serializable", false, Order::RealTime),
        ] {
            let truth = Search::new(&history, order, snapshots).finds(0, 0, &Rows::new());
            let found = levels.levels.iter().find(|level| level.name == name).unwrap();
            let (place, is_right) = match found.status {
                LevelStatus::RuledOut { .. } => (0, !truth),
                LevelStatus::Allowed => (1, truth),
                LevelStatus::Undecided => (2, true),
            };
            assert!(is_right, "{name} {truth} {found:?}\n{finding:#?}\n{}", show(&history));
            seen.entry(name).or_default()[place] += 1;
        }
    }
    println!("{seen:#?}");
    for (name, [ruled_out, allowed, undecided]) in seen {
        assert_coverage!(ruled_out > 100 && allowed > 100, "{name}");
        // Even four transactions can have more explanations than are tried, if they write equal values.
        assert!(undecided <= (ruled_out + allowed) / 100_000, "{name}");
    }
}

#[test]
fn repeated_searches_do_not_multiply_the_explanations() {
    let search = "[:rp :true {:x 0, :y 0}]";
    let searches = [search; 16].join(" ");
    let txn = |kind: &str, process: u32, writes: &str| {
        format!("{{:type :{kind}, :process {process}, :f :txn, :value [{searches} {writes}]}}\n")
    };
    // Each of the two concurrent transactions is first assumed to read from the other one.
    let (x, y) = ("[:insert :x 0]", "[:insert :y 0]");
    let text = [
        "{:type :invoke, :process 0, :f :init, :value {:x 0, :y 0}}\n".to_owned(),
        "{:type :ok, :process 0, :f :init, :value {:x 0, :y 0}}\n".to_owned(),
        txn("invoke", 1, x),
        txn("invoke", 2, y),
        txn("ok", 1, x),
        txn("ok", 2, y),
    ];
    let history = read(text.concat().as_bytes(), &Options::default()).unwrap().history;
    let finding = ClosedPredicate::default().check(&history, &Limits::default());
    assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
}

#[test]
fn verdicts_are_those_of_elle() {
    let Some(folder) = histories::external("elle/own-tests") else { return };
    let table = std::fs::read_to_string(folder.join("EXPECTED.tsv")).unwrap();
    let mut checked = 0;
    for row in table.lines() {
        let [file, "closed-predicate", "{}", expected, names, ..] =
            row.split('\t').collect::<Vec<_>>()[..]
        else {
            continue;
        };
        let input = std::fs::File::open(folder.join(file)).unwrap();
        let loaded = read(input, &Options { lenient: true, ..Options::default() }).unwrap();
        let finding = ClosedPredicate::default().check(&loaded.history, &Limits::default());
        println!("{file} {names}: {}", finding.reason);
        let verdict = if expected == "true" { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(finding.verdict, verdict, "{file}: {}", finding.reason);
        checked += 1;
    }
    assert_eq!(checked, 10);
}
