//! Eventual consistency, literally: what replicas return once writes have stopped. A write has
//! stopped when its client received the outcome or gave up.

mod histories;

use std::collections::BTreeMap;

use danso_checkers::registry::find;
use danso_checkers_common::testing::show;
use danso_linearizable::models::{AppendLog, CasRegister, Counter, LinSet};
use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::{History, Limits, Model, NodeId, Op, Rng, Status, Value, Verdict};

use super::timed::is_explained;
use histories::random;

/// The kind of an object, which decides what its state can be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Register,
    Log,
    Set,
    Counter,
}

/// The operations of one object.
struct Object<'h> {
    kind: Kind,
    last_wins: bool,
    /// Those that did not fail.
    updates: Vec<Op<'h>>,
    reads: Vec<Op<'h>>,
}

fn is_read(op: Op<'_>) -> bool {
    matches!(op.f(), "read" | "contains")
}

/// What an update writes or adds.
fn written(op: Op<'_>) -> Value {
    op.arg().pair().map_or_else(|| op.arg().into_owned(), |(_, new)| new.clone())
}

fn sorted(mut list: Vec<Value>) -> Vec<Value> {
    list.sort();
    list
}

/// All sets of these, with those that are certain.
fn choices<'a>(updates: &'a [Op<'a>]) -> impl Iterator<Item = Vec<Op<'a>>> + 'a {
    let all = (0..1_u32 << updates.len()).map(|chosen| {
        let chosen = (0..updates.len()).filter(move |at| chosen >> at & 1 == 1);
        chosen.map(|at| updates[at]).collect::<Vec<_>>()
    });
    let count = |some: &[Op<'_>]| some.iter().filter(|op| op.is_ok()).count();
    all.filter(move |some| count(some) == count(updates))
}

impl Object<'_> {
    /// Whether an operation shows nothing but what others had begun to write.
    fn is_possible(&self, op: Op<'_>) -> bool {
        let begun = || {
            self.updates.iter().filter(|update| {
                let is_own = update.process() == op.process() && update.row() >= op.row();
                update.inv_rank() < op.res_rank() && !is_own
            })
        };
        let is_written = |value: &Value| begun().any(|update| written(*update) == *value);
        let ret = op.ret().unwrap_or_default().into_owned();
        match (op.f(), self.kind) {
            ("cas", _) => {
                let old = op.arg().pair().unwrap().0.clone();
                !op.is_ok() || old.is_nil() || is_written(&old)
            }
            ("read", Kind::Counter) => {
                let most: i64 = begun().filter_map(|update| update.arg().int()).sum();
                ret.int().unwrap() <= most
            }
            ("read", Kind::Register) => ret.is_nil() || is_written(&ret),
            ("read", _) => match ret.list() {
                Some(list) => list.iter().all(is_written),
                None => ret.is_nil() || is_written(&ret),
            },
            ("contains", _) => ret != Value::Bool(true) || is_written(&op.arg()),
            _ => true,
        }
    }

    /// Whether the writes can leave this state.
    fn follows(&self, state: &Value) -> bool {
        choices(&self.updates).any(|happened| {
            let all = || happened.iter().map(|op| written(*op));
            match self.kind {
                Kind::Register if happened.is_empty() => state.is_nil(),
                Kind::Register => happened.iter().any(|last| {
                    let is_later = |other: &Op<'_>| other.inv_rank() > last.res_rank();
                    written(*last) == *state && !(self.last_wins && happened.iter().any(is_later))
                }),
                Kind::Counter => state.int() == Some(all().filter_map(|by| by.int()).sum()),
                Kind::Log | Kind::Set => {
                    let mut want = sorted(all().collect());
                    if self.kind == Kind::Set {
                        want.dedup();
                    }
                    sorted(state.list().unwrap().to_vec()) == want
                }
            }
        })
    }

    /// Whether a replica can have been in this state during an operation that reads a part of it.
    fn is_part(&self, state: &Value, op: Op<'_>) -> bool {
        let (list, ret) = (state.list().unwrap_or_default(), op.ret().unwrap().into_owned());
        match op.arg().int() {
            Some(place) if self.kind == Kind::Log => {
                list.get(place as usize).cloned().unwrap_or_default() == ret
            }
            _ => Value::Bool(list.contains(&op.arg())) == ret,
        }
    }

    /// Whether the replicas converge; `None` if they were not read since.
    fn converges(&self, nodes: &[NodeId]) -> Option<bool> {
        if !self.reads.iter().chain(&self.updates).all(|op| self.is_possible(*op)) {
            return Some(false);
        }
        let is_late = |read: &&Op<'_>| {
            self.updates.iter().all(|update| {
                let has_ended = update.res_index().is_some_and(|end| end < read.id().0);
                has_ended && (!update.is_ok() || update.res_rank() < read.inv_rank())
            })
        };
        let late: Vec<Op<'_>> = self.reads.iter().filter(is_late).copied().collect();
        let (mut states, mut is_known) = (Vec::<Value>::new(), true);
        let mut contents = Vec::new();
        for node in nodes {
            let own = || late.iter().copied().filter(|read| read.node() == Some(*node));
            let whole = || own().filter(|read| read.f() == "read" && read.arg().is_nil());
            let last =
                whole().filter(|read| whole().all(|other| other.inv_rank() <= read.res_rank()));
            let mut last: Vec<Value> = last.map(|read| self.state(read)).collect();
            last.dedup();
            // If the last reads of a log differ only in their order, its entries are known.
            let mut entries: Vec<_> =
                last.iter().filter_map(|it| Some(sorted(it.list()?.to_vec()))).collect();
            entries.dedup();
            if let [entries] = &entries[..] {
                contents.push(Value::List(entries.clone()));
            }
            let [state] = &last[..] else {
                is_known = false;
                continue;
            };
            // What reads of parts show after that, or perhaps after that.
            let parts = own().filter(|read| read.f() != "read" || !read.arg().is_nil());
            for part in parts.filter(|part| !self.is_part(state, *part)) {
                if whole().all(|read| read.res_rank() < part.inv_rank()) {
                    return Some(false);
                }
                is_known &= whole().any(|read| part.res_rank() < read.inv_rank());
            }
            states.push(state.clone());
        }
        let agree = |all: &[Value]| all.iter().all(|it| *it == all[0] && self.follows(it));
        if !agree(&states) || !agree(&contents) {
            return Some(false);
        }
        (is_known || self.updates.is_empty()).then_some(true)
    }

    /// The state that a read returned.
    fn state(&self, read: Op<'_>) -> Value {
        let ret = read.ret().unwrap().into_owned();
        match self.kind {
            Kind::Set | Kind::Log => {
                let mut list = ret.list().unwrap_or_default().to_vec();
                if self.kind == Kind::Set {
                    list.sort();
                }
                Value::List(list)
            }
            _ => ret,
        }
    }
}

