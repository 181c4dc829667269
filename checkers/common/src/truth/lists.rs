//! Explanations of anomalies in transactions on lists.

use danso_vocab::figure::Edge;
use danso_vocab::{Figure, Op, Value};

use super::accounts::{values, writers};
use super::{Claim, Said, elements, lives, precedes};

/// The lists of this key that a transaction reads.
fn lists(op: &Op<'_>, key: &str) -> Vec<Vec<String>> {
    values(op.ret().as_deref(), key).iter().filter(|v| v.list().is_some()).map(elements).collect()
}

fn reads_element(s: &Said<'_>) -> bool {
    lists(&s.op("a"), s.text("k")).iter().any(|list| list.iter().any(|e| e == s.text("v")))
}

/// The elements of this key that a transaction appends.
fn appended(op: &Op<'_>, key: &str) -> Vec<String> {
    let all = values(Some(&op.arg()), key);
    all.iter().filter(|v| !v.is_nil() && v.list().is_none()).map(Value::to_string).collect()
}

fn appends(op: &Op<'_>, key: &str, value: &str) -> bool {
    appended(op, key).iter().any(|v| v == value)
}

/// How often this element is appended to this key.
fn appends_of(s: &Said<'_>, key: &str, value: &str) -> usize {
    s.history.ops().flat_map(|op| appended(&op, key)).filter(|v| v == value).count()
}

/// Whether a list of this key lacks some append of this element.
fn misses(s: &Said<'_>, key: &str, list: &[String], value: &str) -> bool {
    list.iter().filter(|v| *v == value).count() < appends_of(s, key, value)
}

/// Whether a dependency between two transactions follows from some read.
fn depends(s: &Said<'_>, from: &Op<'_>, to: &Op<'_>, kind: &str) -> bool {
    let arg = from.arg().into_owned();
    let other = to.arg().into_owned();
    let steps = [&arg, &other].into_iter().filter_map(|arg| arg.list()).flatten();
    let mut keys = steps.filter_map(|step| Some(step.list()?.get(1)?.to_string()));
    keys.any(|key| match kind {
        "wr" => {
            let own = appended(from, &key);
            let mut later = appended(to, &key);
            later.retain(|v| !own.contains(v));
            let last = |list: &[String]| list.iter().rfind(|v| !later.contains(v)).cloned();
            lists(to, &key).iter().any(|list| last(list).is_some_and(|last| own.contains(&last)))
        }
        "rw" => {
            let later = appended(to, &key);
            lists(from, &key).iter().any(|list| later.iter().any(|v| misses(s, &key, list, v)))
        }
        _ => {
            let (first, second) = (appended(from, &key), appended(to, &key));
            let ordered = |list: &[String]| {
                let at = |values: &[String]| list.iter().position(|v| values.contains(v));
                // What the list does not show was appended later.
                let is_later = second.iter().any(|v| misses(s, &key, list, v));
                at(&first).is_some_and(|a| is_later || list.len() > a + 1)
            };
            s.history.ops().any(|op| lists(&op, &key).iter().any(|list| ordered(list)))
        }
    })
}

/// Whether the figure shows a cycle of dependencies that exist.
fn is_cycle(s: &Said<'_>) -> bool {
    let Some(Figure::Graph(graph)) = &s.anomaly.figure else { return false };
    let op = |at: u32| s.history.op(graph.vertices[at as usize].op.unwrap()).unwrap();
    let holds = |edge: &Edge| {
        let (from, to) = (op(edge.from), op(edge.to));
        match &*edge.kind {
            "rt" => precedes(&from, &to),
            "process" => from.process() == to.process() && from.inv_rank() < to.inv_rank(),
            kind => depends(s, &from, &to, kind),
        }
    };
    let next = graph.edges.iter().cycle().skip(1);
    graph.edges.iter().zip(next).all(|(a, b)| a.to == b.from && holds(a))
        && graph.edges.len() <= s.anomaly.ops.len()
}

