//! Eventual consistency for a user's own model.

use std::collections::BTreeSet;
use std::path::Path;

use danso_testing::random::{cases, seed};
use danso_vocab::Rng;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::harness::{counted, danso, turn};

/// The client is also the system. It shows a write after `LAG` seconds, and never that with the number `LOSES`.
const INDEX: &str = r#"
import os, random, time
class Model:
    def __init__(self): self.docs = set()
    def publish(self, doc):
        self.docs.add(doc)
        return "indexed"
    def retract(self, doc):
        if doc not in self.docs: return "missing"
        self.docs.remove(doc)
        return "done"
    def search(self): return self.docs
class Client:
    def __init__(self): self.log = []
    def publish(self, doc): self.log.append((time.monotonic() + float(os.environ["LAG"]), doc))
    def retract(self, doc): pass
    def search(self):
        lost = int(os.environ["LOSES"])
        docs = [doc for at, (due, doc) in enumerate(self.log) if due <= time.monotonic() and at != lost]
        return random.sample(docs, len(docs))
"#;

const TEST: &str = r#"
load = { processes = 1, rate = 60, time = "1s", timeout = "20s" }
faults = "none"
target = { kind = "process", nodes = 1, command = ["sleep", "600"], ready = "run true" }
client = { kind = "python", file = "index.py:Client", env = { LAG = "2", LOSES = "-1" } }
[workload]
model = "index.py:Model"
ops = { publish = { weight = 4, value.unique = "doc-" }, retract.value.unique = "old-", search.reads = true }
"#;

fn index() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("index.py"), INDEX).unwrap();
    std::fs::write(dir.path().join("t.toml"), TEST).unwrap();
    dir
}

#[test]
fn an_index_may_lag_but_not_lose_an_update() {
    let (_turn, dir) = (turn(), index());
    let run = |options: &str| {
        let args = ["run", "t.toml", "--seed", "1"].into_iter().chain(options.split_whitespace());
        counted(dir.path(), 60, &args.collect::<Vec<_>>())
    };
    run("").exits(1);
    run("--consistency causal").exits(254).says("`eventual` or `last-write`");
    for level in ["eventual", "last-write"] {
        run(&format!("--consistency {level}"))
            .exits(0)
            .says("results of the load were not compared");
        let lossy =
            r#"--set client.env.LOSES="1" --set client.env.LAG="0" --set expect.deadline=1s"#;
        let ran = run(&format!("--consistency {level} {lossy}"));
        ran.exits(1).says("wrong-final-state").says("lack the effect of an acknowledged write");
    }
    danso(dir.path(), &["check", "danso-runs/latest"]).exits(2).says("--trust");
}

#[derive(Clone, Copy, Debug)]
struct Write {
    f: &'static str,
    doc: u64,
    outcome: &'static str,
    period: (u64, u64),
}

/// Whether some order of the `left` writes leads from `state` to the one that all `reads` show.
fn explains(
    state: &BTreeSet<u64>,
    left: &[Write],
    reads: &[BTreeSet<u64>],
    real_time: bool,
) -> bool {
    let required = || left.iter().filter(|write| write.outcome == "ok");
    required().next().is_none() && reads.iter().all(|read| read == state)
        || left.iter().enumerate().any(|(at, write)| {
            let is_early = real_time && required().any(|other| other.period.1 < write.period.0);
            let doc = BTreeSet::from([write.doc]);
            let next = if write.f == "publish" { state | &doc } else { state - &doc };
            let rest = [&left[..at], &left[at + 1..]].concat();
            write.outcome != "fail" && !is_early && explains(&next, &rest, reads, real_time)
        })
}

fn write_history(file: &Path, writes: &[Write], reads: &[BTreeSet<u64>]) {
    let event = |time: u64, process: Value, kind: &str, f: &str, value: Value| json!({ "time": time, "process": process, "type": kind, "f": f, "value": value });
    let phases = [(0, "load"), (1_000, "closing"), (2_000, "end")];
    let mut events = Vec::from(
        phases.map(|(at, name)| event(at, "nemesis".into(), "info", "phase", name.into())),
    );
    for (process, Write { f, doc, outcome, period }) in writes.iter().enumerate() {
        events.push(event(period.0, process.into(), "invoke", f, json!(doc)));
        let (outcome, result) =
            if *outcome == "refused" { ("ok", json!("missing")) } else { (*outcome, json!(99)) };
        events.push(event(period.1, process.into(), outcome, f, result));
    }
    for (at, read) in (1_001..).step_by(2).zip(reads) {
        events.push(event(at, 9.into(), "invoke", "search", Value::Null));
        events.push(event(at + 1, 9.into(), "ok", "search", json!(read)));
    }
    events.sort_by_key(|event| event["time"].as_u64());
    let recorded = include_str!("released/82139489/rate/history.jsonl");
    let mut text = recorded.lines().next().unwrap().to_owned() + "\n";
    for (index, mut event) in (1..).zip(events) {
        event["index"] = index.into();
        text += &format!("{event}\n");
    }
    std::fs::write(file, text).unwrap();
}

#[test]
fn verdicts_are_those_of_trying_every_order() {
    let (dir, mut rng, mut seen) = (index(), Rng::new(seed(1)), BTreeSet::new());
    for level in ["eventual", "last-write"] {
        let plan = danso(dir.path(), &["plan", "t.toml", "--json", "--consistency", level]);
        std::fs::write(dir.path().join("plan.json"), &plan.exits(0).out).unwrap();
        for _ in 0..cases(40) {
            let writes = Vec::from_iter((0..rng.between(1, 6)).map(|at| {
                let began = 20 * rng.between(1, 20) + at;
                let outcome =
                    *rng.pick(&["ok", "ok", "ok", "info", "info", "fail", "refused"]).unwrap();
                Write {
                    f: if outcome == "refused" || rng.chance(1, 2) { "retract" } else { "publish" },
                    doc: rng.below(2),
                    outcome,
                    period: (began, began + 10 + 20 * rng.below(4)),
                }
            }));
            let count = 1 + u64::from(rng.chance(1, 3));
            let reads =
                Vec::from_iter((0..count).map(|_| (0..2).filter(|_| rng.chance(1, 2)).collect()));
            write_history(&dir.path().join("history.jsonl"), &writes, &reads);
            let ran = danso(dir.path(), &["check", ".", "--trust", "--json"]);
            let results: Value = serde_json::from_str(&ran.out).expect(&ran.err);
            let is_valid = explains(&BTreeSet::new(), &writes, &reads, level == "last-write");
            let (found, expected) =
                (&results["checkers"][0], if is_valid { "valid" } else { "invalid" });
            assert_eq!(found["verdict"], expected, "{level}: {writes:?} {reads:?}: {found}");
            seen.insert((level, is_valid));
        }
    }
    danso_testing::assert_coverage!(seen.len() == 4);
}