/// Whether all replicas converge, to what was written last if `last_wins`; `None` if nothing shows
/// that.
fn converges(kind: Kind, last_wins: bool, history: &History) -> Option<bool> {
    let mut nodes: Vec<NodeId> = history.ops().filter_map(|op| op.node()).collect();
    nodes.sort_unstable();
    nodes.dedup();
    let mut objects = BTreeMap::new();
    for op in history.ops().filter(|op| op.status() != Status::Fail) {
        let new = || Object { kind, last_wins, updates: Vec::new(), reads: Vec::new() };
        let object = objects.entry(op.key_id()).or_insert_with(new);
        match is_read(op) {
            true if op.is_ok() => object.reads.push(op),
            true => {}
            false => object.updates.push(op),
        }
    }
    let answers: Vec<_> = objects.values().map(|object| object.converges(&nodes)).collect();
    let has_written = history.ops().any(|op| op.is_ok() && !is_read(op));
    match answers {
        _ if answers.contains(&Some(false)) => Some(false),
        _ if answers.contains(&None) || !has_written => None,
        _ => Some(true),
    }
}

/// Compares the checker with the definitions. Returns the verdicts for both levels.
pub(super) fn compare<M: Model>(
    name: &str,
    kind: Kind,
    model: &M,
    history: &History,
) -> [Verdict; 2] {
    // That implies both.
    let is_linearizable = is_explained(model, history, 0);
    [("eventual", false), ("last-write", true)].map(|(level, last_wins)| {
        if last_wins && kind == Kind::Counter {
            return Verdict::Valid;
        }
        let given = [("consistency".to_owned(), Value::from(level))].into();
        let finding =
            find(name).unwrap().checker(&given).unwrap().check(history, &Limits::default());
        let want = match converges(kind, last_wins, history) {
            _ if is_linearizable => Verdict::Valid,
            Some(true) => Verdict::Valid,
            Some(false) => Verdict::Invalid,
            None => Verdict::Unknown,
        };
        let say = || format!("{name}, {level}: {want}, {finding:?}\n{}", show(history));
        // The order of a log, and reads of parts, count only where replicas converge otherwise.
        let is_partly_read = matches!(kind, Kind::Log | Kind::Set)
            && ["no read of", "overlap", "no update ever"]
                .iter()
                .any(|words| finding.reason.contains(words));
        if is_partly_read && want == Verdict::Invalid && finding.verdict == Verdict::Unknown {
            return Verdict::Unknown;
        }
        assert_eq!(finding.verdict, want, "{}", say());
        want
    })
}

fn levels_are_what_their_definitions_say<M: Model>(name: &str, kind: Kind, model: &M) {
    let (mut rng, mut seen) = (Rng::new(seed(32)), [[0; 3]; 2]);
    for _ in 0..cases(24_000) / 8 {
        let history = random(&mut rng, kind);
        if !history.ops().any(|op| op.is_ok() && (is_read(op) || op.f() == "cas")) {
            continue;
        }
        let verdicts = compare(name, kind, model, &history);
        seen.iter_mut().zip(verdicts).for_each(|(seen, verdict)| seen[verdict as usize] += 1);
    }
    println!("{name}: {seen:?}");
    let levels = if kind == Kind::Counter { 1 } else { 2 };
    assert_coverage!(seen[..levels].iter().flatten().all(|count| *count > 20), "{name}: {seen:?}");
}

#[test]
fn registers_converge_as_the_definitions_say() {
    levels_are_what_their_definitions_say(
        "cas-register",
        Kind::Register,
        &CasRegister::new(Value::Nil),
    );
}

#[test]
fn logs_converge_as_the_definitions_say() {
    levels_are_what_their_definitions_say("append-log", Kind::Log, &AppendLog);
}

#[test]
fn growing_sets_converge_as_the_definitions_say() {
    levels_are_what_their_definitions_say("g-set", Kind::Set, &LinSet);
}

#[test]
fn growing_counters_converge_as_the_definitions_say() {
    levels_are_what_their_definitions_say("g-counter", Kind::Counter, &Counter::new(0));
}
