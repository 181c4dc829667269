//! One model in four languages, compared with brute force: a pool of two leases, whose ids the server chooses.

use std::collections::BTreeMap;

use danso_vocab::Rng;
use serde_json::{Value, json};

use super::{build_java, fixture, new_app};
use crate::harness::{has_programs, nightly, project, shell};
use crate::models::check_with;

/// The server's ids are below this.
const IDS: u64 = 3;

type Pool = BTreeMap<&'static str, u64>;

#[derive(Clone)]
struct Operation {
    f: &'static str,
    name: &'static str,
    /// `None` if its outcome is unknown.
    result: Option<Value>,
    /// Those of a round overlap.
    round: u64,
}

impl Operation {
    fn apply(&self, pool: &mut Pool, id: u64) -> Value {
        match self.f {
            "take" if pool.contains_key(self.name) || pool.len() == 2 => Value::Null,
            "take" => json!({ "id": pool.entry(self.name).or_insert(id) }),
            "give" => json!(pool.remove(self.name)),
            _ => json!(2 - pool.len()),
        }
    }

    fn text(&self) -> String {
        let result = self.result.as_ref().map_or("?".to_owned(), Value::to_string);
        format!("{} {} -> {result}", self.f, json!((self.f != "left").then_some(self.name)))
    }
}

fn brute_force(pool: &Pool, ops: &[Operation]) -> bool {
    let Some(due) = ops.iter().find(|op| op.result.is_some()) else { return true };
    ops.iter().enumerate().filter(|(_, op)| op.round <= due.round).any(|(at, op)| {
        (0..if op.f == "take" { IDS } else { 1 }).any(|id| {
            let mut next = pool.clone();
            let result = op.apply(&mut next, id);
            op.result.as_ref().is_none_or(|it| *it == result)
                && brute_force(&next, &[&ops[..at], &ops[at + 1..]].concat())
        })
    })
}

/// The history of a server that, if it is faulty, forgets some changes.
fn history(rng: &mut Rng, is_faulty: bool) -> Vec<Operation> {
    let (mut pool, mut ops) = (Pool::new(), Vec::<Operation>::new());
    for round in 0..7 {
        let start = ops.len();
        for _ in 0..rng.between(1, 2) {
            let f = if round == 0 {
                "take"
            } else {
                *rng.pick(&["take", "take", "give", "give", "left"]).unwrap()
            };
            let mut op =
                Operation { f, name: rng.pick(&["a", "b", "c"]).unwrap(), result: None, round };
            let is_lost = round > 0
                && ops.iter().filter(|it| it.result.is_none()).count() < 3
                && rng.chance(1, 4);
            let before = pool.clone();
            let result = op.apply(&mut pool, rng.below(IDS));
            op.result = (!is_lost).then_some(result);
            if (is_lost || is_faulty) && rng.chance(1, 3) {
                pool = before;
            }
            ops.push(op);
        }
        rng.shuffle(&mut ops[start..]);
    }
    ops
}

#[test]
fn models_in_four_languages_agree_with_brute_force() {
    let [Some(go), Some(typescript), Some(java)] = ["go", "typescript", "java"].map(new_app) else {
        return;
    };
    shell(java.path(), &format!("cp '{}' src", fixture("Pool.java"))).exits(0);
    build_java(java.path());
    let arguments = format!("@{}/target/danso.args", java.path().display());
    let java = json!(["java", "-XX:TieredStopAtLevel=1", arguments, "Pool"]).to_string();
    check_with(&java, &["mutate", "left -> 2"], &[]).exits(2).says("has changed a state");
    check_with(&java, &["left -> \"2\""], &[]).exits(2).says("does not fit the type");
    shell(go.path(), &format!("rm *.go; cp '{}' .; go build", fixture("pool.go"))).exits(0);
    shell(typescript.path(), &format!("cp '{}' .; node_modules/.bin/tsc", fixture("pool.ts")))
        .exits(0);
    let [go, typescript] = [go.path().join("app"), typescript.path().join("dist/pool.js")]
        .map(|it| it.display().to_string());
    check_with(&go, &["mutate", "left -> 2"], &[]).exits(2).says("has changed a state");
    check_with(&go, &["hide {\"id\":1}"], &[]).exits(2).says("JSON drops the field id");
    check_with(&go, &["left -> null"], &[]).exits(2).says("use a pointer");
    check_with(&typescript, &["mutate", "left -> 2"], &[]).exits(2).says("is not JSON");
    check_with(&typescript, &["left -> 9007199254740993"], &[]).exits(2).says("too large");

    // Each case starts a JVM and three other runtimes.
    let cases = danso_testing::random::cases(if nightly() { 200 } else { 60 }).clamp(20, 2_000);
    let first = danso_testing::random::seed(1);
    let (mut models, mut valid) = ([fixture("pool.py"), go, typescript, java].map(|it| (it, 0)), 0);
    for seed in first..first + cases {
        let ops = history(&mut Rng::new(seed), seed % 2 == 0);
        let is_valid = brute_force(&Pool::new(), &ops);
        valid += u64::from(is_valid);
        let rounds = ops.chunk_by(|a, b| a.round == b.round);
        let steps = Vec::from_iter(
            rounds.map(|ops| Vec::from_iter(ops.iter().map(Operation::text)).join(" | ")),
        );
        for (model, undecided) in &mut models {
            let ran = check_with(model, &Vec::from_iter(steps.iter().map(String::as_str)), &[]);
            *undecided += u64::from(ran.code == Some(2));
            assert!(
                [Some(2), Some(i32::from(!is_valid))].contains(&ran.code),
                "seed {seed}, {model}: {steps:#?}\n{}",
                ran.describe()
            );
        }
    }
    println!("{valid} of {cases} histories are valid; undecided: {models:?}");
    assert!(valid < cases && models.iter().all(|(_, undecided)| undecided * 20 <= cases));
}

