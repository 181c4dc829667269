//! Hand-written chains, and a comparison with a literal implementation of the definition.

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::testing::{self, Script, Shape};
use danso_testing::assert_coverage;
use danso_testing::random::cases;
use danso_vocab::{Call, Checker, Finding, History, Limits, Op, OpId, Rng, Status, Value, Verdict};

use super::HashChain;

fn check(history: &History) -> Finding {
    HashChain.check(history, &Limits::default())
}

fn spend(coin: i64, owner: i64) -> Call {
    Call::new("spend", [coin, owner])
}

fn read() -> Call {
    Call::new("read", ())
}

fn block(hash: &str, parent: &str, spends: &[[i64; 2]]) -> Value {
    let spends = spends.iter().map(|spend| Value::from(*spend)).collect();
    Value::from_entries([
        ("hash", hash.into()),
        ("parent", parent.into()),
        ("spends", Value::List(spends)),
    ])
}

/// The blocks of a read, as hash, parent and spends.
fn chain(read: &Op<'_>) -> Vec<(Value, Value, Vec<Value>)> {
    let field = |block: &Value, name| block.get(name).unwrap().clone();
    let spends = |block: &Value| block.get("spends").unwrap().list().unwrap().to_vec();
    let ret = read.ret().unwrap();
    let blocks = ret.list().unwrap().iter();
    blocks.map(|b| (field(b, "hash"), field(b, "parent"), spends(b))).collect()
}

