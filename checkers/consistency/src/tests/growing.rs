//! The definitions of the levels for logs, growing sets and growing counters, literally; and random
//! small histories of these.

mod exhaustive;
pub(super) mod histories;

use danso_checkers::registry::find;
use danso_checkers_common::testing::show;
use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::{History, LevelStatus, Limits, Rng, Status, Value, Verdict};

use super::oracle::any_order;
use crate::levels::{implies, number};
use histories::random;

/// What an operation that did not fail does.
#[derive(Clone, Debug)]
enum Act {
    /// Adds a value to a log or set, and reports its place.
    Add(Value, Option<usize>),
    /// Reads everything.
    All(Vec<Value>),
    /// Reads one place of a log; nil if nothing is there.
    At(usize, Value),
    /// Reads whether a set has an element.
    Has(Value, bool),
}

struct Op {
    process: u32,
    key: Option<Value>,
    act: Act,
    inv: u32,
    res: u32,
    certain: bool,
}

struct Small {
    ops: Vec<Op>,
    is_log: bool,
}

/// Operations that took effect, in which order a log has its entries, and which of them each read
/// shows.
struct World<'s> {
    small: &'s Small,
    happened: Vec<usize>,
    line: Vec<usize>,
    shown: Vec<Vec<usize>>,
}

impl Small {
    fn new(history: &History, is_log: bool) -> Small {
        let ops = history.ops().filter(|op| op.status() != Status::Fail);
        let ops = ops.filter_map(|op| {
            let (arg, ret) = (op.arg().into_owned(), op.ret().map(|ret| ret.into_owned()));
            let act = match (op.f(), ret) {
                ("add" | "append", ret) => {
                    Act::Add(arg, ret.and_then(|ret| ret.int()).map(|place| place as usize))
                }
                (_, None) => return None,
                ("contains", Some(ret)) => Act::Has(arg, ret.bool().unwrap()),
                (_, Some(ret)) => match arg.int() {
                    Some(place) => Act::At(place as usize, ret),
                    None => Act::All(ret.list().unwrap_or_default().to_vec()),
                },
            };
            Some(Op {
                process: op.process().0,
                key: op.key().map(|key| key.into_owned()),
                act,
                inv: op.inv_rank(),
                res: op.res_rank(),
                certain: op.is_ok(),
            })
        });
        Small { ops: ops.collect(), is_log }
    }

    fn adds(&self, op: usize) -> Option<&Value> {
        match &self.ops[op].act {
            Act::Add(value, _) => Some(value),
            _ => None,
        }
    }

    fn is_allowed(&self, level: &str) -> bool {
        let uncertain: Vec<usize> =
            (0..self.ops.len()).filter(|op| !self.ops[*op].certain).collect();
        (0..1_u32 << uncertain.len()).any(|chosen| {
            let happened = (0..self.ops.len()).filter(|op| {
                let place = uncertain.iter().position(|other| other == op);
                place.is_none_or(|place| chosen >> place & 1 == 1)
            });
            let happened: Vec<usize> = happened.collect();
            let adds: Vec<usize> =
                happened.iter().copied().filter(|op| self.adds(*op).is_some()).collect();
            let holds = |line: &[usize]| {
                let mut world = World {
                    small: self,
                    happened: happened.clone(),
                    line: line.to_vec(),
                    shown: vec![Vec::new(); self.ops.len()],
                };
                world.with_shown(0, level)
            };
            if !self.is_log {
                return holds(&adds);
            }
            let is_whole = |line: &[usize]| line.len() < adds.len() || holds(line);
            if adds.is_empty() {
                return holds(&[]);
            }
            any_order(&mut Vec::new(), &adds, &|_, _| false, &is_whole)
        })
    }
}