/// A command that greets, and then prints `answer` for each line with steps.
fn program(answer: &str) -> String {
    let source = format!(
        "import json, sys, time\nprint('{{\"model\":\"M\",\"init\":2}}', flush=True)\n\
         for line in sys.stdin:\n if steps := json.loads(line).get('steps'):\n  print(json.dumps({answer}), flush=True)"
    );
    json!(["python3", "-c", source]).to_string()
}

#[test]
fn a_state_of_zero_is_like_any_other() {
    if !has_programs(&["node"]) {
        return;
    }
    let stock = project().join("docs/examples/models/stock.js").display().to_string();
    let (sold, sold_out) = ("buy -> \"sold\"", "buy -> \"sold out\"");
    check_with(&stock, &[sold, sold, sold], &[]).exits(1);
    check_with(&stock, &[sold, "buy -> ?", sold_out], &[]).exits(0);
}

#[test]
fn the_timeout_bounds_a_check_whose_steps_are_slow() {
    // Each answer is sooner than the overtime, and the test for purity would repeat 200 of them.
    let slow =
        program("{'next': [time.sleep(0.5) or [n] for s in steps for n in [s['state'] + 1]]}");
    check_with(&slow, &["buy -> 1"; 100], &["--timeout", "1s"]).exits(2).says("raise --timeout");
}

#[test]
fn a_broken_model_gives_no_verdict() {
    for (answer, message) in [
        ("{'next': []}", "one entry for each step"),
        ("{'next': [1]}", "a list of states"),
        ("{'next': [{'error': 'no stock'} for s in steps]}", "no stock"),
        ("sys.exit('gave up')", "gave up"),
        ("{'next': [[time.time()] for s in steps]}", "is not pure"),
        ("{'next': [[1] for s in steps]}", "compare"),
        (
            "{'next': [[s['state'] - 1] * (s.get('result') == s['state']) for s in steps]}",
            "not if its result is unknown",
        ),
    ] {
        check_with(&program(answer), &["buy -> 2", "buy -> ?", "buy -> 0"], &[])
            .exits(2)
            .says(message);
    }
}

#[test]
fn a_program_that_lists_outcomes_is_warned_of_zero_and_refuted_only_with_scalars() {
    if !has_programs(&["node"]) {
        return;
    }
    let node = |answer: &str| {
        let source = format!(
            "require('readline').createInterface(process.stdin).on('line', line => {{ \
             const {{ state, f, result }} = JSON.parse(line); console.log(JSON.stringify({answer})) }})"
        );
        json!(["node", "-e", source]).to_string()
    };
    let stock = node("[{ result: 1, state: (state || 2) - 1 }]");
    check_with(&stock, &["buy -> 1"; 3], &[]).exits(0).says("warning: ").says("with the state 0");
    let list = |id: &str| {
        node(&format!(
            "f == 'list' ? [{{ result: state || [] }}] : result === undefined ? {{ need: 'result', placeholders: true }} \
         : [{{ result, state: [...state || [], {id}] }}]"
        ))
    };
    let nested = list("result?.data?.id");
    for steps in [
        &["add -> {\"data\":{\"id\":1}}", "add -> ?", "list -> [1,2]"][..],
        &["add -> ?", "list -> [2]"],
    ] {
        check_with(&nested, steps, &[]).exits(2).says("cannot be guessed");
    }
    check_with(&list("result"), &["add -> 1", "add -> ?", "list -> [2]"], &[]).exits(1);
    check_with(&list("result"), &["add -> ?", "list -> [1,2]"], &[]).exits(1);
}