/// The definition, implemented literally: each anomaly with its first operation, and whether
/// anything is undecided.
fn oracle(history: &History) -> (BTreeSet<(&'static str, OpId)>, bool) {
    let reads: Vec<_> = history.ops().filter(|op| op.f() == "read" && op.is_ok()).collect();
    let spends: Vec<_> = history.ops().filter(|op| op.f() == "spend").collect();
    let mut wrong = BTreeSet::new();
    for read in &reads {
        let mine = chain(read);
        if (1..mine.len()).any(|at| mine[at].1 != mine[at - 1].0) {
            wrong.insert(("broken-chain", read.id()));
        }
        let all: Vec<&Value> = mine.iter().flat_map(|(_, _, spends)| spends).collect();
        let coin = |spend: &Value| spend.pair().unwrap().0.clone();
        if (0..all.len()).any(|i| (0..i).any(|j| coin(all[i]) == coin(all[j]))) {
            wrong.insert(("double-spend", read.id()));
        }
        let requested = |spend: &&&Value| {
            spends.iter().any(|op| {
                op.status() != Status::Fail
                    && *op.arg() == ***spend
                    && op.inv_rank() < read.res_rank()
            })
        };
        if all.iter().any(|spend| !requested(&spend)) {
            wrong.insert(("unexpected-spend", read.id()));
        }
        // The first block that differs from that of the first read with a block at this height.
        let earlier = |at: usize| {
            let before = reads.iter().take_while(|other| other.id() != read.id());
            before.map(chain).find(|other| other.len() > at).map(|other| other[at].clone())
        };
        let other = (0..mine.len()).find_map(|at| {
            earlier(at).filter(|block| *block != mine[at]).map(|block| block.0 == mine[at].0)
        });
        if let Some(same) = other {
            wrong.insert((if same { "altered-block" } else { "fork" }, read.id()));
        }
    }
    let spent: Vec<_> = spends.iter().filter(|op| op.is_ok()).collect();
    let mut undecided = reads.is_empty() || spent.is_empty();
    for op in &spent {
        let (arg, height) = (op.arg(), op.ret().unwrap().int().unwrap() as usize);
        let (coin, owner) = arg.pair().unwrap();
        // The first acknowledged owner of a coin is the reference for the others.
        let first = spent.iter().map(|op| op.arg()).find(|arg| arg.pair().unwrap().0 == coin);
        if first.unwrap().pair().unwrap().1 != owner {
            wrong.insert(("double-spend", op.id()));
        }
        let mut shown = reads.iter().map(chain).filter(|chain| chain.len() >= height).peekable();
        undecided |= shown.peek().is_none();
        if shown.any(|chain| !chain[height - 1].2.contains(&arg)) {
            wrong.insert(("lost-spend", op.id()));
        }
    }
    (wrong, undecided)
}

fn draw(rng: &mut Rng) -> History {
    // Few enough operations that all anomalies are shown.
    let shape = Shape { ops: rng.between(1, 10) as u32, ..Shape::small(rng) };
    let call = |rng: &mut Rng| match rng.chance(1, 3) {
        true => read(),
        false => spend(rng.below(5) as i64, rng.below(2) as i64),
    };
    let mut blocks: Vec<Value> = Vec::new();
    let mut coins = BTreeSet::new();
    let mut events = testing::events(rng, shape, call, |rng, call, _| {
        let Some((coin, owner)) = call.arg.pair() else {
            // Nodes lag behind.
            let lag = if rng.chance(1, 3) { rng.below(3) as usize } else { 0 };
            return Some(Value::List(blocks[..blocks.len().saturating_sub(lag)].to_vec()));
        };
        if !coins.insert(coin.clone()) {
            return None;
        }
        let parent = format!("h{}", blocks.len());
        let spent = [coin.int()?, owner.int()?];
        blocks.push(block(&format!("h{}", blocks.len() + 1), &parent, &[spent]));
        Some(Value::Int(blocks.len() as i64))
    });
    for _ in 0..rng.below(3) {
        testing::mutate(rng, &mut events, change);
    }
    testing::history(events)
}

/// Changes a block that a read shows, or the height of a spend.
fn change(rng: &mut Rng, value: &mut Value) -> bool {
    let Value::List(blocks) = value else {
        *value = Value::Int(rng.between(1, 4) as i64);
        return true;
    };
    let at = rng.below(blocks.len().max(1) as u64) as usize;
    let Some(Value::Map(block)) = blocks.get_mut(at) else { return false };
    match rng.below(4) {
        0 => drop(block.insert("hash".to_owned(), "other".into())),
        1 => drop(block.insert("parent".to_owned(), "other".into())),
        2 => drop(block.insert("spends".to_owned(), Value::List(Vec::new()))),
        _ => {
            let spend = Value::from([rng.below(6) as i64, rng.below(2) as i64]);
            block.insert("spends".to_owned(), Value::List(vec![spend]));
        }
    }
    true
}

#[test]
fn anomalies_are_those_of_the_definition() {
    let mut rng = Rng::new(1).split("hash-chain");
    let mut tally = BTreeMap::<&str, u32>::new();
    for case in 0..cases(20_000) {
        let history = draw(&mut rng);
        let (wanted, undecided) = oracle(&history);
        let finding = check(&history);
        let found: BTreeSet<(&str, OpId)> =
            finding.anomalies.iter().map(|a| (&*a.name, a.ops[0])).collect();
        assert_eq!(found, wanted, "case {case}: {}", testing::show(&history));
        let verdict = match (wanted.is_empty(), undecided) {
            (false, _) => Verdict::Invalid,
            (true, true) => Verdict::Unknown,
            (true, false) => Verdict::Valid,
        };
        assert_eq!(finding.verdict, verdict, "case {case}: {}", testing::show(&history));
        *tally.entry(verdict.word()).or_default() += 1;
        for (name, _) in wanted {
            *tally.entry(name).or_default() += 1;
        }
    }
    println!("{tally:?}");
    assert_coverage!(tally.len() == 9 && tally.values().all(|count| *count > 20), "{tally:?}");
}

#[test]
fn nodes_with_different_blocks_are_a_fork() {
    let mut script = Script::default();
    script.op(0, 1, spend(5, 1), Status::Ok, 1).op(1, 2, spend(5, 2), Status::Ok, 1);
    script.op(0, 1, read(), Status::Ok, [block("a", "", &[[5, 1]])]);
    script.op(1, 2, read(), Status::Ok, [block("b", "", &[[5, 2]])]);
    let finding = check(&script.history());
    let because: Vec<&str> = finding.anomalies.iter().map(|a| a.because.as_str()).collect();
    assert_eq!(
        because,
        [
            "block 1 has another hash in p1's read (#6) than in p0's (#4)",
            "coin 5 was spent to 1 (#0) and to 2 (#2)",
            "p1's spend of [5 2] (#2) was acknowledged for block 1, but p0's read (#4) does not show it there",
            "p0's spend of [5 1] (#0) was acknowledged for block 1, but p1's read (#6) does not show it there",
        ]
    );
}

#[test]
fn a_chain_that_lags_behind_is_valid() {
    let mut script = Script::default();
    let blocks = [block("a", "", &[[5, 1]]), block("b", "a", &[]), block("c", "b", &[[6, 1]])];
    script.op(0, 1, spend(5, 1), Status::Ok, 1).op(0, 1, spend(6, 1), Status::Ok, 3);
    script.op(1, 2, read(), Status::Ok, blocks[..1].to_vec());
    let finding = check(&script.history());
    assert_eq!(finding.verdict, Verdict::Unknown);
    assert_eq!(finding.reason, "no read shows block 3, in which #2 spent coin 6");
    script.op(0, 1, spend(5, 1), Status::Ok, 1).op(0, 1, spend(6, 1), Status::Ok, 3);
    script.op(1, 2, read(), Status::Ok, blocks[..1].to_vec());
    script.op(1, 3, read(), Status::Ok, blocks.to_vec());
    let finding = check(&script.history());
    assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
    assert_eq!(finding.reason, "2 reads agree on 3 blocks, which have all 2 acknowledged spends");
}