impl World<'_> {
    fn op(&self, op: usize) -> &Op {
        &self.small.ops[op]
    }

    /// The entries of a log, in order.
    fn log(&self, of: usize) -> Vec<usize> {
        let key = &self.op(of).key;
        self.line.iter().copied().filter(|add| self.op(*add).key == *key).collect()
    }

    /// Whether a level holds for some choice of the additions that each read shows.
    fn with_shown(&mut self, nth: usize, level: &str) -> bool {
        let Some(read) = self.happened.get(nth).copied() else { return self.satisfies(level) };
        let explains = |add: &usize| {
            let (add, reader) = (*add, self.op(read));
            let writer = self.op(add);
            writer.inv < reader.res && !(writer.process == reader.process && add >= read)
        };
        let log = self.log(read);
        let value = |add: &usize| self.small.adds(*add).unwrap();
        let wanted = match &self.op(read).act {
            Act::Add(_, place) => {
                let is_there = |place| !self.small.is_log || log.get(place) == Some(&read);
                return place.is_none_or(is_there) && self.with_shown(nth + 1, level);
            }
            Act::All(list) if self.small.is_log => {
                let shown: Vec<usize> = log.iter().copied().take(list.len()).collect();
                let fits = shown.iter().map(value).eq(list) && shown.iter().all(explains);
                self.shown[read] = shown;
                return fits && self.with_shown(nth + 1, level);
            }
            Act::At(_, Value::Nil) | Act::Has(_, false) => Vec::new(),
            Act::At(place, wanted) => {
                let Some(add) = log.get(*place).copied() else { return false };
                let fits = value(&add) == wanted && explains(&add);
                self.shown[read] = vec![add];
                return fits && self.with_shown(nth + 1, level);
            }
            Act::All(list) => list.clone(),
            Act::Has(value, true) => vec![value.clone()],
        };
        // Each element of a set was added by one of these.
        let choices: Vec<Vec<usize>> = wanted
            .iter()
            .map(|wanted| {
                let fits = |add: &usize| value(add) == wanted && explains(add);
                log.iter().copied().filter(fits).collect()
            })
            .collect();
        let count: usize = choices.iter().map(Vec::len).product();
        (0..count).any(|mut choice| {
            let mut shown = Vec::new();
            for adds in &choices {
                shown.push(adds[choice % adds.len()]);
                choice /= adds.len();
            }
            self.shown[read] = shown;
            self.with_shown(nth + 1, level)
        })
    }

    /// Whether a read shows that an addition had not happened.
    fn lacks(&self, read: usize, add: usize) -> bool {
        let value = self.small.adds(add).unwrap();
        let place = || self.log(read).iter().position(|other| *other == add).unwrap();
        self.op(read).key == self.op(add).key
            && match &self.op(read).act {
                Act::Add(..) | Act::At(_, Value::Int(_)) | Act::Has(_, true) => false,
                Act::All(list) if self.small.is_log => place() >= list.len(),
                Act::All(list) => !list.contains(value),
                Act::At(first, _) => place() >= *first,
                Act::Has(element, false) => element == value,
            }
    }

    fn is_earlier(&self, a: usize, b: usize) -> bool {
        self.op(a).process == self.op(b).process && a < b
    }

    /// Whether an addition precedes another one in their log.
    fn is_before(&self, a: usize, b: usize) -> bool {
        let place = |op: usize| self.line.iter().position(|other| *other == op);
        self.small.is_log
            && self.op(a).key == self.op(b).key
            && place(a).zip(place(b)).is_some_and(|(a, b)| a < b)
    }

    /// Whether each operation can have influenced each other one.
    fn causes(&self) -> Vec<Vec<bool>> {
        let count = self.small.ops.len();
        let mut causes = vec![vec![false; count]; count];
        for a in &self.happened {
            for b in &self.happened {
                causes[*a][*b] = self.is_earlier(*a, *b) || self.shown[*b].contains(a);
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

    /// Whether one order of some operations explains some reads: each shows what precedes it.
    fn is_explained(
        &self,
        contains: &dyn Fn(usize) -> bool,
        explains: &dyn Fn(usize) -> bool,
        before: &dyn Fn(usize, usize) -> bool,
    ) -> bool {
        let ops: Vec<usize> = self.happened.iter().copied().filter(|op| contains(*op)).collect();
        let before = |a: usize, b: usize| before(a, b) || self.is_before(a, b);
        let keep = |order: &[usize]| {
            let (last, earlier) = order.split_last().unwrap();
            let is_add = |op: &&usize| self.small.adds(**op).is_some();
            !explains(*last)
                || self.shown[*last].iter().all(|add| earlier.contains(add))
                    && !earlier.iter().filter(is_add).any(|add| self.lacks(*last, *add))
        };
        !ops.iter().any(|op| before(*op, *op)) && any_order(&mut Vec::new(), &ops, &before, &keep)
    }

    fn satisfies(&self, level: &str) -> bool {
        let causes = self.causes();
        let all = || self.happened.iter().copied();
        let has_view = |process: u32, before: &dyn Fn(usize, usize) -> bool| {
            let own = |op: usize| self.op(op).process == process;
            self.is_explained(&|op| own(op) || self.small.adds(op).is_some(), &own, before)
        };
        let processes = || all().map(|op| self.op(op).process);
        let includes = |must: &dyn Fn(usize, usize) -> bool| {
            all().all(|read| {
                let adds = || all().filter(|add| self.small.adds(*add).is_some());
                !adds().any(|add| must(read, add) && self.lacks(read, add))
            })
        };
        // What a process has seen of other ones when a read ends.
        let seen = |read: usize| {
            let until = all().filter(move |other| *other == read || self.is_earlier(*other, read));
            let adds = until.flat_map(|other| self.shown[other].iter().copied());
            adds.filter(move |add| self.op(*add).process != self.op(read).process)
        };
        match level {
            "sequential" => self.is_explained(&|_| true, &|_| true, &|a, b| self.is_earlier(a, b)),
            "causal" => processes().all(|p| has_view(p, &|a, b| causes[a][b])),
            // One order of the additions agrees with their causes, and a read includes its causes.
            "causal+" => {
                let adds = |op: usize| self.small.adds(op).is_some();
                self.is_explained(&adds, &|_| false, &|a, b| causes[a][b])
                    && includes(&|read, add| causes[add][read])
            }
            "pram" => processes().all(|p| has_view(p, &|a, b| self.is_earlier(a, b))),
            "read-your-writes" => includes(&|read, add| self.is_earlier(add, read)),
            "monotonic-reads" => includes(&|read, add| {
                all().any(|other| self.is_earlier(other, read) && self.shown[other].contains(&add))
            }),
            "monotonic-writes" => {
                includes(&|read, add| seen(read).any(|other| self.is_earlier(add, other)))
            }
            "writes-follow-reads" => includes(&|read, add| {
                seen(read).any(|other| {
                    all().any(|r| self.is_earlier(r, other) && self.shown[r].contains(&add))
                })
            }),
            other => panic!("no level {other}"),
        }
    }
}

const LEVELS: [&str; 8] = [
    "read-your-writes",
    "monotonic-reads",
    "monotonic-writes",
    "writes-follow-reads",
    "pram",
    "causal",
    "causal+",
    "sequential",
];

/// Compares the checker with the definitions. Counts what both say, and what the checker leaves open.
fn compare(model: &str, history: &History, seen: &mut [[usize; 3]; 8]) {
    let small = Small::new(history, model == "append-log");
    let mut holds = [false; 8];
    for (nth, level) in LEVELS.iter().enumerate() {
        let given = [("consistency".to_owned(), Value::from(*level))].into();
        let finding =
            find(model).unwrap().checker(&given).unwrap().check(history, &Limits::default());
        let want = small.is_allowed(level);
        let say = || format!("{model} {level}: {want}, {finding:?}\n{}", show(history));
        match finding.verdict {
            Verdict::Unknown => seen[nth][2] += 1,
            verdict => {
                assert_eq!(verdict == Verdict::Valid, want, "{}", say());
                seen[nth][usize::from(want)] += 1;
            }
        }
        holds[nth] = want;
        for weak in 0..nth {
            let is_implied = implies(number(level).unwrap(), number(LEVELS[weak]).unwrap());
            assert!(
                !want || !is_implied || holds[weak],
                "{} does not hold\n{}",
                LEVELS[weak],
                say()
            );
        }
    }
}

fn levels_are_what_their_definitions_say(model: &str) {
    let mut rng = Rng::new(seed(23));
    let mut seen = [[0; 3]; 8];
    for _ in 0..cases(16_000) / 4 {
        let history = random(&mut rng, model == "append-log");
        // The others test nothing.
        if history.ops().any(|op| op.is_ok() && matches!(op.f(), "read" | "contains")) {
            compare(model, &history, &mut seen);
        }
    }
    println!("{model}: violated, allowed and unknown: {seen:?}");
    for [violated, allowed, unknown] in seen {
        assert_coverage!(violated > 20 && allowed > 20 && unknown * 20 < allowed, "{seen:?}");
    }
}

#[test]
fn levels_of_logs_are_what_their_definitions_say() {
    levels_are_what_their_definitions_say("append-log");
}

#[test]
fn levels_of_growing_sets_are_what_their_definitions_say() {
    levels_are_what_their_definitions_say("g-set");
}

/// Whether the reads of a counter satisfy a session guarantee.
fn counts(history: &History, level: &str) -> bool {
    let ops = || history.ops().filter(|op| op.is_ok());
    let is_read = |op: danso_vocab::Op<'_>| op.f() == "read";
    let shown = |op: danso_vocab::Op<'_>| op.ret().unwrap().int().unwrap();
    ops().filter(|op| is_read(*op)).all(|read| {
        let begun = history.ops().filter(|op| {
            !is_read(*op) && op.status() != Status::Fail && op.inv_rank() < read.res_rank()
        });
        let most: i64 = begun.map(|op| op.arg().int().unwrap()).sum();
        let before = || ops().filter(|op| op.process() == read.process() && op.row() < read.row());
        let least = match level {
            "read-your-writes" => {
                before().filter(|op| !is_read(*op)).map(|op| op.arg().int().unwrap()).sum()
            }
            _ => before().filter(|op| is_read(*op)).map(shown).max().unwrap_or(0),
        };
        (least..=most).contains(&shown(read))
    })
}

#[test]
fn growing_counters_show_what_they_must() {
    let (mut rng, mut seen) = (Rng::new(seed(24)), [[0; 2]; 2]);
    for _ in 0..cases(16_000) / 4 {
        let history = histories::counter(&mut rng, true);
        if !history.ops().any(|op| op.is_ok() && op.f() == "read") {
            continue;
        }
        let given = [("consistency".to_owned(), Value::from("all"))].into();
        let checker = find("g-counter").unwrap().checker(&given).unwrap();
        let (_, levels) = checker.check_levels(&history, &Limits::default());
        let levels = levels.unwrap().levels;
        let status = |name: &str| &levels.iter().find(|level| level.name == name).unwrap().status;
        for (nth, level) in ["read-your-writes", "monotonic-reads"].into_iter().enumerate() {
            let (want, got) = (counts(&history, level), status(level));
            assert_eq!(*got == LevelStatus::Allowed, want, "{level}\n{}", show(&history));
            assert!(*got != LevelStatus::Undecided);
            seen[nth][usize::from(want)] += 1;
            let is_sequential = *status("sequential") == LevelStatus::Allowed;
            assert!(want || !is_sequential, "{level}\n{}", show(&history));
        }
    }
    assert_coverage!(seen.iter().flatten().all(|count| *count > 50), "{seen:?}");
}