/// Explanations of anomalies of transactions on lists.
pub const LISTS: &[Claim] = &[
    Claim {
        words: "value {v} of key {k} has several possible writers, and each causes an anomaly: {case}",
        // Brute force confirms the level that this rules out.
        holds: |s| appends_of(s, s.text("k"), s.text("v")) > 1,
    },
    Claim {
        words: "either equal elements are not in the real-time order of their appends, or {case}",
        // As above: the case holds only for one choice of writers.
        holds: |s| {
            let steps = s.history.ops().filter_map(|op| Some(op.arg().list()?.to_vec())).flatten();
            let mut steps = steps.map(|step| elements(&step));
            steps.any(|step| appends_of(s, &step[1], &step[2]) > 1)
        },
    },
    Claim {
        words: "{a} read key {k} as {list}, but had itself {earlier} before",
        holds: |s| !lists(&s.op("a"), s.text("k")).is_empty(),
    },
    Claim {
        words: "{a} appended {own} to key {k}, but then read it as {list}, which does not end with these elements",
        holds: |s| {
            let (op, key) = (s.op("a"), s.text("k"));
            let own = appended(&op, key);
            let lacks = |list: &Vec<String>| (1..=own.len()).any(|n| !list.ends_with(&own[..n]));
            lists(&op, key).iter().any(lacks)
        },
    },
    Claim {
        words: "{a} read element {v} of key {k} twice in one list",
        holds: |s| {
            let twice = |list: &Vec<String>| list.iter().filter(|e| *e == s.text("v")).count() > 1;
            lists(&s.op("a"), s.text("k")).iter().any(twice)
        },
    },
    Claim {
        words: "{a} read element {v} of key {k}, but {w}, which appended that element, failed",
        holds: |s| {
            reads_element(s)
                && !writers(s, s.text("k"), s.text("v")).iter().any(lives)
                && !lives(&s.op("w"))
        },
    },
    Claim {
        words: "{a} read element {v} of key {k}, but no transaction appended that element",
        holds: |s| reads_element(s) && writers(s, s.text("k"), s.text("v")).is_empty(),
    },
    Claim {
        words: "{a} read element {v} of key {k} before it appended that element itself",
        holds: |s| reads_element(s) && appends(&s.op("a"), s.text("k"), s.text("v")),
    },
    Claim {
        words: "{a} read element {v} of key {k} without the element that {w} had appended before it",
        holds: |s| {
            let own = appended(&s.op("w"), s.text("k"));
            reads_element(s) && own.iter().skip(1).any(|v| v == s.text("v"))
        },
    },
    Claim {
        words: "{a} read key {k} up to element {v}, but {w}, which appended that element, appended more before it committed",
        holds: |s| {
            let own = appended(&s.op("w"), s.text("k"));
            let is_end = |list: &Vec<String>| list.last().is_some_and(|v| v == s.text("v"));
            lists(&s.op("a"), s.text("k")).iter().any(is_end)
                && own.iter().rev().skip(1).any(|v| v == s.text("v"))
        },
    },
    Claim {
        words: "{a} appended {v} to key {k} after element {x}, but {w}, which appended that element, failed",
        holds: |s| {
            appends(&s.op("a"), s.text("k"), s.text("v"))
                && appends(&s.op("w"), s.text("k"), s.text("x"))
                && !lives(&s.op("w"))
        },
    },
    Claim {
        words: "{a} read key {k} as {list} and then appended {v}, so it missed element {x}, which {w} appended",
        holds: |s| {
            let lacks = |list: &Vec<String>| misses(s, s.text("k"), list, s.text("x"));
            lists(&s.op("a"), s.text("k")).iter().any(lacks)
                && appends(&s.op("a"), s.text("k"), s.text("v"))
                && appends(&s.op("w"), s.text("k"), s.text("x"))
        },
    },
    Claim {
        words: "at position {n} of key {k}, {a} read element {x}, but {b} read element {y}",
        holds: |s| {
            let at = |op: &str, v: &str| {
                let place = s.int("n") as usize - 1;
                lists(&s.op(op), s.text("k"))
                    .iter()
                    .any(|l| l.get(place).is_some_and(|e| e == s.text(v)))
            };
            at("a", "x") && at("b", "y") && s.text("x") != s.text("y")
        },
    },
    Claim {
        words: "no read shows the order of some writes, but every order {fails}: {one}",
        // Brute force confirms the level that this rules out.
        holds: |s| s.anomaly.ops.len() > 1,
    },
    Claim { words: "{a} and {b} must each precede the other: {why}", holds: is_cycle },
    Claim { words: "{a} → {rest} must precede each other in a cycle: {why}", holds: is_cycle },
];
